/** Checks the arguments of the library's functions: programs in JavaScript have no compiler that does. */
import { longAddress } from "../protocol/wire/invitation.ts";
import type { ConnectOptions } from "./library.d.ts";

/** The longest time that a timer can wait, in milliseconds. */
const timerMsMax = 2 ** 31 - 1;

/** @throws {TypeError} unless `value` is a string. `name` is that of the argument. */
export function checkText(value: unknown, name: string): void {
  if (typeof value !== "string") throw mismatch(value, `${name} must be a string`);
}

/** @throws {TypeError} unless `content` is a string or bytes. */
export function checkContent(content: unknown): void {
  if (typeof content === "string" || content instanceof Uint8Array) return;
  throw mismatch(content, "content must be a string or a Uint8Array");
}

/** @throws {TypeError} unless these are the options of `connect`. */
export function checkOptions(options: ConnectOptions): void {
  if (typeof options !== "object" || options === null || Array.isArray(options) || options instanceof URL) {
    throw mismatch(options, 'options must be an object such as { address: "10.0.0.1", secret }');
  }
  const { invitation, address, secret, timeoutMs, ...others } = options;
  const [other] = Object.keys(others);
  const namesRing = (address ?? invitation) !== undefined;
  // A mistyped `address` would choose the ring that the user has joined.
  if (other !== undefined && !namesRing) {
    throw new TypeError(`${other} is no option: connect takes invitation, address, secret and timeoutMs`);
  }
  if (invitation !== undefined) checkText(invitation, "invitation");
  if (secret !== undefined) checkText(secret, "secret");
  if (secret !== undefined && !namesRing) throw new TypeError("secret needs an address");
  // An environment variable has a number as text.
  const ms = typeof timeoutMs === "string" ? Number(timeoutMs) : timeoutMs;
  if (ms !== undefined && !(typeof ms === "number" && ms > 0 && ms <= timerMsMax)) {
    throw mismatch(timeoutMs, `timeoutMs must be a number from 1 to ${timerMsMax}`);
  }
  if (address === undefined) return;
  const places = [address].flat();
  if (places.length === 0) throw new TypeError("address must name at least one server");
  for (const place of places) {
    checkText(place, "address");
    if (longAddress(place) === undefined) {
      throw new TypeError('address must be a host or "host:port", such as "10.0.0.1:4043"');
    }
  }
}

/** The message has only the type of a string or an object: the value may be a secret. */
function mismatch(value: unknown, rule: string): TypeError {
  const isShown = value === undefined || value === null || typeof value === "number";
  const type = Array.isArray(value) ? "an array" : typeof value === "object" ? "an object" : `a ${typeof value}`;
  return new TypeError(`${rule}, not ${isShown ? value : type}`);
}
