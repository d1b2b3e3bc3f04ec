/** WebDAV while other clients write the same names: no acknowledged write is lost. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { isInternalFile } from "../../../lib/protocol/records/name.ts";
import type { FileRequest } from "../../../lib/ring/step.ts";
import { testWithNet } from "../../support/permission.ts";
import fc from "../../support/property.ts";
import type { FakeBackend } from "../../web/fake_backend.ts";
import { openSite } from "../../web/open_site.ts";

const lockInfo = `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope></lockinfo>`;

/** Lets another client act before the ring answers the first request for `name`. */
function interrupt(backend: FakeBackend, name: string, act: () => void): void {
  let isDone = false;
  beforeEach(backend, (ask) => {
    if (isDone || ask.type === "GET" || ask.item !== name) return;
    isDone = true;
    act();
  });
}

/** Calls `act` before the ring answers each request. */
function beforeEach(backend: FakeBackend, act: (ask: FileRequest) => void): void {
  const request = backend.request.bind(backend);
  backend.request = (ask) => {
    act(ask);
    return request(ask);
  };
}

testWithNet("a LOCK of a new name keeps the file that another client puts", async () => {
  await using site = await openSite();
  interrupt(site.backend, "a", () => site.backend.put("a", "kept"));
  const { status } = await site.ask({ method: "LOCK", target: "/a", body: lockInfo });
  assertEquals([status, (await site.ask("/a")).text], [200, "kept"]);
});

testWithNet("a LOCK that cannot create its file leaves no lock", async () => {
  await using site = await openSite();
  const request = site.backend.request.bind(site.backend);
  const lock = { method: "LOCK", target: "/a", body: lockInfo };
  site.backend.request = (ask) =>
    ask.item === "a" ? Promise.resolve({ answer: { type: ask.type, item: ask.item, status: 503 } }) : request(ask);
  assertEquals((await site.ask(lock)).status, 503);
  site.backend.request = request;
  assertEquals((await site.ask(lock)).status, 201);
});

testWithNet("of two MKCOLs at the same time one creates the folder", async () => {
  await using site = await openSite();
  const marker = "_ring/folders/a";
  interrupt(site.backend, marker, () => site.backend.put(marker, ""));
  assertEquals((await site.ask({ method: "MKCOL", target: "/a" })).status, 405);
});

testWithNet("two PROPPATCHes at the same time both take effect", async () => {
  await using site = await openSite({}, { "a": "1" });
  const properties = "_ring/properties/a";
  interrupt(site.backend, properties, () => site.backend.put(properties, '[["u:1","other","2"]]'));
  const body = `<propertyupdate xmlns="DAV:"><set><prop><own xmlns="u:1">1</own></prop></set>` + "</propertyupdate>";
  assertEquals((await site.ask({ method: "PROPPATCH", target: "/a", body })).status, 207);
  const headers = { Depth: "0" };
  const { text } = await site.ask({ method: "PROPFIND", target: "/a", headers });
  assertStringIncludes(text, '<other xmlns="u:1">2</other>');
  assertStringIncludes(text, '<own xmlns="u:1">1</own>');
});

testWithNet("a DELETE keeps the lock that another client takes meanwhile", async () => {
  await using site = await openSite({}, { "a": "1" });
  const lock = { token: "t", isShared: false, isDeep: false, until: Date.now() + 60_000 };
  const locks = JSON.stringify([{ ...lock, owner: "" }]);
  interrupt(site.backend, "a", () => site.backend.put("_ring/locks/a", locks));
  assertEquals((await site.ask({ method: "DELETE", target: "/a" })).status, 204);
  assertEquals((await site.ask({ method: "PUT", target: "/a", body: "2" })).status, 423);
});

testWithNet("a PUT replaces only the version that its field If names", async () => {
  await using site = await openSite({}, { "a": "1" });
  const { header } = await site.ask("/a");
  interrupt(site.backend, "a", () => site.backend.put("a", "2"));
  const headers = { If: `([${header("etag")}])` };
  assertEquals((await site.ask({ method: "PUT", target: "/a", headers, body: "3" })).status, 412);
  assertEquals((await site.ask("/a")).text, "2");
});

