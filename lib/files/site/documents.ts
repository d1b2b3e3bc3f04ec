/** The kinds of files in a site: its rules, the files that its pages share, and documents. */
import type { ListedFile } from "../../protocol/requests.ts";

/** Whether a file counts as one of its rule. `/*` also matches the `_headers` itself. */
export function isContent(name: string): boolean {
  return !/(?:^|\/)_(?:headers|redirects)[^/]*$/.test(name);
}

/** Styles, scripts, fonts and icons. */
const sharedEnd = /\.(?:css|[cm]?js|wasm|woff2?|ttf|otf|eot|ico|svg)(?:\.map)?(?:\.br|\.gz)?$/i;

/** All that decides whether a file is a document. */
export type SizedFile = Pick<ListedFile, "name" | "size">;

/** Whether a file can have what a password is meant to keep. Public and protected pages share all others. */
export function isDocument({ name, size }: SizedFile): boolean {
  return size !== 0 && isContent(name) && !sharedEnd.test(name);
}
