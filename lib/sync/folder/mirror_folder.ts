/** The folder that a mirror keeps for itself in a mirrored folder. Other commands recognize a mirror by it. */

/** The folder for the state, and for files that are being downloaded or were just replaced. */
export const mirrorFolder = ".ring";

/** The folder with copies of the files that the mirror has replaced or deleted, and how many days a copy stays. */
export const asideFolder = `${mirrorFolder}/replaced`;
export const asideDays = 30;
