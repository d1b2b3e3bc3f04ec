/** The entries of the history about links, and about who can read a folder. No undo touches these. */
import type { Share, Sharing } from "../../protocol/http_replies.ts";
import { placeOf } from "../files/link_counts.ts";
import type { Deed } from "./history.ts";

/** All links and keys that were not ended by hand. */
export function linksIn({ shares = [], ended = [], expired = [] }: Sharing): Share[] {
  return [...shares, ...ended, ...expired];
}

/** @param labels the names of links as they were typed, as far as they are known */
export function describeSharing(sharing: Sharing, labels: ReadonlyMap<string, string>): Deed[] {
  const { removed = [], readers = [] } = sharing;
  const deed = (at: number, text: string, icon = "share"): Deed => ({
    at,
    kind: "sharing",
    text,
    more: "",
    tone: "plain",
    icon,
  });
  return [
    ...linksIn(sharing).flatMap((share) => {
      const { name, label = name, isLink, made, lost, given } = share;
      const text = isLink
        ? `A link ${given ? "" : `to ${placeOf(share) || "all files"} `}was made for ${label}`
        : `The key ${name} was made`;
      return [
        made && deed(made, text),
        given && deed(given, `The link for ${label} was given ${placeOf(share)}`),
        lost && deed(lost, `The link for ${label} has lost ${placeOf(share)}`, "close"),
      ].flatMap((one) => one || []);
    }),
    ...removed.map(({ name, at }) => deed(at, `The share with ${labels.get(name) ?? name} was revoked`, "close")),
    ...readers.map(({ folder, isPrivate, at }) =>
      deed(at, `${folder || "The ring"} was made ${isPrivate ? "private" : "public"}`, isPrivate ? "lock" : "out")
    ),
  ];
}
