/** A ring with an owner and guests, for the tests of links. */
import { assert } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import type { InCommand } from "../../../lib/protocol/requests.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { Store } from "../../../lib/storage/store.ts";
import { ip, Ring } from "../ring.ts";

type Fields = Readonly<Record<string, string>>;

/** A ring, and the requests of its owner. */
export class Home implements AsyncDisposable {
  #commands = 0;

  private constructor(readonly ring: Ring, readonly secret: Secret, readonly stores: Store[]) {}

  static async start(files: readonly string[], size = 1, web: { pageUrl?: string } = {}): Promise<Home> {
    const [secret, stores] = [new Secret(Secret.generate()), [] as Store[]];
    const server = { secret, web: { ip, port: 0, ...web }, onStore: (store: Store) => stores.push(store) };
    const home = new Home(await Ring.start({ size, server }), secret, stores);
    for (const name of files) await home.do(`PUT ${name}`);
    return home;
  }

  /** Sends a request such as `GET a.txt`, or `MOVE a/ b/`, to the last server. */
  async send(request: string, { body, ...fields }: Fields = {}) {
    const [method = "", path = "", to] = request.split(" ");
    const { web } = this.ring.server(this.ring.servers.length - 1);
    const answer = await fetch(`${web}${path}`, {
      method,
      body: body ?? (method === "PUT" ? path : null),
      redirect: "manual",
      headers: { ...fields, ...(to !== undefined && { destination: `/${to}` }) },
    });
    return { status: answer.status, headers: answer.headers, text: await answer.text() };
  }

  /** Sends a request as the owner, in a command of its own. */
  async do(request: string, fields: Fields = {}) {
    const id = commandId(Date.now()).slice(0, 8) + (++this.#commands).toString(36).padStart(2, "0");
    const authorization = `Bearer ${this.secret.reveal()}`;
    const answer = await this.send(request, { authorization, "ring-command": `${id} at%20home`, ...fields });
    assert(answer.status < 300, `${request}: ${answer.status} ${answer.text}`);
    return { id, text: answer.text, news: decodeURIComponent(answer.headers.get("ring-links") ?? "") };
  }

  async json(request: string) {
    return JSON.parse((await this.do(request)).text);
  }

  /** Makes a link, and opens it. Returns the fields of that browser. */
  async share(query: string): Promise<Fields> {
    const { link } = await this.json(`POST _ring/share?name=Oma&${query}`);
    const { headers } = await this.send(`GET ${link}`);
    return { cookie: headers.getSetCookie().map((cookie) => cookie.split(";")[0]).join("; ") };
  }

  /** The file or folder that the link of a guest opens; `undefined` if it does not work. */
  async placeOf(guest: Fields): Promise<string | undefined> {
    const { rights } = JSON.parse((await this.send("GET _ring/status.json", guest)).text);
    return rights && [...rights.read, ...rights.add][0];
  }

  async works(guest: Fields): Promise<boolean> {
    return (await this.send("GET _ring/status.json", guest)).text.includes('"rights"');
  }

  /** Acts at the ring's port of the first server. */
  async ask(act: (client: RingClient) => Promise<unknown>, command: InCommand = {}): Promise<void> {
    const options = { secret: this.secret, timeoutMs: 20_000, command };
    const client = await RingClient.connect(this.ring.server().address, options);
    try {
      await act(client);
    } finally {
      client.close();
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.ring[Symbol.asyncDispose]();
  }
}
