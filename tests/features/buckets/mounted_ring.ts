/** A ring with a mounted folder, for tests. */
import { assertEquals } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { encodeMount, mountFileOf } from "../../../lib/protocol/internal_files/mount.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import type { StoreHabits } from "../../../lib/protocol/requests.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { RunningStore, StoreName } from "../../storage/bucket/real_stores.ts";
import { needs } from "../../support/permission.ts";
import { s3Client } from "../s3/s3_client.ts";
import { clientOf, portOf, secretKey, startS3Ring } from "../s3/s3_ring.ts";
import { Ring } from "../../server/ring.ts";

export const secret = new Secret(Secret.generate());
const headers = { "Authorization": `Bearer ${secret.reveal()}` };

/** A ring in which `films/` is mounted, and the store with the bucket. */
export interface Mounted {
  readonly ring: Ring;
  readonly store: TestStore;
  /** A client at the ring's port. */
  readonly client: RingClient;
  /** Sends a request to a server over HTTP, with the ring's secret. */
  readonly ask: (path: string, init?: RequestInit & { readonly server?: number }) => Promise<Answer>;
}

export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Uint8Array;
  readonly text: string;
}

/** The store of one test. */
export interface TestStore extends RunningStore {
  /** The beginning of the test's keys in the bucket `films`. */
  readonly prefix: string;
}

/** The real store that `.ci/stores` has started. */
export const realStore: (RunningStore & { readonly name: StoreName }) | undefined = needs("env").ignore
  ? undefined
  : JSON.parse(Deno.env.get("TEST_STORE") ?? "null") ?? undefined;

/** Starts a ring as the store, unless there is a real one: each test gets a folder of its own there. */
export async function openStore(): Promise<TestStore> {
  if (realStore !== undefined) {
    return { ...realStore, prefix: `${crypto.randomUUID()}/`, async [Symbol.asyncDispose]() {} };
  }
  const ring = await startS3Ring();
  assertEquals((await clientOf(ring)({ method: "PUT", target: "/films" })).status, 200);
  const key = { accessKey: "ring", secretKey };
  return { ...key, port: portOf(ring), prefix: "", [Symbol.asyncDispose]: () => ring[Symbol.asyncDispose]() };
}

/** A client of S3 for the store itself. */
export function s3In(store: TestStore): ReturnType<typeof s3Client> {
  return (call) => {
    const { target, ...rest } = typeof call === "string" ? { target: call } : call;
    const within = target.replace("/films/", `/films/${store.prefix}`);
    return s3Client(store.port, store)({ ...rest, target: within });
  };
}

export async function withMount(
  act: (mounted: Mounted) => Promise<void>,
  open: () => Promise<TestStore> = openStore,
): Promise<void> {
  await using store = await open();
  await using ring = await Ring.start({
    size: 2,
    server: { secret, web: { ip: "127.0.0.1", port: 0, secret, listing: true } },
  });
  const { address } = ring.server();
  const client = await RingClient.connect(address, { timeoutMs: 20_000, secret });
  const ask: Mounted["ask"] = async (path, { server = 0, ...init } = {}) => {
    const url = new URL(path, ring.server(server).web);
    const answer = await fetch(url, { ...init, headers: { ...headers, ...init.headers } });
    const body = await answer.bytes();
    const { status, headers: fields } = answer;
    return { status, headers: fields, body, text: new TextDecoder().decode(body) };
  };
  try {
    await mountFolder({ client, store }, { folder: "films/", prefix: "" });
    await act({ ring, store, client, ask });
  } finally {
    client.close();
  }
}

/** Mounts the bucket `films`, or the objects in it that begin with a prefix, as `ring mount` does. */
export async function mountFolder(
  { client, store }: Pick<Mounted, "client" | "store">,
  place: { readonly folder: string; readonly prefix: string; readonly secret?: Secret | undefined },
): Promise<void> {
  const { port, accessKey, secretKey, prefix } = store;
  const mount = {
    folder: place.folder,
    prefix: prefix + place.prefix,
    bucket: "films",
    endpoint: `http://127.0.0.1:${port}/`,
    credentials: { accessKey, secretKey },
  };
  const save = async (habits?: StoreHabits) => {
    const body = new TextEncoder().encode(encodeMount({ ...mount, habits }, place.secret ?? secret));
    await client.put(mountFileOf(place.folder), { size: body.length, body });
  };
  await save();
  await save(await client.testStore(place.folder));
  const marker = internalNames.markers + place.folder.slice(0, -1);
  await client.put(marker, { size: 0, body: new Uint8Array(0) });
}

/** A client of S3 for the ring with the mounted folder. */
export function s3Of(ring: Ring, server = 0) {
  return s3Client(portOf(ring, server), { secretKey: secret.reveal() });
}
