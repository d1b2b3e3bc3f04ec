/** apt takes packages from a private folder. */
import { assertEquals } from "@std/assert";
import { needsProgram, pageOrigin } from "../web_front.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { makeFiles, runProgram } from "./program.ts";

const secret = "ring-of-packages";

testOnMachine("apt takes a package from a private folder, at the page's port", async (machine) => {
  const { directory: cwd } = machine;
  await makeFiles(cwd, {
    "secret": secret,
    "hello/DEBIAN/control": "Package: hello-ring\nVersion: 1\nArchitecture: all\nMaintainer: a <a@ring.test>\n" +
      "Description: says nothing\n",
  });
  await Deno.chmod(`${cwd}/secret`, 0o600);
  const servers = await machine.startRing(2, ["--site", "www/", "--secret-file", "secret"]);
  await Promise.all(servers.map((server) => server.waitForLine(/^page /)));
  const [first = "", second = ""] = servers.map(pageOrigin);
  await runProgram(["dpkg-deb", "--build", "hello", "hello.deb"], { cwd });
  const { size } = await Deno.stat(`${cwd}/hello.deb`);
  const [sum = ""] = (await runProgram(["sha256sum", "hello.deb"], { cwd })).split(" ");
  const control = await Deno.readTextFile(`${cwd}/hello/DEBIAN/control`);
  const index = `${control}Filename: ./hello.deb\nSize: ${size}\nSHA256: ${sum}\n`;
  await put(`${first}/apt/hello.deb`, await Deno.readFile(`${cwd}/hello.deb`));
  await put(`${first}/apt/Packages`, index);
  await makeFiles(cwd, {
    "etc/sources.list": `deb [trusted=yes] ${second}/apt/ ./\n`,
    "etc/auth.conf.d/ring.conf": `machine ${second} login ring password ${secret}\n`,
    "state/lists/partial/.keep": "",
    "cache/archives/partial/.keep": "",
    "status": "",
  });
  const folders = { "": cwd, "::Etc": "etc", "::State": "state", "::Cache": "cache" };
  const apt = ["apt-get", ...Object.entries(folders).flatMap(([name, path]) => ["-o", `Dir${name}=${path}`]), ...[
    "-o",
    `Dir::State::status=${cwd}/status`,
    "-o",
    "APT::Sandbox::User=root",
  ]];
  await runProgram([...apt, "update"], { cwd });
  await runProgram([...apt, "download", "hello-ring"], { cwd });
  const taken = [...Deno.readDirSync(cwd)].map(({ name }) => name).filter((name) => name.startsWith("hello-ring_"));
  assertEquals(taken, ["hello-ring_1_all.deb"]);
}, needsProgram("apt-get"));

async function put(url: string, body: BodyInit): Promise<void> {
  const headers = { Authorization: `Bearer ${secret}` };
  const response = await fetch(url, { method: "PUT", body, headers });
  await response.body?.cancel();
  assertEquals(response.status, 201);
}
