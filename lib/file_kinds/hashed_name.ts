/**
 * Hashed names: tells whether a build tool has put a hash of the content into the name of a file, as in
 * `app.3f9a2c1b.js` or `index-BcD3_x9Z.css`. Some hashes look like words, as in `theme-DarkMode.css`, so there is a
 * strict and a generous test:
 *
 * - {@linkcode isHashedName} rejects a name that a person may have chosen. For example, a backup does not count a file
 *   with a hashed name as lost, because each build replaces it.
 * - {@linkcode isGeneratedAsset} accepts a name that a tool may have chosen. It decides which files are still sent
 *   after a deploy has deleted them (`lib/web/files/deleted_assets.ts`).
 */

/** The endings of scripts and styles, and of the files that they load. Documents keep their names. */
const assetEnding =
  /(?:\.(?:bundle|chunk|lean|min))?\.(?:m?js|css|wasm|woff2?|ttf|otf|avif|gif|ico|jpe?g|png|svg|webp|mp3|mp4|webm)(?:\.map)?$/;

/** Scripts, styles and fonts. People give them shorter names than pictures. */
const codeEnding = /\.(?:m?js|css|wasm|woff2?)(?:\.map)?$/;

/** The chunks of esbuild, and so of Angular. */
const esbuildName = /(?:^|\/)chunk-([A-Z2-7]{8})$/;

/**
 * The hashes in the folders that only Astro, Next.js, Nuxt and SvelteKit have: the whole name, or its last part. After
 * that, Astro adds a hash of the size of a picture, and Next.js marks of a font. A project can switch the hashes off.
 */
const frameworkHash =
  /(?:^|\/)(?:_astro|_next\/static|_nuxt|_app\/immutable)\/(?:.*[./])?(?:([\w-]{8})(?:_[\dA-Za-z]+)?|([\da-f]{16})(?:-s)?(?:\.p)?)$/;

/**
 * Hexadecimal hashes, in the lengths that Django, Hugo, Parcel, Rails, Rollup and webpack use. After a hyphen, 12 or
 * 32 digits may be a UUID, or its end.
 */
const hexHash =
  /(?:[-.]([\da-f]{8}|[\da-f]{16}|[\da-f]{20}|[\da-f]{40}|[\da-f]{64})|\.([\da-f]{12}|[\da-f]{32}|[\da-f]{96}|[\da-f]{128})|_hu_?([\da-f]{16,32})(?:_\w+)?)$/;

/** Short hashes. Only scripts have them: six digits may also be a color. */
const shortHash = /\.([\da-f]{6,7})\.js$/;

/** The hashes of Rollup and Vite (Base64) and esbuild (Base32), and those of Eleventy's pictures, before the width. */
const base64Hash = /(?:[-.]([\w-]{8})|(?:^|\/)([\dA-Za-z]{10})-\d{2,4})$/;

/** Whether the name of a file has a hash of its content. */
export function isHashedName(name: string): boolean {
  const ending = assetEnding.exec(name);
  if (ending === null) return false;
  const stem = name.slice(0, ending.index);
  const isCode = codeEnding.test(name);
  const [, chunk] = esbuildName.exec(stem) ?? [];
  if (chunk !== undefined) return /\d/.test(chunk) || !isWords(chunk);
  const hex = (hexHash.exec(stem) ?? shortHash.exec(name))?.slice(1).find(Boolean);
  if (hex !== undefined) return isRandomHex(hex, isCode);
  const [, certain, long] = frameworkHash.exec(stem) ?? [];
  if (long !== undefined) return isRandomHex(long, isCode);
  if (certain !== undefined) return !isWords(certain);
  const hash = base64Hash.exec(stem)?.slice(1).find(Boolean);
  // People seldom put files with such names into Vite's folder `assets`, except for pictures.
  const isVite = isCode && /(?:^|\/)assets\//.test(name);
  return hash !== undefined && (isVite ? !isWords(hash) : isRandomBase64(hash));
}

/** A script or a style in Vite's folder, with anything in the place of the hash that is not only lower case. */
const viteChunk = /(?:^|\/)assets\/.*[-.](?![a-z_-]{8})[\w-]{8}\.(?:js|css)(?:\.map)?$/;

/**
 * Whether a file is probably a script, a style or a font that each build replaces. It also accepts the hashes that look
 * like words, so it may only decide about warnings.
 */
export function isBuildChunk(name: string): boolean {
  return codeEnding.test(name) && (isHashedName(name) || viteChunk.test(name));
}

/** Scripts, styles, fonts and WebAssembly, also precompressed. Pages do not load source maps. */
const loadedEnding = /\.(?:[cm]?js|css|wasm|woff2?|ttf|otf|eot)(?:\.br|\.gz)?$/;

