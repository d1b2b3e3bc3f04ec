/** Nightly backups that begin, and do not end well. */
import { assertMatch } from "@std/assert";
import type { DebianMachine } from "./machines.ts";

/** Kills the nightly backup, and then gives it a read-only disk. The status has to name each reason. */
export async function breakBackups(machine: DebianMachine): Promise<void> {
  await machine.type(`sudo mkdir /mnt/old && sudo mount -t tmpfs none /mnt/old &&
    sudo ring service backup /mnt/old/ring --keep 2 --install && sudo systemctl start ring-backup`);
  // The paused server keeps the backup from ending first.
  await machine.type(`sudo systemctl kill --signal=STOP ring && sudo systemctl start --no-block ring-backup
    until pid=$(systemctl show --property=MainPID --value ring-backup); [ $pid != 0 ]; do sleep 0.1; done
    sudo kill -KILL $pid && sudo systemctl kill --signal=CONT ring`);
  await machine.until("sudo ring status | grep 'The reason: it was stopped or killed'");
  await machine.type(`sudo mount -o remount,ro /mnt/old && ! sudo systemctl start ring-backup &&
    sudo systemctl start ring-backup-killed`);
  assertMatch(await machine.type("sudo ring status"), /failed .*: Cannot back up .*: read-only file system/);
  await machine.type("sudo mount -o remount,rw /mnt/old && sudo systemctl start ring-backup");
}
