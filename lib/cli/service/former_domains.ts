/** The domains that `ring service --install` would drop: its `--domain` replaces the whole list. */
import { printable } from "../../protocol/records/name.ts";
import { askLine } from "../../runtime/question.ts";
import { LocalError } from "../../sync/local_error.ts";
import { shellWord } from "../../sync/words.ts";
import { domainNameIn } from "../server/server_flags.ts";

/** The values of `--domain` to install, and a warning if they lack a name without the user's consent. */
export interface ChosenDomains {
  readonly domains: readonly string[];
  readonly warning?: string;
}

/**
 * Compares the given values of `--domain` with the former ones. Asks about each missing name; only a clear no drops it.
 *
 * @throws {LocalError} after Ctrl-C or Ctrl-D.
 */
export function chooseDomains(
  given: readonly string[],
  { former, canAsk }: { readonly former: readonly string[]; readonly canAsk: boolean },
): ChosenDomains {
  // The former order stays, as the ring's page is at the first name.
  const all = new Map([...former, ...given].map((text) => [domainNameIn(text), text]));
  const missing = [...all].filter(([, text]) => !given.includes(text)).map(([name]) => name);
  if (missing.length === 0) return { domains: given };
  const loss = `The service no longer has --domain ${missing.join(" ")}`;
  // A flag such as `--tls-cert` excludes all domains.
  if (given.length === 0) return { domains: given, warning: loss };
  if (!canAsk) {
    const flags = [...all.values()].map((text) => `--domain ${shellWord(text)}`).join(" ");
    return { domains: given, warning: `${loss}. To serve all names, type: sudo ring service --install ${flags}` };
  }
  for (const name of missing) {
    const answer = askLine(`This server also serves ${printable(name)}. Keep that domain? [Y/n]`);
    if (answer === null) throw new LocalError("Nothing was installed, as there was no answer");
    if (/^no?$/i.test(answer.trim())) all.delete(name);
  }
  return { domains: all.size === given.length ? given : [...all.values()] };
}
