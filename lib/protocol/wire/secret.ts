/**
 * The shared secret of a ring. All its servers and clients know it.
 *
 * The secret itself is sent only to invited machines (`invitation.ts`). On other connections each side proves that it
 * knows the secret, with an HMAC-SHA-256 (RFC 2104) of the values that the two sides have just sent.
 *
 * While a ring changes its secret there are two: both are accepted, and the first one is used for proofs.
 */
import { Buffer } from "node:buffer";
import { createHmac, hash, randomBytes, timingSafeEqual } from "node:crypto";

/** The fewest and the most characters of a secret. */
export const secretLengthMin = 16;
export const secretLengthMax = 1024;

/** How many random bytes a generated secret has. More would not make HMAC-SHA-256 stronger. */
const generatedBytes = 32;

/** The forms of a secret with at least 128 random bits: in base64 or hexadecimal digits. */
const randomText = /^(?:ring\.)?[\w+/-]{43}=?$|^[\da-f]{32,}$/i;

/** The name of a computer's key in the handshake and in its password. */
export function keyNameOfComputer(id: string): string {
  return `computer-${id}`;
}

/** The ID of the computer in the name of a key; `undefined` for other keys. */
export function computerIn(keyName = ""): string | undefined {
  return /^computer-([0-9a-f]{16})$/.exec(keyName)?.[1];
}

/** A text is not valid as a secret. The message continues a sentence that begins with "the secret". */
export class SecretError extends Error {
  override readonly name = "SecretError";
}

/** A secret. Its text is private, so that it cannot get into a log by mistake. */
export class Secret {
  readonly #text: string;
  /** The SHA-256 of the text. */
  readonly #hash: Uint8Array;
  readonly #others: readonly Secret[];
  /** The name of the key that this is the password of; absent for the secret of a ring, and for a computer. */
  readonly user: string | undefined;
  /** The ID of the computer that this is the password of. It has the owner's rights, and proves no membership. */
  readonly computer: string | undefined;

  /**
   * @param text Visible ASCII characters, as the secret is also sent in an HTTP header.
   * @param others Other secrets that are accepted as well.
   * @param user The name of the key that this is the password of (`lib/protocol/internal_files/access_key.ts`).
   * @throws {SecretError} if the text is too short or too long, or has other characters.
   */
  constructor(text: string, others: readonly Secret[] = [], user?: string) {
    if (text.length < secretLengthMin) {
      throw new SecretError(`has ${text.length} characters, and needs ${secretLengthMin}`);
    }
    if (text.length > secretLengthMax) {
      throw new SecretError(`has more than ${secretLengthMax} characters`);
    }
    if (!/^[\x21-\x7e]+$/.test(text)) {
      throw new SecretError("has spaces, line ends or characters that are not ASCII");
    }
    this.#text = text;
    this.#hash = hashOf(text);
    this.#others = others;
    this.computer = computerIn(/^key\.([\w-]+)\.[\w-]{43}$/.exec(text)?.[1]);
    this.user = this.computer === undefined ? user : undefined;
  }

  /**
   * Generates a secret: `ring.` and 43 letters, digits, `-` and `_`. The dot is there for rclone. Without the dot,
   * rclone would take the secret for a password in its own base64 format, and decode it.
   */
  static generate(): string {
    return `ring.${randomBytes(generatedBytes).toString("base64url")}`;
  }

  /** Whether a text looks like a secret that was generated, with or without `ring.` at its start. */
  static isGenerated(text: string): boolean {
    return /^(?:ring\.)?[\w-]{43}$/.test(text);
  }

  /**
   * Whether somebody could guess the secret, because a person may have made it up. Servers limit how often clients may
   * try such a secret. `ring secret` and a new ring generate one that is random, and so do `openssl rand -hex 32` and
   * `-base64 32`; the passwords of keys are as random as their rings' secrets.
   */
  get isGuessable(): boolean {
    return this.user === undefined && this.all.some((secret) => !randomText.test(secret.#text));
  }

  /**
   * Proves knowledge of the secret: returns an HMAC of the purpose and the facts, in hexadecimal digits.
   *
   * @param purpose Prevents reuse of a proof for another purpose.
   */
  prove(purpose: string, facts: readonly string[]): string {
    return Buffer.from(this.derive(purpose, facts)).toString("hex");
  }

  /** Derives a key for one purpose: 32 bytes, from which the secret cannot be computed. */
  derive(purpose: string, facts: readonly string[]): Uint8Array {
    // JSON separates the facts. Otherwise `["ab", "c"]` and `["a", "bc"]` would have the same HMAC.
    return hmacOf(this.#text, JSON.stringify([purpose, ...facts]));
  }

  /** Whether a proof is valid for these facts. The comparison takes constant time. */
  verifies(proof: string, purpose: string, facts: readonly string[]): boolean {
    return this.proverOf(proof, purpose, facts) !== undefined;
  }

  /** The accepted secret with which a proof of these facts was made; `undefined` if the proof is not valid. */
  proverOf(proof: string, purpose: string, facts: readonly string[]): Secret | undefined {
    return this.all.filter((secret) => isSame(proof, secret.prove(purpose, facts))).at(0);
  }

  /** Whether a text is one of the accepted secrets. The comparison takes constant time. */
  is(text: string): boolean {
    const given = hashOf(text);
    return this.all.filter((secret) => timingSafeEqual(given, secret.#hash)).length > 0;
  }

  /** All accepted secrets, this one first. */
  get all(): readonly Secret[] {
    return [this, ...this.#others];
  }

  /** Derives another secret from each accepted one. `user` is the name of the key whose password that is. */
  map(derive: (one: Secret) => string, user?: string): Secret {
    return new Secret(derive(this), this.#others.map((other) => new Secret(derive(other))), user);
  }

  /** The accepted secrets in groups that one handshake can try: that names at most one computer. */
  get byComputer(): readonly Secret[] {
    if (this.#others.every(({ computer }) => computer === this.computer)) return [this];
    const groups = [...new Set(this.all.map(({ computer }) => computer))].map((id) =>
      this.all.filter(({ computer }) => computer === id)
    );
    return groups.map(([first = this, ...others]) => new Secret(first.#text, others, first.user));
  }

  /** The text of the secret. Pass it on only to those who may know the secret. */
  reveal(): string {
    return this.#text;
  }
}

/** Compares two texts in constant time. Compares their hashes, as `timingSafeEqual` needs inputs of the same length. */
function isSame(one: string, other: string): boolean {
  return timingSafeEqual(hashOf(one), hashOf(other));
}

function hashOf(text: string): Uint8Array {
  // `hash` takes a third of the time if it returns a text.
  return Buffer.from(hash("sha256", text, "hex"), "hex");
}

function hmacOf(key: string, text: string): Uint8Array {
  return createHmac("sha256", key).update(text).digest();
}
