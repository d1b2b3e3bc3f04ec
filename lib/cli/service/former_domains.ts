/** The former domains that `ring service --install --domain` does not name. To drop one takes its site down. */
import { isIP } from "node:net";
import { printable } from "../../protocol/records/name.ts";
import { askLine } from "../../runtime/question.ts";
import { LocalError } from "../../sync/local_error.ts";
import { domainNameIn } from "../server/server_flags.ts";

/** The values of `--domain` to install, and a warning if the user has not chosen them. */
export interface ChosenDomains {
  readonly domains: readonly string[];
  readonly warning?: string;
}

/**
 * Compares the given values of `--domain` with the former ones. Only a clear no at a terminal drops a missing name.
 * A new IP address replaces a missing one of its family without a question.
 *
 * @throws {LocalError} after Ctrl-C or Ctrl-D.
 */
export function chooseDomains(
  given: readonly string[],
  { former, canAsk }: { readonly former: readonly string[]; readonly canAsk: boolean },
): ChosenDomains {
  const [givenNames, formerNames] = [given.map(domainNameIn), former.map(domainNameIn)];
  // The former order stays, as the ring's page is at the first name. But the machine may have lost an IP address.
  const isDoubtful = (text: string) => isIP(domainNameIn(text)) !== 0 && !givenNames.includes(domainNameIn(text));
  const texts = [...former.filter((text) => !isDoubtful(text)), ...given, ...former.filter(isDoubtful)];
  const all = new Map(texts.map((text) => [domainNameIn(text), text]));
  const dropped = [...all.keys()].filter((name) => !givenNames.includes(name));
  if (dropped.length === 0) return { domains: given };
  const newFamilies = givenNames.filter((name) => !formerNames.includes(name)).map((name) => isIP(name));
  const replaced = dropped.filter((name) => isIP(name) !== 0 && newFamilies.includes(isIP(name)));
  for (const name of replaced) all.delete(name);
  const missing = dropped.filter((name) => all.has(name));
  // A flag such as `--tls-cert` excludes all domains.
  if (given.length === 0 || missing.length === 0) return { domains: given, warning: lossOf(dropped) };
  if (!canAsk) {
    const warning = `The service keeps --domain ${missing.join(" ")}. To drop a name, repeat this command at a ` +
      "terminal, or edit RING_DOMAIN in /etc/ring.env and restart the service";
    return { domains: [...all.values()], warning };
  }
  for (const name of missing) {
    const answer = askLine(`This server also serves ${printable(name)}. Keep that domain? [Y/n]`);
    if (answer === null) throw new LocalError("Nothing was installed, as there was no answer");
    if (/^no?$/i.test(answer.trim())) all.delete(name);
  }
  return {
    domains: all.size === given.length ? given : [...all.values()],
    ...replaced.length > 0 && { warning: lossOf(replaced) },
  };
}

function lossOf(names: readonly string[]): string {
  return `The service no longer has --domain ${names.join(" ")}`;
}
