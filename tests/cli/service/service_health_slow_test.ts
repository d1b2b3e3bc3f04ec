/** The end of `ring service --install`, with a server that has its folder where a service has it. */
import { assertEquals, assertMatch } from "@std/assert";
import { dirname } from "node:path";
import { folderOf, saveSettings } from "../../../lib/cli/connection/server_folder.ts";
import { printServiceHealth } from "../../../lib/cli/service/install_service.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { AuthorityOptions } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { FakeAuthority } from "../../certificates/acme/fake_authority.ts";
import { needsPebble, Pebble, pollMs } from "../../certificates/acme/pebble.ts";
import { FakeWebhook } from "../../server/fake_webhook.ts";
import { freePort } from "../../support/free_port.ts";
import { needs } from "../../support/permission.ts";
import { TempDirectory } from "../../support/temp_directory.ts";

const ip = "127.0.0.1";
const secret = new Secret(Secret.generate());
const needed = needs("read", "write", "net");

/** Starts a server, with a domain if there is an `authority`, and returns the end of the command. */
async function install(
  { authority, notify, plainPort = 0, waitMsMax = 60_000, isStopped = false, testsWebhook = false, folder }: {
    testsWebhook?: boolean;
    /** The data of an earlier installation. */
    folder?: string;
    authority?: AuthorityOptions;
    notify?: { url: string };
    plainPort?: number;
    waitMsMax?: number;
    isStopped?: boolean;
  },
): Promise<string> {
  using root = new TempDirectory();
  const port = freePort(ip);
  const data = `${root.path}/${folderOf(port)}`;
  if (folder !== undefined) {
    Deno.mkdirSync(dirname(data));
    Deno.renameSync(folder, data);
  }
  const web = { ip, port: 0, plainPort, domains: [{ name: "example.org", folder: "" }] };
  const server = await startServer({
    ip,
    port,
    secret,
    dataDirectory: () => data,
    ...notify && { notify },
    ...authority && { web, authority },
  });
  try {
    saveSettings(data, { secret, ip });
    if (isStopped) await server.stop();
    const lines: string[] = [];
    await printServiceHealth((line) => lines.push(line), {
      hasDomain: !!authority,
      root: root.path,
      waitMsMax,
      testsWebhook,
    });
    return lines.join("\n");
  } finally {
    await server.stop();
    if (folder !== undefined) Deno.renameSync(data, folder);
  }
}

Deno.test("--install prints why the first certificate has failed, and no address of the site", needed, async () => {
  const refusal = { type: "urn:ietf:params:acme:error:rejectedIdentifier", detail: "That name is forbidden" };
  await using authority = new FakeAuthority({ "/order": () => Response.json(refusal, { status: 400 }) });
  const output = await install({ authority: { directory: authority.directory, lookMs: 50 } });
  assertMatch(output, /^1 problem:\n\nThere is no certificate for example\.org .*\n.*That name is forbidden/m);
  assertMatch(output, /sudo systemctl restart ring/);
  assertEquals(/the site is at|All is well/.test(output), false);
});

Deno.test("--install waits only for some time for an authority that does not decide", needed, async () => {
  await using authority = new FakeAuthority();
  const output = await install({ authority: { directory: authority.directory, lookMs: 50 }, waitMsMax: 1 });
  assertMatch(output, /^waiting for the certificate\n1 problem:\n\nThere is no certificate/);
});

Deno.test("--install prints the address of the site when it has its certificate", needsPebble, async () => {
  const plainPort = freePort(ip);
  await using pebble = await Pebble.start({ ip, httpPort: plainPort });
  const authority = { directory: pebble.url, authority: pebble.authority, lookMs: 50, pollMs };
  assertMatch(await install({ authority, plainPort }), /^the site is at https:\/\/example\.org.*\nAll is well/m);
});

Deno.test("--install without a domain ends with the verdict, or says why there is none", needed, async () => {
  assertMatch(await install({}), /^All is well, but this is the only server/);
  assertMatch(await install({ isStopped: true }), /^cannot tell whether all is well: Cannot reach a server/);
});

Deno.test("--install prints the result of its own test message, and none without one", needed, async () => {
  await using webhook = new FakeWebhook();
  using data = new TempDirectory();
  const options = { notify: { url: webhook.url, lookMs: 20 }, folder: data.path, testsWebhook: true };
  for (const count of [1, 2]) {
    assertMatch(await install(options), /^the webhook has accepted the test message\nAll is well/);
    assertEquals(webhook.tests.length, count);
  }
  webhook.refusesTests = true;
  assertMatch(await install({ ...options, testsWebhook: false }), /^All is well/);
  assertMatch(
    await install(options),
    /^the test message to the webhook has failed: it answered with status 400 \(unknown field\)\n1 problem/,
  );
  webhook.refusesTests = false;
  assertMatch(await install({ ...options, testsWebhook: false }), /^the webhook has accepted/);
});
