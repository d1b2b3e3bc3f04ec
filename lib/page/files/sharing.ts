/** The dialog in which a folder or a file is shared by links, and a folder is made private or public. */
import type { Share, SharedPath } from "../../protocol/http_replies.ts";
import { toName, topOf } from "../../protocol/records/name.ts";
import { sizeText } from "../../runtime/counts.ts";
import { home } from "../addresses.ts";
import { call, serverTime, takeLinkNews } from "../command.ts";
import { linkLine } from "../controls/copy_line.ts";
import { icon } from "../controls/icon.ts";
import { pressButton, whileBusy } from "../controls/presses.ts";
import { followChanges } from "../changes.ts";
import { button, element, setText } from "../shared/element.ts";
import { heldBackForOwner } from "../../features/photos/page/held_back.ts";
import { placeOf } from "./link_counts.ts";
import { lastPart } from "./names.ts";
import { readStored, store } from "../shared/stored.ts";
import { codeOf, reachWarning } from "../login/phone.ts";
import { ask, choose } from "../controls/question.ts";
import { showOnScreen } from "../controls/screen_dialog.ts";
import { readJson } from "../read_json.ts";
import { formatMoment, formatPast } from "../../status/units.ts";

/** The facts about the shared path, with the size of a folder. */
type Facts = Partial<SharedPath> & { isPrivate: boolean; bytes?: number | undefined };

/** The kinds of shares, with what people can do then. */
const kinds = [
  ["read", "can look and download"],
  ["album", "can look and add, but not delete"],
  ["write", "can also add and delete"],
  ["add", "can only add files"],
] as const;

/** The fields of a share that have folders or files, with the verb for the list. */
const verbs = [
  ["read", "can look at"],
  ["files", "can look at"],
  ["write", "can change"],
  ["add", "can add to"],
] as const;

/** How long a share lasts, in days; `""` until it is ended. */
const times = [["30", "for 30 days"], ["1", "for a day"], ["365", "for a year"], ["", "until you revoke it"]] as const;

/** The most characters in the name of a share, and the most private folders that are named. */
const nameLengthMax = 60;
const namedMax = 3;

/** The effect of making a public path private, by its part in a web site; and of leaving it public. */
const closingEffects = {
  none: "Then only people with a link or a login can read it.",
  part: "Then only people with a link or a login can read it. Visitors of your web site no longer can.",
  whole: "This is a public web site. It goes offline for everybody who has no link.",
};
const publicEffect =
  "It stays public: everybody can read it without the link, also new files, and even if you revoke the link.";

const passwordText = "It has a password in _headers, which visitors of your site need.";

/** The stored name of the user. */
const ownNameKey = "ring-own-name";

/** By how many days a click extends a link. */
const extensionDays = 30;

/** How large a link may make a folder, in bytes. The first one that leaves space is the default. */
const sizes = [10e9, 1e9, 100e9, 1e12, 10e12].map((
  bytes,
) => ([`${bytes}`, `until the folder has ${sizeText(bytes)}`] as const));

/**
 * Shows who can use a folder or a file, or a part of the folder, and shares it with more people.
 *
 * @param place a file, a folder with a slash at its end, or empty for all files
 * @param access `site` is the ring's site folder, if it has one. `onAccess` is called when the user has changed who can
 *   read the path, and `onLinks` when the list of links was read again
 */
