/**
 * Decides which hosts a command may reach, and whether it may run programs. docs/reference/security.md lists the rules.
 *
 * This runs before every command, and so imports little: a module of `node:` alone would triple its time. It only looks
 * for the flags that name hosts. The command checks all flags later, and rejects those that are not valid.
 */
import { localAddressOf } from "../../ring/address.ts";
import { ignoring } from "../../runtime/errors.ts";
import { system } from "../../runtime/system/system.ts";
import { isHost, isHostName, parseHostList, privateHosts } from "./hosts.ts";
import { ownSocket, runningFile } from "../../runtime/system/service_files.ts";

/** The permissions that differ between commands. */
export interface Reach {
  /** The addresses of metadata services are denied even with `all`. */
  readonly hosts: readonly string[] | "all";
  readonly runsPrograms: boolean;
}

/** The permissions that were chosen when the program was built. */
export interface BuiltReach {
  /** Hosts in addition to the private networks. */
  readonly hosts: readonly string[];
  /** Whether all commands have only these hosts, and run no programs. */
  readonly isFixed: boolean;
}

/** The variables and files of a machine. A file or folder that cannot be read counts as missing. */
export interface Surroundings {
  readonly variable: (name: string) => string | undefined;
  readonly readText: (path: string) => string | undefined;
  readonly namesIn: (folder: string) => readonly string[];
}

/** Some hosts, or all. */
type Hosts = Reach["hosts"];

/** The values of a flag, by its name. A switch has the next word as its value. */
type Flags = (name: string) => readonly string[];

const longNames: ReadonlyMap<string, string> = new Map([["i", "ip"], ["p", "port"]]);

/** The errors about JSON that is not valid, or has another shape. */
const damaged = [SyntaxError, TypeError];

/** The folders with the default folders of servers: here, and those of services on Linux and macOS. */
const serverParents = ["ring-data", "/var/lib/ring/ring-data", "/usr/local/var/ring/ring-data"];

/** The commands that connect to any member: they may reach what a server on this machine may. */
const commandsForAll = ["verify", "secret", "mount", "leave"];

/**
 * The reach of the command with these words.
 *
 * @throws {HostListError} if `RING_NET` is not valid.
 */
export function reachOf(
  words: readonly string[],
  { built, machine }: { readonly built: BuiltReach; readonly machine: Surroundings },
): Reach {
  const [command] = words;
  const sockets = command === "server" ? socketsFor(machine.variable("NOTIFY_SOCKET") ?? "") : [];
  const always = [...privateHosts, ...built.hosts, ...sockets];
  if (built.isFixed) return { hosts: always, runsPrograms: false };
  const flags = flagsIn(words, machine);
  const needed: readonly Hosts[] = [
    always,
    parseHostList(machine.variable("RING_NET") ?? ""),
    command === "join" || command === "upgrade" ? "all" : [],
    command === "server" && isPublic(foldersOf(flags, { machine, parents: ["ring-data"] }), machine) ? "all" : [],
    commandsForAll.includes(command ?? "") &&
      isPublic([...foldersOf(flags, { machine, parents: serverParents }), ...serviceData(machine)], machine)
      ? "all"
      : [],
    ...hostsOfFlags(flags),
    ...hostsOfServers(flags, machine),
    ...command === "server" ? hostsOfLastingFlags(flags, machine) : [],
    hostsOfJoinedRings(machine),
  ];
  return {
    hosts: needed.includes("all") ? "all" : [...new Set(needed.flat())],
    runsPrograms: command === "grade" || command === "upgrade" ||
      (command === "service" && words.includes("--install")),
  };
}

/** The permissions with which a server can send to systemd at this socket. */
export function socketsFor(path: string): readonly string[] {
  return /^\/[\w/.-]+$/.test(path) ? [`unix:${path}`, `unix:${ownSocket}`] : [];
}

/** Finds flags in the words, and in variables such as `RING_PREV_IP` (`lib/cli/flags/variables.ts`). */
function flagsIn(words: readonly string[], { variable }: Surroundings): Flags {
  // A shell passes the words that it completes after `--`.
  const end = words[0] === "completion" ? -1 : words.indexOf("--");
  const given = words.slice(0, end === -1 ? undefined : end).flatMap((word, index) => {
    const [, name, value = words[index + 1] ?? ""] = /^--?([a-z-]+)(?:=(.*))?$/s.exec(word) ?? [];
    if (name === undefined) return [];
    const following = name === "prev-ip" ? words.slice(index + 1).join(" ").split(/(?:^| )-/)[0] : undefined;
    return [{ name: longNames.get(name) ?? name, value: following ? `${value} ${following}` : value }];
  });
  return (name) => {
    const values = given.filter((flag) => flag.name === name).map(({ value }) => value);
    // Clients ignore the variables of a server.
    if (words[0] !== "server" && !["ip", "public", "data"].includes(name)) return values;
    const text = variable(`RING_${name.toUpperCase().replaceAll("-", "_")}`)?.trim() ?? "";
    const isSet = name === "public" ? text === "true" || text === "1" : text !== "";
    return isSet ? [...values, text] : values;
  };
}

