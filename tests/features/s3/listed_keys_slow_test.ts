/** The keys that S3 lists after other programs have written to a folder with a decomposed accent. */
import { assertEquals } from "@std/assert";
import { encodeReference } from "../../../lib/protocol/records/name.ts";
import { testWithNet } from "../../support/permission.ts";
import { ask } from "../../web/exchange.ts";
import { clientOf, portOf, secretKey, startS3Ring, textsIn } from "./s3_ring.ts";

const [composed, decomposed] = ["\u00e9", "e\u0301"];

for (const [own, other] of [[decomposed, composed], [composed, decomposed]] as const) {
  testWithNet(`S3 lists one folder ${encodeURI(own)}, whichever program writes to it`, async () => {
    await using ring = await startS3Ring();
    const s3 = clientOf(ring);
    const pathOf = (key: string) => `/data/${encodeReference(key)}`;
    const dav = async (method: string, key: string, to?: string) => {
      const headers = { Authorization: `Bearer ${secretKey}`, ...to !== undefined && { Destination: pathOf(to) } };
      const body = method === "PUT" ? crypto.randomUUID() : "";
      assertEquals((await ask(portOf(ring), { method, target: pathOf(key), headers, body })).status < 300, true, key);
    };
    const list = async (query = "", element = "Key") =>
      textsIn(await s3(`/data?encoding-type=url${query}`), element).filter(Boolean).map(decodeURIComponent);
    await s3({ method: "PUT", target: "/data" });
    for (const key of [`${own}/a`, `${own}/${own}`, `${own}/s${own}/a`, `empty${own}/`, "f/a", `top${own}`]) {
      await s3({ method: "PUT", target: pathOf(key), body: key.endsWith("/") ? "" : key });
    }
    const uploaded = await list();

    for (const key of [`${other}/a`, `${other}/${other}`, `top${other}`, "tmp"]) await dav("PUT", key);
    await dav("MOVE", "tmp", `${other}/${other}`);
    assertEquals(await list(), uploaded, "edits keep their keys");

    for (const key of [`${other}/new`, `${other}/s${other}/deep/new`, `empty${other}/new`]) await dav("PUT", key);
    await dav("MKCOL", `${other}/made`);
    await dav("COPY", "f", `${other}/copy`);
    await dav("MOVE", `${other}/a`, `${other}/b`);
    const added = ["b", "copy/", "copy/a", "made/", "new", `s${own}/deep/new`].map((key) => `${own}/${key}`);
    const keys = [...uploaded.filter((key) => key !== `${own}/a`), ...added, `empty${own}/new`].sort();
    assertEquals(await list(), keys);
    assertEquals(await list("&delimiter=%2F", "Prefix"), [`${own}/`, `empty${own}/`, "f/"].sort());

    await dav("MOVE", other, "away");
    await dav("PUT", "away/b");
    await dav("MOVE", "away", other);
    assertEquals((await list("&delimiter=%2F", "Prefix")).length, 3, "a folder that is moved back is one folder");

    for (const key of await list()) await s3({ method: "DELETE", target: pathOf(key) });
    assertEquals(await list(), []);
  });
}
