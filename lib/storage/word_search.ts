/**
 * The search by words. A name matches if its path has every word of the query.
 *
 * A word may be any substring of the path, as Chinese has no spaces. It may span separators only from the start of a
 * word: "email" finds `e-mail`, but "2012" does not find `2020-12`. A date such as "2025-02-20" is one word, as its
 * parts would find the whole year. A `#` or a dot before a word has to be in the name, too: ".doc" does not find
 * `Documents`.
 *
 * Each word becomes a regular expression with all forms of its letters. That is several times as fast as removing the
 * case and the accents from every name.
 */

/** A search uses this many words of a query, and this many letters of each word. */
const wordsMax = 16;
const wordLettersMax = 32;

/** Letters that Unicode does not split into a plain letter and an accent. */
const plainLetters: Readonly<Record<string, string>> = { Ø: "O", Æ: "AE", Œ: "OE", Ł: "L", Đ: "D", Ð: "D", Þ: "TH" };

/** Accents, Hebrew and Arabic vowel points, and invisible characters. Other marks, as in Thai, are parts of letters. */
const accents = "\u0300-\u036f\u05b0-\u05c2\u064b-\u065f\xad\u200b-\u200f\ufe0f";

/** Spaces and punctuation. All characters with a meaning in a regular expression are among them. */
const separators = "\\s!-/:-@[-`{-~¡«´·»¿ʼ‐-‧、。〈-〟・！-／＿";

/** A separator within a date or another number. */
const numberGap = /(?<=\d)[-./_](?=\d)/;

/** The same without the dot: "1.2" does not find `12`. Only a word with a year is taken for a date. */
const undatedGap = /(?<=\d)[-/_](?=\d)/;
const year = /\d{4}/;

/** A word of a query, such as `tax`, `.pdf`, `#3` or `c#`. A dot at its end is punctuation, as in "Dr. Smith". */
const queryWord = new RegExp(`[.#]?(?:[^${separators}]|${numberGap.source})+(?:#(?![^${separators}]))?|#`, "g");

/** Returns the names that match, in their order. It takes them as the lines of one text, which is much faster. */
export type NameFilter = (lines: string) => string[];

/** The characters that {@linkcode fold} changes. */
interface Alphabet {
  /** The other forms of each folded letter: `aàÀ…` for `A`. */
  readonly forms: ReadonlyMap<string, string>;
  /** Replaces the characters that stand for several letters, such as ß. */
  readonly expand: (text: string) => string;
}

/** Made at the first search. */
let alphabet: Alphabet | undefined;

/**
 * The filter for a query. A query without any word, such as `+`, has to be a substring of the name.
 *
 * @param prefix of all names. If its folder has every word, one of them has to be below that folder, too
 */
export function filterByWords(query: string, prefix = ""): NameFilter {
  const folders = prefix.split("/").slice(0, -1);
  const below = (name: string) => name.split("/").slice(folders.length).join("/");
  const words = fold(query).match(queryWord);
  if (words === null) return (lines) => lines.split("\n").filter((name) => below(name).includes(query.trim()));
  const { forms, expand } = alphabet ??= makeAlphabet();
  // The longest word comes first, as it probably excludes the most names.
  const patterns = words.sort((a, b) => b.length - a.length).slice(0, wordsMax).map((word) => patternOf(word, forms));
  const matches = (text = "") => patterns.every((pattern) => pattern.test(text));
  const matchesBelow = (name: string) => patterns.some((pattern) => pattern.test(below(name)));
  const isWanted = matches(expand(folders.join("/"))) ? matchesBelow : matches;
  return (lines) => {
    const expanded = expand(lines);
    if (!matches(expanded)) return [];
    const isFound = expanded.split("\n").map(isWanted);
    return lines.split("\n").filter((_, index) => isFound[index]);
  };
}

function patternOf(word: string, forms: Alphabet["forms"]): RegExp {
  const anyFormOf = (letter: string) => {
    const split = letter.normalize("NFD");
    return `(?:${letter.replace(".", "\\.")}|[${forms.get(letter) ?? ""}]${split === letter ? "" : `|${split}`})`;
  };
  // A gap beside a dot or a `#` could match that sign, too, and backtracking would take exponential time.
  const isSign = (letter = ".") => letter === "." || letter === "#";
  const join = (letters: readonly string[], gap: string) =>
    letters.map((letter, at) => (isSign(letter) || isSign(letters[at - 1]) ? "" : gap) + anyFormOf(letter)).join("");
  let left = wordLettersMax;
  const parts = word.split(year.test(word) ? numberGap : undatedGap).map((part) => [...part].filter(() => left-- > 0))
    .filter((letters) => letters.length > 0);
  const within = parts.map((letters) => join(letters, `[${accents}]*`)).join(`[${separators}]*`);
  const spanning = `(?<![^${separators}])${join(parts.flat(), `[${separators}${accents}]*`)}`;
  return new RegExp(`${within}|${spanning}`);
}

/** Removes case and accents. Upper case turns ß into SS, and both i and ı into I. */
function fold(text: string): string {
  return text.normalize("NFKD").replace(new RegExp(`[${accents}]`, "g"), "").toLowerCase().toUpperCase()
    .replace(/[Æ-Œ]/g, (letter) => plainLetters[letter] ?? letter).normalize();
}

function makeAlphabet(): Alphabet {
  const characters: string[] = [];
  // Skips Chinese and Korean, which have neither case nor accents.
  for (let code = 0x61; code < 0xffff; code = code === 0x33ff ? 0xf900 : code + 1) {
    characters.push(String.fromCharCode(code));
  }
  const [forms, long] = [new Map<string, string>(), new Map<string, string>()];
  fold(characters.join("\n")).split("\n").forEach((folded, index) => {
    const character = characters[index] ?? "";
    if (folded.length > 1) long.set(character, folded);
    else if (folded !== character) forms.set(folded, (forms.get(folded) ?? "") + character);
  });
  const pattern = new RegExp(`[${[...long.keys()].join("")}]`, "g");
  return { forms, expand: (text) => text.replace(pattern, (character) => long.get(character) ?? "") };
}
