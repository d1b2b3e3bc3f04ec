/**
 * A mistake in a setting costs one correction: each setting that a server remembers gets a wrong value, then the right
 * one.
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { readSettings } from "../../../lib/cli/connection/server_folder.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { Authority, needsOpenssl } from "../../support/certificate_authority.ts";
import { eventually } from "../../support/eventually.ts";
import type { Machine, ServerProcess } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";

const [secret, otherSecret] = [Secret.generate(), Secret.generate()];
const env = { RING_SECRET: secret };

/** The settings of one start. */
interface Start {
  readonly flags?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly ip?: string;
}

/** A wrong value, and the right one. */
interface Mistake {
  readonly wrong: Start;
  readonly right: Start;
  /** The part of the saved settings that the wrong value must not change, as it cannot have worked. */
  readonly kept?: "secret" | "secretFile" | "advertise" | "tls";
}

/** Another address of the machine. */
const typoAt = ({ ip }: Machine) => `${ip}9`;

const mistakes: Record<string, (machine: Machine, authority: () => Promise<Authority>) => Mistake | Promise<Mistake>> =
  {
    "RING_SECRET": () => ({ wrong: { env: { RING_SECRET: otherSecret } }, right: { env }, kept: "secret" }),
    "--secret-file": (machine) => {
      Deno.writeTextFileSync(machine.path("wrong"), otherSecret, { mode: 0o600 });
      Deno.writeTextFileSync(machine.path("right"), secret, { mode: 0o600 });
      const [wrong, right] = [{ flags: ["--secret-file", "wrong"] }, { flags: ["--secret-file", "right"] }];
      return { wrong, right, kept: "secretFile" };
    },
    "--ip": (machine) => ({ wrong: { ip: typoAt(machine) }, right: {} }),
    "--advertise": (machine) => ({
      wrong: { flags: ["--advertise", typoAt(machine)] },
      right: { flags: ["--advertise", machine.ip] },
      kept: "advertise",
    }),
    "--hidden": (machine) => ({ wrong: { flags: ["--hidden"] }, right: { flags: ["--advertise", machine.ip] } }),
    "--port": () => ({ wrong: { flags: ["--port", "4050"] }, right: { flags: ["--port", "4043"] } }),
    "--name": () => ({ wrong: { flags: ["--name", "atic"] }, right: { flags: ["--name", "attic"] } }),
    ...!needsOpenssl.ignore && {
      "--tls-cert": async (machine, makeAuthority) => {
        const authority = await makeAuthority();
        await authority.issue("a", { hosts: [`IP:${machine.ip}`] });
        const [certificate, key, ca] = [authority.path("a.pem"), authority.path("a.key"), authority.path("ca.pem")];
        return {
          wrong: { flags: ["--tls-cert", certificate, "--tls-key", key, "--tls-ca", ca] },
          right: {},
          kept: "tls",
        };
      },
    },
  };

/** Waits until a file that is put at one server is at the other one, too. */
async function untilBothWork(machine: Machine, [from, to]: readonly [ServerProcess, ServerProcess]): Promise<void> {
  const name = `${crypto.randomUUID()}.txt`;
  Deno.writeTextFileSync(machine.path(name), name);
  await eventually(() => from.circle().length === 2 && to.circle().length === 2, { what: "a ring of two" });
  await eventually(async () => (await from.runClient(["--put", name], { env })).code === 0);
  await eventually(async () => (await to.runClient(["--get", name], { env })).stdout === name);
}

const homeFlags = ["--data", "home", "--port", "4044", "--hidden", "--prev-port", "4043"];

testOnMachine(
  "a server works after a wrong setting is corrected, and its hidden server finds it",
  async (machine, t) => {
    await using stack = new AsyncDisposableStack();
    const start = ({ flags = [], ...options }: Start) =>
      machine.startServer(["--data", "rented", ...flags], { env, ...options });
    const read = (part: Mistake["kept"]) => {
      const settings = readSettings(machine.path("rented"));
      return part === "secret" ? settings.secret?.reveal() : part && settings[part];
    };
    let rented = await start({});
    let home = await machine.startServer(homeFlags, { env });
    await untilBothWork(machine, [rented, home]);
    for (const [name, makeMistake] of Object.entries(mistakes)) {
      await t.step(name, async () => {
        const { wrong, right, kept } = await makeMistake(machine, async () => stack.use(await Authority.create()));
        const before = read(kept);
        await rented.stop("SIGTERM");
        const logged = home.stderr.length;
        rented = await start(wrong);
        // The hidden server gets the wrong address into its list, and keeps it over a restart.
        const isHeard = name === "--advertise" || name === "--hidden";
        if (isHeard) await eventually(() => / is (back|dead)/.test(home.stderr.slice(logged)), { what: "its return" });
        await rented.stop("SIGKILL");
        if (isHeard) {
          await home.stop("SIGKILL");
          home = await machine.startServer(["--data", "home"]);
        }
        assertEquals(read(kept), before);
        rented = await start(right);
        await untilBothWork(machine, [rented, home]);
        // The proof that the other server reaches it is a CHECK, which may come after the files.
        if (isHeard) await eventually(() => read("advertise") === machine.ip, { what: "the stored address" });
        if (kept === "secretFile") await eventually(() => read(kept) !== undefined, { what: "the stored file" });
      });
    }
    await t.step("it remembers the right values", async () => {
      await rented.stop("SIGTERM");
      rented = await start({ env: {} });
      await untilBothWork(machine, [rented, home]);
      const { name, advertise, port, secretFile } = readSettings(machine.path("rented"));
      assertEquals([name, advertise, port], ["attic", machine.ip, 4043]);
      assertMatch(secretFile ?? "", /\/right$/);
    });
  },
);

testOnMachine("a newcomer stores nothing of a start that the ring has refused", async (machine) => {
  const first = await machine.startServer(["--data", "first"], { env });
  const flags = ["--data", "second", "--prev-port", "4043"];
  const refused = machine.spawnServer([...flags, "--name", "atic"], { env: { RING_SECRET: otherSecret } });
  assert(await refused.exited !== 0);
  assertEquals(readSettings(machine.path("second")), {});
  await untilBothWork(machine, [first, await machine.startServer(flags, { env })]);
  assert(readSettings(machine.path("second")).secret?.is(secret));
});

testOnMachine("RING_SECRET replaces a stored secret that the ring does not accept", async (machine) => {
  const first = await machine.startServer(["--data", "first"], { env });
  const second = await machine.startServer(["--data", "second", "--prev-port", "4043"], { env });
  await second.stop("SIGTERM");
  // As after `ring secret change` while this server was off.
  Deno.writeTextFileSync(machine.path("second/secret"), otherSecret);
  await untilBothWork(machine, [first, await machine.startServer(["--data", "second"], { env })]);
  assert(readSettings(machine.path("second")).secret?.is(secret));
});
