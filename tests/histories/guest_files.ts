/** Guest files in the model: whose content a file has, and the rule that a guest's file is only data. */
import type { Sent } from "./doors.ts";
import { fieldsIn } from "./http_connection.ts";
import type { Model, Version, Write } from "./model.ts";
import { leafOf, mountedFolder } from "./names.ts";
import type { Evidence } from "./rules.ts";

/** Whether a link has written a content. `either` is an exception (`exceptions.ts`). */
export type Author = "guest" | "owner" | "either";

/** The author of a new version that one of these writes has made. Outside a race, the last one counts. */
export function authorAmong(
  writes: readonly Write[],
  { replaced, isByLink, isRace }: { replaced: Version | undefined; isByLink: boolean; isRace: boolean },
): Author {
  if (!isRace || writes.length === 0) return authorOf(writes.at(-1), { replaced, isByLink });
  // The other writer may have replaced or deleted the file first.
  return writes.flatMap((write) => [replaced, undefined].map((one) => authorOf(write, { replaced: one, isByLink })))
    .reduce((one, other) => one === other ? one : "either");
}

/**
 * The author of a new version. `replaced` is the file that had its name. Without a `write`, only its permission is new.
 */
function authorOf(
  write: Write | undefined,
  { replaced, isByLink }: { readonly replaced: Version | undefined; readonly isByLink: boolean },
): Author {
  if (write === undefined) return replaced?.author ?? "either";
  // A bucket keeps no authors.
  if (write.name.startsWith(mountedFolder)) return "either";
  const copied = write.isUploaded ? undefined : write.source;
  const author = isByLink ? "guest" : copied?.author ?? "owner";
  const isSame = replaced !== undefined && replaced.content === write.content;
  if (!isSame || replaced.author === author) return author;
  if (copied === undefined && !isByLink) return replaced.author;
  return copied?.author === "guest" ? "guest" : "either";
}

/** The files of guests that could run or act as a rule, and the owner's files that could not. */
export function* wrongGuestFiles({ model, after, sent }: Evidence): Generator<string> {
  for (const { name, content, author } of model.files.values()) {
    const { isData } = after.files.get(name) ?? {};
    if (author === "guest" && !isData) yield `${content} of ${name} is not marked as a guest's`;
    if (author === "owner" && isData) yield `${content} of ${name} is marked as a guest's`;
  }
  for (const one of sent) {
    const { door, name, contents, answer } = one;
    if (answer === undefined || contents.length === 0) continue;
    const shown = answer.status < 300 ? shownAt(one, model) : undefined;
    if (shown?.author === "guest" && contents.includes(shown.content) && !isSentAsData(answer)) {
      yield `${door} sends a guest's ${name} so that it can run`;
    }
    if (usesGuestRule(one, model)) yield `${door} uses a guest's file as a rule for ${name}`;
  }
}

/** The version that a door was asked for. */
function shownAt({ name, version, preview }: Sent, model: Model): Version | undefined {
  if (preview?.deleted.some((write) => write.name === name)) return undefined;
  return version ?? preview?.lines.get(name) ?? model.files.get(name);
}

function isSentAsData(answer: { readonly head: string }): boolean {
  const field = (name: string) => fieldsIn(answer, name).join();
  // Browsers only save an archive.
  if (field("content-type").includes("application/zip")) return true;
  const policy = field("content-type").trim() === "application/pdf" ? "script-src 'none'" : "sandbox";
  return field("content-security-policy").trim() === policy &&
    field("x-content-type-options").trim() === "nosniff" &&
    !field("content-type").includes("javascript");
}

/** The passwords in a guest's `_headers` are left to the rule `privacy`. */
function usesGuestRule({ door, contents, answer, preview }: Sent, model: Model): boolean {
  if (answer?.status !== 404) {
    return door === "a rewrite" && model.files.get(`${model.privacy.site ?? ""}_redirects`)?.author === "guest";
  }
  return ![...model.files.values(), ...preview?.lines.values() ?? []].some((page) =>
    leafOf(page.name) === "404.html" && page.author !== "guest" && contents.includes(page.content)
  );
}
