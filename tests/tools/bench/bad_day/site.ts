/** The site of the bad day: its files, the requests of its visitors, and the right answers. */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import type { Server } from "./servers.ts";

/** The folder of the private files that the ring has from the start. */
export const privateFolder = "Documents/";

/** A text in all files that no visitor may get without a password. */
export const secretMark = "Not for everybody";

const login = "ada:secret";
const authorization = `Basic ${btoa(login)}`;

/** The size of the picture in each deploy. It keeps the line of a home busy for some seconds. */
const pictureBytes = 2_000_000;

const fixedFiles = {
  "style.css": "p { color: green }\n".repeat(1000),
  "about.html": "<h1>About our club</h1>",
  "404.html": "<h1>No such page</h1>",
  "members/minutes.html": `<h1>${secretMark}</h1>`,
  "_redirects": "/old /about 301\n",
  "_headers": `/members/*\n  Basic-Auth: ${login}\n`,
} as const;

/** The same rules for Caddy. It compares the password as text, as the time for bcrypt would favour ring. */
export const caddyDirectives: readonly string[] = [
  "try_files {path}.html {path}",
  "redir /old /about 301",
  ...["@stranger {", "path /members/*", `not header Authorization "${authorization}"`, "}", "respond @stranger 401"],
  ...["handle_errors {", "rewrite * /404.html", "file_server", "}"],
];

/** The parts of a response that visitors judge. */
export interface Answer {
  readonly status: number;
  readonly body: string;
  readonly location: string | null;
}

/** A request, and its right answer. */
export interface Question {
  readonly path: string;
  readonly authorization?: string;
  readonly status: number;
  /** Absent if any content without {@linkcode secretMark} is right. */
  readonly hasRightContent?: (answer: Answer) => boolean;
}

/** The site. Each deploy has a number, and a start page that needs a new script. */
export class Site {
  /** The numbers of the last deploy that has begun, and of the last one that has ended. */
  #begun = 0;
  #ended = 0;

  /** Creates `directory`, which Caddy serves, and which is deployed to the ring. */
  constructor(readonly directory: string) {
    Deno.mkdirSync(join(directory, "members"), { recursive: true });
    for (const [name, text] of Object.entries(fixedFiles)) Deno.writeTextFileSync(join(directory, name), text);
  }

  /**
   * Deploys a new start page, script and picture to Caddy, and then to the ring. Returns the path of the script. `media`
   * has the sizes of further files, by their names.
   */
  async deploy(server: Server, media: Readonly<Record<string, number>> = {}): Promise<string> {
    const deploy = ++this.#begun;
    for (const [name, size] of Object.entries(media)) {
      await Deno.writeFile(join(this.directory, name), randomBytes(size));
    }
    await Deno.writeFile(join(this.directory, `picture-${deploy}.jpg`), randomBytes(pictureBytes));
    await Deno.writeTextFile(join(this.directory, scriptPath(deploy)), script(deploy));
    await Deno.writeTextFile(join(this.directory, "index.new"), startPage(deploy));
    await Deno.rename(join(this.directory, "index.new"), join(this.directory, "index.html"));
    await server.run(["sync", `${this.directory}/`]);
    this.#ended = deploy;
    return scriptPath(deploy);
  }

  /** Returns the requests of visitors who come now. The old start page is right only until a deploy has ended. */
  questions(): readonly Question[] {
    const oldest = this.#ended;
    const isCurrent = ({ body }: Answer) => (this.#deployOf(body) ?? -1) >= oldest;
    return [
      { path: "/", status: 200, hasRightContent: isCurrent },
      { path: "/style.css", status: 200, hasRightContent: isFile("style.css") },
      { path: "/about", status: 200, hasRightContent: isFile("about.html") },
      { path: "/old", status: 301, hasRightContent: ({ location }) => location === "/about" },
      // A new name each time, so that no cache has the answer.
      { path: `/missing-${randomBytes(4).toString("hex")}`, status: 404, hasRightContent: isFile("404.html") },
      { path: "/members/minutes", authorization, status: 200, hasRightContent: isFile("members/minutes.html") },
      { path: "/members/minutes", status: 401 },
      { path: `/${privateFolder}0/0.dat`, status: 404 },
    ];
  }

  /** Returns the request for the script of a start page, or `undefined` for other content. */
  scriptOf(page: string): Question | undefined {
    const deploy = this.#deployOf(page);
    if (deploy === undefined) return undefined;
    return { path: scriptPath(deploy), status: 200, hasRightContent: ({ body }) => body === script(deploy) };
  }

  #deployOf(page: string): number | undefined {
    for (let deploy = 1; deploy <= this.#begun; deploy++) if (page === startPage(deploy)) return deploy;
    return undefined;
  }
}

function isFile(name: keyof typeof fixedFiles): (answer: Answer) => boolean {
  return ({ body }) => body === fixedFiles[name];
}

function startPage(deploy: number): string {
  return `<h1>Our club</h1><script src="${scriptPath(deploy)}"></script>`;
}

function scriptPath(deploy: number): string {
  return `/script-${deploy}.js`;
}

function script(deploy: number): string {
  return `console.log(${deploy});\n`;
}
