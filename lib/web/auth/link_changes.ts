/**
 * Tells a client over HTTP about the links that its request has moved or ended, and about the servers that have not stored
 * a revocation. The page shows these sentences.
 */
import { andThen } from "../../files/problem.ts";
import { handleFor, type Requester } from "../../files/client_changes.ts";
import type { UnreachedServer } from "../../protocol/requests.ts";
import { describeUnreached } from "../../protocol/unreached.ts";
import { type Reply, withFields } from "../http/reply.ts";

/** The most characters in the field: proxies refuse a header of more than 4 kB. */
const fieldLengthMax = 2000;

/** Answers a write of a client. The field `Ring-Links` of the reply has the sentences, in percent-encoding. */
export function writeFor(client: Requester, answer: () => Reply | Promise<Reply>): Reply | Promise<Reply> {
  const linkNews: string[] = [];
  const noteUnreached = (servers: readonly UnreachedServer[]) => linkNews.push(describeUnreached(servers));
  return andThen(handleFor({ ...client, linkNews, noteUnreached }, answer), (reply) => {
    if (linkNews.length === 0) return reply;
    const text = encodeURIComponent(
      linkNews.filter((sentence, at) => sentence !== linkNews[at - 1]).join(". ").toWellFormed(),
    );
    const brief = encodeURIComponent(
      'Share links have moved or stopped working: to check them, choose Share in "All files" of the web UI',
    );
    return withFields(reply, { "Ring-Links": text.length > fieldLengthMax ? brief : text });
  });
}
