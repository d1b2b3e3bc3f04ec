/** Loads the further scripts of the page. Each function rejects with a `TypeError` if the server does not answer. */
import { element } from "./shared/element.ts";

/** Resolves when the style sheet of these scripts has loaded, or has failed. */
let styles: Promise<unknown> | undefined;

/** How often each script has failed to load. The browser remembers that for its address. */
const failures = { "on_demand.js": 0, "owner.js": 0 };

/** Loads the parts for photos, uploads and other actions on files. */
export function loadOnDemand(): Promise<typeof import("./on_demand.ts")> {
  return load("on_demand.js");
}

/** Loads the history, the servers, and the dialogs for links and logins. */
export function loadOwnerParts(): Promise<typeof import("./owner.ts")> {
  return load("owner.js");
}

async function load<Parts>(script: keyof typeof failures): Promise<Parts> {
  styles ??= new Promise((resolve) => {
    const href = new URL("on_demand.css", import.meta.url).href;
    const link = element("link", { rel: "stylesheet", href });
    link.onload = resolve;
    link.onerror = () => resolve(styles = undefined);
    document.head.append(link);
  });
  // The bundler leaves out what it cannot see.
  const [parts] = await Promise.all([
    import(new URL(failures[script] ? `${script}?${failures[script]}` : script, import.meta.url).href).catch(
      (error) => {
        failures[script]++;
        throw error;
      },
    ),
    styles,
  ]);
  return parts;
}
