/**
 * Makes the package for Debian: the program unpacked in `/usr/lib/ring`, its user, its units, its man page and its
 * completions. The scripts for dpkg are in `debian/`.
 *
 * A package is an `ar` file with a version and two tar files (deb(5)), so any system can make one.
 */
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import { posix } from "node:path";
import { gzipSync } from "node:zlib";
import { packTar, type TarEntry } from "modern-tar";
import metadata from "../../package.json" with { type: "json" };
import { scripts as completionScripts } from "../cli/completion/scripts.ts";
import { packagedProgram } from "../cli/service/systemctl.ts";
import { fixedUnit, mirrorTemplateUnit } from "../cli/service/systemd_units.ts";
import { lastRelease, upgradeRefusal } from "../protocol/wire/last_release.ts";
import { serviceFolder } from "../runtime/system/service_files.ts";
import { makeManPage } from "./man_page.ts";
import type { ProgramFiles } from "./program_files.ts";
import { fillScript } from "./start_script.ts";

/** The date of all files, so that the same sources give the same package. */
const madeAt = new Date("2026-01-01T00:00:00Z");

/** The contents of files by their paths. Scripts and Deno are made executable. */
type Files = ReadonlyMap<string, Uint8Array | string>;

/** The content of a package. */
export interface DebianOptions {
  /** The name of the processor in Debian, such as `amd64`. */
  readonly architecture: string;
  readonly files: ProgramFiles;
  /** Deno for this platform. */
  readonly runtime: Uint8Array;
  /** The level of gzip, from 1 to 9. */
  readonly level?: number;
}

/** Writes the package into a folder, and returns the name of its file. */
export async function writeDebianPackage(folder: string, options: DebianOptions): Promise<string> {
  const data = await dataFiles(options);
  const sums = [...data].map(([path, content]) => `${hash("md5", content, "hex")}  ${path}\n`).join("");
  const control = new Map([["control", describe(data, options)], ["md5sums", sums]]);
  const refusal = upgradeRefusal({ id: "", address: "", name: "$name", version: "$version" });
  control.set("preinst", await fillScript("debian/preinst", { LAST_RELEASE: lastRelease, REFUSAL: refusal }));
  for (const name of ["postinst", "prerm", "postrm"]) control.set(name, await readOwn(name));
  const members = [
    arMember("debian-binary", Buffer.from("2.0\n")),
    arMember("control.tar.gz", gzipSync(await tarOf(control))),
    arMember("data.tar.gz", gzipSync(await tarOf(data), { level: options.level ?? 6 })),
  ];
  const name = `${metadata.name}_${metadata.version}_${options.architecture}.deb`;
  await Deno.writeFile(`${folder}/${name}`, Buffer.concat([Buffer.from("!<arch>\n"), ...members]));
  return name;
}

async function dataFiles({ files, runtime }: DebianOptions): Promise<Files> {
  const licence = await Deno.readTextFile(new URL("../../LICENSE", import.meta.url));
  return new Map<string, Uint8Array | string>([
    [packagedProgram.slice(1), await fillScript("debian/ring.sh")],
    ...[...files].map(([name, bytes]) => [`usr/lib/ring/${name}`, bytes] as const),
    ["usr/lib/ring/deno", runtime],
    ["usr/lib/sysusers.d/ring.conf", `u ring - "ring server" ${serviceFolder}\n`],
    ["usr/lib/systemd/system/ring.service", fixedUnit(packagedProgram)],
    ["usr/lib/systemd/user/ring-mirror@.service", mirrorTemplateUnit(packagedProgram)],
    ["usr/share/man/man1/ring.1.gz", gzipSync(await makeManPage(), { level: 9 })],
    ["usr/share/bash-completion/completions/ring", completionScripts.get("bash") ?? ""],
    ["usr/share/zsh/vendor-completions/_ring", completionScripts.get("zsh") ?? ""],
    ["usr/share/fish/vendor_completions.d/ring.fish", completionScripts.get("fish") ?? ""],
    [
      `usr/share/doc/${metadata.name}/copyright`,
      `${licence}\nThe licences of its parts are in /usr/lib/ring/notices.txt.\n`,
    ],
    [`usr/share/lintian/overrides/${metadata.name}`, await readOwn("lintian")],
  ]);
}

/** The file `control`. */
function describe(data: Files, { architecture, runtime }: DebianOptions): string {
  const bytes = data.values().reduce((sum, { length }) => sum + length, 0);
  const needed = Buffer.from(runtime.buffer, runtime.byteOffset, runtime.length).toString("latin1");
  const libc = Math.max(...needed.matchAll(/\0GLIBC_2\.(\d+)\0/g).map(([, minor]) => Number(minor)));
  return `\
Package: ${metadata.name}
Version: ${metadata.version}
Architecture: ${architecture}
Maintainer: The ring authors
Installed-Size: ${Math.ceil(bytes / 1024)}
Depends: libc6 (>= 2.${libc}), libgcc-s1, systemd | systemd-sysusers
Section: web
Priority: optional
Description: web servers that each keep a copy of every file
 A ring of servers keeps sites, documents and photos on several machines,
 and serves them over HTTP, WebDAV and S3. The server starts after
 "sudo ring service --install".
`;
}

/** A tar file with these files and their folders, which all belong to root. */
function tarOf(files: Files): Promise<Uint8Array> {
  const owner = { uid: 0, gid: 0, uname: "root", gname: "root", mtime: madeAt };
  const folders = new Set(["."]);
  for (const path of files.keys()) {
    for (let folder = posix.dirname(path); folder !== "."; folder = posix.dirname(folder)) folders.add(`./${folder}`);
  }
  const entries: TarEntry[] = [...folders].sort().map((name) => ({
    header: { ...owner, name: `${name}/`, type: "directory", size: 0, mode: 0o755 },
  }));
  for (const [path, content] of files) {
    const isProgram = typeof content === "string" ? content.startsWith("#!") : path.endsWith("/deno");
    const body = typeof content === "string" ? Buffer.from(content) : content;
    entries.push({ header: { ...owner, name: `./${path}`, size: body.length, mode: isProgram ? 0o755 : 0o644 }, body });
  }
  return packTar(entries);
}

/** A file in an `ar` file: a header with fields of fixed widths, and the content, padded to an even length. */
function arMember(name: string, content: Uint8Array): Uint8Array {
  const fields = [[name, 16], [madeAt.getTime() / 1000, 12], [0, 6], [0, 6], [100644, 8], [
    content.length,
    10,
  ]] as const;
  const header = `${fields.map(([value, width]) => String(value).padEnd(width)).join("")}\`\n`;
  return Buffer.concat([Buffer.from(header), content, Buffer.from("\n".repeat(content.length % 2))]);
}

function readOwn(name: string): Promise<string> {
  return Deno.readTextFile(new URL(`debian/${name}`, import.meta.url));
}
