/**
 * A step in which two full servers each lack a file of the other, so that none can list all files. The ring has no site
 * folder. The owner replaces a private file at the server that lacks it.
 */
import { PrivateDue } from "../../../lib/ring/repair/private_due.ts";
import { replaceMethod } from "../../server/double.ts";
import { hurry, passTime } from "../clock.ts";
import { visitors } from "../people.ts";
import { Ring, type Server } from "../servers.ts";
import type { StepKind } from "./step.ts";
import { put } from "./visits.ts";

const fileBytes = 100_000;
const name = "accounts.db";

/** In milliseconds: until servers have compared their files, and until one has found that the other is gone. */
const pausesMs = { compare: 12_000, death: 8000 };

interface FullServers {
  readonly methods: readonly ("PUT" | "DELETE")[];
  /** Whether the servers keep no due records, as if they lacked too many files. */
  readonly lacksNames?: true;
}

/** Plays the methods in a new ring. The ring of the history stays as it is. */
export const fullServers: StepKind<FullServers> = {
  // The tour plays it: random histories would only repeat it.
  weight: 0,
  choose: () => ({ methods: ["DELETE", "PUT"] }),
  plan: ({ id, methods, lacksNames }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say(`# in a new ring, two full servers each lack a file of the other: ${methods.join(", ")}`);
        using _ = lacksNames && replaceMethod(PrivateDue.prototype, "hasSpaceFor", () => () => false);
        await using ring = await Ring.start({ servers: 0 }, `${Deno.cwd()}/ring${id}`);
        const first = await ring.startNewcomer({ bytesMax: 1.5 * fileBytes });
        const second = await ring.startNewcomer({ bytesMax: 1.5 * fileBytes });
        await ring.settle();
        await fillApart(first, second);
        const opened: string[] = [];
        for (const method of methods) {
          const request = { method, path: name, ...(method === "PUT" && { body: "New numbers" }) };
          const { status } = await hurry("a write ends", second.send(second.owner, request));
          if (status >= 300) throw new Error(`${method} ${name} gets ${status}`);
          for (const server of ring.servers) {
            const { status } = await hurry("a visit ends", server.get(visitors.stranger, name));
            if (status === 200) opened.push(`a stranger reads ${name} at ${server.name} after a ${method}`);
          }
        }
        actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
        return { isOk: true, text: "", opened };
      },
    },
};

/** Gives each server a file while the other one is off. That of the first server is private. */
async function fillApart(first: Server, second: Server): Promise<void> {
  await second.stop();
  await passTime(pausesMs.death);
  await put(first, { [name]: name.padEnd(fileBytes) });
  await first.send(first.owner, { method: "POST", path: `_ring/share?kind=read&private&file=${name}` });
  await first.stop();
  await second.start();
  await passTime(pausesMs.compare);
  await put(second, { "video.mp4": "video".padEnd(fileBytes) });
  await first.start();
  await passTime(pausesMs.compare);
}
