/** `ring deploys`: lists the deploys and previews that `ring publish` can make live. */
import type { ListedDeploy, ListedPreview, StatusAnswer } from "../../protocol/requests.ts";
import { urlOf } from "../../sync/places.ts";
import { dateText } from "../../sync/words.ts";
import type { Command } from "../command.ts";
import type { CommandContext, Outcome } from "../context.ts";
import { readRingFolder } from "../flags/ring_names.ts";
import { columns } from "../output.ts";
import { previewHeader, previewId, previewUrls } from "./publish.ts";

export const deploysCommand: Command<string> = {
  usage: `\
  ring deploys                   list previews and deploys, the newest first
  ring deploys --to www/blog/    only those in this folder of the ring

Each line has the ID, the time, the author and the label. \`ring publish ID\` makes one
live. A key gets those of the folders that it may write.
`,
  flags: [{ name: "to", synonyms: ["folder"], value: "FOLDER/", isInRing: true, help: "list only this folder" }],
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
    ...previews.map((preview) => ({ ...preview, state: `preview ${preview.name ?? ""}`.trim() })),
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

function deployJson({ made, isLive, isGone, ...deploy }: ListedDeploy, status: StatusAnswer) {
  const state = { isLive: isLive === true, isGone: isGone === true };
  return { ...deploy, made: new Date(made), ...state, url: isLive && urlOf(deploy.folder, status) };
}

function previewJson({ id, alias, made, until, ...preview }: ListedPreview, status: StatusAnswer) {
  const [url] = previewUrls(alias ?? id, { folder: preview.folder, status });
  const times = { made: new Date(made), until: new Date(until) };
  return { id: previewId(id), ...preview, ...times, url, header: previewHeader(id) };
}
