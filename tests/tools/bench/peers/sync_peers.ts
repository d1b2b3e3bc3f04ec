/** Programs that sync a folder to a server: rsync with its daemon, and rclone with WebDAV. */
import type { Machine } from "../../../e2e/ring_process.ts";
import { freePort } from "../../../support/free_port.ts";
import { PeerProcess } from "./peer_process.ts";

/** A running server, and the command that syncs a folder to it. */
export interface SyncPeer {
  readonly process: PeerProcess;
  readonly command: readonly [string, ...string[]];
}

/** Starts an rsync daemon. `site` is the folder to sync. */
export async function startRsync(machine: Machine, site: string): Promise<SyncPeer> {
  const port = freePort(machine.ip);
  await Deno.mkdir(machine.path("rsync"));
  // If root starts the daemon, it writes as the user `nobody` by default.
  const user = Deno.uid() === 0 ? "uid = root\ngid = root\n" : "";
  const folder = machine.path("rsync");
  const configuration = `use chroot = no\n[site]\npath = ${folder}\nread only = no\n${user}`;
  await Deno.writeTextFile(machine.path("rsyncd.conf"), configuration);
  const process = await PeerProcess.listening("rsync", {
    cwd: machine.directory,
    args: [...["--daemon", "--no-detach", `--address=${machine.ip}`, `--port=${port}`], ...[
      "--config=rsyncd.conf",
      "--log-file=rsync.log",
    ]],
    ip: machine.ip,
    port,
  });
  const target = `rsync://${machine.ip}:${port}/site/`;
  return { process, command: ["rsync", "-a", "--delete", `${site}/`, target] };
}

/** Starts rclone's WebDAV server. `site` is the folder to sync. */
export async function startRclone(machine: Machine, site: string): Promise<SyncPeer> {
  const port = freePort(machine.ip);
  await Deno.mkdir(machine.path("rclone"));
  const address = `${machine.ip}:${port}`;
  const process = await PeerProcess.listening("rclone", {
    cwd: machine.directory,
    args: ["serve", "webdav", "rclone", "--addr", address, "--config="],
    ip: machine.ip,
    port,
  });
  const remote = `--webdav-url=http://${address}`;
  return { process, command: ["rclone", "sync", site, ":webdav:", remote, "--config="] };
}
