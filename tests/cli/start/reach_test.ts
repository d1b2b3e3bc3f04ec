/** Which hosts each command may reach. `tests/e2e/build/` shows that Deno enforces it. */
import { assertEquals, assertThrows } from "@std/assert";
import { folderOf, saveSettings, serviceFolderOf } from "../../../lib/cli/connection/server_folder.ts";
import { HostListError, privateHosts } from "../../../lib/cli/start/hosts.ts";
import { type BuiltReach, type Reach, reachOf } from "../../../lib/cli/start/reach.ts";
import { JoinedRings } from "../../../lib/library/joined_rings.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { needs } from "../../support/permission.ts";

/** Variables by their names, and files by their paths. */
type Machine = Readonly<Record<string, string>>;

function reach(line: string, machine: Machine = {}, built: BuiltReach = { hosts: [], isFixed: false }): Reach {
  const namesIn = (folder: string) =>
    Object.keys(machine).filter((path) => path.startsWith(`${folder}/`)).map((path) =>
      path.slice(folder.length + 1).replace(/\/.*/, "")
    );
  const read = (name: string) => machine[name];
  return reachOf(line.split(" "), { built, machine: { variable: read, readText: read, namesIn } });
}

/** The hosts beyond the private networks. */
function publicPart({ hosts }: Reach): string {
  return hosts === "all" ? hosts : hosts.slice(privateHosts.length).join(" ");
}

const joined = JSON.stringify({
  addresses: ["a.example:4043", "a,b:1", "nas.3f9a2c1b.hidden:4043", "[2001:db8::1]:1"],
});

const cases: readonly (readonly [line: string, machine: Machine, hosts: string])[] = [
  ["server", {}, ""],
  ["server --prev-ip a.example --http-ip=b.example -i nas", {}, "nas a.example b.example"],
  ["server --prev-ip a.example b.example,c.example --name d", {}, "a.example b.example c.example"],
  ["server", { RING_PREV_IP: "a.example b.example" }, "a.example b.example"],
  ["verify", { "/var/lib/ring/ring-data/4043/public": "" }, "all"],
  ["secret change", { "/var/lib/ring/ring-data/4043/public": "" }, "all"],
  ["list", { "/var/lib/ring/ring-data/4043/public": "" }, ""],
  ["server --ip fda.example", {}, "fda.example"],
  ["server --advertise=10.0.0.1:4043", {}, ""],
  ["server --advertise=b.example:4043", {}, "all"],
  ["server --ip=fd00::1", {}, "all"],
  ["server --prev-ip [FD00::1]", {}, "all"],
  ["server --ip 2001:db8::1", {}, ""],
  ["server --notify https://c.example/a/b:1 --port 5", {}, "c.example"],
  ["server -notify=http://ada:secret@c.example:81", {}, "c.example"],
  ["server --public", {}, "all"],
  ["server --join=LINE", {}, "all"],
  ["server --domain a.example", {}, "all"],
  ["join LINE", {}, "all"],
  ["client --join LINE", {}, "all"],
  ["upgrade new", {}, "all"],
  ["get a.example --ip 203.0.113.7", {}, ""],
  ["get --ip $(id)", {}, ""],
  ["get --ip a,b.example", {}, ""],
  ["get --ip *.example", {}, ""],
  ["get --ip", {}, ""],
  ["put join public", {}, ""],
  ["put -- --public", {}, ""],
  ["completion --words -- get --ip nas a", {}, "nas"],
  ["server", { RING_NET: "c.example, 8.0.0.0/8" }, "c.example 8.0.0.0/8"],
  ["server", { RING_PREV_IP: "a.example", RING_NOTIFY: "https://c.example/" }, "a.example c.example"],
  ["server", { RING_JOIN: "LINE" }, "all"],
  ["server", { RING_DOMAIN: "a.example" }, "all"],
  ["server", { RING_JOIN: "", RING_PUBLIC: "false" }, ""],
  ["status", { RING_PUBLIC: "true" }, "all"],
  ["status", { RING_JOIN: "LINE", RING_IP: "nas" }, "nas"],
  ["server", { "ring-data/4043/ip": "203.0.113.7\n" }, "203.0.113.7"],
  ["status", { [`${serviceFolderOf("linux")}/${folderOf()}/ip`]: "nas\n" }, "nas"],
  ["status", { [`${serviceFolderOf("darwin")}/${folderOf()}/ip`]: "nas\n" }, "nas"],
  ["server", { "ring-data/4043/ip": "[fd00::1]\n" }, "all"],
  ["server", { "ring-data/4043/ip": "a b\n" }, ""],
  ["server --data a", { "a/advertise": "a.example\n" }, "all"],
  ["server", { RING_DATA: "a", "a/ip": "nas\n" }, "nas"],
  ["server", { "ring-data/4043/public": "" }, "all"],
  ["server --data a", { "a/public": "" }, "all"],
  ["server --data a", { "ring-data/4043/public": "" }, ""],
  ["server -p 4044", { "ring-data/4043/public": "" }, ""],
  ["status", { "ring-data/4043/public": "" }, ""],
  ["verify", { "ring-data/4043/public": "" }, "all"],
  ["list", { HOME: "/h", "/h/.config/ring/a.json": joined }, "a.example nas [2001:db8::1]"],
  ["list", { XDG_CONFIG_HOME: "/c", "/c/ring/a.json": "{", "/c/ring/b.json": "null" }, ""],
];

for (const [line, machine, hosts] of cases) {
  Deno.test(`ring ${line} with ${JSON.stringify(machine)} also reaches: ${hosts || "none"}`, () => {
    assertEquals(publicPart(reach(line, machine)), hosts);
  });
}

Deno.test("only ring grade and ring upgrade may run programs", () => {
  const lines = ["grade a.js", "upgrade new", "server --data grade", "put upgrade", "join LINE"];
  assertEquals(lines.filter((line) => reach(line).runsPrograms), ["grade a.js", "upgrade new"]);
});

Deno.test("a build can add hosts, and can fix its list for all commands", () => {
  const hosts = ["b.example"];
  assertEquals(publicPart(reach("get -i nas", {}, { hosts, isFixed: false })), "b.example nas");
  assertEquals(reach("upgrade --public", { RING_NET: "c.example" }, { hosts, isFixed: true }), {
    hosts: [...privateHosts, ...hosts],
    runsPrograms: false,
  });
});

Deno.test("a RING_NET that is no list of hosts is an error", () => {
  assertThrows(() => reach("status", { RING_NET: "a b" }), HostListError, '"a b" is not a host');
});

Deno.test({
  name: "the start reads the files that ring join and a server write",
  ...needs("read", "write"),
  fn: async () => {
    const folder = await Deno.makeTempDir();
    try {
      const secret = new Secret("a-secret-with-a-port:4043");
      const ring = { addresses: ["203.0.113.7:4043"], secret, joinedAt: 1 };
      const path = new JoinedRings(folder).write(ring) ?? "";
      saveSettings(folder, { secret, ip: "2001:db8::1", advertise: "203.0.113.8:5000" });
      const files = [path, `${folder}/ip`, `${folder}/advertise`].map((path) => [path, Deno.readTextFileSync(path)]);
      const machine = { XDG_CONFIG_HOME: folder, RING_DATA: folder, ...Object.fromEntries(files) };
      assertEquals(publicPart(reach("server", machine)), "[2001:db8::1] 203.0.113.8:5000 203.0.113.7");
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  },
});
