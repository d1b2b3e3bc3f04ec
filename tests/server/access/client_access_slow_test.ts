/**
 * Clients with a key at the ring's port. The table in `tests/server/access/ring_port_access_slow_test.ts` says which messages
 * they may send.
 */
import { assertEquals, assertRejects } from "@std/assert";
import { randomBytes } from "node:crypto";
import { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { clientSecretIn, encodeKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import type { ListedFile } from "../../../lib/protocol/requests.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { Ring } from "../ring.ts";

const secret = new Secret(Secret.generate());
const timeoutMs = 20_000;

/** Creates or replaces a key. Returns its password. */
async function addKey(
  owner: RingClient,
  name: string,
  rights: { readonly write?: readonly string[]; readonly read?: readonly string[] },
): Promise<Secret> {
  const key = { name, write: [], read: [], ...rights, nonce: randomBytes(32).toString("hex") };
  await putText(owner, keyFileOf(name), encodeKey(key));
  return clientSecretIn(passwordOf(secret, key));
}

async function putText(client: RingClient, name: string, text: string, beside = false) {
  const body = new TextEncoder().encode(text);
  return await client.put(name, { size: body.length, body, beside });
}

async function connect(ring: Ring, used = secret, server = 0): Promise<RingClient> {
  const { address } = ring.server(server);
  return await RingClient.connect(address, { timeoutMs, secret: used });
}

/** A line for the list of a change, whose content was uploaded to the staging area. */
async function prepare(client: RingClient, name: string, text: string): Promise<ListedFile> {
  const { sha256 = "", contentType = "", modified = 0 } = await putText(client, name, text, true);
  return { name, sha256, size: text.length, contentType, modified };
}

async function namesOf(client: RingClient, prefix = ""): Promise<string> {
  return (await Array.fromAsync(client.list(prefix))).map(({ name }) => name).join(" ");
}

Deno.test({
  name: "a client with a key changes its folder at one moment, and the log has the name of the key",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2, server: { secret } });
    using clients = new DisposableStack();
    const owner = clients.adopt(await connect(ring), (client) => client.close());
    await putText(owner, "other/a", "hidden");
    await putText(owner, "site/old", "old");
    const password = await addKey(owner, "ci", { write: ["site/"], read: ["docs/"] });
    const client = clients.adopt(await connect(ring, password, 1), (client) => client.close());
    assertEquals(await namesOf(client), "site/old");
    const answer = await client.change([await prepare(client, "site/index.html", "new"), { name: "site/old" }]);
    assertEquals([answer.status, answer.copies, answer.replaced], [200, 2, 1]);
    assertEquals(await namesOf(client, "site/"), "site/index.html");
    const files = [await prepare(client, "site/b", "b")];
    const { sha256 = "" } = await client.change(files, { preview: true });
    assertEquals((await client.preview(sha256)).files.map(({ name }) => name), ["site/b"]);
    assertEquals((await client.publish(sha256)).copies, 2);
    assertEquals(await namesOf(owner), "other/a site/b site/index.html");
    const [command] = await Array.fromAsync(owner.log({ limit: 1 }));
    assertEquals([command?.by, command?.put, command?.deleted], ["ci", 2, 1]);
  },
});

Deno.test({
  name: "a removed key, a wrong password and a name without a key get the same explanation",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: { secret } });
    using clients = new DisposableStack();
    const owner = clients.adopt(await connect(ring), (client) => client.close());
    const password = await addKey(owner, "ci", { write: ["site/"] });
    const client = clients.adopt(await connect(ring, password), (client) => client.close());
    await putText(client, "site/a", "a");
    await addKey(owner, "ci", { write: ["site/"] });
    await assertRejects(() => putText(client, "site/a", "b"), RingError, "the key ci was revoked");
    const unknown = clientSecretIn(password.reveal().replace("key.ci.", "key.co."));
    for (const used of [password, unknown]) {
      await assertRejects(
        () => connect(ring, used),
        RingError,
        `does not accept the key ${used.user}: the password is wrong, or the key was revoked`,
      );
    }
    await owner.delete(keyFileOf("ci"));
    await eventually(async () => await namesOf(owner, keyFileOf("")) === "");
    await assertRejects(() => connect(ring, password), RingError, "does not accept the key ci");
  },
});
