/** The features that Safari has got after version 16.4, the oldest in which the page works. The data are MDN's. */
import data from "@mdn/browser-compat-data" with { type: "json" };

export const oldestSafari = 16.4;

/** A feature in the data, with the features that are its parts. */
type Feature = { readonly __compat?: { readonly support: { readonly safari_ios?: unknown } } };

/** The first version that has a feature; `NaN` if none has it, which the walk in WebKit notices. */
function versionOf({ __compat }: Feature): number {
  const entries = [__compat?.support.safari_ios ?? []].flat() as Record<string, unknown>[];
  const first = entries.findLast(({ flags, prefix, alternative_name }) => !(flags || prefix || alternative_name));
  return parseFloat(`${first?.version_added}`.replace("≤", ""));
}

function partsOf(feature: unknown): [string, Feature][] {
  return Object.entries(feature ?? {}).filter(([name]) => name !== "__compat");
}

function laterIn(group: unknown): string[] {
  return partsOf(group).filter(([, feature]) => versionOf(feature) > oldestSafari).map(([name]) => name);
}

const owners = [...partsOf(data.javascript.builtins), ...partsOf(data.api)]
  .filter(([, feature]) => versionOf(feature) <= oldestSafari);
const members = owners.flatMap(([owner, feature]) =>
  partsOf(feature).map(([name, part]) => ({
    owner,
    name: name.replace(/_static$/, ""),
    isMarkedStatic: name.endsWith("_static"),
    version: versionOf(part),
  }))
);

export const laterClasses = [data.javascript.builtins, data.api].flatMap(laterIn);
export const laterMembers = members.filter(({ version }) => version > oldestSafari);

/** The names of the methods that some class has in the oldest version. */
export const olderNames = new Set(members.filter(({ version }) => version <= oldestSafari).map(({ name }) => name));

export const laterStyles = {
  properties: laterIn(data.css.properties),
  selectors: laterIn(data.css.selectors),
  functions: [data.css.types, data.css.types?.color].flatMap(laterIn),
};
