/** Reduces the result of a command to the facts on which a script can rely. */

/** The facts of one command: `code`, `stdout`, paths in its JSON such as `.files[].name`, and `stored`. */
export type Facts = Readonly<Record<string, string>>;

/** Fields with sentences, and those whose presence depends on the moment. */
const ignored = /\.(notes|problems)\b/;

/** Fields whose value differs from run to run, or from release to release: only their type counts. */
const varying =
  /(\.(id|stamp|time|at|until|since|made|modified|version|password|invitation|error|message|copies|servers|undo)|At|Ms|commands\[\]\.names\[\])$/;

/** Parts of texts that differ from run to run: dates, tickets, hashes of previews, and IDs. */
const token = /\d{4}-\d\d-\d\d[T_ ][\d:.Z-]+|(?<=ticket=).*|\b[0-9a-f]{12,}\b|\b\d[0-9a-z]{9}\b/g;

/**
 * The facts of a JSON value. The items of a list are sorted, as files are sent in parallel. With `isShape`, only the types
 * of the fields count.
 */
export function factsOfJson(json: unknown, { isShape = false } = {}): Facts {
  const leaves = leavesOf(json, "").filter(([path]) => !ignored.test(path));
  return Object.fromEntries(
    Map.groupBy(leaves, ([path]) => path).entries().map(([path, group]) => {
      const values = group.map(([, value]) => value);
      const texts = isShape || varying.test(path)
        ? [...new Set(values.map((value) => `<${typeof value}>`))]
        : values.map((value) => textOf(value, path));
      return [path, texts.sort().join(", ")];
    }),
  );
}

function textOf(value: unknown, path: string): string {
  if (typeof value !== "string") return String(value);
  return `'${path.endsWith(".sha256") ? value.slice(0, 8) : value.replaceAll(token, "…")}'`;
}

function leavesOf(value: unknown, path: string): (readonly [path: string, value: unknown])[] {
  if (typeof value !== "object" || value === null) return [[path, value]];
  if (!Array.isArray(value)) return Object.entries(value).flatMap(([key, item]) => leavesOf(item, `${path}.${key}`));
  return [[`${path}.length`, value.length], ...value.flatMap((item) => leavesOf(item, `${path}[]`))];
}

/** A line for each expected fact that is missing or different. New facts are allowed. */
export function compareFacts(expected: Partial<Facts>, found: Facts): string[] {
  return Object.entries(expected).filter(([name, value]) => found[name] !== value)
    .map(([name, value]) => `${name} should be ${value}, and is ${found[name] ?? "missing"}`);
}
