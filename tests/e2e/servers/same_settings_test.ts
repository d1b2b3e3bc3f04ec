/** Servers that all have the same variables, as in the manual's compose file and StatefulSet. */
import { assert, assertEquals } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { eventually } from "../../support/eventually.ts";
import { type ServerProcess, waitForOneRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { pageOrigin, webUrl } from "../web_front.ts";

const manual = Deno.readTextFileSync(new URL("../../../docs/guides/containers.md", import.meta.url));

testOnMachine("servers with the same variables form a ring, and an empty one waits for it", async (machine) => {
  const ips = [1, 2, 3].map((last) => machine.ip.replace(/1$/, `${last}`));
  const [, previous = ""] = /RING_PREV_IP: "(.*)"/.exec(manual) ?? [];
  const [, site = ""] = /RING_SITE: (\S+),/.exec(manual) ?? [];
  const env = {
    RING_SITE: site,
    RING_SECRET: Secret.generate(),
    RING_PREV_IP: previous.replace(/10\.0\.0\.(\d)/g, (_, last) => ips[last - 1] ?? ""),
  };
  const start = (index: number, data = `data${index}`) =>
    machine.spawnServer([], { ip: ips[index] ?? "", env: { ...env, RING_DATA: data } });
  const servers = [start(0), start(1), start(2)];
  await waitForOneRing(servers);
  for (const name of ["www/a", "b"]) {
    const put = await machine.runClient(["--put", "-", "--as", name], { stdin: "a", env });
    assertEquals(put.code, 0, put.stderr);
  }
  for (const server of servers) await assertSeparateSite(server);
  for (const server of servers) await server.stop("SIGTERM");

  // Two have lost their disks, and the third is still off.
  const empty = [start(0, "new0"), start(1, "new1")];
  for (const server of empty) {
    await eventually(() => server.stderr.includes("This server waits for a ring"), { withinMs: 60_000 });
    assert(!server.stdout.includes("\nring "), server.stdout);
  }
  await waitForOneRing([...empty, start(2)], { withinMs: 60_000 });
  for (const server of empty) {
    await eventually(async () => await (await fetch(webUrl(server, "a"))).text() === "a");
    await assertSeparateSite(server);
  }
});

/** Checks that visitors read only the site's folder, and that the page has another origin than the site's scripts. */
async function assertSeparateSite(server: ServerProcess): Promise<void> {
  await server.waitForLine(/^page /);
  const answers = await Promise.all(["a", "b", "_ring/"].map(async (path) => {
    const { status, headers, body } = await fetch(webUrl(server, path), { redirect: "manual" });
    await body?.cancel();
    return headers.get("location") ?? status;
  }));
  assertEquals(answers, [200, 404, `${pageOrigin(server)}/_ring/`]);
}
