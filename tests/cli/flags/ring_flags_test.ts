/** Every command that talks to a ring has the same flags to reach it. */
import { assertEquals, assertRejects } from "@std/assert";
import { inviteFlags } from "../../../lib/cli/client/invite_command.ts";
import { keyFlags } from "../../../lib/cli/client/key_command.ts";
import { findKnownRing } from "../../../lib/cli/client/known_ring.ts";
import { loginFlags } from "../../../lib/cli/client/login_command.ts";
import { mountFlags, unmountFlags } from "../../../lib/cli/client/mount_command.ts";
import { moveFlags } from "../../../lib/cli/client/move_command.ts";
import { privateFlags, publicFlags } from "../../../lib/cli/client/private_command.ts";
import { connectionFlags } from "../../../lib/cli/flags/client_flags.ts";
import { parseFlags } from "../../../lib/cli/flags/parse_flags.ts";
import { needs } from "../../permission.ts";

const commands = [
  [privateFlags, ""],
  [publicFlags, "a/"],
  ...keyFlags.map((table) => [table, table.command.endsWith("list") ? "" : "ada"] as const),
  [moveFlags, "a/ b/"],
  [loginFlags, ""],
  [mountFlags, "a/ http://127.0.0.1/b"],
  [unmountFlags, "a/"],
  [inviteFlags, ""],
] as const;

for (const [table, words] of commands) {
  Deno.test(`${table.command} reaches a ring as ring put does`, needs("read", "env"), async () => {
    const flags = table.groups.flatMap(({ flags }) => flags);
    assertEquals(connectionFlags.filter((flag) => !flags.includes(flag)), []);
    const args = `${words} --ip 127.0.0.1 --timeout 3s --tls-ca missing.pem`.trim().split(" ");
    const context = findKnownRing(parseFlags(args, table));
    assertEquals(context.timeoutMs, 3000);
    await assertRejects(() => context.connectOptions(), Error, "missing.pem");
  });
}
