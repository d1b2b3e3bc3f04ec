/** Expands patterns such as `photos/*.jpg`, as the shells of Unix do. cmd and PowerShell leave that to the program. */

/** Lists the names in a folder; none if it cannot be read. */
type ListNames = (folder: string) => readonly string[];

/**
 * The paths that a path with slashes stands for, in alphabetical order; none if its pattern matches nothing.
 *
 * `*` stands for any text within a name, and `?` for one character. Neither matches the dot at the beginning of a
 * hidden name. Case is ignored. No name on Windows has these characters, so they need no escape.
 */
export function expandPattern(path: string, listNames: ListNames): readonly string[] {
  // `//?/C:/` begins a long path.
  const [, start = "", rest] = /^((?:\/\/\?\/)?(?:[^*?]*[/:])?)(.*)$/s.exec(path) ?? [];
  if (rest === undefined || !/[*?]/.test(rest)) return [path];
  let paths: readonly string[] = [start];
  for (const [index, part] of rest.split("/").entries()) {
    paths = paths.flatMap((path) => {
      const folder = index === 0 ? path : `${path}/`;
      const names = listNames(`${folder}.`);
      // A slash at the end chooses folders.
      if (["", ".", ".."].includes(part)) return names.length > 0 ? [folder + part] : [];
      return names.filter((name) => matches(part, name)).sort().map((name) => folder + name);
    });
  }
  return paths;
}

/** Whether a name matches one part of a pattern. A regular expression could take exponential time. */
function matches(pattern: string, name: string): boolean {
  if (name.startsWith(".") && !pattern.startsWith(".")) return false;
  const letters = [...name.toLowerCase()];
  /** For each number of letters: whether the pattern so far matches these first letters. */
  let matched = [true, ...letters.map(() => false)];
  for (const symbol of pattern.toLowerCase()) {
    const shortest = matched.indexOf(true);
    if (shortest === -1) return false;
    matched = matched.map((_, count, before) =>
      symbol === "*"
        ? count >= shortest
        : before[count - 1] === true && (symbol === "?" || symbol === letters[count - 1])
    );
  }
  return matched.at(-1) === true;
}
