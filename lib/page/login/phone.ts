/** A dialog with a code that opens the page on a phone, logged in. */
import { renderSVG } from "uqr";
import { home } from "../addresses.ts";
import { call } from "../command.ts";
import { showOnce } from "../controls/screen_dialog.ts";
import { button, element } from "../shared/element.ts";

const homeScreenHint = "Then choose “Add to home screen” in the phone’s browser, to open it like an app.";

const loopbackHost = /^(127\.[\d.]+|\[::1\]|(.+\.)?localhost)$/;

/** The hosts of private networks. */
const privateAddress =
  /^((10|192\.168|169\.254|172\.(1[6-9]|2\d|3[01])|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7]))\.[\d.]+|\[f.*)$/;
const privateName = /^([^.:]+|.*\.(local|lan|internal|arpa|fritz\.box))$/;

/** Asks the server for a link that works once, within a minute, and shows it as a QR code. */
export async function showPhoneCode(): Promise<void> {
  const answer = await call("pass");
  const content = "error" in answer
    ? [element("p", {}, `There is no code now: ${answer.error}`)]
    : loginCodeOf(new URL(answer.json.link, home).href);
  const dialog: HTMLDialogElement = element(
    "dialog",
    { "aria-labelledby": "phone-title" },
    element("h2", { id: "phone-title" }, "Use on your phone"),
    element("p", { class: "soft" }, "Scan this with its camera within a minute. It works once."),
    ...content,
    element("p", { class: "small soft" }, homeScreenHint),
    ...reachWarning(),
    element("div", { class: "buttons" }, button({}, () => dialog.close(), "Close")),
  );
  showOnce(dialog);
}

/** The QR code of a login, and a checkbox that changes it into the code for 30 days. */
function loginCodeOf(url: string): HTMLElement[] {
  const code = codeOf(url);
  const stay = element("input", { type: "checkbox" });
  stay.addEventListener("change", () => code.src = codeOf(stay.checked ? `${url}&stay` : url).src);
  return [element("label", { class: "stay" }, stay, "Stay logged in on that device"), code];
}

/** The warning about an address, if there is one. */
export function reachWarning(url: URL | Location = location): HTMLParagraphElement[] {
  const text = describeReach(url);
  return text ? [element("p", { class: "small bad" }, text)] : [];
}

/** A QR code of an address. */
export function codeOf(url: string): HTMLImageElement {
  const src = `data:image/svg+xml,${encodeURIComponent(renderSVG(url, { border: 2 }))}`;
  return element("img", { src, alt: "QR code", class: "code" });
}

/** A warning if an address works only on this computer or at home, or crosses the internet unencrypted. */
export function describeReach({ hostname, protocol }: Pick<URL, "hostname" | "protocol">): string | undefined {
  if (loopbackHost.test(hostname)) {
    return `Other devices cannot reach ${hostname}. ` +
      "Open the web UI at an address of this computer in your network: the server needs it as --ip.";
  }
  if (privateAddress.test(hostname) || privateName.test(hostname)) {
    return `Only your home network can reach ${hostname}. If the web UI has a public address, give it to the server as --page-url.`;
  }
  if (protocol !== "http:") return undefined;
  return `This link crosses the internet unencrypted. For HTTPS, start the server with --domain ${hostname} --agree.`;
}
