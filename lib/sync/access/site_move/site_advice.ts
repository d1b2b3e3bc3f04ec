/** Tells the owner what a plan of `ring site` does, and what needs a change afterwards. */
import { foldersOf, isWithin, namesText, quotePath, quoteText, topOf } from "../../../protocol/records/name.ts";
import { deployDepthOf } from "../../../protocol/records/origin.ts";
import type { StatusAnswer } from "../../../protocol/requests.ts";
import { localAddressOf } from "../../../ring/address.ts";
import { countText } from "../../../runtime/counts.ts";
import { shellWord } from "../../words.ts";
import { findProgramData, type RingSurvey, type SitePlan, type SurveyedFile } from "./site_plan.ts";

/** Lists what moves and what stays, with one line for each file and folder at the top. */
export function* describePlan({ site, isShown, moved, copied, emptyFolders, published }: SitePlan): Generator<string> {
  if (isShown) yield `keep     ${site} as it is: it has the site already`;
  for (const [verb, files] of [["move", moved], ["copy", copied]] as const) {
    for (const [entry, inside] of Map.groupBy(files, ({ name }) => topOf(name) || name)) {
      const count = entry.endsWith("/") ? ` (${filesText(inside)})` : "";
      yield `${verb}     ${entry} to ${site}${entry}${count}`;
    }
  }
  for (const folder of emptyFolders) yield `move     ${folder} to ${site}${folder} (empty)`;
  for (const { folder, user } of published) yield `publish  ${folder} where it is, for ${user}`;
  yield "private  everything else";
}

/** Lists the servers, programs, keys, links and mirrors that need a change. */
export function* describeNeeds(
  plan: SitePlan,
  { survey, status }: { readonly survey: RingSurvey; readonly status: Pick<StatusAnswer, "page" | "members"> },
): Generator<string> {
  const { site, isShown, copied } = plan;
  if (status.page === undefined) {
    yield "The web UI gets a port of its own: run `ring login` to get its address and to log in again";
  }
  const data = findProgramData(survey.files);
  yield "WebDAV, restic, Terraform and uploads over HTTP need the address of the web UI" +
    `${status.page === undefined ? "" : `, ${new URL(status.page).origin}`}; S3 keeps its address`;
  if (survey.keys.some(({ isLink }) => !isLink)) {
    yield "People with a key need the address of the web UI, too: " +
      "their bookmarks of private files at the site's address get 404";
  }
  if (data.length > 0) {
    yield `restic or Terraform use these${namesText(data)}. Give those programs the address of the web UI`;
  }
  for (const { address } of status.members.filter(({ status }) => status === "dead")) {
    yield `${localAddressOf(address)} is not running. ` +
      "If it serves other folders with --domain, they may move or become private: check them afterwards";
  }
  if (isShown) yield `At addresses without a domain, /${site} becomes /`;
  yield* describeDeploys(plan, survey);
  yield* describeKeys(plan, survey);
  for (const mirror of survey.mirrors.filter(({ folder }) => folder === "")) {
    yield `The mirror ${quoteText(mirror.path)} on ${
      mirror.computer ?? mirror.machine
    } follows the move: save pages in its ${site}`;
  }
  if (copied.length > 0) {
    yield "These files stay where they are, as a mirror or a share link uses them, and visitors read a copy that " +
      `does not follow later changes${namesText(copied.map(({ name }) => name))}`;
  }
}

function* describeDeploys({ site, moved, copied, published }: SitePlan, { files }: RingSurvey): Generator<string> {
  const leaving = [...moved, ...copied];
  for (const folder of new Set(leaving.flatMap((file) => deployedFolderOf(file) || []))) {
    yield `\`ring sync --to ${shellWord(folder)}\` becomes \`--to ${shellWord(site + folder)}\``;
  }
  for (const { folder } of published) {
    if (!files.some((file) => isWithin(file.name, folder) && deployedFolderOf(file) === "")) continue;
    yield `${quotePath(folder)} is outside the site folder: deploy it by itself, with \`--to ${shellWord(folder)}\``;
  }
  const moving = new Set(leaving);
  const closed = files.filter((file) =>
    file.visitors === "nobody" && !moving.has(file) && deployedFolderOf(file) === ""
  );
  if (closed.length > 0) {
    yield `Take these private files out of the local folder of your site${
      namesText(closed.map(({ name }) => name))
    }. ` +
      "Until then, `ring sync` without --to is refused";
  }
  const byHand = leaving.filter((file) => deployedFolderOf(file) === undefined).map(({ name }) => name);
  if (byHand.length === 0) return;
  yield `No deploy has uploaded ${filesText(byHand)}, which \`ring sync\` will delete unless your folder has ` +
    `them${namesText(byHand)}`;
}

function* describeKeys({ site, moved }: SitePlan, { keys }: RingSurvey): Generator<string> {
  for (const { name, places, isLink } of keys) {
    const left = places.filter((place) => place !== "" && moved.some(({ name }) => isWithin(name, place)));
    const after = left.map((place) => shellWord(site + place)).join(" ");
    if (isLink && left.length > 0) {
      yield `The share link ${quoteText(name)} loses the files that move: make a new one for ${after}`;
    } else if (left.length > 0) {
      yield `The key ${quoteText(name)} loses the files that move: add it again, with ${after}`;
    } else if (!isLink && places.includes("")) {
      yield `The key ${quoteText(name)} reaches all files. If it only deploys: ` +
        `\`ring key add ${name} --write ${shellWord(site)}\``;
    }
  }
}

/** The folder whose deploy has put a file: empty for the whole ring, and `undefined` if no deploy has. */
function deployedFolderOf({ name, record }: SurveyedFile): string | undefined {
  const depth = deployDepthOf(record);
  if (depth === undefined) return undefined;
  return depth === 0 ? "" : `${foldersOf(name)[depth - 1]}/`;
}

function filesText(files: readonly unknown[]): string {
  return countText(files.length, "file");
}
