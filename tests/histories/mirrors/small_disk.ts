/** Lets a folder seem to be on a disk of its own. Writes beyond its size succeed, so a test sees each of them. */
import fs from "node:fs";
import { replaceMethod } from "../../server/double.ts";

/** The disk has room for `bytes` beside the present files of `root`; with `undefined`, it does not tell its room. */
export function useSmallDisk(root: string, bytes: number | undefined): Disposable {
  const usedBytes = () =>
    fs.globSync("**", { cwd: root }).map((name) => Deno.lstatSync(`${root}/${name}`))
      .reduce((sum, { isFile, size }) => sum + (isFile ? size : 0), 0);
  // A mirror leaves a hundredth free.
  const blocks = bytes === undefined ? 0 : Math.ceil((usedBytes() + bytes) / 0.99);
  const disks: { statfsSync(path: string): fs.StatsFs } = fs;
  return replaceMethod(
    disks,
    "statfsSync",
    (statfs) => (path) =>
      path.startsWith(`${root}/`)
        ? { ...statfs(path), bsize: 1, blocks, bavail: Math.max(0, blocks - usedBytes()) }
        : statfs(path),
  );
}