testWithNet("a PUT is refused if the file is locked while its body arrives", async () => {
  await using site = await openSite({}, { "a": "1" });
  using connection = await site.connect();
  await connection.send("PUT /a HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n2");
  assertEquals((await site.ask({ method: "LOCK", target: "/a", body: lockInfo })).status, 200);
  await connection.send("2");
  assertEquals((await connection.receive()).status, 423);
  assertEquals((await site.ask("/a")).text, "1");
});

/** Writes of other clients. Each happens when the MOVE has sent `after` requests to the ring. */
const writes = fc.array(
  fc.record({
    after: fc.nat(20),
    folder: fc.constantFrom("old", "new"),
    name: fc.constantFrom("a", "b", "c/d", "e", "f"),
  }),
  { maxLength: 8 },
);

/** Whether the ring can change many files at one moment. It cannot in a bucket. */
const ways = [[true, "at one moment"], [false, "file by file"]] as const;

for (const [isAtomic, way] of ways) {
  testWithNet(`a MOVE of a folder ${way} loses nothing that others write meanwhile`, async () => {
    await fc.assert(
      fc.asyncProperty(writes, fc.boolean(), async (writes, mayReplace) => {
        await using site = await openSite({}, { "old/a": "a", "old/b": "b", "old/c/d": "d" });
        const { backend } = site;
        backend.hasBuckets = !isAtomic;
        /** By path: the last text, and when it was written. */
        const last = new Map<string, { readonly text: string; readonly at: number }>();
        let requests = 0;
        beforeEach(backend, ({ type }) => {
          // With `Overwrite: T`, a MOVE replaces what it finds before its first write.
          if (mayReplace && requests === 0 && type === "GET") return;
          requests++;
          for (const [index, { after, folder, name }] of writes.entries()) {
            if (after !== requests) continue;
            const path = `${folder}/${name}`;
            backend.put(path, `${index}`);
            last.set(path, { text: `${index}`, at: requests * writes.length + index });
          }
        });
        const Overwrite = mayReplace ? "T" : "F";
        const headers = { Destination: "/new", Overwrite };
        const { status } = await site.ask({ method: "MOVE", target: "/old", headers });
        // In a bucket, the reads below are requests, too.
        requests = Infinity;
        if (writes.length === 0) assertEquals(status, 201);
        for (const [path, { text, at }] of last) {
          const moved = path.replace("old/", "new/");
          const places = [path, moved].map(async (place) => (await site.ask(`/${place}`)).text);
          const isReplaced = (last.get(moved)?.at ?? -1) > at;
          const found = await Promise.all(places);
          assert(found.includes(text) || isReplaced, `${path}: ${text} is gone, there is ${found}`);
        }
        if (!isAtomic) return;
        // Either all files have moved, or none.
        const files = await backend.list({ prefix: "", limit: 100 }) ?? [];
        const contents = files.filter(({ name }) => !isInternalFile(name)).map(({ sha256 }) => sha256);
        assertEquals(contents.length, new Set(contents).size, "a file exists twice");
        const folder = status < 300 ? "new" : "old";
        for (const name of ["a", "b", "c/d"]) {
          assert(files.some((file) => file.name === `${folder}/${name}`), `${status}, ${name}`);
        }
      }),
      { seed: 1, numRuns: 150 },
    );
  });
}

