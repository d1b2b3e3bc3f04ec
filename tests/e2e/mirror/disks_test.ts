/** Mirrors on real file systems: full, taken away, without power, and those that share blocks. */
import { assert, assertEquals } from "@std/assert";
import { needsMounts, OwnMounts } from "./own_mounts.ts";
import { getText, listNames, putText } from "../direct_client.ts";
import { ringCommand } from "../ring_process.ts";
import { shareRing, testOnMachine } from "../test_on_machine.ts";
import { MirroredFolder, versionsOf } from "./mirrored_folder.ts";

const testOnRing = shareRing(1);

/** Scripts that mount a file system at the folder `a`. */
const disks = {
  small: "mkdir disk a; mount -t tmpfs -o size=3m none disk; mkdir disk/inner; mount --bind disk a",
  xfs: "mkdir a; truncate -s 320M image; mkfs.xfs -q image; mount -o loop image a",
  btrfs: "mkdir a; truncate -s 320M image; mkfs.btrfs -q image; mount -o loop image a",
  exfat: "mkdir a; truncate -s 16M image; mkfs.exfat image; mount -t exfat-fuse -o loop image a",
};

testOnRing("on a full disk small files go on, and a disk that is taken away deletes nothing", async (ring) => {
  const { machine, first } = ring;
  await using mounts = await OwnMounts.open(machine, disks.small);
  await putText(first, "large.txt", "large".repeat(1_000_000));
  await using a = await MirroredFolder.start(machine, "a", { server: first, wrapper: mounts.wrapper });
  await a.says(/large\.txt: no space left on device/);
  await putText(first, "small.txt", "small");
  await a.says(/got small\.txt/);
  await a.run("echo here > here.txt");
  await a.says(/put here\.txt/);
  await a.run("mount -o remount,size=20m ../disk");
  await a.says(/got large\.txt/);
  await a.run("cd ..; umount --lazy a");
  await putText(first, "meanwhile.txt", "new");
  await a.says(/a is gone, perhaps with its disk/);
  assertEquals(await a.run("ls -A"), "");
  await a.run("cd ..; mount --bind disk a");
  await a.says(/got meanwhile\.txt/);
  // Another disk inside the folder takes no part.
  await a.stop();
  await a.run("mount -t tmpfs none inner; echo other > inner/other.txt");
  await a.start(first);
  await a.says(/Left out inner\/: it is on another disk/);
  await a.isEqual();
  assertEquals(await listNames(first), ["here.txt", "large.txt", "meanwhile.txt", "small.txt"]);
}, await needsMounts(disks.small));

testOnRing("of two films that do not fit together, one arrives", async ({ machine, first }) => {
  await using mounts = await OwnMounts.open(machine, disks.small.replace("3m", "8m"));
  for (const name of ["1", "2"]) await putText(first, `${name}.mp4`, name.repeat(5_000_000));
  await using a = await MirroredFolder.start(machine, "a", { server: first, wrapper: mounts.wrapper });
  await a.says(/got \d\.mp4/);
  await a.says(/Cannot get \d\.mp4: .* MB are missing/);
  assert(!a.output.includes("Cannot mirror"), a.output);
}, await needsMounts(disks.small));

testOnRing("purged files stay until a download needs their room", async (ring) => {
  const { machine, first } = ring;
  await using mounts = await OwnMounts.open(machine, disks.small);
  await putText(first, "purged.txt", "purged".repeat(300_000));
  await using a = await MirroredFolder.start(machine, "a", { server: first, wrapper: mounts.wrapper });
  await a.says(/got purged\.txt/);
  assertEquals((await first.runClient(["--purge", "purged.txt"])).code, 0);
  await a.says(/keeps a copy for 30 days: "purged.txt"/);
  assertEquals(await a.run("cat .ring/replaced/*/purged.txt | wc -c"), "1800000\n");
  await putText(first, "new.txt", "new".repeat(600_000));
  await a.says(/got new\.txt/);
  await a.says(/low on disk space, so a\/.ring\/replaced no longer keeps its oldest 1 file: "purged.txt"/);
}, await needsMounts(disks.small));

