/** Actions of the page, such as undo and restore. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { parseInvitation } from "../../../lib/protocol/wire/invitation.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { formatLogCursor } from "../../../lib/storage/versions/version_rules.ts";
import { testWithNet } from "../../support/permission.ts";
import { firstPutMillis } from "../fake_backend.ts";
import { type OpenSite, openSite } from "../open_site.ts";

/** Sends a write of a command, as the page does, and returns the status. */
async function write(
  site: OpenSite,
  command: string,
  [method, target, body]: readonly [method: string, target: string, body?: string],
): Promise<number> {
  const headers = { "Ring-Command": `${command} ${encodeURIComponent("delete ä/")}` };
  const { status } = await site.ask({ method, target, headers, ...(body === undefined ? {} : { body }) });
  return status;
}

testWithNet("POST /_ring/undo takes back a command of the page, and can be taken back itself", async () => {
  await using site = await openSite({}, { "a/1.txt": "1", "a/2.txt": "2", "b.txt": "b" });
  const [first, second] = [commandId(firstPutMillis), commandId(firstPutMillis + 10)];
  await write(site, first, ["DELETE", "/a/1.txt"]);
  await write(site, first, ["DELETE", "/a/2.txt"]);
  await write(site, first, ["PUT", "/new.txt", "new"]);
  const { commands: [logged] } = JSON.parse((await site.ask("/_ring/log.json")).text);
  assertEquals([logged.id, logged.what, logged.put, logged.deleted], [first, "delete ä/", 1, 2]);
  const undo = async (id: string, command: string) => {
    const headers = { "Ring-Command": `${command} undo` };
    const target = `/_ring/undo?id=${id}`;
    return JSON.parse((await site.ask({ method: "POST", target, headers })).text);
  };
  assertEquals(await undo(first, second), { restored: 2, deleted: 1, kept: 0, names: [] });
  assertEquals((await site.ask("/a/1.txt")).text, "1");
  assertEquals((await site.ask("/new.txt")).status, 404);
  assertEquals(await undo(second, commandId(firstPutMillis + 20)), { restored: 1, deleted: 2, kept: 0, names: [] });
  assertEquals((await site.ask("/a/1.txt")).status, 404);
  assertEquals((await site.ask("/new.txt")).text, "new");
});

testWithNet("POST /_ring/undo goes on after the part that was undone before", async () => {
  await using site = await openSite({}, { "a.txt": "1", "b.txt": "1" });
  const command = commandId(firstPutMillis);
  for (const name of ["a.txt", "b.txt"]) await write(site, command, ["DELETE", `/${name}`]);
  const { steps: [first] } = await site.backend.past.planUndo({ undo: command, after: "" }, "");
  assertEquals(first?.item, "b.txt");
  const { stamp = "" } = site.backend.look("b.txt") ?? {};
  const query = new URLSearchParams({ id: command, after: formatLogCursor({ stamp, name: "b.txt" }) });
  const answer = await site.ask({ method: "POST", target: `/_ring/undo?${query}` });
  assertEquals(JSON.parse(answer.text), { restored: 1, deleted: 0, kept: 0, names: [] });
  assertEquals((await site.ask("/a.txt")).text, "1");
  assertEquals((await site.ask("/b.txt")).status, 404);
});

testWithNet("POST /_ring/undo leaves files alone that were changed again, and names them", async () => {
  await using site = await openSite({}, { "a.txt": "1", "b.txt": "1" });
  const command = commandId(firstPutMillis);
  await write(site, command, ["PUT", "/a.txt", "2"]);
  await write(site, command, ["PUT", "/b.txt", "2"]);
  site.backend.put("a.txt", "3");
  const answer = await site.ask({ method: "POST", target: `/_ring/undo?id=${command}` });
  assertEquals(JSON.parse(answer.text), { restored: 1, deleted: 0, kept: 1, names: ["a.txt"] });
  assertEquals((await site.ask("/a.txt")).text, "3");
});

testWithNet("POST /_ring/undo brings back the other files if a name has become a folder", async () => {
  await using site = await openSite({}, { "a.txt": "1", "latest": "1", "new.txt": "1" });
  const command = commandId(firstPutMillis);
  for (const name of ["a.txt", "latest"]) await write(site, command, ["DELETE", `/${name}`]);
  site.backend.put("latest/notes.txt", "other");
  const answer = await site.ask({ method: "POST", target: `/_ring/undo?id=${command}` });
  assertEquals(JSON.parse(answer.text), { restored: 1, deleted: 0, kept: 1, names: ["latest"] });
  assertEquals((await site.ask("/a.txt")).text, "1");
});