/** The folders in which Astro, Next.js, Nuxt, SvelteKit and Blazor choose every name. */
const generatedFolder = /(?:^|\/)(?:_astro|_next\/static|_nuxt|_app\/immutable|_framework)\//;

/** Four consonants in a row, which few words have. */
const consonants = /[bcdfghjklmnpqrstvwxz]{4}/i;

/** Whether a file is a script, a style, a font or WebAssembly, and a build tool may have chosen its name. */
export function isGeneratedAsset(name: string): boolean {
  const ending = loadedEnding.exec(name);
  if (ending === null) return false;
  if (generatedFolder.test(name) || isHashedName(name)) return true;
  const folders = name.slice(0, ending.index).split("/");
  const stem = folders.pop() ?? "";
  // A folder for each build, or a chunk with only a number.
  if (folders.some((folder) => /^[\da-f]{7,}$/.test(folder) && isRandomHex(folder, true))) return true;
  if (/^\d+(?:\.|$)/.test(stem)) return true;
  // The eight characters of Vite and Angular. Where these tools put their chunks, even a word in lower case counts.
  const [, last = ""] = /[-.]([\w-]{8})(?:\.(?:bundle|chunk|entry|lean|min))?$/.exec(stem) ?? [];
  if (last !== "" && /(?:^|\/)(?:assets\/[^/]*$|chunk-)/.test(name)) return true;
  if (/[A-Z\d]|^[-_]|[-_]$/.test(last) || consonants.test(last)) return true;
  return stem.split(/[-._~]/).some(mayBeHash) || stem.split(".").some(mayBeBase64);
}

/** Whether a part of a name is hexadecimal, has a digit inside, or is hard to pronounce. */
function mayBeHash(part: string): boolean {
  return /^[\da-f]{5,}$/i.test(part) || (part.length >= 6 && /\d[a-z]/i.test(part)) ||
    (/^[\da-z]{8,}$/.test(part) && consonants.test(part));
}

/** Whether a text has capitals inside, and does not consist of words and a last number, as `apiKeys2` does. */
function mayBeBase64(text: string): boolean {
  if (text.length < 6 || !/.[A-Z]/.test(text)) return false;
  const pieces = text.replace(/\d+$/, "").match(tokenPattern) ?? [];
  return pieces.some((piece) => piece.length < 2 || !/[aeiouy]/i.test(piece) || consonants.test(piece));
}

/**
 * Whether a text has letters and digits, and is no date such as `2dec2024`. Only in the names of scripts and the like,
 * they need not alternate: `a1234567` may be the number of a picture.
 */
function isRandomHex(hash: string, isCode: boolean): boolean {
  const pattern = isCode ? /\d[a-f]|[a-f]\d/ : /\d[a-f]+\d|[a-f]\d+[a-f]/;
  return pattern.test(hash) && !/dec|feb/.test(hash.slice(0, 9));
}

/** The beginning of a syllable, up to the vowel: "Da" of "Dark", or "Stree" of "Street". */
const syllable =
  /^(?:[b-df-hj-np-tv-z]|[bcdfgkpt]r|[bcfgkps]l|[cgpstw]h|s[ckmnptw]|[dt]w|[gk]n|qu|sch|scr|shr|spl|spr|str|thr)?[aeiouy]/i;

/** Words, groups of capitals, and numbers. */
const tokenPattern = /[A-Z]?[a-z]+|[A-Z]+(?![a-z])|\d+/g;

function isWord(piece: string): boolean {
  return piece.length >= 3 && syllable.test(piece);
}

/**
 * Whether capitals and digits are at random places, unlike in `DarkMode`, `iPhone15` and `IMG_2345`, and nothing looks
 * like a word. That is so for two of three random hashes.
 */
function isRandomBase64(hash: string): boolean {
  if (/\d{3}|\dx\d\d|\d\dx\d/.test(hash)) return false;
  const parts = hash.split(/[-_]/).map((part) => part.match(tokenPattern) ?? []);
  return parts.some((pieces) => pieces.length >= 3) && !parts.flat().some(isWord);
}

/**
 * Whether a text has no capitals after its first character, or consists of words, and a number at its end, but for
 * two characters. That is so for one of twenty random hashes.
 */
function isWords(hash: string): boolean {
  const pieces = hash.match(tokenPattern) ?? [];
  const numbers = pieces.filter((piece) => /\d/.test(piece)).length;
  if (!/.[A-Z]/.test(hash) && numbers < 3) return true;
  const known = pieces.filter((piece, index) =>
    index === pieces.length - 1 && /^\d+$/.test(piece) ||
    // People write a word either in capitals or not.
    isWord(piece) && !consonants.test(piece) && !(/^[A-Z]{5,}$/.test(piece) && /[a-z]/.test(hash))
  );
  return known.join("").length >= hash.length - 2;
}
