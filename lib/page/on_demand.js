/**
 * Parts of the page that only some users need. They are in a script of their own, so that the page opens faster:
 * {@linkcode loadOnDemand} in `load_on_demand.js` loads it.
 */
export { startDownload } from "./download.js";
export { takeInbox } from "./inbox_dialog.js";
export { showLogins } from "./logins.js";
export { MirrorsView } from "./mirrors_view.js";
export { Notifications } from "./notifications.js";
export { showPhoneCode } from "./phone.js";
export { withPhotoDate } from "./photo_dates.js";
export { showPreview } from "./preview.js";
export { ServerPanel } from "./server_panel.js";
export { openSharing } from "./sharing.js";
export { TakenOrder } from "./taken_order.js";
export { Thumbnails } from "./thumbnails.js";
export { Uploads } from "./uploads.js";
export { Viewer } from "./viewer.js";
