/** The programs with which ring is compared: their packages and installed versions. */
import { fileURLToPath } from "node:url";
import { isInstalled } from "../../../e2e/web_front.ts";

/** A program, and the package that contains it. */
interface Program {
  /** The package of Debian, or of conda-forge. */
  readonly package: string;
  /** Whether it comes from conda-forge, as Debian 12 lacks it or has an old version. */
  readonly isConda?: boolean;
  /** The arguments with which the program prints its version. */
  readonly versionArgs: readonly string[];
}

const programs: ReadonlyMap<string, Program> = new Map([
  ["etcd", { package: "etcd-server", versionArgs: ["--version"] }],
  ["redis-server", { package: "redis-server", versionArgs: ["--version"] }],
  ["nginx", { package: "nginx-light", versionArgs: ["-v"] }],
  ["caddy", { package: "caddy", versionArgs: ["version"] }],
  ["serf", { package: "serf", versionArgs: ["--version"] }],
  ["rsync", { package: "rsync", versionArgs: ["--version"] }],
  ["restic", { package: "restic", versionArgs: ["version"] }],
  ["rclone", { package: "rclone", versionArgs: ["version"] }],
  ["tc", { package: "iproute2", versionArgs: ["-V"] }],
  ["nft", { package: "nftables", versionArgs: ["--version"] }],
  ["mkfs.ext4", { package: "e2fsprogs", versionArgs: ["-V"] }],
  ["unshare", { package: "util-linux", versionArgs: ["--version"] }],
  ["garage", { package: "garage", isConda: true, versionArgs: ["--version"] }],
  ["weed", { package: "seaweedfs", isConda: true, versionArgs: ["version"] }],
  ["syncthing", { package: "syncthing", isConda: true, versionArgs: ["--version"] }],
  ["minio", { package: "minio-server", isConda: true, versionArgs: ["--version"] }],
  ["mc", { package: "minio-client", isConda: true, versionArgs: ["--version"] }],
  ["aws", { package: "awscli", versionArgs: ["--version"] }],
  ["mount.davfs", { package: "davfs2", versionArgs: ["--version"] }],
  ["h2load", { package: "nghttp2-client", versionArgs: ["--version"] }],
  ["chromium", { package: "chromium", versionArgs: ["--version"] }],
  ["wrk", { package: "wrk", versionArgs: ["--version"] }],
]);

/** Where the programs from conda-forge are installed. */
const condaFolder = fileURLToPath(new URL("../../../../.cache/peers", import.meta.url));

/**
 * Installs the missing programs of `names` with apt-get or micromamba, if this is possible. Otherwise prints the error,
 * and continues without them. If a package starts a service, the service keeps running.
 */
export async function installMissing(names: Iterable<string>): Promise<void> {
  Deno.env.set("PATH", `${condaFolder}/bin:${Deno.env.get("PATH")}`);
  const missing = [...names].filter((name) => !isInstalled(name));
  if (missing.some(isConda) && isInstalled("micromamba")) {
    const packages = [...programs.keys()].filter(isConda).map(packageOf);
    console.error(`Installing ${packages.join(", ")} with micromamba, in ${condaFolder}.`);
    await run("micromamba", ["create", "-y", "-p", condaFolder, "-c", "conda-forge", ...packages]);
  }
  await installWithApt(missing.filter((name) => !isConda(name)).map(packageOf));
}

async function installWithApt(missing: readonly string[]): Promise<void> {
  if (missing.length === 0 || Deno.uid() !== 0 || !isInstalled("apt-get")) return;
  console.error(`Installing ${missing.join(", ")} with apt-get.`);
  await run("apt-get", ["update", "-qq"]);
  for (const name of missing) {
    await run("apt-get", ["install", "-qq", "-y", "--no-install-recommends", name]);
  }
}

/** Returns the reason why a measurement with these programs is not possible, or `undefined` if it is possible. */
export function reasonMissing(names: readonly string[]): string | undefined {
  const commands = names.filter((name) => !isInstalled(name)).map((name) =>
    `${isConda(name) ? "micromamba install -c conda-forge" : "apt install"} ${packageOf(name)}`
  );
  return commands.length === 0 ? undefined : `not installed (${commands.join("; ")})`;
}

/** Reads a program's version from its output: the first number with dots. */
export async function versionOf(name: string): Promise<string> {
  const args = [...programs.get(name)?.versionArgs ?? []];
  const { stdout, stderr } = await new Deno.Command(name, { args }).output();
  const text = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  return /\d+\.\d+(\.\d+)?/.exec(text)?.[0] ?? "of unknown version";
}

function packageOf(name: string): string {
  return programs.get(name)?.package ?? name;
}

function isConda(name: string): boolean {
  return programs.get(name)?.isConda === true;
}

async function run(installer: string, args: readonly string[]): Promise<void> {
  const command = new Deno.Command(installer, {
    args: [...args],
    env: { DEBIAN_FRONTEND: "noninteractive" },
    stdin: "null",
    stdout: "null",
    stderr: "piped",
  });
  const { code, stderr } = await command.output();
  if (code === 0) return;
  console.error(`${installer} ${args.join(" ")} has failed: ${new TextDecoder().decode(stderr).trim()}`);
}
