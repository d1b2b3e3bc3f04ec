import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { disclosuresMax } from "../../../../lib/protocol/wire/computer_messages.ts";
import { Secret } from "../../../../lib/protocol/wire/secret.ts";
import { Disclosures } from "../../../../lib/server/access/computers/disclosures.ts";
import { Dialler } from "../../../../lib/server/peers/dialler.ts";
import { RingSecrets } from "../../../../lib/server/peers/ring_secrets.ts";
import { testInDirectory } from "../../../storage/in_directory.ts";

const secret = new Secret(Secret.generate());

function openIn(folder: string): Disclosures {
  const status = {
    type: "STATUS",
    status: 200,
    version: "",
    id: "",
    address: "",
    members: [],
    files: 0,
    bytes: 0,
    digest: "",
  } as const;
  const secrets = new RingSecrets(secret, undefined);
  return new Disclosures({
    folder,
    secrets,
    dialler: new Dialler(),
    backend: { status: () => status },
    notifies: false,
  });
}

testInDirectory("another member can neither change a disclosure nor crowd it out", async (folder) => {
  const disclosures = openIn(folder);
  await disclosures.note(secret, [{ id: "a", computer: "laptop", way: "made" }]);
  const [noted] = disclosures.unsent;
  assert(noted !== undefined);
  disclosures.exchange([{ ...noted, computer: "other", secretMark: "0" }]);
  const flood = Array.from({ length: disclosuresMax }, (_, index) => ({ ...noted, id: `${index}` }));
  assertThrows(() => disclosures.exchange(flood), Error, "cannot record");
  const { disclosures: kept, keptFrom } = openIn(folder).exchange([]);
  assertEquals([kept, keptFrom], [[noted], 0]);
});

testInDirectory("a server with a damaged file of disclosures says that it has lost them", (folder) => {
  for (const text of ["", "{", "null", '{"keptFrom":0}']) {
    Deno.writeTextFileSync(`${folder}/disclosures.json`, text);
    assert(openIn(folder).exchange([]).keptFrom, text);
  }
});

testInDirectory(
  "a full list needs no second note about a computer, and refuses that of another one",
  async (folder) => {
    const disclosures = openIn(folder);
    const note = (id: string, computer: string) => ({ id, computer, way: "used" } as const);
    await disclosures.note(secret, Array.from({ length: disclosuresMax }, (_, index) => note(`${index}`, "laptop")));
    await disclosures.note(secret, [note("a", "laptop")]);
    await assertRejects(() => disclosures.note(secret, [note("b", "desk")]), Error, "cannot record");
  },
);
