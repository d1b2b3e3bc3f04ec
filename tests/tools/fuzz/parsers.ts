/** Gives mutated files to each parser of users' files. It has to return a result, or to name the problem. */
import { assert, assertEquals } from "@std/assert";
import { describeFailure } from "../../../lib/cli/failure.ts";
import { readSettings } from "../../../lib/cli/connection/server_folder.ts";
import { parseServerCommand } from "../../../lib/cli/server/server_flags.ts";
import { mergeSettings, parseSettings } from "../../../lib/cli/service/install_service.ts";
import { guardAmong } from "../../../lib/files/access/guards.ts";
import { readFacts } from "../../../lib/features/photos/dates.ts";
import { removeGps } from "../../../lib/features/photos/formats/gps.ts";
import { withPreviewAsPhoto } from "../../../lib/features/photos/formats/heic_preview.ts";
import { Redirects } from "../../../lib/files/site/redirects.ts";
import { headersProblem, SiteHeaders } from "../../../lib/files/site/site_headers.ts";
import { decodeText } from "../../../lib/runtime/text.ts";
import { readLastingFlags } from "../../../lib/server/start/lasting_flags.ts";
import { Random } from "../../../lib/simulator/random.ts";
import { BytesReader, readRange } from "../../../lib/storage/body.ts";
import { Selection } from "../../../lib/sync/folder/selection.ts";
import type { CampaignOptions } from "./campaign.ts";
import { mutateBytes, mutateText, ruledPaths, validMedia, validTexts } from "./user_files.ts";

/** Mutates one file, and uses it. `folder` is for files that are read from the disk. */
type Parser = (given: { random: Random; repeatsMax: number }, folder: string) => unknown;

const savedSettings = Object.entries({
  "secret": `ring.${"a".repeat(43)}\n`,
  "ip": "[fd00::1]\n",
  "via": "10.0.0.1:4043\n",
  "name": "attic\n",
  "port": "4043\n",
  "flags.json": '{"flags":[{"name":"domain","texts":["a.org"]}],"keepVersionsMs":5}\n',
});

/** Names that make a pattern backtrack, beside ordinary ones. */
const localNames = ["a.log", "build/", "a/tmp/b", "...", "#notes", ".htaccess", "a".repeat(200), "a/".repeat(60)];

export const parsers: Readonly<Record<string, Parser>> = {
  _headers(given) {
    useHeaders(mutateText(validTexts.headers + (given.random.chance(0.5) ? validTexts.passwords : ""), given));
  },
  _redirects: (given) => useRedirects(mutateText(validTexts.redirects, given)),
  ".ringignore": (given, folder) => useIgnoreFile(mutateText(validTexts.ignore, given), folder),
  "the settings of a service": (given) => useVariables(mutateText(validTexts.variables, given)),
  async "the settings in a data folder"(given, folder) {
    const [name = "", text = ""] = given.random.pick(savedSettings) ?? [];
    Deno.writeFileSync(`${folder}/${name}`, mutateText(text, given));
    await allowNamedProblem(() => [readSettings(folder), readLastingFlags(folder)]);
    Deno.removeSync(`${folder}/${name}`);
  },
  async "a photo or a video"({ random }) {
    const bytes = mutateBytes(random.pick(Object.values(validMedia)) ?? new Uint8Array(), random);
    await readFacts(new BytesReader(bytes));
    withPreviewAsPhoto(bytes);
    const body = await removeGps(new BytesReader(bytes), bytes.length % 2 === 0 ? "holdsDocuments" : "sendsDocuments");
    if (body !== undefined) assertEquals((await readRange(body, { start: 0, end: Infinity })).length, bytes.length);
  },
};

export function useHeaders(bytes: Uint8Array): void {
  const headers = new SiteHeaders(decodeText(bytes));
  assert(headersProblem(bytes) !== undefined || headers.flaw === undefined, "a file that closes its site is accepted");
  for (const path of ruledPaths) {
    assert(/^[\t -~]*$/.test(Object.entries(headers.find(path)).join()), "a header field cannot be sent");
    guardAmong(path.slice(1), { headersIn: () => headers, closed: undefined });
    headers.exemptedFolderOf(path);
  }
}

export function useRedirects(bytes: Uint8Array): void {
  const redirects = new Redirects(decodeText(bytes));
  for (const path of ruledPaths) {
    assert(/^[!-~]*$/.test(redirects.find(path)?.location ?? ""), "a location cannot be sent");
  }
}

export async function useIgnoreFile(bytes: Uint8Array, folder: string): Promise<void> {
  Deno.writeFileSync(`${folder}/.ringignore`, bytes);
  const selection = await allowNamedProblem(() => Selection.read(folder, { prefix: "", scope: "site", secrets: [] }));
  for (const name of localNames) [selection?.reasonForName(name), selection?.isWanted(name), selection?.isKept(name)];
}

export async function useVariables(bytes: Uint8Array): Promise<void> {
  await allowNamedProblem(() => {
    const text = mergeSettings(new TextDecoder().decode(bytes), { args: [], folder: "/", variables: () => undefined });
    const variables = parseSettings(text);
    parseServerCommand([], (name) => variables.get(name));
  });
}

/** Calls `read`, and throws only the errors that a command would report as internal. */
async function allowNamedProblem<Result>(read: () => Result | Promise<Result>): Promise<Result | undefined> {
  try {
    return await read();
  } catch (error) {
    if (describeFailure(error).kind === "internal") throw error;
    return undefined;
  }
}

/** Tries `frames` files with each parser. Returns the first failure of each. */
export async function fuzzParsers({ seed, frames, first = 0, print }: CampaignOptions): Promise<readonly string[]> {
  using held = new DisposableStack();
  const folder = held.adopt(Deno.makeTempDirSync(), (path) => Deno.removeSync(path, { recursive: true }));
  const failures: string[] = [];
  for (const [name, parse] of Object.entries(parsers)) {
    let [frame, slowest] = [first, { ms: 0, frame: 0 }];
    try {
      for (; frame < first + frames; frame++) {
        const began = performance.now();
        await parse({ random: new Random(`${seed} ${frame}`), repeatsMax: frame % 50 === 0 ? 50_000 : 40 }, folder);
        const ms = Math.round(performance.now() - began);
        if (ms > slowest.ms) slowest = { ms, frame };
      }
    } catch (error) {
      failures.push(`${name}, --frame ${frame}: ${Deno.inspect(error).slice(0, 1000)}`);
    }
    print(`${name}: ${frame - first} files; the slowest took ${slowest.ms} ms (--frame ${slowest.frame})`);
  }
  return failures;
}
