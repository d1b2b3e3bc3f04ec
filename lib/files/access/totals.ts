/**
 * Hides the number and the size of all files from clients that may not read the private folders. To count only the
 * files that such a client may read would take a scan of all files.
 */
import type { StatusAnswer } from "../../ring/request.ts";
import type { Backend } from "../server_backend.ts";

/** The status for a client that may not read all files. Older clients need the fields `files` and `bytes`. */
export function statusWithoutPrivateTotals(backend: Backend): StatusAnswer {
  const status = backend.status();
  const { privacy } = backend;
  const hasPrivate = privacy.now.isPrivate === true || privacy.hasPrivateFolder;
  return hasPrivate ? { ...status, files: 0, bytes: 0, hidesTotals: true } : status;
}
