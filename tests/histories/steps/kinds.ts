/**
 * All kinds of steps, by the names that scripts use. To add a kind, write a `StepKind` in the file of its topic, and
 * add it here. Shortest histories are kept as tests, so names and fields must keep their meaning.
 */
import { changeSecret, close, key, link, open, password, renewKey, revoke } from "./access.ts";
import { add, resume, upload } from "./additions.ts";
import { lackingBackup, nights } from "./backups.ts";
import { listDeleted, purgeDeleted, restoreMoved, undelete } from "./trash.ts";
import { forget, join, listAccess } from "./computers.ts";
import { deploysAndFaults } from "./deploys_and_faults.ts";
import { damage, overfill, readRanges, squeeze } from "./disks.ts";
import { dueFiles } from "./due_files.ts";
import { emptyFolders } from "./empty_folders.ts";
import { copy, edit, mkdir, move, put, remove, rmdir } from "./files.ts";
import { cancelledCommands } from "./cancelled_commands.ts";
import { fillingDisk } from "./filling_disk.ts";
import { download, mirror, preview, privateMirror, publish, sync } from "./folders.ts";
import { guestPut, promote, putHidden } from "./guests.ts";
import { login, logout } from "./logins.ts";
import { movedSite } from "./moved_site.ts";
import { sharedQuota } from "./shared_quota.ts";
import { slippedDeploy } from "./slipped_deploy.ts";
import { builtSites } from "./built_sites.ts";
import { rollbacks } from "./rollbacks.ts";
import { fullServers } from "./full_servers.ts";
import { killedCatchUp } from "./killed_catch_up.ts";
import { takenDisk } from "./taken_disk.ts";
import { wrongClock } from "./wrong_clock.ts";
import { onlyCopies } from "./only_copies.ts";
import { slowTransfers } from "./slow_transfers.ts";
import { backup, gc, purge, rebuild, recover, restore, revert, uncover, undo } from "./past.ts";
import { lookAt, placelessLink, putFilm, putHeld } from "./photos.ts";
import { getLarge, guess, putLarge } from "./chunks.ts";
import { program } from "./programs.ts";
import { protectedPhotos } from "./protected_photos.ts";
import { privateNamesake, publishedFolders } from "./published_folders.ts";
import { race } from "./race.ts";
import { listen, read } from "./reads.ts";
import { relink } from "./relink.ts";
import { restoredDatabase } from "./restored_database.ts";
import { reusedNames } from "./reused_names.ts";
import { comeBack, idle, leave, newServer, reboot, remount, replace, restart, wait } from "./servers.ts";
import { endSite, setSite } from "./site_setting.ts";
import type { StepKind } from "./step.ts";
import { openedFirewall } from "./opened_firewall.ts";
import { stopInDownload } from "./stop_in_download.ts";
import { changeDomains } from "./domains.ts";
import { twoSites } from "./two_sites.ts";
import { splitDeploys } from "./split_deploys.ts";
import { splitEdits } from "./split_edits.ts";
import { storedArchive } from "./stored_archive.ts";
import { fullServerSite, siteFirst } from "./visits.ts";
import { startWith, wholeRing } from "./whole_ring.ts";

/** All kinds of steps. */
export const kinds: ReadonlyMap<string, StepKind> = new Map(
  Object.entries<StepKind>({
    put,
    add,
    edit,
    delete: remove,
    move,
    copy,
    mkdir,
    rmdir,
    race,
    read,
    listen,
    private: close,
    public: open,
    password,
    key,
    renewKey,
    link,
    relink,
    revoke,
    changeSecret,
    guestPut,
    promote,
    putHidden,
    upload,
    resume,
    program,
    login,
    logout,
    join,
    forget,
    listAccess,
    lookAt,
    putFilm,
    putHeld,
    placelessLink,
    putLarge,
    getLarge,
    guess,
    sync,
    preview,
    publish,
    download,
    mirror,
    privateMirror,
    undo,
    restore,
    revert,
    uncover,
    purge,
    listDeleted,
    undelete,
    purgeDeleted,
    restoreMoved,
    gc,
    backup,
    recover,
    rebuild,
    lackingBackup,
    nights,
    wholeRing,
    setSite,
    endSite,
    startWith,
    restart,
    reboot,
    idle,
    leave,
    comeBack,
    newServer,
    replace,
    siteFirst,
    fullServerSite,
    deploysAndFaults,
    onlyCopies,
    dueFiles,
    slowTransfers,
    fullServers,
    takenDisk,
    wrongClock,
    killedCatchUp,
    builtSites,
    rollbacks,
    splitDeploys,
    changeDomains,
    twoSites,
    stopInDownload,
    openedFirewall,
    movedSite,
    slippedDeploy,
    storedArchive,
    wait,
    remount,
    overfill,
    squeeze,
    cancelledCommands,
    sharedQuota,
    fillingDisk,
    reusedNames,
    emptyFolders,
    publishedFolders,
    privateNamesake,
    protectedPhotos,
    splitEdits,
    restoredDatabase,
    damage,
    readRanges,
  }),
);
