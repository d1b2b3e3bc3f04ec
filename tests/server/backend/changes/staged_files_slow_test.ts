/** A key gets no file by naming its hash. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import type { RingClient } from "../../../../lib/client/client.ts";
import { encodeList } from "../../../../lib/protocol/change_list.ts";
import { keyFileOf } from "../../../../lib/protocol/internal_files/access_key.ts";
import { sampleBytes, sha256 } from "../../../e2e/sample.ts";
import { LargeOwner, permissions } from "../../../sync/large_files.ts";

type Stage = (client: RingClient, name: string, body: Uint8Array) => Promise<unknown>;

const alone: Stage = (client, name, body) => client.put(name, { size: body.length, body, beside: true });
const packed: Stage = (client, name, body) => client.putPack([{ name, body }]);

function lineOf(name: string, body: Uint8Array) {
  return { name, sha256: sha256(body), size: body.length, contentType: "a/b", modified: 0 };
}

async function useNewKey(owner: LargeOwner, name: string, folder = "docs/"): Promise<void> {
  owner.logIn();
  owner.logIn(await owner.addKey({ name, write: [folder], read: [] }));
}

async function assertUnknown(client: RingClient, name: string, body: Uint8Array): Promise<void> {
  assertEquals(await client.keep(name, sha256(body)), undefined);
  await assertRejects(() => client.change([lineOf(name, body)]), Error, "first");
}

for (
  const [what, size, stage] of [
    ["a large file", 100_000, alone],
    ["a small file", 100, alone],
    ["a packed file", 100, packed],
  ] as const
) {
  Deno.test(`a key cannot take ${what} of others from the staging area`, permissions, async () => {
    await using owner = await LargeOwner.start({ hasSecret: true });
    const body = sampleBytes(size);
    await owner.ask((client) => stage(client, "secret/a", body));
    await useNewKey(owner, "ann");
    await owner.context().ask(async (client) => {
      await assertUnknown(client, "docs/a", body);
      await stage(client, "docs/a", body);
      assert(await client.keep("docs/a", sha256(body)));
      await client.change([lineOf("docs/a", body)]);
    });
    await useNewKey(owner, "bob");
    await owner.context().ask(async (client) => {
      await assertUnknown(client, "docs/b", body);
      // This file has the content already.
      await client.change([lineOf("docs/a", body)]);
    });
  });
}

Deno.test("a key uses its pack at any server, and a later key of its name cannot", permissions, async () => {
  await using owner = await LargeOwner.start({ hasSecret: true, size: 2 });
  const body = sampleBytes(100);
  await useNewKey(owner, "ann");
  await owner.context().ask((client) => packed(client, "docs/a", body));
  owner.address = owner.ring.server(1).address;
  await owner.context().ask((client) => client.change([lineOf("docs/a", body)]));
  owner.logIn();
  await owner.ask((client) => client.delete(keyFileOf("ann")));
  await useNewKey(owner, "ann", "other/");
  await owner.context().ask((client) => assertUnknown(client, "other/a", body));
});

Deno.test("a staged file that looks like a preview is none", permissions, async () => {
  await using owner = await LargeOwner.start({ hasSecret: true });
  const secret = sampleBytes(100);
  await owner.store("secret/a", secret);
  await useNewKey(owner, "ann");
  for (const [key, stage] of Object.entries({ a: alone, b: packed })) {
    const facts = { key: key.repeat(32), until: Date.now() + 3_600_000 };
    const list = encodeList([lineOf("docs/a", secret)], facts);
    await owner.context().ask(async (client) => {
      await stage(client, "docs/list", list);
      await assertRejects(() => client.publish(sha256(list)), Error, "no preview");
      await assertRejects(() => client.preview(sha256(list)), Error, "no preview");
    });
  }
});
