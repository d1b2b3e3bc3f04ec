/** Finds the names whose certificates need the owner's attention. */
import { errorLengthMax } from "../../protocol/field.ts";
import type { CertificateProblem } from "../../protocol/requests.ts";

/**
 * A certificate should be renewed this long before its end, in milliseconds. If it is valid for a short time only, it
 * should be renewed before the last quarter of this time.
 */
const endingMs = 10 * 86_400_000;
const endingLife = 1 / 4;

/** The state of one host name. */
export interface NameState {
  readonly name: string;
  /** In milliseconds since 1970. */
  readonly certificate: { readonly validFrom: number; readonly validTo: number } | undefined;
  /** Whether the authority has refused this name since its last certificate, or a change of the authority fails. */
  readonly isFailing?: boolean;
  /** Why its last order has failed. */
  readonly reason?: string | undefined;
  /** The kind of that reason, unless the authority did not find the ring. */
  readonly cause?: CertificateProblem["cause"] | undefined;
}

/** One problem for the names without a certificate, and then one for each date of expiry, the earliest first. */
export function findCertificateProblems(states: readonly NameState[], now: number): readonly CertificateProblem[] {
  const troubled = states.filter(({ certificate, isFailing }) => {
    if (certificate === undefined || isFailing) return true;
    const { validFrom, validTo } = certificate;
    return validTo - now < Math.min(endingMs, (validTo - validFrom) * endingLife);
  });
  const groups = [...Map.groupBy(troubled, ({ certificate }) => certificate?.validTo)];
  return groups.sort(([a = 0], [b = 0]) => a - b).map(([until, group]) => {
    const failure = [...new Set(group.flatMap(({ reason }) => reason ?? []))].join("; ").slice(0, errorLengthMax);
    const hosts = group.map(({ name }) => name).join(", ");
    const [cause, ...otherCauses] = new Set(group.flatMap(({ reason, cause }) => reason === undefined ? [] : [cause]));
    return {
      hosts,
      ...(until !== undefined && { until }),
      ...(failure !== "" && { failure }),
      ...(cause !== undefined && !otherCauses.includes(undefined) && { cause }),
    };
  });
}
