/**
 * The layers of `lib/`, and who may import whom. `docs/architecture.md` draws them: the front ends (cli, web, page)
 * stand on the engines (sync, files), and no engine imports a front end.
 */

import { fileURLToPath } from "node:url";

/** The layers below `files/`. */
const engine = "file_kinds storage protocol ring";

/**
 * For each layer: the others that it may import. A layer is a folder of `lib/`, or a part of one that has rules of its
 * own. All but the deterministic layers may also use the small tools of `runtime/`.
 */
const importable: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    "ring": "",
    "protocol": "ring certificates",
    "file_kinds": "protocol",
    "storage": "runtime/system protocol ring",
    "storage/bucket": "protocol",
    "certificates": "",
    "certificates/acme": "certificates",
    "runtime": "",
    "runtime/log.ts": "",
    "runtime/system": "",
    "status": "protocol ring",
    "status/traffic": "protocol ring",
    "client": "protocol ring",
    "files": `storage/bucket status/traffic ${engine}`,
    "sync": `runtime/log.ts runtime/system status client files ${engine}`,
    "web": `runtime/log.ts status status/traffic files ${engine}`,
    "server": `runtime/log.ts status status/traffic web files certificates certificates/acme ${engine}`,
    "library": "runtime/system sync client protocol ring",
    "page": "page/shared file_kinds status protocol",
    "page/shared": "",
    "cli": "runtime/log.ts runtime/system sync status status/traffic client library teaching/grade teaching/lab " +
      `server web files ${engine}`,
    "cli/start": "runtime/system ring",
    "features/features.ts": "web files",
    "features/s3": `runtime/log.ts storage/bucket web files ${engine}`,
    "features/webdav": `web files ${engine}`,
    "features/photos": `runtime/log.ts page page/shared status server web files ${engine}`,
    "features/mirror": `runtime/system cli sync client files ${engine}`,
    "features/backup": `runtime/log.ts runtime/system cli sync status client files ${engine}`,
    "features/buckets": `runtime/log.ts storage/bucket cli sync client server files ${engine}`,
    "simulator": "storage protocol ring",
    "teaching/grade": "runtime/system simulator",
    "teaching/lab": "teaching/grade simulator storage protocol ring page/shared status",
    "build": "cli cli/start runtime/system protocol",
  }).map(([layer, others]) => [layer, others.split(" ")]),
);

/**
 * For each part of `lib/features/`: the only files and folders that may import it. The table, `features.ts`, may import
 * all. `lib/features/README.md` explains the rows.
 */
const featureUsers: Readonly<Record<string, string>> = {
  "features.ts": "server/ web/site.ts web/routing/",
  "webdav/locks.ts": "features/s3/objects.ts",
  "photos/page/": "page/ build/",
  "photos/thumbnails/": "build/",
  "mirror/": "cli/commands.ts cli/service/mirror_service.ts",
  "backup/": "cli/commands.ts cli/service/ cli/history/restore.ts",
  "buckets/cli/": "cli/commands.ts",
};

/** The files and folders that put the features together, and so are not for a feature to import. */
const aboveFeatures =
  /^(?:web\/(?:site\.ts|routing\/)|server\/(?!jobs\.ts)|cli\/(?:commands\.ts|runner\.ts|service\/))/;

/**
 * The floors inside a layer, from the top down. Each names folders, or files of the layer itself. A module imports only
 * its own folder, and lower floors. `*` stands for all other names, as if they were one folder.
 */
const floors: ReadonlyMap<string, readonly string[]> = new Map([
  ["server", [
    "server.ts",
    "start",
    "ports",
    "backend health conversions",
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
  ["web", ["site.ts", "routing", "api", "files", "auth", "origins.ts page.ts", "http", "sites.ts", "web_options.ts"]],
  ["cli", [
    "*",
    "service",
    "access members files teaching completion",
    "history server",
    "steps",
    "command.ts",
    "context.ts",
    "connection",
    "failure.ts progress.ts uncaught_errors.ts",
    "flags",
    "errors.ts output.ts",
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
  if (targetLayer === layer) return findFloorFault(path, target ?? []);
  if (layer === "ring") return "lib/ring imports nothing from outside itself";
  if (target === undefined) {
    return isData(specifier) ? undefined : "lib imports nothing above itself";
  }
  if (target[0] === "features") return findFeatureFault(path.join("/"), target.slice(1).join("/"));
  if (path[0] === "features" && aboveFeatures.test(target.join("/"))) {
    return `a feature may not import lib/${target.join("/")}, which stands above it`;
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

/** Why a module outside a feature may not import a file of it. `target` is a path in `lib/features/`. */
function findFeatureFault(path: string, target: string): string | undefined {
  const users = Object.entries(featureUsers).flatMap(([part, users]) =>
    target.startsWith(part) ? users.split(" ") : []
  );
  if (["features/features.ts", ...users].some((user) => path.startsWith(user))) return undefined;
  return `lib/${path} may not import lib/features/${target}; see lib/features/README.md`;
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
