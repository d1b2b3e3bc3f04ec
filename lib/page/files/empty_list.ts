/** The texts that the page shows in place of an empty list of files. */
import type { Folder } from "./folder.ts";

/** Whether users have a mouse to drop files with. */
const canDrop = matchMedia("(hover: hover)");

/** The text for people who were asked for files. */
export const forAdders = {
  title: "Add your files here",
  text: "They go to the sender of this link. The link does not show what was added.",
};

/** The text for a folder that may be private. */
export const forVisitors = {
  title: "Nothing is shared here",
  text: "Ask the owner for a link, or log in.",
};

/**
 * The text to show instead of an empty list.
 *
 * @param ring when all files were deleted, its site folder, and the folders that the key of this user reads
 */
export function describeEmpty(
  { name, search, at, earlier, problem }: Folder,
  { emptied = "", site, readable }: {
    emptied?: string;
    site?: string | undefined;
    readable?: readonly string[] | undefined;
  } = {},
): { title: string; text: string } {
  if (problem !== undefined) return { title: "This folder cannot be shown now", text: problem };
  if (at !== undefined && earlier !== undefined) {
    return {
      title: `These files were in ${earlier} then`,
      text: "To see or restore them, look back in All files.",
    };
  }
  if (at !== undefined) return { title: "There was nothing here then", text: "" };
  if (search !== "") {
    const text = name === "" ? "Searched in all folders." : `Searched in ${name}`;
    return { title: `No file has “${search}” in its name`, text };
  }
  if ("link" in document.body.dataset) return { title: "There are no photos or files here yet", text: "" };
  if (readable?.every((own) => !name.startsWith(own)) && name !== "") {
    return { title: "Your key does not open this folder", text: "" };
  }
  if (name === "" && emptied !== "") {
    return { title: `All files were deleted ${emptied}`, text: "" };
  }
  if (name === site) {
    const text = "Add a folder with an index.html, or run “ring sync site/”. Everybody can read what is here.";
    return { title: "Your site goes here", text };
  }
  const what = site === undefined ? "A picture, a folder, a whole website. " : "";
  const first = canDrop.matches ? "Drop your first files here" : "Add your first files";
  return {
    title: name === "" ? first : "This folder is empty",
    text: `${what}Each file is copied to all servers within moments.`,
  };
}
