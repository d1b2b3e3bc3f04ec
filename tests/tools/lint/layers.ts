/**
 * The layers of `lib/`, and who may import whom. `docs/architecture.md` draws them: the front ends (cli, web, page)
 * stand on the engines (sync, files), and no engine imports a front end.
 */

import { fileURLToPath } from "node:url";

/**
 * For each layer: the others that it may import. A layer is a folder of `lib/`, or a part of one that has rules of its
 * own. All but the deterministic layers may also use the small tools of `runtime/`.
 */
const importable: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    "ring": "",
    "protocol": "ring certificates",
    "storage": "conversions/store_formats.ts runtime/system protocol ring",
    "storage/bucket": "protocol",
    "certificates": "",
    "certificates/acme": "certificates",
    "runtime": "",
    "runtime/log.ts": "",
    "runtime/system": "",
    "status": "protocol ring",
    "status/traffic": "protocol ring",
    "albums": "protocol",
    "client": "protocol ring",
    "files": "storage/bucket status/traffic storage protocol ring",
    "files/photos": "runtime/log.ts files storage protocol ring",
    "sync": "conversions/mirror_state.ts runtime/log.ts runtime/system client files storage protocol ring",
    "web": "runtime/log.ts storage/bucket albums status status/traffic files/photos files storage protocol ring",
    "server": "runtime/log.ts storage/bucket status status/traffic files/photos web files storage protocol ring " +
      "certificates certificates/acme conversions",
    // Each conversion is a part of the layer that calls it.
    "conversions": "runtime/log.ts server web files storage protocol ring",
    "conversions/store_formats.ts": "storage ring",
    "conversions/mirror_state.ts": "",
    "library": "runtime/system sync client protocol ring",
    "page": "page/shared albums status protocol",
    "page/shared": "",
    "cli": "runtime/log.ts runtime/system sync status status/traffic files/photos client library teaching/grade " +
      "teaching/lab server web files storage protocol ring",
    "cli/start": "runtime/system ring",
    "simulator": "storage protocol ring",
    "teaching/grade": "runtime/system simulator",
    "teaching/lab": "teaching/grade simulator storage protocol ring page/shared status",
    "build": "cli files/photos cli/start runtime/system protocol",
  }).map(([layer, others]) => [layer, others.split(" ")]),
);

/** For each folder of `lib/web/`: the others that it may import. */
const importableInWeb: ReadonlyMap<string, readonly string[]> = new Map([
  ["http", []],
  ["files", ["http", "auth"]],
  ["auth", ["http"]],
  ["dav", ["http", "files"]],
  ["api", ["http", "files", "auth", "dav"]],
]);

/**
 * The floors inside a layer, from the top down. Each names folders, or files of the layer itself. A module imports only
 * its own folder, and lower floors. `*` stands for all other names, as if they were one folder.
 */
const floors: ReadonlyMap<string, readonly string[]> = new Map([
  ["server", [
    "server.ts",
    "start",
    "ports",
    "backend health",
    "access domains repair",
    "driver",
    "peers buckets",
    "jobs.ts",
    "options.ts",
  ]],
  ["files", [
    "admin.ts",
    "history uploads",
    "access trash",
    "site versions",
    "*",
    "backend.ts",
    "past.ts",
    "client_file.ts key_rights.ts problem.ts",
  ]],
  ["storage", ["disk", "*"]],
]);

/** The directory of the project, as linters name files in full. */
const root = fileURLToPath(new URL("../../../", import.meta.url));

const logLibrary = "@logtape/logtape";
const propertyLibrary = "fast-check";

/**
 * Why a module may not import another, or `undefined` if it may.
 *
 * @param file The path of the importing module, in full or from the project's directory; outside `lib/` nearly
 * everything may be imported.
 * @param specifier What the import says: `./x.ts`, `@std/assert`, `node:path`.
 */
