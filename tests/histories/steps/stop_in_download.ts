/** A step in which a server stops while a visitor downloads a video from it. */
import { Buffer } from "node:buffer";
import type { RingClient } from "../../../lib/client/client.ts";
import { passTime } from "../clock.ts";
import { passwords } from "../names.ts";
import { Ring } from "../servers.ts";
import type { StepKind } from "./step.ts";
import { findFaults, put } from "./visits.ts";

/** More than the system's buffers hold. */
const filmBytes = 12_000_000;

/** Longer than an upload may take at a stop, in milliseconds. */
const pauseMs = 7000;

/**
 * The video has to arrive. Meanwhile the server answers other visitors, stores a file, and obeys a new password. The
 * ring of the history stays as it is.
 */
export const stopInDownload: StepKind<{ readonly other: "none" | "hidden" | "public" }> = {
  weight: 1,
  choose: (dice) => ({ other: dice.pick(["none", "hidden", "public"] as const) }),
  plan: ({ other }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say(`# in a new ring, a server stops during a download; its other server: ${other}`);
        await using ring = await Ring.start({ servers: 1, site: "www/" });
        const server = ring.at(0);
        await put(server, { "www/about.html": "about", "www/film.mp4": "x".repeat(filmBytes) });
        const second = other === "none" ? undefined : await ring.startNewcomer({ isHidden: other === "hidden" });
        await ring.settle();
        const download = await beginDownload(new URL("film.mp4", server.url));
        server.beginStop();
        await passTime(pauseMs);
        const statuses = { "about": 200, "_ring/ready": 503, "_ring/serving": other === "public" ? 503 : 200 };
        const unserved: string[] = [];
        for (const [path, status] of Object.entries(statuses)) {
          const got = await statusOnNewConnection(new URL(path, server.url));
          if (got !== `${status}`) {
            unserved.push(`for /${path}, a server that stops answers ${got} instead of ${status}`);
          }
        }
        if (unserved.length === 0) {
          const upload = (client: RingClient) => client.put("www/new.html", { size: 3, body: Buffer.from("new") });
          await server.ask(server.owner, upload);
          unserved.push(...await findFaults(second ?? server, { path: "new", statuses: [200] }));
        }
        if (second !== undefined && unserved.length === 0) {
          await put(second, { "www/_headers": `/*\n  Basic-Auth: ada:${passwords.ada}\n` });
          unserved.push(...await findFaults(server, { path: "about", statuses: [401] }));
        }
        const bytes = await download.finish();
        if (bytes !== filmBytes) unserved.push(`a stop has cut a download after ${bytes} bytes`);
        actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
        return { isOk: true, text: "", unserved };
      },
    },
};

/** Reads the head of an answer. `finish` reads the body, and returns its size. */
async function beginDownload(url: URL): Promise<{ readonly status: string; finish(): Promise<number> }> {
  const socket = await Deno.connect({ hostname: url.hostname, port: Number(url.port) });
  await socket.write(Buffer.from(`GET ${url.pathname} HTTP/1.0\r\nHost: ${url.host}\r\n\r\n`));
  const start = Buffer.alloc(4096);
  let bytes = (await socket.read(start) ?? 0) - start.indexOf("\r\n\r\n") - 4;
  return {
    status: start.toString().split(" ")[1] ?? "nothing",
    async finish() {
      for await (const chunk of socket.readable) bytes += chunk.length;
      return bytes;
    },
  };
}

async function statusOnNewConnection(url: URL): Promise<string> {
  try {
    const download = await beginDownload(url);
    await download.finish();
    return download.status;
  } catch (error) {
    if (error instanceof Deno.errors.ConnectionRefused) return "nothing";
    throw error;
  }
}
