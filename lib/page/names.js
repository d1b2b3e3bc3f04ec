/** Names of files and folders. The name of a folder ends with a slash. */

/**
 * The folder that a file or a folder is in: empty, or with a slash at its end.
 *
 * @param {string} name
 */
export function parentOf(name) {
  return name.slice(0, name.lastIndexOf("/", name.length - 2) + 1);
}

/**
 * The last part of a name: a file or a folder without the folder that it is in.
 *
 * @param {string} name
 */
export function lastPart(name) {
  return name.slice(parentOf(name).length);
}

/**
 * Whether one of these files and folders is in one of the other folders, or contains one.
 *
 * @param {readonly string[]} names
 * @param {readonly string[]} folders
 */
export function overlap(names, folders) {
  return names.some((name) =>
    folders.some((folder) => name.startsWith(folder) || (name.endsWith("/") && folder.startsWith(name)))
  );
}

/**
 * A name as the path of a URL.
 *
 * @param {string} name
 */
export function encodeName(name) {
  return name.split("/").map(encodeURIComponent).join("/");
}
