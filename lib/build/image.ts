/**
 * Makes a container image for Linux. It contains the npm package as npm would install it, Deno, and two parts of Debian
 * that these need: the C library and a shell.
 *
 * The image is a tar file in the OCI format. It also contains the file `manifest.json`, without which older versions of
 * Docker cannot load it. The packages of Debian are the current ones, with their security updates.
 */
import { createHash } from "node:crypto";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { packTar, type TarEntry, unpackTar } from "modern-tar";
import metadata from "../../package.json" with { type: "json" };
import { BuildError } from "./run_deno.ts";

/** The platforms that have images, with the names of their processors in Debian and in the OCI format. */
export const imageArchitectures: ReadonlyMap<string, string> = new Map([
  ["linux-x64", "amd64"],
  ["linux-arm64", "arm64"],
]);

/** The packages of Debian. They depend on `libc6`. */
const systemPackages = ["libgcc-s1", "busybox-static"];

/** The files of these packages that the image contains: the libraries of Deno, the shell, and the licences. */
const systemFiles = /\/(ld-linux[^/]*|lib(c|m|dl|rt|pthread|gcc_s)\.so\.\d+|busybox|doc\/[^/]+\/copyright)$/;

/** The commands that the start script uses, and `cat` to print a secret. They are links to busybox. */
const commands = ["sh", "env", "sed", "readlink", "dirname", "cat"];

/** The user that the program runs as. Other images use this number, too, for a user without rights. */
const userId = 65532;

/** The content of an image. */
export interface ImageOptions {
  /** One of {@linkcode imageArchitectures}. */
  readonly architecture: string;
  /** The files of the npm package, by their paths. */
  readonly program: ReadonlyMap<string, Uint8Array<ArrayBuffer>>;
  /** Deno for this platform. */
  readonly runtime: Uint8Array<ArrayBuffer>;
  /** A folder for temporary files. The images of a release share it. */
  readonly directory: string;
}

/**
 * Writes an image into a new file.
 *
 * @throws {BuildError} if the packages of Debian cannot be downloaded.
 */
export async function writeImage(output: string, options: ImageOptions): Promise<void> {
  const { architecture, program, runtime, directory } = options;
  const system = await readSystem(architecture, directory);
  const layers = [
    await makeLayer(system.entries, `Debian: ${system.packages.join(", ")}`),
    await makeLayer([file("usr/lib/ring/node_modules/@deno/linux/deno", runtime, 0o755)], "Deno"),
    await makeLayer([
      ...[...program].map(([name, data]) => file(`usr/lib/ring/${name}`, data, name === "dist/ring" ? 0o755 : 0o644)),
      link("usr/bin/ring", "../lib/ring/dist/ring"),
    ], `ring ${metadata.version}`),
  ];
  const config = json(imageConfig(architecture, layers));
  const manifest = json({
    schemaVersion: 2,
    mediaType: "application/vnd.oci.image.manifest.v1+json",
    config: describe(config, "application/vnd.oci.image.config.v1+json"),
    layers: layers.map(({ data }) => describe(data, "application/vnd.oci.image.layer.v1.tar+gzip")),
  });
  const name = `${metadata.name}:${metadata.version}`;
  const index = json({
    schemaVersion: 2,
    mediaType: "application/vnd.oci.image.index.v1+json",
    manifests: [{
      ...describe(manifest, "application/vnd.oci.image.manifest.v1+json"),
      platform: { os: "linux", architecture },
      annotations: {
        "io.containerd.image.name": `docker.io/library/${name}`,
        "org.opencontainers.image.ref.name": metadata.version,
      },
    }],
  });
  const forOlderDocker = json([{
    Config: blobPath(config),
    RepoTags: [name],
    Layers: layers.map(({ data }) => blobPath(data)),
  }]);
  const blobs = [config, manifest, ...layers.map(({ data }) => data)];
  const archive = await packTar([
    file("oci-layout", json({ imageLayoutVersion: "1.0.0" })),
    file("index.json", index),
    file("manifest.json", forOlderDocker),
    ...blobs.map((blob) => file(blobPath(blob), blob)),
  ]);
  await Deno.writeFile(output, archive, { createNew: true });
}

interface Layer {
  /** The compressed tar file. */
  readonly data: Uint8Array<ArrayBuffer>;
  /** The digest of the tar file. */
  readonly diffId: string;
  /** A description for `docker history`. */
  readonly content: string;
}

async function makeLayer(entries: readonly TarEntry[], content: string): Promise<Layer> {
  const archive = await packTar(entries);
  return { data: new Uint8Array(gzipSync(archive)), diffId: digest(archive), content };
}

function imageConfig(architecture: string, layers: readonly Layer[]): unknown {
  const seconds = 1e9;
  return {
    created: new Date(0).toISOString(),
    architecture,
    os: "linux",
    config: {
      User: `${userId}:${userId}`,
      Env: ["PATH=/usr/bin:/bin", "HOME=/data", "RING_CONTAINER=true"],
      Entrypoint: ["ring"],
      Cmd: ["server"],
      WorkingDir: "/data",
      Volumes: { "/data": {} },
      ExposedPorts: { "4043/tcp": {}, "8043/tcp": {} },
      StopSignal: "SIGTERM",
      // Not part of the OCI format, but Docker reads it.
      Healthcheck: {
        Test: ["CMD", "ring", "status"],
        Interval: 30 * seconds,
        Timeout: 10 * seconds,
        StartPeriod: 30 * seconds,
      },
    },
    rootfs: { type: "layers", diff_ids: layers.map(({ diffId }) => diffId) },
    history: layers.map(({ content }) => ({ created: new Date(0).toISOString(), created_by: content })),
  };
}

