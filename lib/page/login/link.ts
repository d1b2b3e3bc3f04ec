/** The link with which this page was opened. The server writes it into the page (`lib/web/auth/link_page.ts`). */
import type { OwnStatus } from "../../protocol/http_replies.ts";

/** The facts about a link. */
interface PageLink {
  /** The secret part of its address. */
  ticket: string;
  /** Its name, by which the server finds its cookie. The address of one photo has no cookie. */
  name?: string;
  /** Stands for this browser if it keeps no cookies. */
  visit: string;
  /** The file or the folder that it opens. */
  place: string;
  /** The rights of the guest, until the server has sent its status. */
  status: OwnStatus;
}

/** `undefined` for the owner, keys and visitors. Tests have no document. */
export const link: PageLink | undefined = JSON.parse(
  globalThis.document?.querySelector<HTMLMetaElement>("[name=ring-link]")?.content ?? "null",
) ?? undefined;

/** The rights of a link or a key, until the server has sent its status. */
export const firstStatus: OwnStatus | undefined = link?.status ?? JSON.parse(
  globalThis.document?.querySelector<HTMLMetaElement>("[name=ring-key]")?.content ?? "null",
) ?? undefined;

/**
 * The parameters that make a request one of this link, whatever logins the browser has. They have the ticket only if no
 * cookie can: people pass on the address of a picture, and do not mean the whole album.
 */
export const linkQuery: string = link === undefined
  ? ""
  : link.name !== undefined && keepsCookies()
  ? `link=${link.name}`
  : `ticket=${link.ticket}&visit=${link.visit}`;

/** The parameters with which each request says who sends it. A ring without a secret has neither logins nor links. */
export const senderQuery: string = globalThis.document?.querySelector("[name=ring-login]") ? "as=login" : linkQuery;

function keepsCookies(): boolean {
  document.cookie = "tried=1";
  const isKept = document.cookie.includes("tried=1");
  document.cookie = "tried=; Max-Age=0";
  return isKept;
}
