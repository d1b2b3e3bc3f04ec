/** Each kind of step in each kind of ring: the messages that `send` chooses, and the files afterwards. */
import { assert, assertEquals } from "@std/assert";
import { encodeMount, mountFileOf } from "../../../lib/protocol/internal_files/mount.ts";
import { markerNameOf } from "../../../lib/protocol/internal_files/marker.ts";
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import { readFile } from "../../../lib/sync/ring_files.ts";
import { type Mode, send } from "../../../lib/sync/send/send.ts";
import { deletionOf, factsChangeOf, type Step, type Upload } from "../../../lib/sync/send/step.ts";
import { type Owner, testWithoutSite } from "../../cli/owner.ts";
import { clientOf, portOf, secretKey, startS3Ring } from "../../features/s3/s3_ring.ts";
import { Wire } from "../wire.ts";

/** Where the steps are sent, or by whom. */
type Kind = "ring" | "key" | "bucket";

/** A folder of the ring with the files `old` and `other`, whose contents are their names. */
interface Scene {
  readonly folder: string;
  readonly old: FileRecord;
  readonly other: FileRecord;
  /** The upload of a local file with the text `new`. */
  readonly upload: (name: string) => Upload;
}

interface Row {
  readonly what: string;
  readonly mode: Mode;
  readonly steps: (scene: Scene) => readonly Step[];
  /** The sorted messages for each kind of ring that can do it. */
  readonly messages: Partial<Record<Kind, string>>;
  /** The files afterwards, with their contents. */
  readonly files: string;
  /** How many steps fail. */
  readonly failed?: number;
}

const moveAlone = "DELETE GET LIST PUT";

const rows: readonly Row[] = [
  {
    what: "a save",
    mode: "together",
    steps: ({ upload, old }) => [{ ...upload("old"), replaces: old.stamp }],
    messages: { ring: "PUT", key: "PUT", bucket: "PUT" },
    files: "old=new other=other",
  },
  {
    what: "files by themselves",
    mode: "alone",
    steps: ({ upload }) => [upload("a"), upload("b")],
    messages: { ring: "PUT PUT", key: "PUT PUT", bucket: "PUT PUT" },
    files: "a=new b=new old=old other=other",
  },
  {
    what: "a deploy",
    mode: "whole",
    steps: ({ upload, old }) => [upload("a"), upload("b"), deletionOf(old)],
    messages: { ring: "CHANGE PACK", key: "CHANGE PACK", bucket: "DELETE PUT PUT" },
    files: "a=new b=new other=other",
  },
  {
    what: "a deploy of one file",
    mode: "whole",
    steps: ({ upload }) => [upload("a")],
    messages: { ring: "CHANGE STAGE", key: "CHANGE STAGE", bucket: "PUT" },
    files: "a=new old=old other=other",
  },
  {
    what: "deletions",
    mode: "together",
    steps: ({ old, other }) => [deletionOf(old), deletionOf(other)],
    messages: { ring: "CHANGE", key: "CHANGE", bucket: "DELETE DELETE" },
    files: "",
  },
  {
    what: "a change beside one whose condition is not met",
    mode: "together",
    steps: ({ upload, other }) => [{ ...upload("old"), replaces: "" }, deletionOf(other)],
    messages: { ring: "CHANGE CHANGE STAGE", key: "CHANGE CHANGE STAGE", bucket: "DELETE PUT" },
    files: "old=old",
    failed: 1,
  },
  {
    what: "an upload whose file has changed since the plan",
    mode: "together",
    steps: (
      { upload, old },
    ) => [upload("a"), { ...upload("b"), expected: { sha256: old.sha256, isUnchanged: () => false } }],
    messages: { ring: "CHANGE PACK", key: "CHANGE PACK", bucket: "PUT" },
    files: "a=new old=old other=other",
    failed: 1,
  },
  {
    what: "a move",
    mode: "together",
    steps: ({ folder, old }) => [{ type: "move", name: `${folder}a`, from: old, more: "{}" }],
    messages: { ring: "CHANGE", bucket: moveAlone },
    files: "a=old other=other",
  },
  {
    what: "an upload that takes the place of another name",
    mode: "together",
    steps: ({ upload, old }) => [{ ...upload("a"), old: deletionOf(old) }],
    messages: { ring: "CHANGE STAGE", key: "CHANGE STAGE" },
    files: "a=new other=other",
  },
  {
    what: "the same without lists, which changes nothing",
    mode: "together",
    steps: ({ upload, old }) => [{ ...upload("a"), old: deletionOf(old) }],
    messages: { bucket: "" },
    files: "old=old other=other",
    failed: 1,
  },
  {
    what: "a new permission",
    mode: "whole",
    steps: ({ old }) => [factsChangeOf(old, { acl: "private" })],
    messages: { ring: "CHANGE" },
    files: "old=old other=other",
  },
  {
    what: "a restore",
    mode: "together",
    steps: ({ old }) => [{ type: "restore", name: old.name, version: old, replaces: old.stamp }],
    messages: { ring: "CHANGE" },
    files: "old=old other=other",
  },
];

async function checkRows(owner: Owner, kind: Kind): Promise<void> {
  owner.save({ new: "new" });
  const context = owner.context();
  using _ = context.keepConnection();
  const status = await context.status();
  for (const [index, { what, mode, steps, messages, files, failed = 0 }] of rows.entries()) {
    if (messages[kind] === undefined) continue;
    const folder = `films/${index}/`;
    const [old, other] = await context.ask(async (client) => {
      for (const name of ["old", "other"]) {
        await client.put(folder + name, { size: name.length, body: new TextEncoder().encode(name) });
      }
      return await Array.fromAsync(client.list(folder));
    });
    if (old === undefined || other === undefined) throw new Error(`${folder} lacks its files`);
    const upload = (name: string): Upload => ({
      type: "upload",
      name: folder + name,
      path: owner.path("new"),
      size: 3,
    });
    using wire = new Wire();
    const results = await Array.fromAsync(
      send(context, steps({ folder, old, other, upload }), { mode, status, report: context }),
    );
    assertEquals(wire.messages.toSorted().join(" "), messages[kind], what);
    assertEquals(results.filter(({ type }) => type !== "done").length, failed, what);
    const found = await context.ask(async (client) =>
      await Array.fromAsync(
        await Array.fromAsync(client.list(folder)),
        async ({ name }) => `${name.slice(folder.length)}=${await readFile(client, name)}`,
      )
    );
    assertEquals(found.join(" "), files, what);
  }
}

testWithoutSite("send: all kinds of steps in a ring", (owner) => checkRows(owner, "ring"));

testWithoutSite("send: all kinds of steps with a key", async (owner) => {
  owner.logIn(await owner.addKey({ name: "ci", write: ["films/"], read: [] }));
  await checkRows(owner, "key");
});

testWithoutSite("send: all kinds of steps in a bucket", async (owner) => {
  assert(owner.secret);
  await using store = await startS3Ring();
  await clientOf(store)({ method: "PUT", target: "/films" });
  const mount = {
    folder: "films/",
    endpoint: `http://127.0.0.1:${portOf(store)}/`,
    bucket: "films",
    prefix: "",
    credentials: { accessKey: "ring", secretKey },
  };
  const body = new TextEncoder().encode(encodeMount(mount, owner.secret));
  await owner.context().ask(async (client) => {
    await client.put(mountFileOf("films/"), { size: body.length, body });
    await client.put(markerNameOf("films/"), { size: 0, body: new Uint8Array(0) });
  });
  await checkRows(owner, "bucket");
});