/**
 * Downloads the packages of Debian. Returns the entries of the layer with the system, and the names of the packages.
 *
 * @throws {BuildError} if they cannot be downloaded.
 */
async function readSystem(
  architecture: string,
  directory: string,
): Promise<{ readonly entries: readonly TarEntry[]; readonly packages: readonly string[] }> {
  const lists = join(directory, "lists");
  const cache = join(directory, "cache");
  const archives = join(cache, "archives");
  for (const folder of [lists, archives]) {
    await Deno.mkdir(join(folder, "partial"), { recursive: true });
  }
  // Uses the package sources of this machine, but neither its architecture nor its installed packages.
  const settings = {
    "APT::Architecture": architecture,
    "APT::Architectures": architecture,
    "APT::Sandbox::User": "root",
    "Acquire::Languages": "none",
    "Debug::NoLocking": "1",
    "Dir::Cache": cache,
    "Dir::State::lists": lists,
    "Dir::State::status": "/dev/null",
  };
  const apt = ["-qq", ...Object.entries(settings).map(([name, value]) => `-o${name}=${value}`)];
  await run("apt-get", [...apt, "update"]);
  await run("apt-get", [
    ...[...apt, "install", "--yes", "--no-install-recommends", "--download-only"],
    ...systemPackages,
  ]);
  const packages = [...Deno.readDirSync(archives)].map(({ name }) => name).filter((name) =>
    name.endsWith(`_${architecture}.deb`)
  ).sort();
  const entries: TarEntry[] = [
    directoryEntry("data/", { mode: 0o755, uid: userId }),
    directoryEntry("tmp/", { mode: 0o1777 }),
    file("etc/passwd", `root:x:0:0:root:/:/bin/sh\nring:x:${userId}:${userId}::/data:/bin/sh\n`),
    file("etc/group", `root:x:0:\nring:x:${userId}:\n`),
    file("etc/nsswitch.conf", "hosts: files dns\n"),
    ...["bin", "lib", "lib64"].map((name) => link(name, `usr/${name}`)),
    ...commands.map((name) => link(`usr/bin/${name}`, "busybox")),
  ];
  for (const name of packages) {
    const archive = await run("dpkg-deb", ["--fsys-tarfile", join(archives, name)]);
    for (const { header, data } of await unpackTar(archive)) {
      if (!systemFiles.test(header.name)) continue;
      // Newer versions of Debian have all files in /usr.
      const path = header.name.replace(/^\.\/(usr\/)?/, "usr/");
      entries.push(data === undefined ? link(path, header.linkname ?? "") : file(path, data, header.mode));
    }
  }
  return { entries, packages };
}

/** Runs a program of Debian, and returns its output. */
async function run(program: string, args: readonly string[]): Promise<Uint8Array<ArrayBuffer>> {
  const command = new Deno.Command(program, { args: [...args], stdin: "null" });
  const { success, stdout, stderr } = await command.output().catch((error) => {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    throw new BuildError(
      `Cannot make the image: it needs packages of Debian, and ${program} is not installed. Run this on Debian or ` +
        "Ubuntu, or choose a platform without an image, such as macos-arm64.",
    );
  });
  if (success) return stdout;
  const reason = new TextDecoder().decode(stderr).trimEnd();
  throw new BuildError(`Cannot make the image: ${program} failed.\n${reason}`);
}

/** The same time and owner for all entries, so that the same files give the same bytes. */
const owned = { mtime: new Date(0), uid: 0, gid: 0 };

function file(name: string, body: string | Uint8Array<ArrayBuffer>, mode = 0o644): TarEntry {
  const data = typeof body === "string" ? new TextEncoder().encode(body) : body;
  return { header: { ...owned, name, mode, size: data.length, type: "file" }, body: data };
}

function link(name: string, linkname: string): TarEntry {
  return { header: { ...owned, name, linkname, mode: 0o777, size: 0, type: "symlink" } };
}

function directoryEntry(name: string, { mode, uid = 0 }: { readonly mode: number; readonly uid?: number }): TarEntry {
  return { header: { ...owned, name, mode, uid, gid: uid, size: 0, type: "directory" } };
}

function json(value: unknown): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(JSON.stringify(value));
}

/** The reference to a blob in another file of the image. */
function describe(blob: Uint8Array, mediaType: string): Readonly<Record<string, unknown>> {
  return { mediaType, digest: digest(blob), size: blob.length };
}

function digest(bytes: Uint8Array): string {
  return `sha256:${createHash("sha256").update(bytes).digest("hex")}`;
}

function blobPath(blob: Uint8Array): string {
  return `blobs/${digest(blob).replace(":", "/")}`;
}
