/** Deploys and visits a site. */
import { assertEquals } from "@std/assert";
import { ask } from "../../web/exchange.ts";
import type { Owner } from "../owner.ts";

type Site = Readonly<Record<string, string>>;

/** Runs `ring sync` for exactly these files. `id` is that of the deploy or the preview. */
export async function sync(owner: Owner, site: Site, flags = "") {
  owner.save({ "site/x": "" });
  owner.save({ site: undefined });
  owner.save(Object.fromEntries(Object.entries(site).map(([name, text]) => [`site/${name}`, text])));
  const { json = {}, exitCode, output } = await owner.run(`sync ~/site/${flags}`);
  assertEquals(exitCode, 0, output);
  return { id: `${json.undo ?? json.id}`, json, output };
}

/** The answer to a stranger for each path: a text, or a status. `header` is that of a preview. */
export async function visit(
  owner: Owner,
  paths: string,
  { server = 0, header }: { readonly server?: number; readonly header?: unknown } = {},
): Promise<readonly (string | number)[]> {
  const port = Number(new URL(owner.ring.server(server).web ?? "").port);
  const headers = typeof header === "string" ? { Cookie: header.replace("Cookie: ", "") } : {};
  const answers = await Promise.all(paths.split(" ").map((path) => ask(port, { target: `/${path}`, headers })));
  return answers.map(({ status, text }) => status === 200 ? text : status);
}
