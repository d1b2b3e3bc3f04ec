/** Removes from URLs all that would give the reader of a log access to files. */
import { unescape } from "node:querystring";

/** The parameters of links, logins, previews and presigned URLs of S3, also in a URL that is the value of a parameter. */
const secretParameter = /(?:^|[?&#;])(?:ticket|ring_preview|(?:x-amz-)?signature|x-amz-security-token)=/i;

/** A request target without tickets, signatures, a user and password, and the hash that opens a preview. */
export function hideSecrets(target: string): string {
  const start = target.search(/[?#]|$/);
  const query = target.slice(start).replace(
    /(?<=^[?#]|&)([^&=]*)=[^&]+/g,
    (parameter, name) => secretParameter.test(unescape(parameter)) ? `${name}=-` : parameter,
  );
  return hideInPath(target.slice(0, start)) + query;
}

/** A referrer without its query and its fragment, which may have the secrets of any other site, too. */
export function withoutQuery(url = ""): string {
  return hideInPath(url.replace(/[?#].*/s, ""));
}

function hideInPath(url: string): string {
  const path = url.replace(/^([a-z][a-z\d+.-]*:\/\/)[^/]*@/i, "$1");
  return /_ring[/.]+preview\//.test(unescape(path)) ? path.replace(/[\da-f]{32,}/g, "-") : path;
}
