import { element } from "./element.js";

/** @type {Promise<unknown> | undefined} resolves when the style sheet has loaded, or has failed */
let styles;

/**
 * Loads the parts of the page that only some users need, and their style sheet.
 *
 * @returns {Promise<typeof import("./on_demand.js")>} rejected with a `TypeError` if the server does not answer
 */
export async function loadOnDemand() {
  styles ??= new Promise((resolve) => {
    const href = new URL("on_demand.css", import.meta.url).href;
    const link = element("link", { rel: "stylesheet", href });
    link.onload = resolve;
    link.onerror = () => resolve(styles = undefined);
    document.head.append(link);
  });
  // The bundler leaves out what it cannot see.
  const [parts] = await Promise.all([
    import(new URL("on_demand.js", import.meta.url).href),
    styles,
  ]);
  return parts;
}
