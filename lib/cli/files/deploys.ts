/** `ring deploys`: lists the deploys and previews that `ring publish` can make live, and revokes previews. */
import { RingError } from "../../client/ring_error.ts";
import { previewId } from "../../protocol/records/deploy_names.ts";
import { quoteText } from "../../protocol/records/name.ts";
import type { ListedDeploy, ListedPreview, StatusAnswer } from "../../protocol/requests.ts";
import { urlOf } from "../../sync/ring_paths.ts";
import { dateText } from "../../sync/words.ts";
import type { Command } from "../command.ts";
import type { CommandContext, Outcome } from "../context.ts";
import type { GivenFlags } from "../flags/parse_flags.ts";
import { readRingFolder } from "../flags/ring_names.ts";
import { noteLastCommand } from "../steps/last_command.ts";
import { columns } from "../output.ts";
import { previewNameOf } from "./preview_name.ts";
import { isHashStart, previewHeader, previewInUrl, previewUrls } from "./publish.ts";

const help = {
  usage: `\
  ring deploys                   list previews and deploys, the newest first
  ring deploys --to www/blog/    only those in this folder of the ring
  ring deploys end pr-12         end the previews with this name, ID or URL

Each line has the ID, the time, the author and the label. \`ring publish ID\` makes one
live, unless it is marked as gone. A key gets those of the folders that it may write.
`,
  flags: [{ name: "to", synonyms: ["folder"], value: "FOLDER/", isInRing: true, help: "only in this folder" }],
} as const;

export const deploysCommand: Command<string> = {
  ...help,
  subcommands: { end: { ...help, argument: { value: "NAME" }, run: endPreviews } },
  ring: "reads",
  read: (given) => readRingFolder(given.value("to")),
  run: listDeploys,
};

async function listDeploys(context: CommandContext, prefix: string): Promise<Outcome> {
  const status = await context.status();
  const listed = await context.askPast((client) => client.deploys(prefix));
  const previews = listed.previews.map((preview) => previewJson(preview, status));
  const deploys = listed.deploys.map((deploy) => deployJson(deploy, status));
  const rows = [
    ...previews.map((preview) => (
      { ...preview, state: `${preview.isReplaced ? "replaced" : "preview"} ${preview.name ?? ""}`.trim() }
    )),
    ...deploys.map(({ computer, by, what, label, ...deploy }) => (
      {
        ...deploy,
        by: computer ?? by,
        label: label ?? what,
        state: deploy.isLive ? "live" : deploy.isGone ? "gone" : "",
      }
    )),
  ];
  const cells = rows.map((
    { id, made, by = "", folder, state, label = "", url = "" },
  ) => [id, dateText(made), by, folder || "/", state, label, url]);
  for (const line of columns(cells)) context.print(line);
  if (rows.length === 0) {
    context.remark(
      `There are no deploys or previews${prefix && ` in ${prefix}`}. ` +
        "The ring lists each `ring sync` that changes a public folder, unless it has --no-delete",
    );
  }
  return { json: { deploys, previews } };
}

/** Revokes the previews that the argument names, each with the earlier ones of its name. */
async function endPreviews(context: CommandContext, given: GivenFlags): Promise<Outcome> {
  const [{ text }, prefix] = [given.argument, readRingFolder(given.value("to"))];
  context.beginCommand("deploys end", { type: "other" });
  const previews = await context.askPast((client) => client.previews(prefix));
  const [{ name }, word] = [previewNameOf(text), previewInUrl(text) ?? text];
  const named = previews.filter((preview) => preview.name === name);
  const meant = named.length > 0
    ? named
    : previews.filter(({ id, alias }) => alias === word || (isHashStart(word) && id.startsWith(word)));
  if (meant.length === 0) {
    throw new RingError("notFound", `There is no preview ${quoteText(text)}: \`ring deploys\` lists them`);
  }
  const ended = new Set<ListedPreview>();
  for (const preview of meant) {
    if (ended.has(preview)) continue;
    await context.ask((client) => client.endPreview(preview.id));
    const isEarlier = ({ folder, name, made }: ListedPreview) =>
      name !== undefined && name === preview.name && folder === preview.folder && made <= preview.made;
    for (const one of [preview, ...previews.filter(isEarlier)]) ended.add(one);
  }
  await noteLastCommand(context, `deploys end ${word}`, { type: "other" });
  for (const { id, folder } of ended) context.print(`ended the preview ${previewId(id)} of ${folder || "/"}`);
  return { json: { ended: [...ended].map(({ id }) => previewId(id)) } };
}

function deployJson({ made, isLive, isGone, ...deploy }: ListedDeploy, status: StatusAnswer) {
  const state = { isLive: isLive === true, isGone: isGone === true };
  return { ...deploy, made: new Date(made), ...state, url: isLive && urlOf(deploy.folder, status) };
}

function previewJson(listed: ListedPreview, status: StatusAnswer) {
  const { id, alias, made, until, name, typedName = name, ...preview } = listed;
  const [url] = previewUrls(alias ?? id, { folder: preview.folder, status });
  const times = { made: new Date(made), until: new Date(until) };
  const named = name === undefined ? undefined : { name: typedName, isReplaced: alias === undefined };
  return { id: previewId(id), ...preview, ...named, ...times, url, header: previewHeader(id) };
}
