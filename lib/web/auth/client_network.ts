/** Tells clients in private networks from those on the internet. */
import { isPublicAddress } from "../../protocol/public_hosts.ts";
import { forwardedFields, type WebRequest } from "../http/request.ts";

/**
 * Whether a request comes from the internet, directly or through a proxy that names its client. A client can forge the
 * fields of proxies. This gains nothing: it can only add public addresses, and clients on the internet may do less.
 */
export function isFromInternet({ headers, socket }: Pick<WebRequest, "headers" | "socket">): boolean {
  const forwarded = forwardedFields.flatMap((name) => headers[name]?.toString().match(/[\da-f.:]+/gi) ?? []);
  return [socket.remoteAddress ?? "", ...forwarded].some(isPublicAddress);
}