testOnRing("after a power failure, damaged files come back from the ring", async (ring) => {
  const { machine, first } = ring;
  await using mounts = await OwnMounts.open(machine, disks.xfs);
  await putText(first, "old.txt", "old");
  await putText(first, "saving.txt", "saved");
  await using a = await MirroredFolder.start(machine, "a", { server: first, wrapper: mounts.wrapper });
  await a.isEqual();
  await a.run("sync -f .; printf mine > mine.txt");
  await a.says(/put mine\.txt/);
  await putText(first, "old.txt", "newer");
  await putText(first, "new.txt", "new");
  await a.says(/got new\.txt/);
  await a.stop("SIGKILL");
  // A program has emptied a file to save it. Then the disk stops: it keeps its journal, and loses the new contents.
  await a.run(": > saving.txt; xfs_io -x -c 'shutdown -f' .; cd ..; umount a; mount -o loop image a");
  assertEquals(await a.run("cat saving.txt"), "");
  await a.start(first);
  await a.isEqual();
  const texts = { "mine.txt": "mine", "new.txt": "new", "old.txt": "newer", "saving.txt": "saved" };
  for (const [name, text] of Object.entries(texts)) {
    assertEquals([await a.run(`cat ${name}`), await getText(first, name)], [text, text]);
  }
}, await needsMounts(disks.xfs));

testOnRing("on exFAT, names that differ only by case do not replace each other", async (ring) => {
  const { machine, first } = ring;
  await using mounts = await OwnMounts.open(machine, disks.exfat);
  await using b = await MirroredFolder.start(machine, "b", { server: first });
  await b.run("mkdir Docs; echo 1 > README; echo 2 > Docs/a.txt; echo 3 > run.sh; chmod +x run.sh");
  await using a = await MirroredFolder.start(machine, "a", { server: first, wrapper: mounts.wrapper });
  await b.until(async () => await a.run("cat README Docs/a.txt run.sh || :") === "1\n2\n3\n", "the files");
  b.save({ "readme": "other", "docs/b.txt": "other" });
  await a.says(/readme stays only in the ring: this disk cannot tell its name from that of another file/);
  await a.says(/docs\/b\.txt stays only in the ring/);
  // Dates are whole seconds here, and all files look executable.
  for (const text of ["4", "5", "6"]) {
    await a.run(`printf ${text} > run.sh; printf ${text} > README`);
    await b.gets({ "run.sh": text, "README": text, "readme": "other" });
  }
  assertEquals([b.modeOf("run.sh") & 0o100, b.modeOf("README") & 0o100], [0o100, 0]);
  await a.run("mv Docs/a.txt Docs/between; mv Docs/between Docs/A.txt");
  await b.gets({ "Docs/A.txt": "2\n", "Docs/a.txt": undefined, "docs/b.txt": "other" });
}, await needsMounts(disks.exfat));

testOnRing("on exFAT, a folder gets another case, and a name with a colon is explained", async (ring) => {
  const { machine, first } = ring;
  await using mounts = await OwnMounts.open(machine, disks.exfat);
  await using b = await MirroredFolder.start(machine, "b", { server: first });
  b.save({ "Photos/1.jpg": "1", "Old/1.jpg": "2", "12:30.txt": "3" });
  await using a = await MirroredFolder.start(machine, "a", { server: first, wrapper: mounts.wrapper });
  await a.says(/12:30\.txt stays only in the ring: this disk allows no : in a name/);
  await a.says(/2 got/);
  await a.run("touch Photos/.DS_Store Old/.DS_Store");
  await b.run("mv Photos photos; rm -r Old");
  await a.says(/deleted Old\/1\.jpg/);
  b.save({ "old/2.jpg": "4" });
  const listed = "old/.DS_Store\nold/2.jpg\nphotos/.DS_Store\nphotos/1.jpg\n";
  await a.until(async () => await a.run("find * -type f | LC_ALL=C sort") === listed, listed);
}, await needsMounts(disks.exfat));

