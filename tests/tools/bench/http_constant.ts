/**
 * A server with the HTTP implementation of the web front, which sends the same answer to every request. Its rate is
 * the baseline without looking up files.
 *
 * Run as a program, it listens on a free port of the address in its first argument, and prints the port. The second
 * argument is its answer as JSON.
 */
import { createServer } from "node:http";
import { fileURLToPath } from "node:url";

/** The answer to every request, with status 200. */
export interface ConstantAnswer {
  /** The names and values of the header fields in turn, without those that the HTTP implementation adds. */
  readonly header: readonly string[];
  readonly bodyBytes: number;
}

/** A running process of this program. */
export class ConstantServer implements AsyncDisposable {
  readonly #child: Deno.ChildProcess;

  private constructor(child: Deno.ChildProcess, readonly url: string) {
    this.#child = child;
  }

  static async start(ip: string, answer: ConstantAnswer): Promise<ConstantServer> {
    const program = fileURLToPath(import.meta.url);
    const child = new Deno.Command(Deno.execPath(), {
      args: ["run", "--quiet", "--allow-net", program, ip, JSON.stringify(answer)],
      stdout: "piped",
    }).spawn();
    for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
      return new ConstantServer(child, `http://${ip}:${text.trim()}/`);
    }
    throw new Error("The constant server ended before it listened");
  }

  get pid(): number {
    return this.#child.pid;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.status;
  }
}

function serve(ip: string, { header, bodyBytes }: ConstantAnswer): void {
  const body = new Uint8Array(bodyBytes);
  const fields = [...header];
  const server = createServer((_request, response) => {
    response.writeHead(200, fields);
    response.end(body);
  });
  server.listen({ host: ip, port: 0 }, () => {
    const address = server.address();
    if (address !== null && typeof address === "object") console.log(address.port);
  });
}

if (import.meta.main) {
  const [ip = "", answer = ""] = Deno.args;
  serve(ip, JSON.parse(answer));
}
