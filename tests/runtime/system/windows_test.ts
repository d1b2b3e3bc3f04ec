/** The decisions for Windows and macOS. `.ci/windows` plays the whole program under Wine. */
import { assert, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { mirrorUnit } from "../../../lib/cli/service/mirror_service.ts";
import { serviceUnit } from "../../../lib/cli/service/service.ts";
import { readXml, type XmlElement } from "../../../lib/runtime/xml.ts";
import { expandPattern } from "../../../lib/runtime/system/patterns.ts";
import { windowsCandidates } from "../../../lib/runtime/system/processes.ts";
import { findUnusable, taskXml } from "../../../lib/runtime/system/task_scheduler.ts";
import { linux } from "../../../lib/runtime/system/unix.ts";
import { windows, withoutReserved } from "../../../lib/runtime/system/windows.ts";
import { needs } from "../../support/permission.ts";

const variablesOf = (values: Readonly<Record<string, string>>) => (name: string) => values[name];

Deno.test("Windows refuses devices, some characters, and a dot or a space at the end", () => {
  const refused = ["a:b", "a?", 'say "a"', "end.", "end ", "CON", "aux.tar.gz", "nul .txt", "COM¹"];
  for (const part of [...refused, "conin$"]) {
    for (const name of [part, `a/${part}`, `${part}/a`]) assert(!windows.allowsName(name), name);
    assert(windows.allowsName(withoutReserved(part)), part);
    assert(linux.allowsName(part));
  }
  assert(!windows.allowsName("a".repeat(256)));
  for (const name of ["console.txt", "com10", "a.con", ".a", " a", "ü".repeat(255), "a/b/"]) {
    assert(windows.allowsName(name), name);
  }
});

Deno.test("a path that is typed on Windows gets slashes, and keeps its meaning", () => {
  const variables = variablesOf({ USERPROFILE: "C:\\Users\\Jörg M" });
  for (
    const [text, path] of [
      [".\\site\\", "./site/"],
      ['.\\my site"', "./my site/"],
      ["\\\\nas\\photos", "//nas/photos"],
      ["E:\\", "E:/."],
      ["E:", "E:."],
      ["~\\Documents", "C:/Users/Jörg M/Documents"],
      ["~$letter.docx", "~$letter.docx"],
    ] as const
  ) {
    assertEquals(windows.typedPath(text, variables), path);
    assertEquals(linux.typedPath(text, variables), text);
  }
});

Deno.test("the path of an event begins with the watched root, also at the top of a drive", () => {
  assertEquals(windows.eventPath("C:/a", "C:\\a\\b\\c.txt"), "C:/a/b/c.txt");
  assertEquals(windows.eventPath("E:/.", "E:\\c.txt"), "E:/./c.txt");
});

Deno.test("settings and caches are in the usual folders of each system", () => {
  const usual = { HOME: "/home/ada", APPDATA: "C:\\Roaming", LOCALAPPDATA: "C:\\Local" };
  for (
    const [system, values, folders] of [
      [linux, usual, ["/home/ada/.config", "/home/ada/.cache"]],
      [linux, { XDG_CONFIG_HOME: "/c", XDG_CACHE_HOME: "" }, ["/c", undefined]],
      [windows, usual, ["C:/Roaming", "C:/Local"]],
      [windows, { XDG_CONFIG_HOME: "D:\\c" }, ["D:/c", undefined]],
    ] as const
  ) {
    const kinds = ["config", "cache"] as const;
    assertEquals(kinds.map((kind) => system.userFolder(kind, variablesOf(values))), [...folders]);
  }
});

Deno.test("a command to copy has the quotes of the system's shell", () => {
  assertEquals(["a/b", "my files/"].map(windows.shellWord), ["a/b", '"my files/"']);
  assertEquals(["a/b", "my files/"].map(linux.shellWord), ["a/b", "'my files/'"]);
});

Deno.test("a pattern stands for the paths that a shell of Unix would give, in any case", () => {
  const folders: Readonly<Record<string, readonly string[]>> = {
    ".": ["b.bin", "A.BIN", ".hidden.bin", "(1)+.txt", "class", "a".repeat(200)],
    "class/.": ["bob", "ada", "notes"],
    "class/ada/.": ["node.py"],
    "class/bob/.": ["node.js"],
    "C:/.": ["x.txt"],
  };
  for (
    const [pattern, paths] of [
      ["*.bin", ["A.BIN", "b.bin"]],
      [".*", [".hidden.bin"]],
      ["(?)+.*", ["(1)+.txt"]],
      ["class/*", ["class/ada", "class/bob", "class/notes"]],
      ["class/*/", ["class/ada/", "class/bob/"]],
      ["c*/*/node.py", ["class/ada/node.py"]],
      ["C:/*", ["C:/x.txt"]],
      ["missing.txt", ["missing.txt"]],
      ["//?/C:/x.txt", ["//?/C:/x.txt"]],
      ["*.jpg", []],
      [`${"*a".repeat(50)}c`, []],
    ] as const
  ) {
    assertEquals(expandPattern(pattern, (folder) => folders[folder] ?? []), paths, pattern);
  }
});

function textOf(element: XmlElement, name: string): string {
  return element.children.map((child) =>
    typeof child === "string" ? (element.name === name ? child : "") : textOf(child, name)
  ).join("");
}

Deno.test("a task runs its command unchanged, without a time limit, and on battery", () => {
  const task = {
    name: "ring-mirror",
    words: ["C:/npm/ring.cmd", "mirror", "C:\\Jörg & Zoë\\", "--to", "a/"],
    folder: "C:/Users",
    user: "PC\\Jörg",
    needs: "C:/Jörg & Zoë/state",
  };
  const xml = taskXml(task);
  assert(/^[\n -~]*$/.test(xml), "cmd and PowerShell save only ASCII in the same way");
  const names = ["Arguments", "WorkingDirectory", "ExecutionTimeLimit", "StopIfGoingOnBatteries"];
  assertEquals(names.map((name) => textOf(readXml(xml, { nodesMax: 1000 }), name)), [
    '/d /v:off /s /c "if exist "C:\\Jörg & Zoë\\state" C:\\npm\\ring.cmd mirror "C:\\Jörg & Zoë\\\\" --to a/"',
    "C:\\Users",
    "PT0S",
    "false",
  ]);
  assertEquals(findUnusable(task), undefined);
  assertEquals(findUnusable({ ...task, words: ["ring", "%TEMP%"] }), "%TEMP%");
});

Deno.test("a mirror as a service waits for its state, and on macOS has a log", needs("env"), () => {
  const place = { program: "/ring", folder: "/ada", variables: variablesOf({ HOME: "/home" }) };
  const list = mirrorUnit(["a"], { ...place, os: "darwin" });
  assertStringIncludes(list, "<key>WorkingDirectory</key><string>/ada</string>");
  assertStringIncludes(list, "<string>/home/Library/Logs/ring-mirror-a-");
  const onWindows = { ...place, os: "windows" } as const;
  assertStringIncludes(mirrorUnit(["a"], onWindows), "if exist \\ada\\a\\.ring\\mirror.db ");
  assertThrows(() => mirrorUnit(["100%"], onWindows), Error, "use another name");
});

Deno.test("a server on Windows is a service only without a disk", needs("env"), () => {
  const place = { program: "/ring", folder: "/ada", variables: variablesOf({}), os: "windows" } as const;
  assertStringIncludes(serviceUnit(["--memory"], place), "ring server --memory");
  assertThrows(() => serviceUnit([], place), Error, "could lose confirmed files");
});

Deno.test("a command on Windows never stands for a file in the student's folder", () => {
  const folders = { directory: "C:\\ada", path: '.;"C:\\my bin";;' };
  assertEquals(
    windowsCandidates("node", folders),
    [".exe", ".cmd", ".bat"].map((ending) => `C:\\my bin\\node${ending}`),
  );
  assertEquals(windowsCandidates("./node.exe", folders), ["C:\\ada\\node.exe"]);
  assertEquals(windowsCandidates("D:\\py.EXE", folders), ["D:\\py.EXE"]);
});
