/** The name by which people know a server, such as `attic`. It identifies nothing: two servers may have the same. */

export const serverNameLengthMax = 32;

/** The names that are valid, as the end of a sentence. */
export const serverNameRule = "up to 32 letters, digits, spaces, - and _, with at least one letter";

/** Whether a text is valid as the name of a server. A name has a letter, so that it looks like no address or port. */
export function isServerName(text: string): boolean {
  return /^(?=.*\p{L})(?! )[\p{L}\p{M}\p{N} _'’-]{1,32}(?<! )$/u.test(text);
}