testOnRing("a copy that the disk cannot tell from its original is doubted once", async ({ machine, first }) => {
  await using mounts = await OwnMounts.open(machine, disks.exfat);
  const options = { server: first, wrapper: mounts.wrapper };
  for (const name of ["1", "2", "3"]) await putText(first, name, name);
  await using original = await MirroredFolder.start(machine, "a/original", options);
  await original.isEqual();
  await original.stop();
  await original.run("cp -r . ../copy; rm ../copy/1");
  await using copy = await MirroredFolder.start(machine, "a/copy", options);
  await copy.isEqual();
  await copy.stop();
  await copy.run("rm 2");
  await copy.start(first);
  await copy.isEqual();
  assertEquals(await listNames(first), ["1", "3"]);
}, await needsMounts(disks.exfat));

testOnRing("files keep their group, and get that of a folder with the setgid bit", async (ring) => {
  const { machine, first } = ring;
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  await a.run("echo 1 > old.txt; chgrp 1234 old.txt; mkdir team; chgrp 2345 team; chmod g+s team");
  await a.says(/put old\.txt/);
  for (const name of ["old.txt", "team/new.txt"]) await putText(first, name, "new");
  await a.gets({ "old.txt": "new", "team/new.txt": "new" });
  assertEquals(await a.run("stat -c %g old.txt team/new.txt"), "1234\n2345\n");
}, await needsMounts(disks.small));

testOnRing("a mirror whose state has no room says so", async (ring) => {
  const { machine, first } = ring;
  await using mounts = await OwnMounts.open(machine, disks.small);
  await using a = await MirroredFolder.start(machine, "a", { server: first, wrapper: mounts.wrapper });
  await a.isEqual();
  await a.run("echo 1 > ../disk/.one; cat /dev/zero > .full || :; mv .one one.txt");
  await a.says(/the disk with its folder is full/);
  await a.run("rm .full");
  await a.says(/is full[^]*equal with the ring/);
  assert(!a.output.includes("internal error"), a.output);
}, await needsMounts(disks.small));

for (const system of ["btrfs", "xfs"] as const) {
  testOnMachine(`on ${system}, a large file shares its blocks with the server`, async (machine) => {
    await using mounts = await OwnMounts.open(machine, disks[system]);
    const { wrapper } = mounts;
    const data = ["--data", "a/data"];
    const server = await machine.startServer(data, { program: [...wrapper, ...ringCommand()] });
    await using a = await MirroredFolder.start(machine, "a/folder", { server, wrapper, flags: data });
    await a.says(/Large files share their blocks/);
    const sharesBlocks = async (name: string) => {
      const [hash = ""] = (await a.run(`sha256sum ${name}`)).split(" ");
      const extents = (path: string) => a.run(`filefrag -sv ${path} | grep '^ *[0-9]*:' | cut -d: -f3`);
      const here = await extents(name);
      return here !== "" && here === await extents(`../data/bodies/${hash.slice(0, 2)}/${hash}`);
    };
    const text = "large".repeat(1_000_000);
    await putText(server, "got.txt", text);
    await a.says(/got got\.txt/);
    assert(await sharesBlocks("got.txt"));
    await a.run("head -c 3M /dev/urandom > put.bin");
    await a.says(/put put\.bin/);
    await a.until(() => sharesBlocks("put.bin"), "shared blocks");
    // A program that writes into the files does not change the server's bodies.
    await a.run("for name in got.txt put.bin; do printf x | dd of=$name conv=notrunc; done");
    await a.says(/put got\.txt/);
    assertEquals((await server.runClient(["--verify"])).code, 0);
    assert((await versionsOf(server, "got.txt"))[1] === text);
  }, await needsMounts(disks[system], "filefrag"));
}
