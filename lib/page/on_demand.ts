/**
 * Parts of the page that only some users need. They are in a script of their own, so that the page opens faster:
 * {@linkcode loadOnDemand} in `load_on_demand.ts` loads it.
 */
export { bringBack } from "./history/versions.ts";
export { findBundles } from "../features/photos/page/bundles.ts";
export { deleteFiles } from "./files/deletion.ts";
export { refusalOf, startDownload } from "./files/download.ts";
export { confirmLostPasswords, prepareUpload } from "./files/destination.ts";
export { FilePanel } from "./files/file_panel.ts";
export { showFolderPicker } from "./files/folder_picker.ts";
export { Gallery } from "../features/photos/page/gallery.ts";
export { HeldBackNotice } from "../features/photos/page/held_back.ts";
export { takeInbox } from "./uploads/inbox_dialog.ts";
export { isSiteRoot, placeFiles } from "./uploads/dropped.ts";
export { chooseFilesIn } from "./uploads/uploads.ts";
export { withDates } from "../features/photos/page/photo_dates.ts";
export { makeFolder, moveTo, rename } from "./files/renaming.ts";
export { sendPhoto } from "../features/photos/page/send_photo.ts";
export { Uploads } from "./uploads/uploads.ts";
