/**
 * Private files stay private, whichever way they take, until somebody opens them on purpose: over HTTP, WebDAV, S3,
 * with the commands, and with the actions of the page.
 */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import type { Ring } from "../../server/ring.ts";
import { needs } from "../../support/permission.ts";
import { ask, type HttpAnswer } from "../../web/exchange.ts";
import { clientOf, portOf, secretKey, startS3Ring, textsIn } from "../../features/s3/s3_ring.ts";
import { Machine } from "../ring_process.ts";

const secretFields = { "Authorization": `Bearer ${secretKey}` };
const ada = { "Authorization": `Basic ${btoa("ada:wonder")}` };
const publicRead = { "x-amz-acl": "public-read" };

/** A server, and the programs that use it. The folders of each case have names of their own. */
class Doors {
  readonly s3: ReturnType<typeof clientOf>;

  constructor(readonly ring: Ring, readonly machine: Machine) {
    this.s3 = clientOf(ring);
  }

  /** Sends a request with the secret, and asserts that it succeeds. */
  async send(request: string, { body, ...headers }: Readonly<Record<string, string>> = {}): Promise<HttpAnswer> {
    const [method = "", target = ""] = request.split(" ");
    const answer = await ask(portOf(this.ring), {
      method,
      target,
      headers: { ...secretFields, ...headers },
      ...(body !== undefined && { body }),
    });
    assertEquals(answer.status < 300, true, `${request}: ${answer.status} ${answer.text}`);
    return answer;
  }

  /** Sends a signed request to S3, and asserts that it succeeds. */
  async sign(request: string, { body, ...headers }: Readonly<Record<string, string>> = {}): Promise<HttpAnswer> {
    const [method = "", target = ""] = request.split(" ");
    const answer = await this.s3({ method, target, headers, ...(body !== undefined && { body }) });
    assertEquals(answer.status < 300, true, `${request}: ${answer.status} ${answer.text}`);
    return answer;
  }

  /** Runs a command of `ring`, and returns its output. */
  async run(...args: readonly string[]): Promise<string> {
    return (await this.runWithNotes(...args)).stdout;
  }

  async runWithNotes(...args: readonly string[]): Promise<{ stdout: string; stderr: string }> {
    const { code, stdout, stderr } = await this.#run(args);
    assertEquals(code, 0, `ring ${args.join(" ")}: ${stderr}`);
    return { stdout, stderr };
  }

  /** Runs a command that has to be refused, as a file would lose its password. */
  async runRefused(...args: readonly string[]): Promise<void> {
    const { code, stderr } = await this.#run(args);
    assertEquals([code, stderr.includes("would lose its password")], [1, true], stderr);
  }

  #run(args: readonly string[]): ReturnType<Machine["run"]> {
    const [host = "", port = ""] = this.ring.server().address.split(":");
    return this.machine.run([...args, "--ip", host, "--port", port, "--secret-file", this.machine.path("secret")]);
  }

  /** The ID of the last command. */
  async last(): Promise<string> {
    return (await this.run("log")).split(" ")[0] ?? "";
  }

  /** Restores the version before the last one, as the page does. */
  async restore(name: string): Promise<void> {
    const { text } = await this.send(`GET /_ring/versions.json?name=${name}`);
    const [, { stamp }] = JSON.parse(text).versions;
    await this.send(`POST /_ring/restore?name=${name}&stamp=${stamp}`);
  }

  /** The status of a GET by a stranger, or by a client with these header fields. */
  async status(name: string, headers = {}): Promise<number> {
    return (await ask(portOf(this.ring), { target: `/${name}`, headers })).status;
  }

  /** Makes a private bucket with two files. */
  async bucket(name: string): Promise<void> {
    await this.sign(`PUT /${name}`);
    await this.sign(`PUT /${name}/a.txt`, { body: "salaries" });
    await this.sign(`PUT /${name}/2026/may.txt`, { body: "salaries of May" });
    assertEquals(await this.status(`${name}/a.txt`), 401);
  }

  /** Makes a folder that everybody may read, with a folder `club/` for which ada has a password. */
  async site(name: string): Promise<void> {
    await this.send(`PUT /${name}/_headers`, { body: "/club/*\n  Basic-Auth: ada:wonder\n" });
    await this.send(`PUT /${name}/index.html`, { body: "hello" });
    await this.send(`PUT /${name}/club/plan.txt`, { body: "plan" });
    const statuses = [
      await this.status(`${name}/index.html`),
      await this.status(`${name}/club/plan.txt`),
      await this.status(`${name}/club/plan.txt`, ada),
    ];
    assertEquals(statuses, [200, 401, 200]);
  }
}

