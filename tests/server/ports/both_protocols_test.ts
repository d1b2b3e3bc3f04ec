/** A file is the same, whether it was put over HTTP or by the ring's protocol. */
import { assert, assertEquals } from "@std/assert";
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { needs } from "../../support/permission.ts";
import { ask, type HttpAnswer } from "../../web/exchange.ts";
import { Ring } from "../ring.ts";

const utf8 = new TextEncoder().encode("<p>Grüße</p>");
const latin = Uint8Array.from("<p>Gr\xfc\xdfe</p>", (character) => character.charCodeAt(0));
const large = new Uint8Array(inlineBytesMax + 1).fill(0xfc);
const longAgo = Date.UTC(1994, 10, 6, 8, 49, 37);

interface Row {
  readonly what: string;
  readonly name: string;
  readonly body: Uint8Array<ArrayBuffer>;
  readonly given?: string;
  readonly modified?: number;
  /** The type with which the file is sent. */
  readonly type: string;
}

const rows: readonly Row[] = [
  { what: "a page", name: "a.html", body: utf8, type: "text/html; charset=utf-8" },
  { what: "a page in windows-1252", name: "a.html", body: latin, type: "text/html" },
  { what: "a large text in windows-1252", name: "a.txt", body: large, type: "text/plain" },
  {
    what: "a page whose charset is told",
    name: "a.html",
    body: latin,
    given: "text/html; charset=windows-1252",
    type: "text/html; charset=windows-1252",
  },
  {
    what: "a page that is called a picture",
    name: "a.html",
    body: utf8,
    given: "image/png",
    type: "text/html; charset=utf-8",
  },
  {
    what: "a file without an ending, with a type",
    name: "a",
    body: utf8,
    given: "application/vnd.ring",
    type: "application/vnd.ring",
  },
  {
    what: "a file without an ending, with the type of a form",
    name: "a",
    body: utf8,
    given: "application/x-www-form-urlencoded",
    type: "application/octet-stream",
  },
  {
    what: "a file without an ending, with a type of 200 characters",
    name: "a",
    body: utf8,
    given: `application/${"x".repeat(188)}`,
    type: `application/${"x".repeat(188)}`,
  },
  { what: "an old file", name: "a.txt", body: utf8, modified: longAgo, type: "text/plain; charset=utf-8" },
];

for (const { what, name, body, given, modified, type } of rows) {
  Deno.test({
    name: `${what} is the same over both protocols`,
    ...needs("net"),
    fn: async () => {
      await using ring = await Ring.start({ server: { web: { port: 0 } } });
      const port = Number(new URL(ring.server().web ?? "").port);
      const begun = Date.now();
      const headers = {
        ...(given === undefined ? {} : { "Content-Type": given }),
        ...(modified === undefined ? {} : { "Last-Modified": new Date(modified).toUTCString() }),
      };
      await ask(port, { method: "PUT", target: `/http/${name}`, headers, body });
      using wire = await ring.connect();
      const put = { type: "PUT", item: `ring/${name}`, size: body.length };
      const told = {
        ...(given === undefined ? {} : { contentType: given }),
        ...(modified === undefined ? {} : { modified }),
      };
      await wire.ask({ ...put, ...told }, body);

      const list = await wire.ask({ type: "LIST" });
      const [http, ringed] = list.type === "LIST" ? list.files.map(whatItIs) : [];
      assertEquals(http, ringed);
      const answer = await ask(port, `/ring/${name}`);
      assertEquals(answer.header("content-type"), type);
      assertEquals(answer.body, body);
      assertModified(answer, { modified, begun });
    },
  });
}

/** A record without its name, its date, and its author. */
function whatItIs({ name: _name, stamp: _stamp, more: _more, modified, ...rest }: FileRecord) {
  return { ...rest, isOld: modified === longAgo };
}

/** The date that the client has sent, or else the time of the PUT. */
function assertModified(
  answer: HttpAnswer,
  { modified, begun }: { modified: number | undefined; begun: number },
): void {
  const told = Date.parse(answer.header("last-modified") ?? "");
  if (modified !== undefined) return assertEquals(told, modified);
  assert(told >= begun - 1000 && told <= Date.now(), `${told} is not after ${begun}`);
}

Deno.test({
  name: "a file has the date that its client gives, also in seconds, but never a future one",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: { web: { port: 0 } } });
    const port = Number(new URL(ring.server().web ?? "").port);
    const dateOf = async (headers: Record<string, string>) => {
      const answer = await ask(port, { method: "PUT", target: "/a", headers, body: "x" });
      const { status, header } = await ask(port, "/a");
      assertEquals([status, header("last-modified")], [200, answer.header("last-modified")]);
      return { told: header("last-modified") ?? "", heeded: answer.header("x-oc-mtime") };
    };
    const text = new Date(longAgo).toUTCString();
    assertEquals(await dateOf({ "X-OC-Mtime": String(longAgo / 1000) }), { told: text, heeded: "accepted" });
    assertEquals((await dateOf({ "Last-Modified": text })).told, text);
    assertEquals((await dateOf({ "X-OC-Mtime": "-152409600" })).told, new Date(0).toUTCString());
    for (const headers of [{ "Last-Modified": "Fri, 01 Jan 2100 00:00:00 GMT" }, {}]) {
      const begun = Date.now();
      const told = Date.parse((await dateOf(headers)).told);
      assert(told >= begun - 1000 && told <= Date.now());
    }
  },
});
