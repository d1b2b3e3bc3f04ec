import { assert } from "@std/assert";
import { needs } from "../permission.ts";
import { measureRequestPaths } from "./request_path.ts";

/** A newcomer who follows a request should not have to open more files than this. */
const filesMax = { put: 73, get: 15 };

Deno.test({
  name: "a small PUT in a ring of three goes through 73 files at most, and a GET through 15",
  ...needs("read", "write", "net", "sys"),
  async fn() {
    const { put, get } = await measureRequestPaths(filesMax);
    for (const [files, max] of [[put, filesMax.put], [get, filesMax.get]] as const) {
      assert(files.size > 5 && files.size <= max, `${files.size}: ${[...files.keys()].join(", ")}`);
    }
  },
});