function hostsOfFlags(flags: Flags): readonly Hosts[] {
  const previous = flags("prev-ip").flatMap((text) => text.split(/[\s,]+/));
  const webhooks = flags("notify").map((url) => URL.parse(url)?.hostname ?? "");
  return [
    ["public", "join", "domain"].flatMap(flags).length > 0 ? "all" : [],
    ...[...flags("ip"), ...previous, ...flags("http-ip"), ...webhooks].map(hostsForAddress),
    ...flags("advertise").map(hostsForAdvertised),
  ];
}

/** The hosts in the flags that a server remembers (`lib/server/start/lasting_flags.ts`). */
function hostsOfLastingFlags(flags: Flags, machine: Surroundings): readonly Hosts[] {
  return foldersOf(flags, { machine, parents: ["ring-data"] }).flatMap((folder) =>
    ignoring(damaged, () => {
      const noted: { name: string; texts: unknown[] }[] =
        JSON.parse(machine.readText(`${folder}/flags.json`) ?? "").flags;
      return hostsOfFlags((name) => noted.find((flag) => flag.name === name)?.texts.map(String) ?? []);
    }) ?? []
  );
}

/** A name needs a permission of its own. A public IP address gets none: it needs `--public`. */
function hostsForAddress(address: string): Hosts {
  // The other servers are in the same private IPv6 network, and Deno cannot allow such a network.
  if (/^\[?fd[0-9a-f]{2}:.*:/i.test(address)) return "all";
  const host = withoutPort(address);
  return isHostName(host) ? [host] : [];
}

/** If a server has a name, the others may have names, too, which are not known yet. */
function hostsForAdvertised(address: string): Hosts {
  return isHostName(withoutPort(address)) ? "all" : hostsForAddress(address);
}

/** The addresses that servers have saved (`lib/cli/connection/server_folder.ts`), for their next start and for clients. */
function hostsOfServers(flags: Flags, machine: Surroundings): readonly Hosts[] {
  const folders = serverParents.flatMap((parent) => pathsIn(parent, machine));
  return [...folders, ...serviceData(machine), ...flags("data")].flatMap((folder) => {
    const [ip = "", advertise = ""] = ["ip", "advertise"].map((name) => machine.readText(`${folder}/${name}`)?.trim());
    return [[ip, advertise].filter(isHost), hostsForAddress(ip), hostsForAdvertised(advertise)];
  });
}

/** The folders of the servers that the flags may mean. */
function foldersOf(flags: Flags, { machine, parents }: { machine: Surroundings; parents: readonly string[] }) {
  const [[data], [port]] = [flags("data"), flags("port")];
  if (data !== undefined) return [data];
  return parents.flatMap((parent) => port === undefined ? pathsIn(parent, machine) : [`${parent}/${port}`]);
}

/** The folder with the data of the service, if there is one. */
function serviceData(machine: Surroundings): readonly string[] {
  const folder = machine.readText(runningFile)?.trimEnd();
  return folder ? [folder] : [];
}

/** Whether a server has noted in one of these folders that it may reach all hosts. */
function isPublic(folders: readonly string[], machine: Surroundings): boolean {
  return folders.some((folder) => machine.readText(`${folder}/public`) !== undefined);
}

/** The servers of the rings that the user has joined (`lib/cli/connection/find_ring.ts`). */
function hostsOfJoinedRings(machine: Surroundings): readonly string[] {
  const configuration = system.userFolder("config", machine.variable);
  if (configuration === undefined) return [];
  return pathsIn(`${configuration}/ring`, machine).filter((path) => path.endsWith(".json")).flatMap((path) =>
    addressesIn(machine.readText(path) ?? "")
  ).map((address) => withoutPort(localAddressOf(address))).filter(isHost);
}

/** The addresses in the file of a joined ring; none if the file is damaged. */
function addressesIn(json: string): readonly string[] {
  const addresses: unknown = ignoring(damaged, () => JSON.parse(json).addresses);
  return Array.isArray(addresses) ? addresses.map(String) : [];
}

function pathsIn(parent: string, { namesIn }: Surroundings): readonly string[] {
  return namesIn(parent).map((name) => `${parent}/${name}`);
}

function withoutPort(address: string): string {
  return address.replace(/:\d+$/, "");
}