export function findImportFault(file: string, specifier: string): string | undefined {
  if (specifier === propertyLibrary && !file.endsWith("tests/support/property.ts")) {
    return `only tests/support/property.ts imports ${propertyLibrary}, and gives it a seed`;
  }
  const path = pathInLib(file);
  if (path === undefined) return undefined;
  const layer = layerOf(path);
  const isRelative = specifier.startsWith(".");
  if (layer === "ring" && !isRelative) {
    return "lib/ring imports nothing from outside itself";
  }
  if (specifier === logLibrary && layer !== "runtime/log.ts") {
    return `only lib/runtime/log.ts imports ${logLibrary}`;
  }
  if (!isRelative) return undefined;
  const target = resolve(path, specifier);
  const targetLayer = target && layerOf(target);
  if (targetLayer === layer) return (layer === "web" ? findWebFault : findFloorFault)(path, target ?? []);
  if (layer === "ring") return "lib/ring imports nothing from outside itself";
  if (target === undefined) {
    return isData(specifier) ? undefined : "lib imports nothing above itself";
  }
  // The build reads the texts of the page. No module imports its code.
  if (layer === "build" && /\.(html|css)$/.test(specifier)) return undefined;
  if (targetLayer === "runtime" && !isDeterministic(file)) return undefined;
  const allowed = importable.get(layer);
  if (allowed === undefined) {
    return `lib/${layer} is in no layer; name it in tests/tools/lint/layers.ts`;
  }
  if (allowed.includes(targetLayer ?? "")) return undefined;
  return `lib/${layer} may not import lib/${targetLayer}`;
}

/** The layer of a module, from the segments of its path. */
function layerOf([folder = "", part]: readonly string[]): string {
  return importable.has(`${folder}/${part}`) ? `${folder}/${part}` : folder;
}

/** Why a module may not import another one of its layer, by the segments of their paths. */
function findFloorFault(
  [layer = "", folder = ""]: readonly string[],
  [, target = ""]: readonly string[],
): string | undefined {
  const rows = floors.get(layer)?.map((floor) => floor.split(" "));
  if (rows === undefined || folder === target) return undefined;
  const rest = rows.findIndex((names) => names.includes("*"));
  const [from = -1, to = -1] = [folder, target].map((name) => {
    const floor = rows.findIndex((names) => names.includes(name));
    return floor === -1 ? rest : floor;
  });
  if (from === -1 || to === -1) {
    return `lib/${layer}/${from === -1 ? folder : target} is on no floor; name it in tests/tools/lint/layers.ts`;
  }
  if (from < to || (from === rest && to === rest)) return undefined;
  return `lib/${layer}/${folder} may not import lib/${layer}/${target}, which is on no lower floor`;
}

/** The same for two modules of `lib/web/`. */
function findWebFault(
  [, folder = ""]: readonly string[],
  [, targetFolder = ""]: readonly string[],
): string | undefined {
  const allowed = importableInWeb.get(folder);
  if (allowed === undefined || folder === targetFolder) return undefined;
  if (!importableInWeb.has(targetFolder) || allowed.includes(targetFolder)) return undefined;
  return `lib/web/${folder} may not import lib/web/${targetFolder}`;
}

/**
 * Whether a file has to give the same results for the same inputs, in a browser too: the core, `lib/ring/`,
 * and the simulator that plays it.
 */
export function isDeterministic(file: string): boolean {
  const [layer] = pathInLib(file) ?? [];
  return layer === "ring" || layer === "simulator";
}

/** Whether a file is in `lib/`. */
export function isInLib(file: string): boolean {
  return pathInLib(file) !== undefined;
}

/** The segments of a path in `lib/`, or `undefined` if the file is not in there. */
function pathInLib(file: string): readonly string[] | undefined {
  const path = file.startsWith(root) ? file.slice(root.length) : file;
  const [top, ...segments] = path.split("/");
  return top === "lib" ? segments : undefined;
}

/** The segments in `lib/` that a relative specifier comes to, or `undefined` if it leads out. */
function resolve(from: readonly string[], specifier: string): readonly string[] | undefined {
  const path = from.slice(0, -1);
  for (const segment of specifier.split("/")) {
    if (segment === ".") continue;
    if (segment !== "..") path.push(segment);
    else if (path.pop() === undefined) return undefined;
  }
  return path;
}

/** Whether a specifier names data, as deno.json is, which holds the version. */
function isData(specifier: string): boolean {
  return specifier.endsWith(".json");
}
