import { assertEquals, assertRejects } from "@std/assert";
import { CommandContext } from "../../lib/cli/context.ts";
import { freePort } from "../support/free_port.ts";
import { testWithNet } from "../support/permission.ts";

testWithNet("a command advises starting a server also with one default address, as on macOS", async () => {
  const addresses = [`127.0.0.1:${freePort("127.0.0.1")}`];
  for (const isDefault of [true, false]) {
    const options = { addresses, timeoutMs: 20_000, json: false, quiet: true, verbose: false };
    const context = new CommandContext({ ...options, ...isDefault && { isDefault } });
    const { message } = await assertRejects(() => context.status(), Error, "nobody listens");
    assertEquals(message.includes("start a server with `ring server`"), isDefault);
  }
});
