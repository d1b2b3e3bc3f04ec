/** The requests that Windows Explorer sends. */
import { assert, assertEquals } from "@std/assert";
import { testWithNet } from "../../support/permission.ts";
import { Folder } from "./folder.ts";

const lockInfo = `<?xml version="1.0" encoding="utf-8" ?><D:lockinfo xmlns:D="DAV:">` +
  "<D:lockscope><D:exclusive/></D:lockscope><D:locktype><D:write/></D:locktype>" +
  "<D:owner><D:href>PC\\ann</D:href></D:owner></D:lockinfo>";

const date = "Tue, 06 Jan 2026 10:20:30 GMT";
const dates = `<?xml version="1.0" encoding="utf-8" ?><D:propertyupdate xmlns:D="DAV:" ` +
  `xmlns:Z="urn:schemas-microsoft-com:"><D:set><D:prop>` +
  `<Z:Win32CreationTime>${date}</Z:Win32CreationTime>` +
  `<Z:Win32LastModifiedTime>${date}</Z:Win32LastModifiedTime>` +
  "<Z:Win32FileAttributes>00000020</Z:Win32FileAttributes></D:prop></D:set></D:propertyupdate>";

testWithNet("Explorer makes a folder, puts a file, changes it, and deletes both", async () => {
  await using folder = await Folder.open();
  const statusOf = async (method: string, path: string, init: RequestInit = {}) =>
    (await folder.askAt(0, method, path, init)).status;
  const depth = (Depth: string) => ({ headers: { Depth } });
  assertEquals(await statusOf("OPTIONS", ""), 200);
  assertEquals(await statusOf("PROPFIND", "", depth("0")), 207);
  assertEquals(await statusOf("MKCOL", "New%20folder"), 201);
  const name = encodeURIComponent("Fotos ü");
  const headers = { Destination: `${folder.ring.server(0).web}${name}`, Overwrite: "F" };
  assertEquals(await statusOf("MOVE", "New%20folder", { headers }), 201);
  const file = `${name}/a%20&%20b%C3%BC.docx`;
  assertEquals(await statusOf("PROPFIND", file, depth("0")), 404);
  assertEquals(await statusOf("PUT", file, { body: "" }), 201);
  for (const body of ["first", "second"]) {
    const lock = await folder.ask("LOCK", file, { body: lockInfo });
    const token = lock.headers.get("lock-token") ?? "";
    assertEquals([lock.status, token.startsWith("<")], [200, true]);
    const headers = { If: `(${token})` };
    assertEquals(await statusOf("HEAD", file), 200);
    assertEquals(await statusOf("PUT", file, { headers, body }), 204);
    assertEquals(await statusOf("PROPPATCH", file, { headers, body: dates }), 207);
    assertEquals(await statusOf("UNLOCK", file, { headers: { "Lock-Token": token } }), 204);
    assertEquals(await folder.get(file), body);
  }
  const { headers: fields } = await folder.askAt(1, "HEAD", file);
  assertEquals(fields.get("last-modified"), date);
  assert((await folder.list(name)).includes(`/${file.replace("&", "%26")}`));
  assertEquals(await statusOf("DELETE", name), 204);
  assertEquals(await folder.list(""), ["/"]);
});
