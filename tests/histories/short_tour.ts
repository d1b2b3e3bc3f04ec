/** The short tour: a history for the quick tests. It has every command, each protocol, and a server behind a router. */
import type { Script } from "./script.ts";

/** The steps. Only those that others refer to have an ID of their own. */
const steps: readonly { readonly do: string; readonly [field: string]: unknown }[] = [
  { do: "put", name: "aaa/x.txt", content: "text1", via: "cli" },
  { do: "put", name: "aaa/y.txt", content: "large2", via: "parts" },
  { do: "put", name: "bbb/y.txt", content: "text3", via: "page" },
  { id: 1, do: "put", name: "bbb/y.txt", content: "text4", via: "http" },
  { do: "put", name: "mnt/x.txt", content: "text5", via: "s3" },
  { do: "undo", step: 1, via: "cli" },
  { do: "revert", name: "bbb/y.txt", step: 1 },
  { do: "move", place: "aaa/y.txt", to: "ccc/y.txt", via: "cli" },
  { do: "delete", place: "ccc/", via: "dav" },
  { do: "listDeleted", place: "", via: "page" },
  { do: "undelete", place: "ccc/", via: "page" },
  { do: "delete", place: "ccc/y.txt", via: "cli" },
  { do: "purge", name: "ccc/y.txt" },
  { do: "private", place: "bbb/", via: "cli" },
  { do: "public", place: "bbb/", via: "cli" },
  { do: "password", name: "_headers", content: "password6:ada:bbb/" },
  { do: "key", place: "bbb/", kind: "write" },
  { id: 2, do: "link", place: "aaa/", kind: "add" },
  { do: "revoke", guest: 2, via: "cli" },
  { id: 3, do: "join" },
  { do: "listAccess", via: "cli" },
  { do: "forget", computer: 3, via: "cli" },
  { id: 4, do: "backup" },
  { do: "delete", place: "aaa/x.txt", via: "s3" },
  { do: "restore", place: "aaa/", step: 4, via: "cli" },
  { id: 5, do: "preview", to: "ddd/", changed: { "ddd/x.txt": "text7" }, same: [] },
  { do: "publish", step: 5, via: "cli" },
  { do: "gc" },
  ...["list", "get", "client", "versions", "log", "status", "verify", "settings", "logins", "completion"].map((
    via,
  ) => ({
    do: "read",
    via,
    name: "aaa/x.txt",
  })),
  { do: "remount" },
  { do: "changeSecret" },
  { do: "leave", via: "cli", at: 1 },
  { do: "comeBack" },
  { do: "privateMirror", place: "eee/", leaf: "x.txt", content: "text8" },
  { do: "sync", to: "", changed: { "index.html": "text9" }, same: [] },
  { do: "setSite", place: "www/" },
];

/** The script of the short tour. */
export const shortTour: Script = {
  setup: { servers: 2, hasHidden: true, hasMount: true, hasSeparatePage: true, hasWebhook: true },
  steps: steps.map((step, index) => ({ id: 100 + index, ...step })),
};
