/** Keeps tests independent of the free disk space: on a nearly full disk, stores drop versions, and the status warns. */
import fs from "node:fs";

const addedBytes = 100e9;

/** Makes the disk of a folder look 100 GB larger to this process, for good. Other disks keep their size. */
export function enlargeDisk(folder: string): void {
  const disks: { statfsSync(path: string): fs.StatsFs } = fs;
  const { statfsSync } = disks;
  const own = statfsSync(folder);
  disks.statfsSync = (path) => {
    const disk = statfsSync(path);
    const added = disk.type === own.type && disk.blocks === own.blocks ? Math.round(addedBytes / disk.bsize) : 0;
    return { ...disk, blocks: disk.blocks + added, bfree: disk.bfree + added, bavail: disk.bavail + added };
  };
}
