/** A folder on another disk, which is mounted or not. */
import { assertEquals, assertThrows } from "@std/assert";
import { codeOfError } from "../../../lib/protocol/codes.ts";
import { assertDiskMounted } from "../../../lib/sync/folder/known_disks.ts";
import { LocalError } from "../../../lib/sync/local_error.ts";
import { replaceMethod } from "../../server/double.ts";
import { needs } from "../../support/permission.ts";

Deno.test("a folder is refused while its disk is not mounted", needs("read", "write"), () => {
  using stack = new DisposableStack();
  const root = Deno.realPathSync(Deno.makeTempDirSync());
  stack.defer(() => Deno.removeSync(root, { recursive: true }));
  const disk = `${root}/disk`;
  let isMounted = true;
  using _ = replaceMethod(Deno, "statSync", (original) => (path) => {
    const info = original(path);
    return isMounted && String(path).startsWith(disk) ? { ...info, dev: info.dev + 1 } : info;
  });
  const use = (name: string) => assertDiskMounted(`${root}/${name}`, `${root}/config`);
  Deno.mkdirSync(disk);
  Deno.symlinkSync(disk, `${root}/link`);
  use("disk/ring/data");
  // The user may delete the data on a mounted disk, and start again.
  use("disk/ring/data");

  isMounted = false;
  use("disk/other");
  for (const name of ["disk/ring/data", "link/ring/data"]) {
    assertEquals(codeOfError(assertThrows(() => use(name), LocalError)).code, "notMounted");
  }
  // A service creates the folder before it starts the server.
  Deno.mkdirSync(`${disk}/ring/data`, { recursive: true });
  assertThrows(() => use("disk/ring/data"), LocalError, `${root}/config/ring/disks/`);
  // The user has moved the data to the system's disk.
  Deno.writeTextFileSync(`${disk}/ring/data/ring.db`, "");
  use("disk/ring/data");
  // A desktop removes the mount point with the disk.
  Deno.removeSync(disk, { recursive: true });
  assertEquals(codeOfError(assertThrows(() => use("disk/ring/data"), LocalError)).code, "notMounted");
});
