/** Opens a store on disk that a test can damage. */
import type { DatabaseSync } from "node:sqlite";
import { DiskStore } from "../../lib/storage/disk/disk_store.ts";
import { openDatabase } from "../../lib/storage/database/schema.ts";
import { flipBit } from "./sample.ts";
import type { OpenedStore, OpenOptions } from "./store_suite.ts";

/** The most pages of a store that has room for only a few files of 64 KiB. */
const littlePages = 50;

/** Opens a new store in a temporary directory, like `openDiskStore`, but without the lock. */
export function openDiskStoreToHarm({ isLittle, quota, versions }: OpenOptions): OpenedStore {
  const opened = new DisposableStack();
  const directory = opened.adopt(
    Deno.makeTempDirSync(),
    (directory) => Deno.removeSync(directory, { recursive: true }),
  );
  let time = 0;
  const pagesMax = isLittle ? littlePages : undefined;
  const database = openDatabase(`${directory}/ring.db`, { pagesMax });
  opened.defer(() => database.close());
  const store = new DiskStore(directory, {
    database,
    opened,
    now: () => time,
    ...(quota === undefined ? {} : { quota }),
    ...(versions === undefined ? {} : { versions }),
  });
  return {
    store,
    advance: (milliseconds) => {
      time += milliseconds;
    },
    damageBody: (sha256) => damageBody(sha256, { directory, database }),
    loseBody: (sha256) => loseBody(sha256, { directory, database }),
    [Symbol.dispose]: () => store.close(),
  };
}

/** An SQL condition: the row holds the body with the given hash. */
const isHolder = "sha256 = unhex(?) AND body IS NOT NULL";

interface Place {
  readonly directory: string;
  readonly database: DatabaseSync;
}

/** Flips a bit of a file, or of a BLOB. */
function damageBody(sha256: string, { directory, database }: Place): void {
  const path = pathOf(sha256, directory);
  const row = database.prepare(`SELECT id, body FROM records WHERE ${isHolder}`).get(sha256);
  const bytes = row?.body instanceof Uint8Array ? row.body : Deno.readFileSync(path);
  flipBit(bytes);
  if (row === undefined) Deno.writeFileSync(path, bytes);
  else database.prepare("UPDATE records SET body = ? WHERE id = ?").run(bytes, row.id ?? null);
}

function loseBody(sha256: string, { directory, database }: Place): void {
  const lose = database.prepare(`UPDATE records SET body = NULL WHERE ${isHolder}`);
  const { changes } = lose.run(sha256);
  if (Number(changes) === 0) Deno.removeSync(pathOf(sha256, directory));
}

function pathOf(sha256: string, directory: string): string {
  return `${directory}/bodies/${sha256.slice(0, 2)}/${sha256}`;
}