export async function openSharing(
  place: string,
  { isPrivate, site, onAccess, onLinks }: {
    isPrivate: boolean;
    site: string | undefined;
    onAccess: () => void;
    onLinks: () => void;
  },
): Promise<void> {
  const title = lastPart(place).replace(/\/$/, "") || "all files";
  const list = element("ul", { class: "shares", "aria-label": "Links" });
  const result = element("div", { role: "status" });
  const close = button(
    { class: "quiet icon", "aria-label": "Close", title: "Close" },
    () => dialog.close(),
    icon("close"),
  );
  const another = button({ id: "sharing-new", hidden: true }, beginLink, icon("plus"), "New link");
  const pathQuery = { [isFile(place) ? "file" : "folder"]: place };
  let facts: Facts = { isPrivate };
  // In a ring with a site folder, only the other top folders can be opened and closed.
  const isFixed = site !== undefined && (place === "" || place === site || place !== topOf(place));
  const access = isFixed ? fixedAccessLine(place, site) : accessLine(place, () => {
    onAccess();
    return loading = load();
  });
  const { form, show } = shareForm({ place, isFixed }, async (choices) => {
    await loading;
    const query = new URLSearchParams({ ...pathQuery, ...choices, page: home });
    if (facts.isPrivate) query.delete("private");
    if (query.has("private") && (facts.site === "whole" || place === "")) {
      const answer = await askAboutSite(place);
      if (answer === undefined) return;
      if (answer.isOther) query.delete("private");
    }
    const answer = await call("share", query);
    if ("error" in answer) return result.replaceChildren(`No link was made: ${answer.error}`);
    const { name, label = name, link, url = link, isPrivate, hidesPlaces } = answer.json;
    if (isPrivate !== facts.isPrivate) onAccess();
    form.querySelector("input")?.setRangeText("", 0, nameLengthMax);
    showLink(label, { link: url, heldBack: hidesPlaces && heldBackForOwner({ place, isStrict: false }) });
    await (loading = load());
  });
  const dialog: HTMLDialogElement = element(
    "dialog",
    { class: "share", "aria-labelledby": "sharing-title" },
    element("header", {}, element("h2", { id: "sharing-title" }, `Share ${title}`), close),
    ...[result, list, another, form, access.line],
  );

  function beginLink(): void {
    result.replaceChildren();
    showForm(true);
  }

  /** The choices for a new link take much space, so a button stands for them while there are links to see. */
  function showForm(isShown: boolean): void {
    [form.hidden, another.hidden, list.hidden] = [!isShown, isShown, isShown];
    if (isShown) form.querySelector("input")?.focus();
  }

  function showLink(label: string, { link, heldBack }: { link: string; heldBack: HTMLElement | undefined }): void {
    const url = new URL(link, home);
    const line = linkLine(url.href, title);
    const text = `Send this link to ${label}. It works for everybody who has it.`;
    result.replaceChildren(element("p", {}, text), line, heldBack ?? "", ...reachWarning(url), codeOf(url.href));
    showForm(false);
    dialog.scrollTop = 0;
    line.querySelector("button")?.focus();
  }

  async function act(share: Share, action: Action): Promise<void> {
    const { name, label = name, until = 0 } = share;
    // The link may have expired since the list was read.
    if (action === "link" && hasExpired(share)) {
      result.replaceChildren(`The link for ${label} has expired. Press Extend to make it work again.`);
      return await (loading = load());
    }
    if (action === "unshare" && !await confirmRevocation(share)) return;
    if (action === "relink" && !await confirmRelink(share, { place, facts })) return;
    const daysLeft = Math.max(0, Math.ceil((until - serverTime()) / 86_400_000));
    const more = {
      link: { page: home },
      extend: { days: `${daysLeft + extensionDays}` },
      relink: pathQuery,
      unshare: {},
    };
    const answer = await call(action, { name, ...more[action] });
    if ("error" in answer) return result.replaceChildren(`Nothing was changed: ${answer.error}`);
    const done = answer.json;
    if ("link" in done) {
      const heldBack = share.hidesPlaces && heldBackForOwner({ place: placeOf(share), isStrict: !share.sendsOthers });
      return showLink(label, { link: done.url ?? done.link, heldBack });
    }
    result.replaceChildren(
      action === "extend"
        ? `The link for ${label} now works until ${
          "until" in done && done.until ? formatMoment(done.until) : "you revoke it"
        }.`
        : action === "relink"
        ? `The link for ${label} now opens ${place}, at its old address.`
        : `The share with ${label} was revoked${takeLinkNews()}.`,
    );
    close.focus();
    await (loading = load());
  }

  async function load(): Promise<void> {
    const answer = await readJson("shares.json", pathQuery);
    // The same links are not rendered again, so that no click is lost.
    if (shown === (shown = `${JSON.stringify(answer)}`)) return;
    const { shares = [], ended = [], expired = [], place: found = facts, bytes } = answer ?? {};
    facts = { ...found, bytes };
    access.show(facts);
    show(facts);
    const name = toName(place);
    const isOther = (share: Share) => Number(placeOf(share) !== name);
    list.replaceChildren(
      ...[...shares.toSorted((a, b) => isOther(a) - isOther(b)), ...expired, ...ended].flatMap((share) => {
        const hasEnded = ended.includes(share);
        const rights = describeRights(share, { place: name, hasEnded });
        return rights === undefined ? [] : [shareItem(share, { rights, hasEnded, place, act })];
      }),
    );
    onLinks();
  }

  let shown = "";
  let loading = load();
  await loading;
  // Another button may have opened one while the links were read.
  if (document.querySelector("dialog.share") !== null) return;
  showOnScreen(dialog);
  followChanges(["folder", "share"], () => loading = load(), dialog);
  // On a phone, the button may be far below the answer.
  new MutationObserver(() => result.scrollIntoView({ block: "nearest" })).observe(result, { childList: true });
  showForm(list.childElementCount === 0);
}

