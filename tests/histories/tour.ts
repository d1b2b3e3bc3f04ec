/**
 * The tour: one history with every kind of step, through every door. `histories_test.ts` plays it, and compares what it has
 * sent with the features of the product. If that test fails, give the new feature a step, and add the step here.
 */
import type { Script } from "./script.ts";

/** The steps. Only those that others refer to have an ID of their own. */
const steps: readonly { readonly do: string; readonly [field: string]: unknown }[] = [
  { do: "put", name: "aaa/x.txt", content: "text1", via: "cli" },
  { do: "put", name: "aaa/y.txt", content: "large2", via: "parts" },
  { do: "put", name: "aaa/index.html", content: "text3", via: "form" },
  { do: "put", name: "bbb/x.txt", content: "text4", via: "post" },
  { do: "put", name: "bbb/y.txt", content: "text5", via: "page" },
  { id: 1, do: "put", name: "bbb/y.txt", content: "text6", via: "s3" },
  { do: "put", name: "mnt/x.txt", content: "text7", via: "http" },
  { do: "undo", step: 1, via: "cli" },
  { do: "revert", name: "bbb/y.txt", step: 1 },
  { do: "edit", name: "aaa/x.txt", content: "text8" },
  { do: "private", place: "aaa/", via: "page" },
  { do: "public", place: "aaa/y.txt", via: "s3" },
  { do: "private", place: "bbb/", via: "s3" },
  { do: "public", place: "bbb/", via: "cli" },
  { do: "password", name: "_headers", content: "password9:ada:bbb/" },
  { do: "key", place: "bbb/", kind: "write" },
  { id: 2, do: "link", place: "aaa/", kind: "add" },
  { do: "add", by: 2, leaf: "x.txt", content: "text10" },
  { do: "revoke", guest: 2, via: "page" },
  { do: "mkdir", place: "ccc/", via: "s3" },
  { do: "rmdir", place: "ccc/" },
  { do: "copy", place: "aaa/x.txt", to: "bbb/sub/x.txt", via: "dav" },
  { do: "copy", place: "aaa/x.txt", to: "aaa/sub/x.txt", via: "s3" },
  { do: "copy", place: "aaa/y.txt", to: "aaa/sub/y.txt", via: "parts" },
  { do: "link", place: "aaa/sub/", kind: "write", closes: true },
  { id: 20, do: "delete", place: "aaa/sub/", via: "dav" },
  { do: "undo", step: 20, via: "page" },
  { do: "move", place: "aaa/sub/", to: "ddd/", via: "cli" },
  { do: "put", name: "aaa/sub/x.txt", content: "text20", via: "http" },
  { id: 3, do: "move", place: "ddd/x.txt", to: "x.txt", via: "page" },
  { do: "undo", step: 3, via: "page" },
  { id: 4, do: "backup" },
  { do: "delete", place: "ddd/", via: "s3" },
  { do: "delete", place: "bbb/x.txt", via: "s3" },
  { do: "delete", place: "bbb/sub/", via: "dav" },
  { do: "delete", place: "aaa/index.html", via: "cli" },
  { do: "restore", place: "ddd/", step: 4, via: "page" },
  { do: "recover", place: "bbb/", step: 4 },
  { do: "rebuild" },
  { do: "download", place: "ddd/", to: "eee/" },
  { do: "sync", to: "eee/", changed: { "eee/x.txt": "text11" }, same: [] },
  { id: 5, do: "preview", to: "fff/", changed: { "fff/x.txt": "text12" }, same: [] },
  { do: "publish", step: 5, via: "page" },
  { do: "publish", step: 5, via: "cli" },
  {
    do: "race",
    name: "fff/y.txt",
    content: "text13",
    delay: 0,
    rival: { do: "delete", place: "fff/", via: "dav" },
  },
  { do: "purge", name: "aaa/index.html" },
  { do: "gc" },
  ...["list", "get", "client", "versions", "log", "status", "verify", "settings", "logins"]
    .concat("join", "http", "page", "s3", "abort")
    .map((via) => ({ do: "read", via, name: "aaa/x.txt" })),
  { do: "listen", name: "aaa/x.txt", content: "text15" },
  { do: "remount" },
  { do: "restart" },
  { do: "leave", via: "cli" },
  { do: "comeBack" },
  { do: "leave", via: "page" },
  { do: "replace", via: "page" },
  { do: "leave", via: "signal" },
  { do: "replace", via: "cli" },
  { do: "wait", days: 31 },
  { do: "mirror", place: "bbb/y.txt", content: "text14" },
  { do: "privateMirror", place: "ggg/", leaf: "x.txt", content: "text16" },
  { do: "sync", to: "", changed: { "index.html": "text17" }, same: [] },
];

/** The script of the tour. */
export const tour: Script = {
  setup: { servers: 2, hasMount: true },
  steps: steps.map((step, index) => ({ id: 100 + index, ...step })),
};
