/** All comparisons by their names for `--only`, in the order of the table. */
import type { Comparison } from "../comparison.ts";
import { changes } from "./changes.ts";
import { deploy } from "./deploy.ts";
import { form } from "./form.ts";
import { getBrowser } from "./get_browser.ts";
import { getHttp } from "./get_http.ts";
import { getThree } from "./get_three.ts";
import { household } from "./household.ts";
import { kill } from "./kill.ts";
import { manyFiles } from "./many_files.ts";
import { manyVisitors } from "./many_visitors.ts";
import { mirror } from "./mirror.ts";
import { putHttp } from "./put_http.ts";
import { putLarge } from "./put_large.ts";
import { putPipelined } from "./put_pipelined.ts";
import { ringSize } from "./ring_size.ts";
import { smallMeanwhile } from "./small_meanwhile.ts";
import { stores } from "./stores.ts";
import { syncFolder } from "./sync_folder.ts";
import { thinLine } from "./thin_line.ts";

export const comparisons: ReadonlyMap<string, Comparison> = new Map([
  ["household", household],
  ["stores", stores],
  ["changes", changes],
  ["put-http", putHttp],
  ["put-pipelined", putPipelined],
  ["get-http", getHttp],
  ["get-browser", getBrowser],
  ["get-three", getThree],
  ["thin-line", thinLine],
  ["many-visitors", manyVisitors],
  ["put-large", putLarge],
  ["kill-one", kill],
  ["form", form],
  ["ring-size", ringSize],
  ["small-meanwhile", smallMeanwhile],
  ["many-files", manyFiles],
  ["sync-folder", syncFolder],
  ["deploy", deploy],
  ["mirror", mirror],
]);
