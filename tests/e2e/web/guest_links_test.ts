/** Links from the terminal: `ring key add --link`, and what commands and mirrors say when they move a shared folder. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { MirroredFolder } from "../mirror/mirrored_folder.ts";
import { testOnMachine } from "../test_on_machine.ts";

testOnMachine(
  "a script shares an album, whose link follows commands and a mirror, and is in no log",
  async (machine) => {
    const path = machine.path("ring.secret");
    await Deno.writeTextFile(path, (await machine.run(["secret"])).stdout, { mode: 0o600 });
    const flags = ["--secret-file", path];
    const logs = ["--verbose", "--access-log", machine.path("access.log")];
    const server = await machine.startServer([...flags, "--site", "www/", ...logs]);
    const ring = (...words: readonly string[]) => machine.run([...words, ...server.clientFlags, ...flags]);
    await using mirror = await MirroredFolder.start(machine, "Pictures", { server, flags: [...flags, "--to", "P/"] });
    mirror.save({ "Trip/1.jpg": "one", "Trip/day 2/2.jpg": "two", "Used/3.jpg": "three" });
    await mirror.until(async () => (await ring("list", "P/")).stdout.match(/\.jpg/g)?.length === 3, "the upload");

    const refusals = [
      [["--link"], /one folder/],
      [["--link", "--read", "P/Trip/", "--add-to", "P/Used/"], /one folder/],
      [["--link", "--read", "P/Tirp/"], /There is no folder P\/Tirp\//],
      [["--link", "--read", "P/Trip/", "--days", "0"], /whole number/],
      [["--link", "--write", "P/Trip/", "--hide-places"], /cannot be given with --write/],
      [["--read", "P/Trip/", "--days", "3"], /add --link/],
    ] as const;
    for (const [words, text] of refusals) assertMatch((await ring("key", "add", "Oma", ...words)).stderr, text);
    const add = ["key", "add", "Oma", "--link", "--read", "P/Trip", "--add-to", "P/Trip", "--days", "30"];
    const link = (await ring(...add)).stdout.trim();
    assertMatch((await ring(...add)).stderr, /There is a key or a share link with the name Oma/);
    const title = async () =>
      /<title>(.*)<\/title>/.exec(await (await fetch(link, { headers: { accept: "text/html" } })).text())?.[1];
    assertEquals(await title(), "Trip");

    await Deno.rename(mirror.path("Trip"), mirror.path("Rome"));
    await mirror.says(/The share link to "P\/Trip\/" now opens "P\/Rome\/"/);
    assertEquals(await title(), "Rome");
    await mirror.stop();
    assertStringIncludes(
      (await ring("move", "P/Rome/", "Italy/")).stderr,
      'The share link to "P/Rome/" now opens "Italy/"',
    );
    assertMatch((await ring("key", "list")).stdout, /Oma {2}read \/Italy\/ {2}add \/Italy\/ {2}until [^\n]*\d\n$/);
    assertStringIncludes((await ring("undo", "--yes")).stderr, 'The share link to "Italy/" now opens "P/Rome/"');
    for (const to of ["www/Rome/", "P/Used/"]) {
      assertStringIncludes(
        (await ring("move", "P/Rome/", to)).stderr,
        'The share link to "P/Rome/" no longer works: a link follows',
      );
      assertEquals(await title(), "This link has expired or was revoked");
      assertStringIncludes((await ring("undo", "--yes")).stderr, 'The share link to "P/Rome/" works again');
    }
    assertStringIncludes(
      (await ring("delete", "P/Rome/", "--yes")).stderr,
      'The share link to "P/Rome/" no longer works',
    );
    await ring("key", "add", "Box", "--link", "--add-to", "Inbox/");
    assertStringIncludes(
      (await ring("delete", "Inbox/", "--yes")).stderr,
      'The share link to "Inbox/" no longer works',
    );
    await ring("key", "add", "Opa", "--link", "--read", "P/Used/");
    assertStringIncludes(
      (await ring("purge", "P/Used/", "--yes")).stderr,
      'The share link to "P/Used/" no longer works',
    );

    await server.stop("SIGTERM");
    const logged = server.transcript + await Deno.readTextFile(machine.path("access.log"));
    assertStringIncludes(logged, "/_ring/?ticket=-");
    assertEquals(logged.includes(link.slice(-22)), false);
  },
);