/** Something that happens to a private bucket `b` or a site `s`, and the statuses that strangers get afterwards. */
type Case = readonly [
  title: string,
  act: (doors: Doors, names: { readonly b: string; readonly s: string }) => Promise<unknown>,
  expected: (names: { readonly b: string; readonly s: string }) => Readonly<Record<string, number>>,
];

const cases: readonly Case[] = [
  [
    "undo of `ring delete` after `aws s3 rb`",
    async (doors, { b }) => {
      await doors.run("delete", `${b}/`);
      const id = await doors.last();
      await doors.sign(`DELETE /${b}`);
      await doors.run("undo", id);
    },
    ({ b }) => ({ [`${b}/a.txt`]: 401, [`${b}/2026/may.txt`]: 401 }),
  ],
  [
    "undo of a DELETE over WebDAV",
    async (doors, { b }) => {
      await doors.send(`DELETE /${b}/`);
      await doors.run("undo", await doors.last());
    },
    ({ b }) => ({ [`${b}/a.txt`]: 401, [`${b}/2026/may.txt`]: 401 }),
  ],
  [
    "undo with the page",
    async (doors, { b }) => {
      await doors.send(`DELETE /${b}/`);
      await doors.send(`POST /_ring/undo?id=${await doors.last()}`);
    },
    ({ b }) => ({ [`${b}/a.txt`]: 401 }),
  ],
  [
    "restore of a folder as of a time",
    async (doors, { b }) => {
      await doors.send(`DELETE /${b}/`);
      await doors.run("restore", `${b}/`, "--at", await doors.last());
    },
    ({ b }) => ({ [`${b}/a.txt`]: 401 }),
  ],
  [
    "restore of one version with the page",
    async (doors, { b }) => {
      await doors.send(`DELETE /${b}/`);
      await doors.restore(`${b}/a.txt`);
    },
    ({ b }) => ({ [`${b}/a.txt`]: 401 }),
  ],
  [
    "a new file in a deleted private folder, over HTTP, S3, WebDAV and with `ring put`",
    async (doors, { b }) => {
      await doors.send(`DELETE /${b}/`);
      await doors.send(`PUT /${b}/http.txt`, { body: "new" });
      await doors.send(`DELETE /${b}/`);
      await doors.send(`MKCOL /${b}/`);
      await doors.send(`PUT /${b}/dav.txt`, { body: "new" });
      await Deno.writeTextFile(doors.machine.path("put.txt"), "new");
      await doors.run("put", "put.txt", "--as", `${b}/put.txt`);
      await doors.sign(`PUT /${b}/s3.txt`, { body: "new" });
    },
    ({ b }) => ({ [`${b}/dav.txt`]: 401, [`${b}/put.txt`]: 401, [`${b}/s3.txt`]: 401 }),
  ],
  [
    "a bucket that is made again with the ACL `public-read`, or opened with it",
    async (doors, { b, s }) => {
      await doors.send(`DELETE /${b}/`);
      await doors.sign(`PUT /${b}`, publicRead);
      await doors.sign(`PUT /${b}/a.txt`, { body: "news" });
      await doors.bucket(`${s}-2`);
      await doors.send(`DELETE /${s}-2/`);
      await doors.run("undo", await doors.last());
      await doors.sign(`PUT /${s}-2?acl`, publicRead);
    },
    ({ b, s }) => ({ [`${b}/a.txt`]: 200, [`${s}-2/a.txt`]: 200, [`${s}-2/2026/may.txt`]: 200 }),
  ],
  [
    "MOVE of a private folder into a site, and away from there",
    async (doors, { b, s }) => {
      await doors.send(`MOVE /${b}/`, { Destination: `/${s}/pay/` });
      assertEquals(await doors.status(`${s}/pay/a.txt`), 401);
      await doors.send(`COPY /${s}/pay/`, { Destination: `/${s}-copy/` });
      await doors.send(`COPY /${s}/`, { Destination: `/${s}-all/` });
    },
    ({ s }) => ({
      [`${s}/pay/2026/may.txt`]: 401,
      [`${s}-copy/a.txt`]: 401,
      [`${s}-all/pay/a.txt`]: 401,
      [`${s}-all/index.html`]: 200,
      [`${s}/index.html`]: 200,
    }),
  ],
  [
    "MOVE and COPY of a folder inside a private one to an open place, or one with another password",
    async (doors, { b, s }) => {
      await doors.send(`COPY /${b}/2026/`, { Destination: `/${s}/2026/` });
      await doors.send(`COPY /${b}/2026/`, { Destination: `/${s}/club/2026/` });
      assertEquals(await doors.status(`${s}/club/2026/may.txt`, ada), 401);
      await doors.send(`MOVE /${b}/2026/`, { Destination: `/${b}-open/` });
    },
    ({ b, s }) => ({ [`${s}/2026/may.txt`]: 401, [`${b}-open/may.txt`]: 401, [`${s}/index.html`]: 200 }),
  ],
  [
    "MOVE and COPY of one file",
    async (doors, { b, s }) => {
      await doors.send(`COPY /${b}/a.txt`, { Destination: `/${s}/copy.txt` });
      await doors.send(`MOVE /${b}/a.txt`, { Destination: `/${s}/moved.txt` });
      // Some programs save a file under another name first, or delete it before they write it.
      await doors.send(`PUT /${s}/moved.txt`, { body: "new salaries" });
      await doors.send(`PUT /${s}/copy.txt~`, { body: "new salaries" });
      await doors.send(`MOVE /${s}/copy.txt~`, { Destination: `/${s}/copy.txt` });
      await doors.send(`COPY /${s}/moved.txt`, { Destination: `/${s}/again.txt` });
    },
    ({ s }) => ({ [`${s}/copy.txt`]: 401, [`${s}/moved.txt`]: 401, [`${s}/again.txt`]: 401, [`${s}/index.html`]: 200 }),
  ],
  [
    "restore of a page that a private file has replaced",
    async (doors, { b, s }) => {
      await doors.send(`MOVE /${b}/a.txt`, { Destination: `/${s}/index.html` });
      assertEquals(await doors.status(`${s}/index.html`), 401);
      await doors.restore(`${s}/index.html`);
    },
    ({ s }) => ({ [`${s}/index.html`]: 401 }),
  ],
  [
    "CopyObject, also of an older version",
    async (doors, { b, s }) => {
      const copy = (target: string, source: string, headers = {}) =>
        doors.sign(`PUT ${target}`, { "x-amz-copy-source": source, ...headers });
      await copy(`/${s}/copy.txt`, `${b}/a.txt`);
      await copy(`/${s}/opened.txt`, `${b}/a.txt`, publicRead);
      const [version] = textsIn(await doors.sign(`GET /${b}?versions&prefix=a.txt`), "VersionId");
      await doors.sign(`DELETE /${b}/a.txt`);
      await copy(`/${s}/old.txt`, `${b}/a.txt?versionId=${version}`);
      await copy(`/${s}/twice.txt`, `${s}/old.txt`);
    },
    ({ s }) => ({ [`${s}/copy.txt`]: 401, [`${s}/old.txt`]: 401, [`${s}/twice.txt`]: 401, [`${s}/opened.txt`]: 200 }),
  ],
  [
    "`ring move` of a private folder, of a folder in it, and of one with a password",
    async (doors, { b, s }) => {
      await doors.run("move", `${b}/2026/`, `${s}/2026/`);
      await doors.run("move", `${b}/`, `${b}-new/`);
      await doors.runRefused("move", `${s}/club/`, `${s}-club/`);
    },
    ({ b, s }) => ({
      [`${s}/2026/may.txt`]: 401,
      [`${b}-new/a.txt`]: 401,
      [`${s}/club/plan.txt`]: 401,
      [`${s}/index.html`]: 200,
    }),
  ],
  [
    "UploadPartCopy, and ACLs of single objects",
    async (doors, { b, s }) => {
      const target = `/${s}/parts.txt`;
      const [id] = textsIn(await doors.sign(`POST ${target}?uploads`), "UploadId");
      const part = await doors.sign(`PUT ${target}?partNumber=1&uploadId=${id}`, { "x-amz-copy-source": `${b}/a.txt` });
      const etag = textsIn(part, "ETag")[0] ?? "";
      await doors.sign(`POST ${target}?uploadId=${id}`, {
        body: `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>${etag}</ETag>` +
          "</Part></CompleteMultipartUpload>",
      });
      await doors.send(`MOVE /${b}/2026/`, { Destination: `/${s}/2026/` });
      const permissions = async (name: string) =>
        textsIn(await doors.sign(`GET /${name}?acl`), "Permission").includes("READ");
      assertEquals(await permissions(`${s}/2026/may.txt`), false);
      assertEquals(await permissions(`${s}/index.html`), true);
      await doors.sign(`PUT /${s}/2026/may.txt?acl`, publicRead);
      assertEquals(await permissions(`${s}/2026/may.txt`), true);
      const unsigned = { headers: { "amz-sdk-invocation-id": "1" } };
      const read = await ask(portOf(doors.ring), { target, ...unsigned });
      assertEquals(textsIn(read, "Code"), ["AccessDenied"]);
    },
    ({ s }) => ({ [`${s}/parts.txt`]: 401, [`${s}/2026/may.txt`]: 200 }),
  ],
  [
    "a new site that replaces private files, at once or as a preview",
    async (doors, { b, s }) => {
      await doors.send(`MOVE /${b}/a.txt`, { Destination: `/${s}/a.txt` });
      await doors.send(`MOVE /${b}/2026/`, { Destination: `/${s}/2026/` });
      const folder = doors.machine.path(`new-${s}`);
      await Deno.mkdir(`${folder}/2026`, { recursive: true });
      const write = async (text: string) => {
        for (const name of ["index.html", "a.txt", "2026/may.txt"]) {
          await Deno.writeTextFile(`${folder}/${name}`, text);
        }
      };
      await write("new");
      await doors.run("sync", folder, "--to", `${s}/`, "--no-delete");
      assertEquals(await doors.status(`${s}/a.txt`), 401);
      await write("newer");
      const made = await doors.run("sync", folder, "--to", `${s}/`, "--no-delete", "--preview", "--json");
      const { id, preview } = JSON.parse(made);
      const opened = await ask(portOf(doors.ring), new URL(preview).pathname);
      const [Cookie = ""] = opened.header("set-cookie")?.split(";") ?? [];
      assertEquals(await doors.status(`${s}/a.txt`, { Cookie }), 401);
      assertEquals(await doors.status(`${s}/2026/may.txt`, { Cookie }), 401);
      await doors.run("publish", id);
    },
    ({ s }) => ({ [`${s}/a.txt`]: 401, [`${s}/2026/may.txt`]: 401, [`${s}/index.html`]: 200 }),
  ],
  [
    "a client with a key",
    async (doors, { b, s }) => {
      await doors.send(`MOVE /${b}/`, { Destination: `/${s}/pay/` });
      const key = async (...words: readonly string[]) => {
        const made = await doors.run("key", "add", ...words);
        const [, password = ""] = /^password (\S+)$/m.exec(made) ?? [];
        return { Authorization: `Bearer ${password}` };
      };
      const writer = await key(`w-${s}`, "--write", `${s}/`);
      const reader = await key(`r-${s}`, "--read", `${s}/pay/`);
      const other = await key(`o-${s}`, "--read", `${b}/`);
      const statuses = await Promise.all(
        [writer, reader, other].map((client) => doors.status(`${s}/pay/a.txt`, client)),
      );
      assertEquals(statuses, [200, 200, 403]);
      await doors.send(`MOVE /${s}/pay/2026/`, { ...writer, Destination: `/${s}/open/` });
      await doors.send(`COPY /${s}/pay/a.txt`, { ...writer, Destination: `/${s}/copy.txt` });
      assertEquals(await doors.status(`${s}/copy.txt`, reader), 403);
    },
    ({ s }) => ({ [`${s}/open/may.txt`]: 401, [`${s}/copy.txt`]: 401, [`${s}/index.html`]: 200 }),
  ],
  [
    "a file that stays behind when the marker of its folder is deleted, as by a move at the same moment",
    async (doors, { b }) => {
      using wire = await doors.ring.connect();
      await wire.ask({ type: "DELETE", item: `_ring/folders/${b}` });
      assertEquals(await doors.status(`${b}/a.txt`), 401);
      await doors.run("backup", `left-${b}/`);
      const list = await Deno.readTextFile(doors.machine.path(`left-${b}/.ringbackup`));
      assertMatch(list, new RegExp(`"_ring/folders/${b}".*"acl":"private"`));
      await doors.send(`PUT /${b}/http.txt`, { body: "new" });
    },
    ({ b }) => ({ [`${b}/a.txt`]: 401, [`${b}/http.txt`]: 401 }),
  ],
  [
    "`ring get`, and `ring put` or `ring sync` into another place",
    async (doors, { b, s }) => {
      await doors.send(`MOVE /${b}/2026/`, { Destination: `/${s}/2026/` });
      await doors.send(`COPY /${b}/a.txt`, { Destination: `/${s}/a.txt` });
      const [site, bucket] = [`backup-${s}`, `backup-${b}`];
      await doors.run("get", `${s}/`, "-o", site);
      await doors.run("get", `${b}/`, "-o", bucket);
      await doors.run("sync", `${site}/`, "--to", `${s}-back/`);
      await doors.run("sync", `${site}/2026/`, "--to", `${s}-part/`);
      await doors.run("sync", `${bucket}/`, "--to", `${b}-back/`, "--all");
      await doors.run("put", `${bucket}/a.txt`, "--as", `${s}/alone.txt`);
      assertEquals(await doors.status(`${s}-back/.ringprivate`, secretFields), 404);
      // The folder has its own `_headers`, so its password still works.
      assertEquals(await doors.status(`${s}-back/club/plan.txt`, ada), 200);
    },
    ({ b, s }) => ({
      [`${s}-back/index.html`]: 200,
      [`${s}-back/club/plan.txt`]: 401,
      [`${s}-back/2026/may.txt`]: 401,
      [`${s}-back/a.txt`]: 401,
      [`${s}-part/may.txt`]: 401,
      [`${b}-back/a.txt`]: 401,
      [`${s}/alone.txt`]: 401,
    }),
  ],
  [
    "`ring get` of a single file, which says that `ring put` would open it",
    async (doors, { b, s }) => {
      const got = await doors.run("get", `${b}/a.txt`, "-o", `one-${b}.txt`);
      assertStringIncludes(got, `\`ring put one-${b}.txt\` would not keep it private`);
      const open = await doors.run("get", `${s}/index.html`, "-o", `one-${s}.html`);
      assertEquals(open.trim().split("\n").length, 1);
    },
    ({ b, s }) => ({ [`${b}/a.txt`]: 401, [`${s}/index.html`]: 200 }),
  ],
  [
    "files that come back from a private folder",
    async (doors, { b, s }) => {
      for (const name of ["index.html", "club/plan.txt"]) {
        await doors.send(`MOVE /${s}/${name}`, { Destination: `/${b}/away` });
        await doors.send(`MOVE /${b}/away`, { Destination: `/${s}/${name}` });
      }
      assertEquals(await doors.status(`${s}/club/plan.txt`, ada), 401);
    },
    ({ s }) => ({ [`${s}/club/plan.txt`]: 401, [`${s}/index.html`]: 401 }),
  ],
  [
    "restore of a file whose password is gone",
    async (doors, { s }) => {
      await doors.run("delete", `${s}/`);
      const deletion = await doors.last();
      await doors.runRefused("restore", `${s}/club/plan.txt`, "--at", deletion);
      await doors.run("restore", `${s}/`, "--at", deletion);
    },
    ({ s }) => ({ [`${s}/club/plan.txt`]: 401 }),
  ],
  [
    "ring private, for a folder with files and for one file",
    async (doors, { s }) => {
      await doors.send(`PUT /${s}/new/a.txt`, { body: "a" });
      await doors.run("private", `${s}/new/`, `${s}/index.html`);
      await doors.send(`PUT /${s}/new/later.txt`, { body: "later" });
      const listed = await doors.run("private");
      assertStringIncludes(listed, `private  ${s}/index.html\nprivate  ${s}/new/\n`);
    },
    ({ s }) => ({ [`${s}/index.html`]: 401, [`${s}/new/a.txt`]: 401, [`${s}/new/later.txt`]: 401 }),
  ],
  [
    "ring private, which lists exceptions and ends them; ring public, which names what stays closed",
    async (doors, { b, s }) => {
      await doors.run("public", `${b}/a.txt`);
      assertStringIncludes(await doors.run("private"), `private  ${b}/\npublic   ${b}/a.txt\n`);
      await doors.run("private", `${b}/`, `${s}/index.html`);
      const notes = async (place: string) => (await doors.runWithNotes("public", place)).stderr;
      assertStringIncludes(await notes(`${s}/`), `read 1 file: "${s}/index.html"`);
      assertStringIncludes(await notes(`${s}/club/plan.txt`), "A password in _headers protects 1 file");
    },
    ({ b, s }) => ({ [`${b}/a.txt`]: 401, [`${s}/index.html`]: 401 }),
  ],
  [
    "a backup, after its folder was closed, and after a password was removed",
    async (doors, { s }) => {
      await doors.send(`PUT /${s}/team/a.txt`, { body: "a" });
      await doors.run("public", `${s}/team/`, `${s}/team/a.txt`);
      await doors.run("backup", `old-${s}/`);
      await doors.run("private", `${s}/team/`);
      await doors.send(`DELETE /${s}/club/plan.txt`);
      await doors.send(`PUT /${s}/_headers`, { body: "" });
      await doors.run("restore", `${s}/team/`, "--from", `old-${s}/`);
      await doors.runRefused("restore", `${s}/club/`, "--from", `old-${s}/`);
    },
    ({ s }) => ({ [`${s}/team/a.txt`]: 401, [`${s}/index.html`]: 200 }),
  ],
  [
    "a backup whose _headers lacks the password of newer files",
    async (doors, { s }) => {
      await doors.run("backup", `early-${s}/`);
      await doors.send(`PUT /${s}/_headers`, { body: "/*\n  Basic-Auth: ada:wonder\n" });
      for (const name of ["new.txt", "club/new.txt"]) {
        await doors.send(`PUT /${s}/${name}`, { body: "new" });
      }
      await doors.runRefused("restore", `${s}/`, "--from", `early-${s}/`, "--yes");
      assertEquals(await doors.status(`${s}/club/new.txt`, ada), 200);
    },
    ({ s }) => ({ [`${s}/new.txt`]: 401, [`${s}/index.html`]: 401 }),
  ],
  [
    "a download, which a password opens only where it has come from",
    async (doors, { b, s }) => {
      await doors.run("get", `${b}/`, "-o", `from-${b}`);
      await doors.run("get", `${s}/club/`, "-o", `from-${s}`);
      await Deno.writeTextFile(doors.machine.path(`from-${s}/new.txt`), "new");
      await doors.run("sync", `from-${s}/`, "--to", `${s}/club/`);
      await doors.run("sync", `from-${b}/`, "--to", `${s}/club/`, "--no-delete");
      assertEquals(await doors.status(`${s}/club/new.txt`, ada), 200);
      assertEquals(await doors.status(`${s}/club/a.txt`, ada), 401);
    },
    ({ s }) => ({ [`${s}/club/new.txt`]: 401, [`${s}/club/a.txt`]: 401 }),
  ],
  [
    "ring public, which opens a folder and a file again",
    async (doors, { b, s }) => {
      await doors.run("private", `${s}/index.html`);
      await doors.sign(`PUT /${b}/a.txt`, { body: "a" });
      await doors.run("public", `${b}/`, `${s}/index.html`);
    },
    ({ b, s }) => ({ [`${b}/a.txt`]: 200, [`${s}/index.html`]: 200 }),
  ],
];

Deno.test({
  name: "private files stay private, whichever way they take",
  ...needs("net", "run", "read", "write"),
  fn: async (context) => {
    await using ring = await startS3Ring({ web: { listing: true } });
    await using machine = await Machine.create();
    await Deno.writeTextFile(machine.path("secret"), secretKey, { mode: 0o600 });
    const doors = new Doors(ring, machine);
    for (const [index, [title, act, expected]] of cases.entries()) {
      await context.step(title, async () => {
        const names = { b: `bucket-${index}`, s: `site-${index}` };
        await doors.bucket(names.b);
        await doors.site(names.s);
        await act(doors, names);
        const statuses: Record<string, number> = {};
        for (const [name, status] of Object.entries(expected(names))) {
          statuses[name] = await doors.status(name);
          // Nothing is lost: the owner can read all of it.
          assertEquals(await doors.status(name, secretFields), 200, `${name} ${status}`);
        }
        assertEquals(statuses, expected(names));
      });
    }
  },
});
