/**
 * Holds the status of each route under `/_ring/` against `route_answers.txt`: for each method, kind of client and port.
 * After a deliberate change, run this test with `RECORD=1`, and read the difference.
 */
import { assertEquals } from "@std/assert";
import { createKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { WebOptions } from "../../../lib/web/web_options.ts";
import { needs } from "../../support/permission.ts";
import { type OpenSite, openSite } from "../open_site.ts";

const methods = ["GET", "HEAD", "OPTIONS", "POST", "PUT"];

/** The paths after `/_ring`, with some that no route has. */
const paths = [
  "",
  ...`/ /lab /lab/ /page.css /manifest.json /health /ready /serving /status.json /files.json /folder.json /audiences.json /locks.json /metrics /events
  /log.json /versions.json?name=docs/a /at/2027-01-01/docs/a /at/2027-01-01/b /previews.json /protected.json /shares.json /mirrors.json /health.json
  /login /logout /logins.json /end-login /preview /preview/abc/ /tus /tus/ /tus/abc /add/docs/new /put /picture /taken.json /held-back.json /zip
  /undo /restore?name=docs/a /restore?at=2027-01-01 /judge?from=docs/a /move /publish /end-preview /forget /computers.json /access.json /forget-computer /leave /invite /pass /share /link /photo-link /extend /relink /unshare /access
  /deleted.json?name=docs/ /undelete?name=docs/ /empty
  /none /health/ /at /keys/_ring/reader`.split(/\s+/),
];

const secretText = "0123456789-made-up-for-routes";

const keys = {
  reader: { read: ["docs/"], write: [] },
  writer: { read: [], write: [""] },
  guest: { read: ["docs/"], write: [], add: ["docs/"], isLink: true },
} as const;

/** The rings, and the ports at which they are asked. */
const rings: Record<string, WebOptions & { readonly isOpen?: true; readonly hasOwnOrigin?: true }> = {
  "no secret": { isOpen: true },
  "one port": {},
  "private": { isPrivate: true },
  "--ring-http-port": { ringHttpPort: 0 },
  "the page has its own origin": { hasOwnOrigin: true },
  "its own origin at --ring-http-port": { hasOwnOrigin: true, ringHttpPort: 0 },
};

/** Describes the answers of one port. Paths with the same answers share them. */
async function describePort(ask: OpenSite["ask"], passwords: Record<string, string | undefined>): Promise<string> {
  const pathsByAnswers = new Map<string, string[]>();
  for (const path of paths) {
    const clientsByStatuses = new Map<string, string[]>();
    for (const [client, password] of Object.entries(passwords)) {
      const headers = password === undefined ? {} : { Authorization: `Basic ${btoa(`${client}:${password}`)}` };
      const statuses: number[] = [];
      for (const method of methods) {
        // The reply to a GET of the events never ends.
        const sent = path === "/events" && method === "GET" ? "HEAD" : method;
        statuses.push((await ask({ method: sent, target: `/_ring${path}`, headers })).status);
      }
      clientsByStatuses.getOrInsert(statuses.join(" "), []).push(client);
    }
    const answers = [...clientsByStatuses].map(([statuses, clients]) => `  ${statuses}  ${clients.join(", ")}\n`);
    pathsByAnswers.getOrInsert(answers.join(""), []).push(path || "(no slash)");
  }
  return [...pathsByAnswers].map(([answers, paths]) => `${paths.join(" ")}\n${answers}`).join("");
}

Deno.test("each route answers each client as recorded", needs("net", "read", "write", "env"), async () => {
  let text = `The statuses for ${methods.join(", ")}.\n`;
  for (const [name, { isOpen, hasOwnOrigin, ...options }] of Object.entries(rings)) {
    const secret = new Secret(secretText);
    await using site = await openSite(isOpen ? options : { ...options, secret }, { "docs/a": "a", "b": "b" });
    if (hasOwnOrigin) Object.assign(site.backend, { page: "http://127.0.0.1:1/" });
    const passwords: Record<string, string | undefined> = { stranger: undefined };
    if (!isOpen) passwords.ring = secretText;
    for (const [client, rights] of isOpen ? [] : Object.entries(keys)) {
      const { key, body } = createKey({ name: client, ...rights });
      site.backend.put(keyFileOf(client), body);
      passwords[client] = passwordOf(secret, key);
    }
    text += `\n# ${name}\n${await describePort(site.ask, passwords)}`;
    if (site.ringPort !== site.port) {
      text += `\n# ${name}: the page's port\n${await describePort(site.askRing, passwords)}`;
    }
  }
  const file = new URL("./route_answers.txt", import.meta.url);
  if (Deno.env.get("RECORD") === "1") await Deno.writeTextFile(file, text);
  assertEquals(text, await Deno.readTextFile(file));
});
