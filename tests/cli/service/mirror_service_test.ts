import { assertEquals, assertMatch, assertStringIncludes, assertThrows } from "@std/assert";
import { UsageError } from "../../../lib/cli/errors.ts";
import { mirrorUnit } from "../../../lib/cli/service/mirror_service.ts";
import { mirrorTemplateUnit } from "../../../lib/cli/service/systemd_units.ts";
import { needs } from "../../support/permission.ts";
import { needsLinux } from "../../support/system.ts";

const place = { program: "/usr/bin/ring", folder: "/home/ada", os: "linux" } as const;

Deno.test({
  name: "a service mirrors a folder with the given flags, and waits until its disk is there",
  ...needs("env"),
  fn: () => {
    const unit = mirrorUnit(["my files", "--to", "photos/", "--ip", "10.0.0.1"], place);
    assertStringIncludes(
      unit,
      '"/home/ada/my files/.ring/mirror.db" /usr/bin/ring mirror "/home/ada/my files" --to photos/ --ip 10.0.0.1\n',
    );
    assertStringIncludes(unit, "WorkingDirectory=-/home/ada\n");
    const ofPrivate = mirrorUnit(["Documents", "--private"], place);
    for (const start of ["#   ring", " /usr/bin/ring"]) {
      assertStringIncludes(ofPrivate, `${start} mirror /home/ada/Documents --private`);
    }
    const list = mirrorUnit(["a&b"], { ...place, os: "darwin" });
    assertStringIncludes(list, "<string>/home/ada/a&amp;b</string>");
    assertStringIncludes(list, "<string>/home/ada/a&amp;b/.ring/mirror.db</string>");
    assertThrows(() => mirrorUnit(["a", "--privat"], place), UsageError, "--private");
  },
});

Deno.test("the service of each folder has a name of its own", needs("env"), () => {
  const variables = (name: string) => name === "HOME" ? "/home/ada" : undefined;
  for (const os of ["linux", "darwin"] as const) {
    const names = ["Documents", "work/Documents", "my files", "my-files", "文書", "写真"].map((path) =>
      /(?:--now |Label<\/key><string>)([^<\n]+)/.exec(mirrorUnit([path], { ...place, os, variables }))?.[1] ?? ""
    );
    assertEquals([names[0], new Set(names).size], ["ring-mirror-Documents", names.length]);
    for (const name of names) assertMatch(name, /^ring-mirror(-\w+)+$/);
  }
});

Deno.test({
  name: "the unit ring-mirror@ finds the folder that its name means",
  ...needsLinux("systemd's units", "read", "write", "run"),
  fn: async () => {
    const [, quoted = ""] = /^ExecStart=\/bin\/sh -c (".*") "%h" "%I" "%i" echo$/m.exec(mirrorTemplateUnit("echo")) ??
      [];
    const script = String(JSON.parse(quoted)).replace(/([$%])\1/g, "$1").replace("sleep 2", "exit 1");
    const home = await Deno.makeTempDir();
    await using _ = { [Symbol.asyncDispose]: () => Deno.remove(home, { recursive: true }) };
    for (const folder of ["Büro-Akten", "a/b", "a-b", "My-Docs"]) {
      await Deno.mkdir(`${home}/${folder}/.ring/mirror.db`, { recursive: true });
    }
    const cases = [
      ["B\\xc3\\xbcro-Akten", "Büro/Akten", "Büro-Akten"],
      ["a-b", "a/b", "a/b"],
      ["a\\x2db", "a-b", "a-b"],
      ["My-Docs", "My/Docs", "My-Docs"],
    ] as const;
    for (const [instance, unescaped, folder] of cases) {
      const args = ["-c", script, home, unescaped, instance, "echo"];
      const { stdout } = await new Deno.Command("/bin/sh", { args }).output();
      assertEquals(new TextDecoder().decode(stdout), `mirror ${home}/${folder}\n`);
    }
  },
});
