/** Commands that change a folder while somebody else deploys it. */
import { assertEquals, assertRejects } from "@std/assert";
import { CommandContext } from "../../../lib/cli/context.ts";
import { deleteFiles } from "../../../lib/cli/files/delete.ts";
import { moveFiles } from "../../../lib/cli/files/move.ts";
import { restoreFiles } from "../../../lib/cli/history/restore.ts";
import { RingClient } from "../../../lib/client/client.ts";
import { ChangedError } from "../../../lib/client/ring_error.ts";
import { compareAndChange } from "../../../lib/sync/send/compare_again.ts";
import { Ring } from "../../server/ring.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";

/** A command that stops after its first requests, in which it lists the files. */
class PausedContext extends CommandContext {
  #pause: (() => Promise<void>) | undefined;

  constructor(address: string, pause: () => Promise<void>) {
    super({ addresses: [address], timeoutMs: 20_000, json: true, quiet: true, verbose: false });
    this.#pause = pause;
  }

  override async ask<T>(request: (client: RingClient) => Promise<T>): Promise<T> {
    const answer = await super.ask(request);
    const pause = this.#pause;
    this.#pause = undefined;
    await pause?.();
    return answer;
  }
}

/** Puts a file into `docs/`, as a part of a deploy that has seen the folder before. */
async function deploy(client: RingClient, name: string, since?: string): Promise<void> {
  const body = new TextEncoder().encode(name);
  const { sha256 = "" } = await client.put(name, { size: body.length, body, beside: true });
  const file = { name, sha256, size: body.length, contentType: "text/plain" };
  const folder = "docs/";
  await client.change([file], { deploy: { folder, ...(since !== undefined && { since }) } });
}

const commands: readonly {
  readonly name: string;
  readonly run: (context: CommandContext, at: number) => Promise<unknown>;
  /** The files that are there afterwards. */
  readonly left: readonly string[];
}[] = [
  { name: "delete", run: (context) => deleteFiles(context, { names: ["docs/"], yes: true }), left: [] },
  {
    name: "move",
    run: (context) => moveFiles(context, { from: "docs/", to: "old/" }),
    left: ["old/first", "old/later", "old/second"],
  },
  {
    name: "restore",
    run: (context, at) => restoreFiles(context, { name: "docs/", at, dryRun: false }),
    left: ["docs/first"],
  },
];

for (const { name, run, left } of commands) {
  testWithNet(`ring ${name} of a folder and a deploy of it never mix`, async () => {
    await using ring = await Ring.start();
    const { address } = ring.server();
    using clients = new DisposableStack();
    const client = await RingClient.connect(address, { timeoutMs: 20_000 });
    clients.defer(() => client.close());
    await deploy(client, "docs/first");
    const at = Date.now();
    await eventually(() => Date.now() > at);
    await deploy(client, "docs/later");
    let deployed: string | undefined;
    const context = new PausedContext(address, async () => {
      await deploy(client, "docs/second");
      ({ deployed } = await client.status());
    });
    await compareAndChange<unknown>(context, () => run(context, at));
    const files = await Array.fromAsync(client.list());
    assertEquals(files.map(({ name }) => name), left);
    // A deploy that has seen the folder before the command compares again.
    await assertRejects(() => deploy(client, "docs/third", deployed), ChangedError);
  });
}
