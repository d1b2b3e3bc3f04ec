/** "Who has access": a dialog that lists all that can get into the ring, each with the way to end it. */
import { type AccessRow, describeAccess } from "../../status/access.ts";
import { type Answer, call, takeLinkNews } from "../command.ts";
import { pressButton } from "../controls/presses.ts";
import { ask } from "../controls/question.ts";
import { showOnScreen } from "../controls/screen_dialog.ts";
import { readJson } from "../read_json.ts";
import { followChanges } from "../changes.ts";
import { button, element, replaceContent } from "../shared/element.ts";
import { keepAnswer } from "./logout.ts";

const headings: Readonly<Record<AccessRow["kind"], string>> = {
  secret: "Programs with the ring's secret",
  computer: "Computers",
  login: "Logins",
  key: "Keys",
  link: "Links",
  preview: "Previews",
  invitation: "Invitations",
  server: "Servers",
};

/** The button of a row. `path` is its action, which takes the name of the row as this `parameter`. */
interface Ending {
  readonly verb: string;
  readonly path: "forget-computer" | "end-login" | "unshare";
  readonly parameter: string;
  readonly effect: string;
}

const unsharing = { verb: "Revoke", path: "unshare", parameter: "name" } as const;

/** The other kinds end with a command, or by themselves. */
const endings: Readonly<Partial<Record<AccessRow["kind"], Ending>>> = {
  computer: {
    verb: "Forget",
    path: "forget-computer",
    parameter: "computer",
    effect: "Its key, its logins and its invitations are revoked. To come back, it has to join again.",
  },
  login: { verb: "Revoke", path: "end-login", parameter: "id", effect: "It has to log in again." },
  key: { ...unsharing, effect: "Its password stops working. This cannot be undone." },
  link: { ...unsharing, effect: "Its address stops working. This cannot be undone." },
};

export async function showAccess(): Promise<void> {
  const list = element("div", {}, element("p", { class: "soft" }, "Asking all servers…"));
  const result = element("div", { role: "status" });
  const close = button({ autofocus: true }, () => dialog.close(), "Close");
  const dialog: HTMLDialogElement = element(
    "dialog",
    { class: "access", "aria-labelledby": "access-title" },
    element("div", { class: "head" }, element("h2", { id: "access-title" }, "Who has access"), close),
    ...[result, list],
  );
  let [requests, shown] = [0, ""];
  followChanges(["share", "past"], showList, dialog);

  async function end(row: AccessRow, { verb, path, parameter, effect }: Ending): Promise<void> {
    const name = nameOf(row);
    const text = row.isOwn ? `You are using this ${row.kind} now, so this browser is logged out. ${effect}` : effect;
    const asks = row.kind !== "login" || row.isOwn;
    if (asks && await ask({ title: `${verb} ${name}?`, text, confirm: verb }) === undefined) return;
    const answered = call(path, { [parameter]: row.name });
    // The revocation of its own access clears this page.
    if (row.isOwn) keepAnswer(answered.then((answer) => "json" in answer ? describeEnd(name, answer) : []));
    const answer = await answered;
    if (row.isOwn && "json" in answer) return;
    result.replaceChildren(...describeEnd(name, answer));
    close.focus();
    await showList();
  }

  async function showList(): Promise<void> {
    const request = ++requests;
    const found = await readJson("access.json");
    // The same list is not rendered again, so that no click is lost.
    if (request < requests || shown === (shown = `${JSON.stringify(found)}`)) return;
    if (found === undefined) return list.replaceChildren(element("p", {}, "The server did not send the list."));
    const sections = Object.entries(headings).flatMap(([kind, heading]) => {
      const items = found.rows.filter((row) => row.kind === kind).map((row) => itemOf(row, end));
      const rows = element("ul", { class: "shares", "aria-label": heading });
      for (const item of items) rows.append(item);
      return items.length === 0 ? [] : [element("h3", {}, heading), rows];
    });
    const limits = found.limits.map((limit) => element("li", {}, withCode(limit)));
    replaceContent(
      list,
      ...sections,
      element("h3", {}, "This list cannot show"),
      element("ul", { class: "limits small soft" }, ...limits),
    );
  }

  showOnScreen(dialog);
  await showList();
}

/** The paragraphs that say whether an access was revoked, and what else to do. */
function describeEnd(name: string, answer: Answer<Ending["path"]>): HTMLParagraphElement[] {
  const lines = "json" in answer && "lines" in answer.json ? answer.json.lines : [];
  const outcome = "error" in answer
    ? `Not revoked: ${answer.error}`
    : `The access of ${name} was revoked${takeLinkNews()}.`;
  return [outcome, ...lines].map((line) =>
    element("p", line.startsWith(" ") ? { class: "reason" } : {}, withCode(line))
  );
}

function itemOf(row: AccessRow, onEnd: (row: AccessRow, ending: Ending) => Promise<void>): HTMLLIElement {
  const [{ title, facts }, ending] = [describeAccess(row), endings[row.kind]];
  const text = element("span", {}, element("b", {}, title), element("span", { class: "small soft" }, facts.join("; ")));
  if (ending === undefined) {
    if (row.end) text.append(element("span", { class: "small soft" }, "To revoke it: ", element("code", {}, row.end)));
    return element("li", {}, text);
  }
  const label = `${ending.verb} ${nameOf(row)}`;
  return element("li", {}, text, pressButton({ "aria-label": label }, () => onEnd(row, ending), ending.verb));
}

/** A sentence of the server, which has commands between backticks. */
function withCode(text: string): HTMLElement {
  return element("span", {}, ...text.split("`").map((part, index) => index % 2 ? element("code", {}, part) : part));
}

function nameOf({ kind, name, detail }: AccessRow): string {
  return kind === "computer" ? name : kind === "login" ? `the login of ${detail}` : `the ${kind} ${name}`;
}
