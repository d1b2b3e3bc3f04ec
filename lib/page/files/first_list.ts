/**
 * Requests the first entries of the folder in the address of the page. `page.ts` imports this module first, so that the
 * server answers while the rest of the page starts.
 */
import { folderAbove } from "../../protocol/records/name.ts";
import { fetchFirstEntries } from "./folder.ts";
import { enterLink } from "../login/rights.ts";
import { readRoute } from "../route.ts";

/** The first entries of a folder, which have already been requested. */
export interface FirstList {
  /** Of the folder. */
  name: string;
  answer: Promise<Response>;
}

enterLink();

export const firstList: FirstList | undefined = requestFirstList();

function requestFirstList(): { name: string; answer: Promise<Response> } | undefined {
  const { part, rest } = readRoute();
  if (part !== "files") return undefined;
  const name = rest.endsWith("/") ? rest : folderAbove(rest);
  const answer = fetchFirstEntries(name);
  // Avoids an unhandled rejection if the page shows another folder.
  answer.catch(() => {});
  return { name, answer };
}
