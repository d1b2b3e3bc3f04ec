/** Phrases that make comments and messages hard to read, and what to write instead. */

interface Phrase {
  readonly pattern: RegExp;
  readonly instead: string;
}

/** Refused in comments and in strings. */
const phrases: readonly Phrase[] = [
  { pattern: /\b(whoever|whomever|whosoever)\b/i, instead: "name the client, server or user" },
  { pattern: /\banew\b/i, instead: '"again"' },
  { pattern: /\bin vain\b/i, instead: '"without success"' },
  { pattern: /\bof before\b/i, instead: '"older" or "earlier"' },
  { pattern: /\bas good as\b/i, instead: '"almost" or "ignored"' },
  { pattern: /\bat the (most|least)\b/i, instead: '"at most" or "at least"' },
];

/** Refused at the beginning of a sentence in a comment, which says with a noun or a verb what something is or does. */
const beginnings: readonly Phrase[] = [
  { pattern: /^(who|whom|whose|what)\b(?!.*\?)/i, instead: "begin with a noun or a verb" },
  { pattern: /^(after how|since when|from when|until when)\b/i, instead: "begin with a noun" },
  { pattern: /^has (a|an|the|all|each|every|some|what|this|that)\b/i, instead: "begin with a verb" },
];

/** Says what is wrong with a comment or the text of a string, or returns `undefined`. */
export function findHardPhrase(text: string, { isComment }: { isComment: boolean }): string | undefined {
  const plain = text.replaceAll(/\s*\n\s*\*?\s*/g, " ").replace(/^[*\s]+/, "");
  const sentences = isComment ? plain.split(/(?<=[.:;]\)?) +(?=[A-Z])/) : [];
  const parts = [...sentences.map((text) => ({ text, refused: beginnings })), { text: plain, refused: phrases }];
  for (const { text, refused } of parts) {
    for (const { pattern, instead } of refused) {
      const found = pattern.exec(text);
      if (found !== null) return `"${found[0]}" is hard to read: ${instead}`;
    }
  }
  return undefined;
}
