/** The compiled file has no start script, so it gets the variables and the limits of its caller as they are. */
import { assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { ControlGroup, needsControlGroups } from "../../support/control_group.ts";
import { eventually, isReset } from "../../support/eventually.ts";
import { needsOwnNetwork, OwnNetwork } from "../../support/own_network.ts";
import { type Machine, ringCommand, type RunOptions } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram, webUrl } from "../web_front.ts";
import { startHttp2Site } from "../web/http2_site.ts";
import { buildCompiledForm, type CompiledForm } from "./compiled_form.ts";

const [privateIp, publicIp, metadataIp] = ["10.77.0.1", "203.0.113.7", "169.254.169.254"];
const ownNetwork = await needsOwnNetwork();
const controlGroups = await needsControlGroups();

testOnMachine("the compiled form works in the environment of its caller", async (machine, t) => {
  const compiled = await buildCompiledForm(machine);
  const step = (name: string, play: (machine: Machine, form: CompiledForm) => Promise<void>, { ignore = false } = {}) =>
    t.step({ name, ignore, fn: () => play(machine, compiled) });

  await step("without HOME, it finds the joined ring and reaches its hosts", playWithoutHome, ownNetwork);
  await step("a host that is always denied may be in RING_NET, and stays blocked", playDeniedHost, ownNetwork);
  await step("a webhook uses the proxy of a variable, and a failure names only the variable", playProxy);
  await step("with --fixed, a webhook uses no proxy", playFixedProxy);
  for (const limit of [256, 1024]) {
    await step(
      `with ${limit} open files, the log names the limit, and a write succeeds while the visitors stay`,
      (machine, form) => playFewFiles(machine, { form, limit }),
    );
  }
  await step("with --http2, a JSON log has only JSON", playJsonLog, needsProgram("curl", "openssl"));
  await step("the first thumbnail that is skipped for lack of memory is logged", playLittleMemory, controlGroups);
  await step("Ctrl-C at a hidden question turns the echo on again, in every form", playCtrlC, needsProgram("script"));
  await step("a server and a mirror work behind symbolic links, which a later Deno refuses", playLinks);
});

async function playWithoutHome(machine: Machine, { command }: CompiledForm): Promise<void> {
  await using network = await OwnNetwork.open([publicIp]);
  await Deno.mkdir(machine.path("home"));
  // In the network's namespace, the user is root.
  await Deno.writeTextFile(machine.path("passwd"), `root:x:0:0::${machine.path("home")}:/bin/sh\n`);
  const asUser = ["unshare", "--mount", "sh", "-c", 'mount --bind passwd /etc/passwd && exec "$@"', "sh"];
  const ring = (home: readonly string[], line: string, options?: RunOptions) => {
    const variables = ["env", "-u", "HOME", "-u", "XDG_CONFIG_HOME", "-u", "XDG_CACHE_HOME", ...home];
    const program = network.within([...asUser, ...variables, ...command]);
    return machine.run(line.split(" "), { program, ...options });
  };
  const program = network.within(command);
  const server = await machine.startServer(["--public", "--data", "public"], { ip: publicIp, program });
  const invitation = (await server.waitForLine(/^join /)).split(" ").at(-1);
  assertEquals((await ring([`HOME=${machine.path("home")}`], `join ${invitation}`)).code, 0);
  const put = await ring([], "put - --as a.txt", { stdin: "abc" });
  assertEquals(put.code, 0, put.stderr);
  assertEquals((await ring(["HOME="], "get a.txt")).stdout, "abc");
  assertEquals((await ring([`HOME=${machine.path("another")}`], "get a.txt")).stdout, "");
  await server.stop("SIGKILL");
}

async function playDeniedHost(machine: Machine, { command }: CompiledForm): Promise<void> {
  await using network = await OwnNetwork.open([privateIp, metadataIp]);
  const env = { RING_NET: `${metadataIp},${metadataIp}:80,169.254.0.0/16,[fd00:ec2::254],*.a.example` };
  const options = { program: network.within(command), env };
  const version = await machine.run(["--version"], options);
  assertEquals([version.code, version.stderr], [0, ""]);
  assertStringIncludes((await machine.run(["status", "--ip", metadataIp], options)).stderr, "always blocked");
}

/** Starts a server with a webhook and a proxy that refuses all requests. Returns who got the test message. */
async function notifyWithProxy(machine: Machine, program: readonly string[]) {
  const receivers: string[] = [];
  const listen = (name: string, status: number) =>
    Deno.serve({ hostname: machine.ip, port: 0, onListen: () => {} }, () => {
      receivers.push(name);
      return new Response(null, { status });
    });
  await using webhook = listen("webhook", 200);
  await using proxy = listen("proxy", 502);
  const env = { http_proxy: `http://me:hunter2@${machine.ip}:${proxy.addr.port}`, NO_PROXY: "", no_proxy: "" };
  const flags = ["--memory", "--notify", `http://${machine.ip}:${webhook.addr.port}/`];
  const server = await machine.startServer(flags, { program, env });
  await eventually(() => receivers.length > 0 && (receivers[0] === "webhook" || server.stderr.includes("502")));
  await server.stop("SIGKILL");
  return { receivers: [...new Set(receivers)], log: server.stderr, proxyPort: proxy.addr.port };
}

async function playProxy(machine: Machine, { command }: CompiledForm): Promise<void> {
  const { receivers, log, proxyPort } = await notifyWithProxy(machine, command);
  assertEquals(receivers, ["proxy"]);
  assertStringIncludes(log, "the variable http_proxy is set");
  assertNotMatch(log, new RegExp(`hunter2|:${proxyPort}`));
}