testWithNet("POST /_ring/restore brings back one version of a file", async () => {
  await using site = await openSite({}, { "a.txt": "1" });
  site.backend.put("a.txt", "2");
  const { versions } = JSON.parse((await site.ask("/_ring/versions.json?name=a.txt")).text);
  const target = `/_ring/restore?name=a.txt&stamp=${versions[1].stamp}`;
  assertEquals((await site.ask({ method: "POST", target })).status, 200);
  assertEquals((await site.ask("/a.txt")).text, "1");
  const wrong = await site.ask({ method: "POST", target: "/_ring/restore?name=a.txt&stamp=1" });
  assertEquals(wrong.status, 400);
  assertStringIncludes(wrong.text, "versions.json");
});

testWithNet("actions need the right to write, and are refused where files cannot change", async () => {
  const text = Secret.generate();
  const target = `/_ring/undo?id=${commandId(0)}`;
  await using site = await openSite({ secret: new Secret(text) });
  assertEquals((await site.ask({ method: "POST", target })).status, 401);
  const other = { "Authorization": `Bearer ${text}`, "Sec-Fetch-Site": "cross-site" };
  assertEquals((await site.ask({ method: "POST", target, headers: other })).status, 403);
  assertEquals((await site.ask(target)).status, 405);
  await using appending = await openSite({ isAppendOnly: true });
  assertEquals((await appending.ask({ method: "POST", target })).status, 403);
});

testWithNet("POST /_ring/restore brings everything back to a time, and has a dry run", async () => {
  await using site = await openSite({}, { "a.txt": "1", "b.txt": "1" });
  const at = new Date(firstPutMillis + 1500).toISOString();
  site.backend.put("a.txt", "2");
  site.backend.delete("b.txt");
  site.backend.put("new.txt", "new");
  const post = async (query: string) =>
    JSON.parse((await site.ask({ method: "POST", target: `/_ring/restore?at=${at}${query}` })).text);
  const expected = { restored: 2, deleted: 1, kept: 0, names: [] };
  const planned = { deleted: ["new.txt"], restored: ["a.txt", "b.txt"], edited: [] };
  assertEquals(await post("&dry-run"), { ...expected, planned });
  assertEquals((await site.ask("/a.txt")).text, "2");
  assertEquals(await post(""), expected);
  assertEquals([(await site.ask("/a.txt")).text, (await site.ask("/b.txt")).text], ["1", "1"]);
  assertEquals((await site.ask("/new.txt")).status, 404);
  assertEquals(await post(""), { restored: 0, deleted: 0, kept: 0, names: [] });
  const wrong = await site.ask({ method: "POST", target: "/_ring/restore?at=yesterday" });
  assertEquals(wrong.status, 400);
});

testWithNet("POST /_ring/forget and /_ring/leave remove a server from the ring", async () => {
  await using site = await openSite();
  const post = (target: string) => site.ask({ method: "POST", target });
  assertEquals((await post("/_ring/forget?member=10.0.0.9:4043")).status, 200);
  assertEquals((await post("/_ring/forget?member=10.0.0.8:4043")).status, 404);
  assertEquals((await post("/_ring/leave?member=10.0.0.7:4043")).status, 200);
  assertEquals(site.backend.dismissed, [...["forget 10.0.0.9:4043", "forget 10.0.0.8:4043", "leave 10.0.0.7:4043"]]);
});

testWithNet("POST /_ring/invite makes an invitation that is valid for an hour", async () => {
  const text = Secret.generate();
  const headers = { "Authorization": `Bearer ${text}` };
  const target = "/_ring/invite";
  await using site = await openSite({ secret: new Secret(text), takesInvitations: true });
  const answer = await site.ask({ method: "POST", target, headers });
  const { invitation, until } = JSON.parse(answer.text);
  const { address, end } = parseInvitation(invitation);
  assertEquals([address, end], ["127.0.0.1:4043", Math.ceil(until / 1000)]);
  await using open = await openSite();
  assertEquals((await open.ask({ method: "POST", target })).status, 409);
});
