/**
 * The parts of the page that a guest with a link never loads. Everybody else gets them after the first script, from
 * {@linkcode loadOwnerParts} in `load_on_demand.ts`.
 */
export { openSharing } from "./files/sharing.ts";
export { HistoryParts } from "./history/history_parts.ts";
export { showAccess } from "./login/access.ts";
export { clearPage, logOut, watchLogin } from "./login/logout.ts";
export { showPhoneCode } from "./login/phone.ts";
export { ServerParts } from "./servers/server_parts.ts";