async function playFixedProxy(machine: Machine): Promise<void> {
  const { command } = await buildCompiledForm(machine, { isFixed: true });
  assertEquals((await notifyWithProxy(machine, command)).receivers, ["webhook"]);
}

async function playFewFiles(machine: Machine, { form, limit }: { form: CompiledForm; limit: number }): Promise<void> {
  // `deno run` would raise a soft limit, so this lowers the hard one, too.
  const program = ["sh", "-c", `ulimit -n ${limit} && exec "$@"`, "sh", ...form.command];
  const server = await machine.startServer(["--data", `files-${limit}`], { program });
  const port = Number(new URL(webUrl(server, "")).port);
  const request = new TextEncoder().encode("GET /_ring/health HTTP/1.1\r\nHost: a\r\n\r\n");
  using visitors = new DisposableStack();
  for (let count = 0; count < limit + 50; count++) {
    try {
      await visitors.use(await Deno.connect({ hostname: machine.ip, port })).write(request);
    } catch (error) {
      // The server closes its port for a moment (`lib/web/http/listener_check.ts`).
      if (!isReset(error) && !(error instanceof Deno.errors.ConnectionRefused)) throw error;
    }
  }
  await eventually(() => /Too many open files.*ulimit -n.*LimitNOFILE/.test(server.stderr), { what: "the warning" });
  const put = ["put", "-", "--as", "a.txt", ...server.clientFlags];
  await eventually(async () => (await machine.run(put, { stdin: "a".repeat(1e6) })).code === 0, { what: "a write" });
  await server.stop("SIGKILL");
}

async function playJsonLog(machine: Machine, { command }: CompiledForm): Promise<void> {
  const flags = ["--log-format", "json", "--data", "json"];
  const { server, origin, put } = await startHttp2Site(machine, { program: command, flags });
  await put("large", "a".repeat(1e6));
  const curl = ["curl", "-s", "--noproxy", "*", "--insecure", "-o", "large"];
  assertEquals((await machine.run(["-w", "%{http_version}", `${origin}/large`], { program: curl })).stdout, "2");
  assertEquals(await server.stop("SIGTERM"), 0);
  const lines = (server.stdout + server.stderr).trimEnd().split("\n");
  assertEquals(lines.filter((line) => !line.startsWith("{")), []);
}

async function playLittleMemory(machine: Machine, { command }: CompiledForm): Promise<void> {
  await using group = await ControlGroup.open({ memoryMiB: 176 });
  const server = await machine.startServer(["--data", "small"], { program: group.within(command) });
  const get = (path: string) => fetch(new URL(`/_ring/${path}`, webUrl(server, "")));
  const icon = await (await get("icon-192.png")).bytes();
  await machine.run(["put", "-", "--as", "a.png", ...server.clientFlags], { stdin: icon });
  for (const size of ["tile", "screen"]) assertEquals((await get(`picture?name=a.png&size=${size}`)).status, 204);
  assertEquals(await server.stop("SIGTERM"), 0);
  assertEquals(server.stderr.match(/Skipped a thumbnail, as this server has too little free memory/g)?.length, 1);
}

async function playCtrlC(machine: Machine, { command }: CompiledForm): Promise<void> {
  await Deno.writeTextFile(machine.path("key"), (await machine.run(["secret"])).stdout, { mode: 0o600 });
  const server = await machine.startServer(["--memory", "--secret-file", "key"]);
  const mount = ["mount", "films/", `s3://${machine.ip}:9/kino`, "--secret-file", "key", ...server.clientFlags];
  for (const program of [command, ringCommand("mount")]) {
    const line = [...program, ...mount].map((word) => `'${word}'`).join(" ");
    await using terminal = new Deno.Command("script", {
      args: ["-qefc", `trap : INT; ${line}; echo "exit $?"; stty -a`, "/dev/null"],
      env: { SHELL: "/bin/sh", AWS_ACCESS_KEY_ID: "" },
      cwd: machine.directory,
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    const keys = terminal.stdin.getWriter();
    const answers = new Map([["Access key of", "name\r"], ["Secret key of", "hunter2\x03"]]);
    let screen = "";
    for await (const text of terminal.stdout.pipeThrough(new TextDecoderStream())) {
      screen += text;
      for (const [question, answer] of answers) {
        if (screen.includes(question) && answers.delete(question)) await keys.write(new TextEncoder().encode(answer));
      }
    }
    await keys.close();
    assertMatch(screen, /exit 130[^]* icanon .* echo /);
    assertNotMatch(screen, /hunter2/);
  }
  await server.stop("SIGKILL");
}

async function playLinks(machine: Machine, { withDenoRun }: CompiledForm): Promise<void> {
  const imports = { "node:sqlite": import.meta.resolve("./link_refusing_sqlite.js") };
  await Deno.writeTextFile(machine.path("later.json"), JSON.stringify({ imports }));
  const program = withDenoRun(`--import-map=${machine.path("later.json")}`);
  for (const name of ["data", "Documents"]) {
    await Deno.mkdir(machine.path("disk", name), { recursive: true });
    await Deno.symlink(machine.path("disk", name), machine.path(name));
  }
  for (const name of ["first.txt", "second.txt"]) {
    const server = await machine.startServer(["--data", "data"], { program });
    await Deno.writeTextFile(machine.path("Documents", name), name);
    const mirror = ["mirror", "Documents", "--to", "/", ...server.clientFlags];
    const mirrored = await machine.run(mirror, { program, until: new RegExp(name) });
    assertEquals(mirrored.code, 0, mirrored.stderr);
    assertEquals((await machine.run(["get", name, ...server.clientFlags])).stdout, name);
    assertEquals(await server.stop("SIGTERM"), 0);
  }
  const checked = await machine.run(["upgrade", "--check", "--data", "data"], { program });
  assertEquals(checked.code, 0, checked.stderr);
}
