/** The rights of a key, for the floors below `access/key.ts`, which implements and explains them. */
import type { Stamp } from "../ring/stamp.ts";

/** The facts about a key that decide what a verdict or an undo may contain. */
export interface KeyRights {
  readonly name: string;
  readonly isLink: boolean;
  mayRead(name: string): boolean;
  mayWrite(name: string): boolean;
  pastFrom(name: string): Stamp;
  refuse(what: string): { readonly detail: string };
}
