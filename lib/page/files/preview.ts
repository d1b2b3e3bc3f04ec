/** The preview of a file: a picture, a PDF, a rendered page, or the beginning of a text. Scripts do not run. */
import { isPdfType, mayBeScript } from "../../file_kinds/file_kind.ts";
import { decodeText, isInvalidText } from "../../runtime/text.ts";
import { element } from "../shared/element.ts";
import { fileIcon } from "../controls/icon.ts";
import { lastPart } from "./names.ts";
import { replaceWhileBlank } from "../../features/photos/page/video.ts";
import { canShow, type Source, thumbnailUrl, unavailableText } from "../../features/photos/page/thumbnail_urls.ts";

/** The width of the viewport of a previewed page, in pixels. */
const pageWidth = 1024;

/** The largest PDF with a preview, for which browsers download the whole file. */
const pdfBytesMax = 20_000_000;

/** The content types of texts, including those that do not begin with `text/`. */
const textType = /^text\/|^application\/(?:json|xml|javascript|yaml|toml)\b|\+(?:json|xml)\b|mpegurl/;

/** The control characters that a text does not have. It may have tabs, line and page breaks, and colour codes. */
// deno-lint-ignore no-control-regex
const binarySign = /[\0-\x07\x0e-\x19\x1c-\x1f]/;

export function showPreview(host: HTMLElement, file: Source): void {
  const { url, contentType = "" } = file;
  const name = lastPart(file.name);
  if (file.isUnavailable) host.append(element("p", {}, unavailableText));
  else if (contentType.startsWith("image/")) {
    const picture = element("img", { src: thumbnailUrl(file, "screen") ?? url, alt: name });
    picture.onerror = () => {
      if (picture.src !== url && canShow(file)) picture.src = url;
      else picture.replaceWith(fileIcon(contentType));
    };
    host.append(picture);
  } else if (mayBeScript(file)) {
    host.append(fileIcon(""));
    showText(host, file).then((isBinary) => isBinary && showVideo(host, url), ignoreNetworkError);
  } else if (contentType.startsWith("video/")) showVideo(host, url);
  else if (contentType.startsWith("audio/") && !textType.test(contentType)) {
    host.append(element("audio", { src: url, controls: true, preload: "metadata" }));
  } else if (contentType.startsWith("text/html")) host.append(pageAt(url, name));
  else if (isPdfType(contentType)) {
    host.append(element("a", { href: url, target: "_blank", rel: "noopener" }, fileIcon(contentType), "Read this PDF"));
    // Without a viewer, as on Android, a frame would download the file.
    if (navigator.pdfViewerEnabled && (file.size ?? 0) <= pdfBytesMax) showPdf(host, file).catch(ignoreNetworkError);
  } else {
    host.append(fileIcon(contentType));
    showText(host, file).catch(ignoreNetworkError);
  }
}

function showVideo(host: HTMLElement, url: string): void {
  const video = element("video", { src: url, controls: true, preload: "metadata" });
  const notice = element("p", {}, "This video cannot be played here. Download it.");
  video.onerror = () => video.videoWidth === 0 && video.replaceWith(notice);
  replaceWhileBlank(video, notice);
  host.replaceChildren(video);
}

function pageAt(url: string, name: string): HTMLIFrameElement {
  const frame = element("iframe", {
    src: url,
    sandbox: "",
    tabindex: -1,
    loading: "lazy",
    title: `Preview of ${name}`,
  });
  new ResizeObserver(() => {
    frame.style.scale = `${(frame.parentElement?.clientWidth ?? 0) / pageWidth}`;
  }).observe(frame);
  return frame;
}

/** Shows the browser's viewer. It does not work in a frame with a sandbox, so the reply has to be a PDF. */
async function showPdf(host: HTMLElement, { url, name }: Source): Promise<void> {
  // If the page shares its origin with the site, `_headers` and `_redirects` can change the reply.
  const { ok, headers } = await fetch(url, { method: "HEAD", redirect: "manual" });
  const isInline = /^inline/i.test(headers.get("Content-Disposition") ?? "inline");
  if (!ok || !isInline || !isPdfType(headers.get("Content-Type") ?? "")) return;
  host.replaceChildren(element("iframe", { src: `${url}#toolbar=0&view=FitH`, title: `Preview of ${lastPart(name)}` }));
}

/** How much of a text is shown, in bytes. */
const noteBytesMax = 1500;

/**
 * Shows the beginning of a file as plain text. Most source files have no type of text, so their content decides.
 * Returns whether the file is binary, and not shown.
 */
async function showText(host: HTMLElement, { url, size, contentType = "" }: Source): Promise<boolean> {
  // The server refuses the range for an empty file, as it has no first byte.
  if (size === 0) return false;
  const answer = await fetch(url, { headers: { "Range": `bytes=0-${noteBytesMax - 1}` } });
  if (!answer.ok) return false;
  // The range may end inside a character.
  const text = decodeText(new Uint8Array(await answer.arrayBuffer())).replace(/\ufffd$/, "");
  if (!textType.test(contentType) && binarySign.test(text)) return true;
  const warning = isInvalidText(text) ? "This file is not in UTF-8, so some letters cannot be shown.\n\n" : "";
  host.replaceChildren(element("pre", {}, warning + text));
  return false;
}

/** The icon stays if the server does not answer. */
function ignoreNetworkError(error: unknown): void {
  if (!(error instanceof TypeError)) throw error;
}