function hasExpired({ until = Infinity }: Share): boolean {
  return until <= serverTime();
}

async function confirmRevocation(share: Share): Promise<boolean> {
  const { name, label = name, isLink } = share;
  const effect = hasExpired(share)
    ? "has expired, and can then no longer be extended"
    : "stops working for everybody who has it";
  const text = `The ${isLink ? "link" : "key"} ${effect}. This cannot be undone.`;
  return await ask({ title: `Revoke the share with ${label}?`, text, confirm: "Revoke" }) !== undefined;
}

async function confirmRelink(share: Share, { place, facts }: { place: string; facts: Facts }): Promise<boolean> {
  const { name, label = name } = share;
  const { isPrivate, hasPassword, privateInside = [] } = facts;
  const text = [
    `Everybody who has the link then ${describeRights(share, { place: placeOf(share), hasEnded: false })}.`,
    privateInside.length > 0 && share.read.length + share.write.length > 0 && describeInside(privateInside),
    !isPrivate && (hasPassword ? passwordText : publicEffect),
  ].filter(Boolean).join(" ");
  return await ask({ title: `Let the link for ${label} open ${place}?`, text, confirm: "Use it here" }) !== undefined;
}

/** Whether a link that has lost its file or folder can be given this one. */
function canOpen(share: Share, place: string): boolean {
  return place !== "" && isFile(place) === isFile(placeOf(share));
}

/** Asks before a web site goes offline. The other answer keeps it public. */
function askAboutSite(place: string): Promise<{ text: string; isOther: boolean } | undefined> {
  return choose({
    title: place === "" ? "Make all files private?" : "Take this web site offline?",
    text: `If ${place || "the whole ring"} is private, visitors can no longer open its pages. ` +
      "If it stays public, everybody can read it without the link, also the files that people add.",
    confirm: "Make it private",
    other: "Keep it public",
  });
}

function isFile(place: string): boolean {
  return place !== "" && !place.endsWith("/");
}

/**
 * The choices for a new link. `show` says what these mean for a path with certain facts.
 *
 * @param shared `isFixed` if the path cannot be made private
 * @param onSubmit gets parameters of the action `share`
 */
function shareForm(
  { place, isFixed }: { place: string; isFixed: boolean },
  onSubmit: (choices: Record<string, string>) => Promise<void>,
): { form: HTMLFormElement; show: (facts: Facts) => void } {
  const name = element("input", { id: "sharing-name", autocomplete: "off", maxlength: nameLengthMax });
  const from = element("input", { id: "sharing-from", autocomplete: "name", maxlength: nameLengthMax });
  from.value = readStored(ownNameKey) ?? "";
  const kind = choice("What they can do", kinds);
  const days = choice("How long", times);
  const bytes = choice("How much", sizes);
  const closes = element("input", { type: "checkbox" });
  const effect = element("small");
  const closing = checkLine(closes, "Make it private when the link is made", effect);
  const keeps = element("input", { type: "checkbox" });
  const places = element("small", { class: "soft" });
  const placing = checkLine(keeps, "Send the originals, with GPS locations", places);
  const covers = element("input", { type: "checkbox" });
  const fetched = element("small", { class: "soft" }, "Their servers fetch it for the preview.");
  const covering = checkLine(covers, "Show a photo in messengers", fetched);
  const inside = element("small", { class: "bad" });
  const submit = element("button", { class: "primary" }, "Make a link");
  const form = element("form", { class: "sharing" }, element("label", { for: "sharing-name" }, "With whom?"), ...[
    name,
    kind,
    days,
    bytes,
    closing,
    placing,
    covering,
    inside,
    element("label", { for: "sharing-from" }, "Your name, for the album"),
    from,
  ], submit);
  let shown: Facts = { isPrivate: false };
  const show = (facts: Facts) => {
    const { isPrivate, hasPassword, privateInside = [], site } = shown = facts;
    bytes.hidden = kind.value === "read";
    for (const option of bytes.options) {
      option.disabled = Number(option.value) <= (facts.bytes ?? 0);
    }
    if (bytes.selectedOptions[0]?.disabled) {
      bytes.selectedIndex = [...bytes.options].findIndex(({ disabled }) => !disabled);
    }
    closing.hidden = isPrivate || isFixed;
    setText(effect, closes.checked ? closingEffects[site ?? "none"] : hasPassword ? passwordText : publicEffect);
    effect.className = closes.checked && site !== "whole" ? "soft" : "bad";
    placing.hidden = covering.hidden = kind.value === "add";
    // The box shows the only choice for a writer, and is cleared again for the other kinds.
    const isWriter = kind.value === "write";
    if (keeps.disabled !== isWriter) keeps.checked = keeps.disabled = isWriter;
    const isOpen = !isPrivate && !closes.checked;
    setText(places, describeGps({ isHidden: !keeps.checked, isOpen, canHide: !isWriter }));
    inside.hidden = privateInside.length === 0 || kind.value === "add";
    setText(inside, describeInside(privateInside));
  };
  kind.hidden = isFile(place);
  closes.checked = !isFixed;
  form.addEventListener("change", () => show(shown));
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    store(ownNameKey, from.value);
    const made = onSubmit({
      name: name.value,
      ...(from.value !== "" && { from: from.value }),
      kind: kind.value,
      ...(days.value !== "" && { days: days.value }),
      ...(!bytes.hidden && bytes.value !== "" && { bytes: bytes.value }),
      ...(closes.checked && { private: "" }),
      ...(keeps.checked && { "keep-places": "" }),
      ...(covers.checked && !covering.hidden && { cover: "" }),
    });
    whileBusy(submit, made);
  });
  return { form, show };
}

