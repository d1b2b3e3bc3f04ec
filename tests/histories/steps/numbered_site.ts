/** A site in a new ring whose deploys differ in every file. So each answer shows which deploy it is from. */
import type { Actor, Result } from "../actor.ts";
import { hurry, passTime } from "../clock.ts";
import { cookiesIn, type Fields } from "../http_connection.ts";
import { visitors } from "../people.ts";
import type { Server } from "../servers.ts";

/** The bytes of its one large file. */
const pictureBytes = 70_000;

/** The local folder of the site. */
export class NumberedSite {
  /** The number of the last build. */
  count = 0;
  readonly #actor: Actor;
  readonly #folder: string;

  constructor(actor: Actor, folder: string) {
    [this.#actor, this.#folder] = [actor, folder];
  }

  /** Types a command for a server. */
  async ring(server: Server, ...words: string[]): Promise<Result> {
    const result = await hurry("a command ends", this.#actor.with({ server, person: server.owner }).ring(...words));
    // Commands have IDs of their own only in different moments.
    await passTime(10);
    return result;
  }

  /** Builds the next site, and deploys it. */
  deploy(server: Server): Promise<Result> {
    Deno.mkdirSync(this.#folder, { recursive: true });
    Deno.removeSync(this.#folder, { recursive: true });
    Deno.mkdirSync(this.#folder);
    for (const [path, text] of filesOf(++this.count)) Deno.writeTextFileSync(this.#folder + path, text);
    return this.ring(server, "sync", this.#folder, "--yes");
  }

  /** Makes a preview of the last build with one more file, so that its other files are those of the site. Returns its path. */
  async preview(server: Server): Promise<string> {
    Deno.writeTextFileSync(`${this.#folder}draft.txt`, "draft");
    const { text } = await this.ring(server, "sync", this.#folder, "--preview");
    return `${/_ring\/preview\/\w+/.exec(text)?.[0]}/`;
  }

  /** As {@linkcode visit}, for the preview at a path. */
  async visitPreview(server: Server, path: string): Promise<number | string> {
    const entered = await hurry(
      "a visit ends",
      server.send(visitors.stranger, { method: "GET", path, origin: "site" }),
    );
    return entered.status === 303
      ? await this.visit(server, { cookie: cookiesIn(entered) })
      : `status ${entered.status}`;
  }

  /** The number of the build that a visitor gets whole; otherwise the answers. */
  async visit(server: Server, fields: Fields = {}): Promise<number | string> {
    const get = (path: string) => {
      const request = { method: "GET", path, fields, origin: "site" } as const;
      return hurry("a visit ends", server.send(visitors.stranger, request));
    };
    const number = parseInt((await get("a.txt")).text);
    const files = filesOf(number);
    const answers = await Promise.all([...files.keys()].map(get));
    const isWhole = [...files.values()].every((text, index) => answers[index]?.text === text);
    return isWhole ? number : answers.map(({ status, text }) => `${status} ${text.slice(0, 60).trim()}`).join(", ");
  }
}

function filesOf(number: number): ReadonlyMap<string, string> {
  return new Map([
    ["a.txt", `${number} a`],
    ["picture.txt", `${number} picture`.padEnd(pictureBytes)],
    [`only${number}.txt`, `${number} only`],
    ["z.txt", `${number} z`],
  ]);
}
