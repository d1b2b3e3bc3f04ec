/** A user on a computer with a configuration folder of their own, who types commands in this process. */
import { assert } from "@std/assert";
import { findRing } from "../../../lib/cli/connection/find_ring.ts";
import type { CommonSettings } from "../../../lib/cli/connection/common_flags.ts";
import { perform } from "../../../lib/cli/runner.ts";
import { makeInvitation } from "../../../lib/client/invitation.ts";
import { type JoinedRing, JoinedRings } from "../../../lib/library/joined_rings.ts";
import { replaceMethod } from "../../server/double.ts";
import { ask, type HttpAnswer } from "../../web/exchange.ts";
import { CollectingContext, type Owner } from "../owner.ts";
import { parseRun } from "../parse.ts";

/** Also collects invitations and passwords. */
class LaptopContext extends CollectingContext {
  override printAnswer(text: string): void {
    this.printExactly(text);
  }
}

/** Counts the invitations of owners, so that each has another end. */
let invitations = 0;

/** Makes an invitation with the secret. */
export function invitationOf({ secret, ring }: Owner): string {
  assert(secret !== undefined);
  return makeInvitation(secret, { address: ring.server().address, validMs: ++invitations * 3_600_000 });
}

export class Laptop {
  readonly #config: string;

  constructor(readonly owner: Owner, user: string) {
    this.#config = owner.path(`config-${user}`);
  }

  /** Joins a new computer of this name. */
  static async join(owner: Owner, name: string, invitation = invitationOf(owner)): Promise<Laptop> {
    const laptop = new Laptop(owner, name);
    await laptop.type(`join ${invitation} --name ${name}`);
    return laptop;
  }

  get rings(): JoinedRings {
    return new JoinedRings(this.#config);
  }

  get joined(): JoinedRing {
    const [joined] = this.rings.read();
    assert(joined !== undefined);
    return joined;
  }

  /** The text of all files that commands have saved. */
  get saved(): string {
    const folder = `${this.#config}/ring`;
    return [...Deno.readDirSync(folder)].map(({ name }) => Deno.readTextFileSync(`${folder}/${name}`)).join();
  }

  /** Makes this the user until the result is disposed of. Sets no variable: other test files would see it. */
  use(): Disposable {
    return replaceMethod(Deno.env, "get", (get) => (name) => name === "XDG_CONFIG_HOME" ? this.#config : get(name));
  }

  /** The context of a command that starts now. */
  context(settings: Parameters<typeof findRing>[0] & Partial<CommonSettings> = {}): CollectingContext {
    const ring = findRing(settings, { settingsIn: () => undefined, joined: () => this.rings.read() });
    return new LaptopContext({ json: false, quiet: false, verbose: false, ...settings, ...ring, timeoutMs: 60_000 });
  }

  /** Runs a command, and returns its output, or with `--json` its object as a text. `~` is the owner's folder. */
  async type(line: string): Promise<string> {
    using _ = this.use();
    const call = await parseRun(line.split(" ").map((word) => word.replace(/^~/, this.owner.home)));
    const context = this.context(call.settings);
    const { json, exitCode = 0 } = await perform(call, context);
    assert(exitCode === 0, context.output);
    return context.json ? JSON.stringify(json) : context.output;
  }

  async invite(): Promise<string> {
    return JSON.parse(await this.type("invite --json")).invitation;
  }

  /** Logs a browser in. */
  async logIn(): Promise<Browser> {
    return await Browser.open(new URL(JSON.parse(await this.type("login --json")).url));
  }
}

/** A browser that has opened the address of a login. */
export class Browser {
  private constructor(readonly url: URL, readonly cookie: string) {}

  static async open(url: URL): Promise<Browser> {
    const answer = await ask(Number(url.port), url.pathname + url.search);
    return new Browser(url, answer.header("set-cookie")?.split(";")[0] ?? "");
  }

  /** Sends a request such as `POST _ring/invite`. */
  send(line: string): Promise<HttpAnswer> {
    const [method = "", path] = line.split(" ");
    return ask(Number(this.url.port), { method, target: `/${path}`, headers: { cookie: this.cookie } });
  }

  /** Asks for the address that logs another browser in. */
  async pass(): Promise<URL> {
    return new URL(`/${JSON.parse((await this.send("POST _ring/pass")).text).link}`, this.url);
  }
}