/** @param choices `isOpen` if the files stay public */
function describeGps({ isHidden, isOpen, canHide }: { isHidden: boolean; isOpen: boolean; canHide: boolean }) {
  if (isHidden && isOpen) return "The files stay public: without the link, they keep their GPS locations.";
  if (isHidden) {
    return "Otherwise the link removes them from photos and videos, and holds back those where it cannot, such as raw photos.";
  }
  const fact = "Photos and videos from a phone show exactly where they were taken.";
  return canHide ? fact : `${fact} People who can change files always get it.`;
}

/** @param folders the private ones in a shared folder */
function describeInside(folders: readonly string[]): string {
  const more = folders.length > namedMax ? " and more" : "";
  const names = folders.slice(0, namedMax).join(", ");
  return `The link also opens the private folder${folders.length > 1 ? "s" : ""} ${names}${more}.`;
}

/**
 * For example `can look at it, until 24 Jan`; `undefined` if the share has nothing to do with the path. Shares of the
 * folders around it, and of what is in it, count, too. So do ended links that it can be given to.
 */
function describeRights(share: Share, { place, hasEnded }: { place: string; hasEnded: boolean }): string | undefined {
  const contains: (outer: string, inner: string) => boolean = (outer, inner) =>
    isFile(outer) ? outer === inner : inner.startsWith(outer);
  const rights: { verb: string; name: string }[] = verbs.flatMap(([field, verb]) =>
    (share[field] ?? []).map((name) => ({ verb, name }))
  );
  const isNear = rights.some(({ name }) => contains(name, place) || contains(place, name));
  if (!isNear && !(hasEnded && canOpen(share, place))) return undefined;
  if (hasEnded) return `no longer works, as ${rights[0]?.name} was deleted, or moved where the link cannot follow`;
  const { bytes, until } = share;
  if (until !== undefined && hasExpired(share)) return `expired ${formatPast(until)}`;
  if (share.add !== undefined && share.read.length > 0) {
    rights.splice(0, 2, { verb: "can look at and add to", name: share.add[0] ?? "" });
  }
  return [
    ...rights.map(({ verb, name }) =>
      `${verb} ${name === place ? "it" : name.slice(name.startsWith(place) ? place.length : 0) || "all files"}`
    ),
    ...(bytes === undefined ? [] : [`up to ${sizeText(bytes)}`]),
    ...(share.hidesPlaces ? [`${share.sendsOthers ? "photos " : ""}without GPS locations`] : []),
    ...(until === undefined ? [] : [`until ${formatMoment(until)}`]),
  ].join(", ");
}

/** The path of a request about a share. */
type Action = "link" | "extend" | "relink" | "unshare";

