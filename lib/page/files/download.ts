/** Downloads: one file as it is, several as one archive, which the server makes (`lib/features/photos/archives.ts`). */
import { countText, sizeText } from "../../runtime/counts.ts";
import { downloadAttributes, fileUrl, home, ringUrl } from "../addresses.ts";
import { call, reasonIn } from "../command.ts";
import { element } from "../shared/element.ts";

/**
 * The longest query that names the files itself, in characters. Such a download goes on after a restart of the server.
 */
const queryLengthMax = 2000;

/**
 * Starts a download, which the browser then shows, and goes on with after a break.
 *
 * @param names of files, and of folders with a slash at their end; empty for the folder with all files
 * @returns a sentence for the user
 */
export async function startDownload(names: readonly string[]): Promise<string | undefined> {
  const [first] = names;
  if (first === undefined) return undefined;
  if (names.length === 1 && first !== "" && !first.endsWith("/")) {
    element("a", downloadAttributes(first)).click();
    return await refusalOf(fileUrl(first));
  }
  // A browser does not say why a download has failed, so the page asks first.
  const answer = await call("zip", { partial: "" }, { body: names.join("\n") });
  if ("error" in answer) return `Not downloaded: ${answer.error}.`;
  const { selection, files, folders, refused, bytes, missing, mayLackMore } = answer.json;
  const named = new URLSearchParams(names.map((name) => ["name", name]));
  const query = `${named}`.length <= queryLengthMax ? named : new URLSearchParams({ selection: selection ?? "" });
  // Only if the user is told: otherwise a file that goes missing meanwhile would be left out without a word.
  if (missing || mayLackMore) query.set("partial", "");
  query.set("zone", Intl.DateTimeFormat().resolvedOptions().timeZone);
  if (files + folders > 0) element("a", { href: ringUrl(home, `zip?${query}`), download: "" }).click();
  const begun = `Downloading ${countText(files, "file")}, ${sizeText(bytes)}.`;
  const left = `Left out: ${countText(refused, "file")} that this link holds back.`;
  const unknown = "More files may be missing: only a server that is off knows their names.";
  const sentences = [
    files > 0 && begun,
    refused > 0 && left,
    missing && describeMissing(missing),
    mayLackMore && unknown,
  ];
  return sentences.filter(Boolean).join(" ");
}

/** @param missing the number of all, and the first names */
function describeMissing({ count, names }: { count: number; names: readonly string[] }): string {
  const more = count > names.length ? [countText(count - names.length, "more file")] : [];
  const list = new Intl.ListFormat("en-GB").format([...names, ...more]);
  return `Left out, as only a server that is off has ${count === 1 ? "it" : "them"}: ${list}.`;
}

/** Returns a sentence if the server does not send a file, for example because it is missing, or a link refuses it. */
export async function refusalOf(url: string): Promise<string | undefined> {
  // The page cannot follow a redirect to the port of the files.
  const init = { headers: { "Range": "bytes=0-0" }, redirect: "manual", cache: "no-store" } as const;
  const answer = await fetch(url, init).catch(() => undefined);
  if (answer === undefined) return "Not downloaded: the server did not answer.";
  // An empty file has no first byte.
  if (answer.status < 400 || answer.status === 416) return void answer.body?.cancel();
  return `Not downloaded: ${reasonIn(answer.status, await answer.text())}.`;
}
