import { assertEquals } from "@std/assert";
import { compiledFlags, runtimeFlags } from "../../lib/build/permissions.ts";
import { privateHosts } from "../../lib/cli/start/hosts.ts";

const files = Deno.build.os === "windows" ? "" : "=/";

Deno.test("runtimeFlags() grants neither running programs nor foreign functions", () => {
  const names = runtimeFlags().map((flag) => flag.replace(/=[^/].*$/, ""));
  assertEquals(names, [
    "--allow-net",
    "--deny-net",
    "--allow-env",
    "--ignore-env",
    `--allow-read${files}`,
    `--allow-write${files}`,
    "--allow-sys",
    "--unstable-net",
    "--unstable-no-legacy-abort",
    "--no-remote",
    "--no-prompt",
    "--no-code-cache",
    "--v8-flags",
  ]);
});

Deno.test("a fixed build stores only its list of hosts, and no permission to run programs", () => {
  const [net, ...others] = compiledFlags({ hosts: ["example.com"], isFixed: true });
  assertEquals(net, `--allow-net=${privateHosts.join(",")},example.com,unix:/run/systemd/notify,unix:/tmp/ring-notify`);
  const common = compiledFlags({ hosts: [], isFixed: false }).filter((flag) => !/^--allow-(net|run)|worker/.test(flag));
  assertEquals(others, common);
});

Deno.test("only the compiled file may also read the proxy variables, and ask for the home folder", () => {
  const grantsIn = (flags: readonly string[]) =>
    new Set(flags.filter((flag) => /^--allow-(env|sys)=/.test(flag)).flatMap((flag) => flag.split(/[=,]/)));
  const more = grantsIn(compiledFlags({ hosts: [], isFixed: true })).difference(grantsIn(runtimeFlags()));
  const proxies = ["ALL_PROXY", "HTTPS_PROXY", "HTTP_PROXY", "all_proxy", "http_proxy", "https_proxy"];
  assertEquals(more, new Set([...proxies, "homedir"]));
});