function shareItem(
  share: Share,
  { rights, hasEnded, place, act }: {
    rights: string;
    hasEnded: boolean;
    place: string;
    act: (share: Share, action: Action) => Promise<void>;
  },
): HTMLLIElement {
  const { name, label = name, isLink = false, until } = share;
  const buttonFor = (action: Action, text: string, rest = `the link for ${label}`) =>
    pressButton({ "aria-label": `${text} ${rest}` }, () => act(share, action), text);
  const isUsable = isLink && !hasEnded;
  const buttons = element(
    "div",
    {},
    isUsable && !hasExpired(share) && buttonFor("link", "Show"),
    isUsable && until !== undefined && buttonFor("extend", "Extend", `the link for ${label} by ${extensionDays} days`),
    hasEnded && canOpen(share, place) && buttonFor("relink", "Use here"),
    buttonFor("unshare", "Revoke", `the share with ${label}`),
  );
  const words = element("span", {}, element("b", {}, label), " ", element("small", { class: "soft" }, rights));
  return element("li", {}, words, buttons);
}

/** Says who can read a path that is not open to everybody. */
function describeClosed({ isPrivate, hasPassword }: Facts): string | undefined {
  if (isPrivate) return "It is private: only people with a link or a login can read it.";
  return hasPassword ? passwordText : undefined;
}

/** Says who can read a path in a ring with a site folder, where its top folder decides that. */
function fixedAccessLine(place: string, site: string) {
  const line = element("p", { class: "soft" });
  const ofAll = `Visitors read only ${site} and the folders that you publish, but a link from here opens all files.`;
  const ofPublic = place === site
    ? "This is your site: everybody can read it without a link, also what is added."
    : `It is in the public folder ${topOf(place)}: everybody can read it without a link.`;
  const show = (facts: Facts) => setText(line, place === "" ? ofAll : describeClosed(facts) ?? ofPublic);
  return { line, show };
}

/** Says who can read a path without a link. A folder has a switch for that. */
function accessLine(place: string, onChange: () => Promise<void>) {
  const said = element("small", { class: "soft" });
  const input = element("input", { type: "checkbox", role: "switch" });
  const problem = element("small", { class: "bad", role: "alert" });
  let isChanging = false;
  const ofPublic =
    "It is public now: everybody can read it without a link, and strangers may be able to list the names.";
  const show = (facts: Facts) => {
    if (!isChanging) input.checked = facts.isPrivate;
    setText(said, describeClosed(facts) ?? ofPublic);
  };
  if (isFile(place)) return { line: element("p", {}, said), show };
  input.addEventListener("change", () => whileBusy(input, change()));
  async function change(): Promise<void> {
    const query = new URLSearchParams({ folder: place, acl: input.checked ? "private" : "public" });
    isChanging = true;
    const answer = !await confirmAccess(place, input.checked) ? { error: "" } : await call("access", query);
    isChanging = false;
    if ("error" in answer) {
      input.checked = !input.checked;
      return setText(problem, answer.error);
    }
    const { withPrivateFlag: [server] = [] } = answer.json;
    const warning = `${server} was started with --private: its next start makes the ring private again.`;
    const news = takeLinkNews().slice(". ".length);
    setText(problem, [server && warning, news && `${news}.`].filter(Boolean).join(" "));
    await onChange();
  }
  const label = place === "" ? "Keep all files private" : "Keep this folder private";
  return { line: checkLine(input, label, said, problem), show };
}

/** A checkbox with its words. */
function checkLine(box: HTMLInputElement, ...words: (Node | string)[]): HTMLLabelElement {
  return element("label", { class: "notify" }, box, element("span", {}, ...words));
}

/** Asks before a folder becomes public, and before the whole ring becomes private or public. */
async function confirmAccess(folder: string, isPrivate: boolean): Promise<boolean> {
  if (folder !== "" && isPrivate) return true;
  const access = isPrivate ? "private" : "public";
  const text = isPrivate
    ? "Visitors can then no longer open the pages of your web site."
    : folder === ""
    ? "Everybody can then read all files, except those in private folders."
    : "Everybody can then read its files and folders without a link, also what you add later.";
  const confirm = `Make ${folder === "" ? "them" : "it"} ${access}`;
  const question = { title: `Make ${folder || "all files"} ${access}?`, text, confirm };
  return await ask(question) !== undefined;
}

function choice(label: string, options: readonly (readonly [value: string, text: string])[]): HTMLSelectElement {
  const items = options.map(([value, text]) => element("option", { value }, text));
  return element("select", { "aria-label": label }, ...items);
}
