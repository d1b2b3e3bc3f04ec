/** Commands name a hidden server by its address in its own network, never by the internal one. */
import { assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { perform } from "../../../lib/cli/runner.ts";
import { localAddressOf } from "../../../lib/ring/address.ts";
import { replaceMethod } from "../../server/double.ts";
import { Homes, secret, timeoutMs, untilWhole } from "../../server/peers/nat/homes.ts";
import { needs } from "../../support/permission.ts";
import { CollectingContext } from "../owner.ts";
import { parseRun } from "../parse.ts";

Deno.test(
  "no command prints the internal address of a hidden server",
  needs("net", "read", "write", "env"),
  async () => {
    using stack = new DisposableStack();
    const folder = stack.adopt(Deno.makeTempDirSync(), (path) => Deno.removeSync(path, { recursive: true }));
    // `ring secret change` saves its progress in the user's folder, and prints the invitation directly.
    stack.use(replaceMethod(Deno.env, "get", (get) => (name) => name === "XDG_CONFIG_HOME" ? folder : get(name)));
    stack.use(replaceMethod(Deno.stdout, "writeSync", () => (bytes: Uint8Array) => bytes.length));
    await using homes = new Homes();
    const [rented, home] = [await homes.startRented(), await homes.startHome()];
    await untilWhole([rented, home]);
    Deno.writeTextFileSync(`${folder}/a.txt`, "a");
    Deno.writeTextFileSync(`${folder}/secret`, secret.reveal());
    const run = async (...words: string[]) => {
      const call = await parseRun([...words, "--secret-file", `${folder}/secret`]);
      const context = new CollectingContext({ ...call.settings, addresses: [home.door], timeoutMs });
      const output = await perform(call, context).then(() => context.output, (error) => `${context.output}${error}`);
      assertNotMatch(output, /\.hidden/);
      return output;
    };
    const address = localAddressOf(home.server.address);

    assertStringIncludes(await run("put", `${folder}/a.txt`), `in the ring of ${address}\n`);
    for (const command of ["status", "verify", "login"]) assertStringIncludes(await run(command), address);
    assertMatch(await run("secret", "change", "--yes"), new RegExp(`changed the secret of .*${address}`));
  },
);
