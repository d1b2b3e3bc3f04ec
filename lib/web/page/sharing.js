/** The dialog in which a folder or a file is shared by links, and a folder is made private or public. */
import { home, ringUrl } from "./addresses.js";
import { send } from "./command.js";
import { copyLine } from "./copy_line.js";
import { element, setText } from "./element.js";
import { lastPart } from "./names.js";
import { reachWarning } from "./phone.js";
import { readJson } from "./read_json.js";
import { formatMoment, formatSize } from "./units.js";

/**
 * A share, as `shares.json` has it.
 *
 * @typedef {object} Share
 * @property {string} name
 * @property {readonly string[]} read
 * @property {readonly string[]} write
 * @property {readonly string[]} [add]
 * @property {readonly string[]} [files]
 * @property {number} [bytes]
 * @property {number} [until]
 */

/**
 * The access to a folder or a file without a link.
 *
 * @typedef {object} Access
 * @property {boolean} isPrivate whether it needs a link or a login
 * @property {boolean} isRingPrivate whether all files do (`--private`)
 * @property {() => void} onAccess called when the user has changed it
 */

/** The kinds of shares, with what people can do then. */
const kinds = /** @type {const} */ ([
  ["read", "can look and download"],
  ["write", "can also add and delete"],
  ["add", "can only add files"],
]);

/** The fields of a share that have folders or files, with the verb for the list. */
const verbs = /** @type {const} */ ([
  ["read", "can look at"],
  ["files", "can look at"],
  ["write", "can change"],
  ["add", "can add to"],
]);

/** How long a share lasts, in days; `""` until it is ended. */
const times = /** @type {const} */ ([
  ["30", "for 30 days"],
  ["1", "for a day"],
  ["365", "for a year"],
  ["", "until you end it"],
]);

/** How large a folder may become by additions, in bytes. */
const sizes = [10e9, 1e9, 100e9, 1000e9].map((
  bytes,
) => /** @type {const} */ ([`${bytes}`, `until the folder has ${formatSize(bytes)}`]));

/**
 * Shows who can use a folder or a file, or a part of the folder, and shares it with more people.
 *
 * @param {string} place a file, a folder with a slash at its end, or empty for all files
 * @param {Access} access
 */
export async function openSharing(place, access) {
  const title = `Share ${lastPart(place).replace(/\/$/, "") || "all files"}`;
  const list = element("ul", { class: "shares", "aria-label": "Links" });
  const result = element("div", { role: "status" });
  const close = element("button", { type: "button", class: "quiet" }, "Close");
  const form = shareForm(place, async (query) => {
    const answer = await send(ringUrl(home, `share?${query}`), { method: "POST" });
    if ("error" in answer) return result.replaceChildren(`No link was made: ${answer.error}`);
    const { name, link } = await answer.reply.json();
    const line = copyLine(new URL(link, home).href);
    const text =
      `Send this link to ${name}. It is shown only now, and works for everybody who has it.`;
    result.replaceChildren(element("p", {}, text), line, ...reachWarning());
    line.querySelector("button")?.focus();
    await showShares();
  });
  const dialog = element(
    "dialog",
    { "aria-labelledby": "sharing-title" },
    element("h2", { id: "sharing-title" }, title),
    ...[accessLine(place, access), form, result, list],
    element("div", { class: "buttons" }, close),
  );
  close.addEventListener("click", () => dialog.close());
  dialog.addEventListener("close", () => dialog.remove());

  async function showShares() {
    /** @type {readonly Share[]} */
    const shares = (await readJson("shares.json"))?.shares ?? [];
    list.replaceChildren(...shares.flatMap((share) => {
      const rights = describeRights(share, place);
      return rights === undefined ? [] : [shareItem(share, rights, (text) => {
        result.replaceChildren(text);
        close.focus();
        showShares();
      })];
    }));
  }

  document.body.append(dialog);
  dialog.showModal();
  form.querySelector("input")?.focus();
  await showShares();
}

/** @param {string} place */
function isFile(place) {
  return place !== "" && !place.endsWith("/");
}

/**
 * @param {string} place
 * @param {(query: URLSearchParams) => Promise<void>} onSubmit gets the parameters of the action `share`
 */
