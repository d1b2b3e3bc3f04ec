/**
 * Guest fields: the header fields that keep browsers from running a guest's file
 * (`lib/protocol/records/guest_files.ts`).
 *
 * - A page is shown in a sandbox: without scripts, forms and cookies.
 * - A script or a style is sent as plain text. With `nosniff`, browsers then refuse to load it into a page, as a
 *   worker, or as a service worker. A sandbox alone does not prevent this.
 * - A PDF has no sandbox, as WebKit's viewer stays blank in one. With `nosniff`, browsers never read it as a page.
 */
import { isPdfType } from "../../file_kinds/file_kind.ts";
import type { ReplyFields } from "../../files/problem.ts";
import { contentTypeOf } from "../../file_kinds/content_type.ts";
import { isCodeType, isPageType, plainTextType } from "../../protocol/records/guest_files.ts";

/** The policy of a PDF. The browser's viewer has an origin of its own, where this policy does not apply. */
const pdfPolicy = "script-src 'none'";

/** The `Content-Security-Policy` that lets no script of a file run. */
export function dataPolicyFor(contentType: string): string {
  if (isPdfType(contentType)) return pdfPolicy;
  // Chromium's player requests the file again, and sends the login only if the origin stays.
  const isPlayed = /^(?:audio|video)\/[\w.-]+$/.test(contentType);
  return isPlayed ? "sandbox allow-same-origin" : "sandbox";
}

/** The content type with which a guest's file is sent. */
export function guestTypeOf(file: { readonly name: string; readonly contentType: string }): string {
  const { name, contentType } = file;
  if (isCodeType(contentType)) return plainTextType;
  // A feed or a sitemap can load an XSLT style, whose scripts then run. Its type is that of any XML.
  if (/\.xslt?$/i.test(name)) return plainTextType;
  // An added page is stored as plain text (`lib/files/uploads/additions.ts`).
  const isAddedPage = contentType === plainTextType && isPageType(contentTypeOf(name));
  return isAddedPage ? contentTypeOf(name) : contentType;
}

/**
 * The header fields of a site, as far as they apply to a reply. If that is only data, they can add another policy, and
 * cannot change the content type.
 */
export function limitSiteFields(fields: ReplyFields, reply: ReplyFields = {}): ReplyFields {
  const dataPolicy = reply["Content-Security-Policy"];
  if (dataPolicy !== pdfPolicy && !dataPolicy?.startsWith("sandbox")) return fields;
  const { "Content-Type": _, "Content-Security-Policy": policy, ...others } = fields;
  return {
    ...others,
    // Browsers enforce each policy in a list.
    "Content-Security-Policy": policy ? `${dataPolicy}, ${policy}` : dataPolicy,
    "X-Content-Type-Options": "nosniff",
  };
}