for (const [isAtomic, way] of ways) {
  testWithNet(`a MOVE of a file ${way} loses nothing that others write meanwhile`, async () => {
    const moments = [1, 2, 3, 4];
    for (const Overwrite of ["T", "F"]) {
      for (const [sourceAt, targetAt] of moments.flatMap((a) => moments.map((b) => [a, b] as const))) {
        await using site = await openSite({}, { "a": "first", "_ring/properties/a": "[]" });
        const { backend } = site;
        backend.hasBuckets = !isAtomic;
        let requests = 0;
        let [source, target] = ["first", ""];
        beforeEach(backend, ({ type, item }) => {
          if (type === "GET" || (type !== "CHANGE" && isInternalFile(item))) return;
          if (++requests === sourceAt) backend.put("a", source = "newer");
          if (requests === targetAt) backend.put("b", target = "other");
        });
        const headers = { Destination: "/b", Overwrite };
        const { status } = await site.ask({ method: "MOVE", target: "/a", headers });
        const [a, b] = [await site.ask("/a"), await site.ask("/b")];
        const seen = `${Overwrite} ${sourceAt} ${targetAt}: ${status}, ${a.text}, ${b.text}`;
        const isReplaced = b.text === "other" && (source === "first" || targetAt > sourceAt);
        assert([a.text, b.text].includes(source) || isReplaced, seen);
        if (target !== "" && Overwrite === "F") assertEquals(b.text, target, seen);
        if (target === "") assertEquals([status, a.status, b.text], [201, 404, source], seen);
        if (status === 201) assertEquals(backend.look("_ring/properties/b")?.size, 2, seen);
      }
    }
  });
}

testWithNet("a MOVE of a file is one change, which keeps the lock of the destination", async () => {
  await using site = await openSite({}, { "saved.tmp": "new", "a": "old" });
  const { header } = await site.ask({ method: "LOCK", target: "/a", body: lockInfo });
  const writes: string[] = [];
  beforeEach(site.backend, ({ type }) => type !== "GET" && writes.push(type));
  const headers = { Destination: "/a", If: `</a> (${header("lock-token")})` };
  assertEquals((await site.ask({ method: "MOVE", target: "/saved.tmp", headers })).status, 204);
  assertEquals([writes, (await site.ask("/a")).text], [["CHANGE"], "new"]);
  assertEquals((await site.ask({ method: "PUT", target: "/a", body: "other" })).status, 423);
});

testWithNet("a repeated MOVE does not replace what others have put, unless it may", async () => {
  for (let requests = 0; requests < 12; requests++) {
    await using site = await openSite({}, { "old/a": "a", "old/b": "b" });
    const { backend } = site;
    backend.hasBuckets = true;
    const request = backend.request.bind(backend);
    let left = requests;
    backend.request = (ask) =>
      left-- > 0 ? request(ask) : Promise.resolve({ answer: { type: ask.type, item: ask.item, status: 503 } });
    const headers = { Destination: "/new", Overwrite: "F" };
    const move = async () => (await site.ask({ method: "MOVE", target: "/old", headers })).status;
    const first = await move();
    backend.request = request;
    backend.put("new/a", "other");
    if (first !== 201) await move();
    assertEquals((await site.ask("/new/a")).text, "other", `after ${requests} requests`);
  }
});

testWithNet("a MOVE of a folder that fails can be repeated, and loses nothing", async () => {
  const names = ["a", "b", "c/d", "e"];
  for (const Overwrite of ["T", "F"]) {
    for (let requests = 0; requests < 24; requests++) {
      await using site = await openSite({}, Object.fromEntries(names.map((name) => [`old/${name}`, name])));
      site.backend.hasBuckets = true;
      const request = site.backend.request.bind(site.backend);
      let left = requests;
      site.backend.request = (ask) =>
        left-- > 0 ? request(ask) : Promise.resolve({ answer: { type: ask.type, item: ask.item, status: 503 } });
      const move = async () => {
        const headers = { Destination: "/new/", Overwrite };
        return (await site.ask({ method: "MOVE", target: "/old/", headers })).status;
      };
      const first = await move();
      site.backend.request = request;
      if (first !== 201) assertEquals(await move(), 201, `after ${requests} requests`);
      for (const name of names) assertEquals((await site.ask(`/new/${name}`)).text, name);
      assertEquals((await site.ask("/old/")).status, 404);
    }
  }
});