function shareForm(place, onSubmit) {
  const name = element("input", { id: "sharing-name", autocomplete: "off", maxlength: 24 });
  const kind = choice("What they can do", kinds);
  const days = choice("How long", times);
  const bytes = choice("How much", sizes);
  const form = element(
    "form",
    { class: "sharing" },
    element("label", { for: "sharing-name" }, "With whom?"),
    ...[name, kind, days, bytes],
    element("button", { class: "primary" }, "Make a link"),
  );
  kind.hidden = isFile(place);
  bytes.hidden = true;
  kind.addEventListener("change", () => bytes.hidden = kind.value !== "add");
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    onSubmit(
      new URLSearchParams({
        ...{ [isFile(place) ? "file" : "folder"]: place, name: name.value, kind: kind.value },
        ...(days.value !== "" && { days: days.value }),
        ...(kind.value === "add" && { bytes: bytes.value }),
      }),
    );
    name.value = "";
  });
  return form;
}

/**
 * For example `can look at trip/ until 24 Jan`; `undefined` if the share has nothing to do with the place. Shares of the
 * folders around it, and of what is in it, count, too.
 *
 * @param {Share} share
 * @param {string} place
 */
function describeRights(share, place) {
  /** @type {(outer: string, inner: string) => boolean} */
  const contains = (outer, inner) => isFile(outer) ? outer === inner : inner.startsWith(outer);
  const rights = verbs.flatMap(([field, verb]) =>
    (share[field] ?? []).map((name) => ({ verb, name }))
  );
  if (!rights.some(({ name }) => contains(name, place) || contains(place, name))) return undefined;
  const { bytes, until } = share;
  return [
    ...rights.map(({ verb, name }) => `${verb} ${name || "all files"}`),
    ...(bytes === undefined ? [] : [`up to ${formatSize(bytes)}`]),
    ...(until === undefined ? [] : [`until ${formatMoment(until)}`]),
  ].join(", ");
}

/**
 * @param {Share} share
 * @param {string} rights
 * @param {(text: string) => void} onEnd called with the result as a sentence
 */
function shareItem({ name }, rights, onEnd) {
  const end = element(
    "button",
    { type: "button", "aria-label": `End the share with ${name}` },
    "End",
  );
  end.addEventListener("click", async () => {
    end.disabled = true;
    const answer = await send(ringUrl(home, `unshare?name=${name}`), { method: "POST" });
    onEnd(
      "error" in answer
        ? `The share was not ended: ${answer.error}`
        : `The share with ${name} has ended.`,
    );
  });
  return element("li", {}, element("span", {}, element("b", {}, name), ` ${rights}`), end);
}

/**
 * Says who can read a place without a link. A folder has a switch for that.
 *
 * @param {string} place
 * @param {Access} access
 */
function accessLine(place, { isPrivate, isRingPrivate, onAccess }) {
  /** @param {boolean} isPrivate */
  const describe = (isPrivate) =>
    isPrivate
      ? "It is private: only people with a link or a login can read it."
      : "It is public: everybody who knows the address of a file can read it, also without a link.";
  const said = element("small", { class: "soft" }, describe(isPrivate || isRingPrivate));
  if (isRingPrivate || place === "" || isFile(place)) return element("p", {}, said);
  const input = element("input", { type: "checkbox", role: "switch" });
  const problem = element("small", { class: "bad", role: "alert" });
  input.checked = isPrivate;
  input.addEventListener("change", async () => {
    const query = new URLSearchParams({ folder: place, acl: input.checked ? "private" : "public" });
    const answer = await send(ringUrl(home, `access?${query}`), { method: "POST" });
    setText(problem, "error" in answer ? answer.error : "");
    if ("error" in answer) input.checked = !input.checked;
    else onAccess();
    setText(said, describe(input.checked));
  });
  const words = element("span", {}, "Keep this folder private", said, problem);
  return element("label", { class: "notify" }, input, words);
}

/**
 * @param {string} label
 * @param {readonly (readonly [value: string, text: string])[]} options
 */
function choice(label, options) {
  return element(
    "select",
    { "aria-label": label },
    ...options.map(([value, text]) => element("option", { value }, text)),
  );
}
