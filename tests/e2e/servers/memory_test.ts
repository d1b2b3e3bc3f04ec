/** Tests a server on a machine with as little memory as `docs/reference/systems.md` names. */
import { assertEquals } from "@std/assert";
import { fillScript } from "../../../lib/build/start_script.ts";
import { listedFilesMax } from "../../../lib/protocol/change_list.ts";
import { ControlGroup, needsControlGroups } from "../../support/control_group.ts";
import { ringCommand } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";

/**
 * Less than the 256 MB in the manual, as the system needs some, too. The server's peak is about 200 MiB,
 * depending on when it collects garbage.
 */
const memoryMiB = 224;

/** A move of so many files is the largest change: it puts and deletes each of them. */
const filesCount = listedFilesMax / 2;
const uploadBytes = 1024 ** 3;

/** The move takes 20 s of the server's CPU time, and the server shares two slow cores with other tests. */
const withinMs = 360_000;

testOnMachine(
  `a server with ${memoryMiB} MB lives through a sync of ${filesCount} files, their move, and an upload of 1 GB`,
  async (machine) => {
    await Deno.mkdir(machine.path("site"));
    for (let number = 0; number < filesCount; number++) {
      Deno.writeTextFileSync(machine.path("site", `${number}.txt`), `${number}`);
    }
    await using group = await ControlGroup.open({ memoryMiB });
    // The first start after an installation takes the most memory: Deno has not parsed the program yet.
    const first = [`DENO_DIR=${machine.path("deno_dir")}`, ...ringCommand()];
    const program = group.within(await startedLikeRing(first));
    const server = await machine.startServer([], { program });
    for (const command of [["sync", "site/", "--to", "a/", "--yes"], ["move", "a/", "b/"]]) {
      const { code, stderr } = await machine.run([...command, "--ip", machine.ip], { withinMs });
      assertEquals([code, stderr], [0, ""]);
    }
    const web = `http://${machine.ip}:8043`;
    const response = await fetch(`${web}/large.bin`, { method: "PUT", body: zeros(uploadBytes) });
    assertEquals([response.status, server.isRunning], [201, true], await response.text());
    assertEquals(await (await fetch(`${web}/b/${filesCount - 1}.txt`)).text(), `${filesCount - 1}`);
    assertEquals(await server.stop("SIGTERM"), 0);
  },
  await needsControlGroups(),
);

/** Starts a program as `./ring` does, with the same variables for its memory. */
async function startedLikeRing(command: readonly string[]): Promise<readonly string[]> {
  const run = await fillScript("run.sh");
  return ["sh", "-c", `${run}\nset_environment; exec env "$@"`, "sh", ...command];
}

function zeros(bytes: number): ReadableStream<Uint8Array<ArrayBuffer>> {
  const chunk = new Uint8Array(1024 ** 2);
  let left = bytes;
  return new ReadableStream({
    pull(controller) {
      if (left <= 0) return controller.close();
      controller.enqueue(chunk.subarray(0, Math.min(left, chunk.length)));
      left -= chunk.length;
    },
  });
}
