/** Computers with keys of their own: `ring join`, `ring forget`, and the other commands with such a key. */
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { connect } from "../../../lib/library/library.ts";
import { decodeMount, encodeMount, mountFileOf } from "../../../lib/protocol/internal_files/mount.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { startServer } from "../../../lib/server/server.ts";
import { readText } from "../../../lib/sync/ring_files.ts";
import { ip, Ring, untilAlive } from "../../server/ring.ts";
import { Wire } from "../../server/wire.ts";
import { eventually } from "../../support/eventually.ts";
import { ask } from "../../web/exchange.ts";
import { type Owner, testWithoutSite } from "../owner.ts";
import { useTerminal } from "../terminal.ts";
import { addServer, backdate, crash, forget, put, redeem } from "./household.ts";
import { Browser, invitationOf, Laptop } from "./laptop.ts";

async function listed(owner: Owner): Promise<readonly string[]> {
  return (await owner.run("status")).output.match(/(?<=^computer ).*(?=, last used on \d{4}-\d\d-\d\d$)/gm)?.sort() ??
    [];
}

testWithoutSite("a second computer of a name gets a number, and a key can have that name, too", async (owner) => {
  const first = await Laptop.join(owner, "laptop");
  assertStringIncludes(
    await new Laptop(owner, "ben").type(`join ${invitationOf(owner)} --name laptop`),
    "called laptop-2,",
  );
  await first.type("key add laptop --read docs/");
  await first.type("key remove laptop");
  assertEquals(await listed(owner), ["laptop", "laptop-2"]);
  assertStringIncludes(await first.type("key list"), "There are no keys");
});

testWithoutSite("joining again replaces the secret of an earlier release, and then the key", async (owner) => {
  const [laptop, { secret }, { address }] = [new Laptop(owner, "ada"), owner, owner.ring.server()];
  assert(secret !== undefined);
  laptop.rings.write({ addresses: [`${ip}:1`], secret, joinedAt: 1 });
  await laptop.type(`join ${invitationOf(owner)} --name old`);
  const first = laptop.joined.secret;
  assertStringIncludes(await laptop.type(`join ${await laptop.invite()}`), "called old,");
  await assertRejects(() => RingClient.connect(address, { secret: first }), Error, "ring join");
  assertEquals([laptop.rings.read().length, laptop.saved.includes(secret.reveal())], [1, false]);
  await laptop.type(`join ${await laptop.invite()} --name new`);
  assertEquals(await listed(owner), ["new"]);
  assertMatch(await forget(owner, "old"), /old, also called new.*secret change.*old once had the secret/s);
  await assertRejects(() => laptop.type("list"), Error, "ring join");
});

testWithoutSite("a join with a copied key says how both machines get keys of their own", async (owner) => {
  const [old, copy] = [await Laptop.join(owner, "old"), new Laptop(owner, "copy")];
  copy.rings.write(old.joined);
  assertStringIncludes(await copy.type(`join ${invitationOf(owner)} --name new`), "`ring join --forget` there");
  await old.type("join --forget");
  await old.type(`join ${invitationOf(owner)} --name spare`);
  for (const laptop of [old, copy]) await laptop.type("list");
  assertEquals(await listed(owner), ["new", "spare"]);
});

testWithoutSite("a join keeps the file of another ring that has a server at the same address", async (owner) => {
  const [laptop, secret] = [new Laptop(owner, "ada"), Secret.generate()];
  laptop.rings.write({ addresses: [owner.ring.server().address], secret: new Secret(secret), joinedAt: 1 });
  await laptop.type(`join ${invitationOf(owner)}`);
  await laptop.type("list");
  assertStringIncludes(laptop.saved, secret);
});

testWithoutSite("a ring that refuses writes gives a joining computer the secret, with a warning", async (owner) => {
  const laptop = new Laptop(owner, "ada");
  assertMatch(await laptop.type(`join ${invitationOf(owner)}`), /no key of its own.*2 copies are required/);
  assert(owner.secret?.is((await redeem(await laptop.invite())).reveal()));
}, { server: { minCopies: 2 } });

testWithoutSite("a computer joins a full ring, invites to it, and is forgotten there", async (owner) => {
  await (await Laptop.join(owner, "laptop")).invite();
  await forget(owner, "laptop");
  assertEquals(await listed(owner), []);
}, { server: { bytesMax: 1 } });

testWithoutSite("a computer runs the owner's commands, also with --ip and in the library", async (owner) => {
  const laptop = await Laptop.join(owner, "laptop");
  owner.save({ "site/index.html": "Hello", "a.txt": "a" });
  const at = `--ip ${ip} --port ${owner.ring.server().address.split(":")[1]}`;
  const lines = [
    "site www/ --yes",
    "sync ~/site/",
    "put ~/a.txt",
    "backup ~/backup",
    "purge a.txt --yes",
    "verify",
    "gc",
  ];
  for (const line of [...lines, "restore / --from ~/backup --yes", "login list", `invite ${at}`]) {
    await laptop.type(line);
  }
  using _ = laptop.use();
  const ring = await connect({ timeoutMs: 60_000 });
  assertEquals(await ring.get("a.txt").finally(() => ring.close()), "a");
  await laptop.type(`leave --yes ${at}`);
  await owner.ring.server().finished;
});

testWithoutSite(
  "forget ends the connections, logins, codes, invitations and backups of one computer",
  async (owner) => {
    const [lost, other] = [await Laptop.join(owner, "lost"), await Laptop.join(owner, "other")];
    const [browser, otherBrowser] = [await lost.logIn(), await other.logIn()];
    const phone = await Browser.open(await browser.pass());
    const code = await phone.pass();
    const invitations = [await lost.invite(), JSON.parse((await phone.send("POST _ring/invite")).text).invitation];
    const otherInvitation = await other.invite();
    const { password } = JSON.parse(await lost.type("key add ben --read / --json"));
    await owner.send({ method: "PUT", target: "/a.txt", body: "a" });
    await lost.type("backup ~/lost");
    await other.type("backup ~/other");
    using wire = await Wire.connect(owner.ring.server().address, lost.joined.secret);

    await other.type("forget lost");
    assertEquals(await wire.receive(), undefined);
    await owner.run("gc");
    await assertRejects(() => other.type("undo"), Error, 'the last command is "forget lost"');
    await assertRejects(() => lost.type("list"), Error, "ring join");
    for (const invitation of invitations) await assertRejects(() => redeem(invitation), Error, "was revoked");
    for (const one of [browser, phone, await Browser.open(code)]) {
      assertEquals((await one.send("GET _ring/log.json")).status, 401);
    }
    assertEquals(JSON.parse((await otherBrowser.send("GET _ring/logins.json")).text).logins.length, 1);
    assertEquals((await other.type("status")).match(/(?<=^backup .*\/)\w+(?=: )/gm), ["other"]);
    await Laptop.join(owner, "new", otherInvitation);
    assertEquals(await listed(owner), ["new", "other"]);
    owner.logIn(password);
    assertEquals(await owner.names(), ["a.txt"]);
  },
);

testWithoutSite(
  "forget is enough only without a valid invitation, and lists what the computer has made",
  async (owner) => {
    const lost = await Laptop.join(owner, "lost");
    await lost.type("key add ben --read docs/");
    await (await (await Laptop.join(owner, "desk")).logIn()).send(
      "POST _ring/share?folder=a/&kind=add&name=oma&days=1",
    );
    await owner.addKey({ name: "mine", read: [""], write: [] });
    const browser = await lost.logIn();
    await browser.send("POST _ring/extend?name=oma");
    await browser.send("POST _ring/share?folder=b/&kind=add&name=opa");
    await Laptop.join(owner, "second", await lost.invite());
    assertMatch(await forget(owner, "lost"), /secret change.*\n.*invitation with which lost has joined is still valid/);
    await backdate(lost);
    assertEquals(
      (await forget(owner, "lost")).replaceAll(/( on| since|, of) [\d :-]+(UTC)?|(?<=login end) \w+/g, "").split("\n")
        .slice(1, -1),
      [
        "That is enough, apart from what is listed below: no server has given the ring's secret to lost.",
        "These still have access. Revoke each that you do not recognize:",
        "  the key ben, made by lost: ring key remove ben",
        "  the link oma, extended by lost: ring key remove oma",
        "  the link opa, made by lost: ring key remove opa",
        "  the computer second, which joined with an invitation of lost: ring forget second",
        "These logins are still valid. Revoke each whose browser is on lost:",
        "  the login of HTTP at 127.0.0.1, made by desk: ring login end",
        "These keys are still valid: ben, mine. If a program on lost had one, run `ring key remove NAME`.",
        "A thief may have read the URL of any share link.",
        "The servers have recorded who uses the secret. `ring access` lists everybody who has access.",
        "`ring log` shows which files were changed, and `ring private` who can read them.",
      ],
    );
  },
);

/** The ways from a computer to an invitation. `used` is the one with which it has joined. */
const waysToSecret: Readonly<Record<string, (lost: Laptop, used: string) => string | Promise<string>>> = {
  "its own invitation": (lost) => lost.invite(),
  "the invitation with which it joined": (_, used) => used,
  "the invitation of its login": async (lost) =>
    JSON.parse((await (await lost.logIn()).send("POST _ring/invite")).text).invitation,
  "a computer that it has invited": async (lost) =>
    await (await Laptop.join(lost.owner, "second", await lost.invite())).invite(),
};

for (const [way, invite] of Object.entries(waysToSecret)) {
  testWithoutSite(`forget knows after a restart that a computer has got the secret by ${way}`, async (owner) => {
    const { ring, secret } = owner;
    const used = invitationOf(owner);
    const [lost, other] = [await Laptop.join(owner, "lost", used), await Laptop.join(owner, "other")];
    assert(secret !== undefined && secret.is((await redeem(await invite(lost, used))).reveal()));
    for (const laptop of [lost, other]) await backdate(laptop);
    await ring.server().stop();
    ring.servers[0] = await startServer({ ip, port: 0, secret, dataDirectory: () => ring.directories[0] ?? "" });
    await untilAlive(ring.server().address, 1, secret);
    assertMatch(await forget(owner, "lost"), /secret change.*\n {2}A machine has got the ring's secret .*, on \d{4}-/);
    assertStringIncludes(await forget(owner, "other"), "That is enough");
  }, { onDisk: true });
}

testWithoutSite("a server that cannot save the note keeps the secret", async (owner) => {
  const laptop = await Laptop.join(owner, "laptop");
  Deno.mkdirSync(`${owner.ring.directories[0]}/disclosures.json.new`);
  await assertRejects(async () => await redeem(await laptop.invite()), Error, "cannot record who gets the secret");
  await assertRejects(() => laptop.type("secret change --yes"), Error, "cannot record who gets the secret");
  assertEquals(await listed(owner), ["laptop"]);
}, { onDisk: true });

testWithoutSite("another server with --notify reports that a computer has passed the secret on", async (owner) => {
  let messages = "";
  await using webhook = Deno.serve({ hostname: ip, port: 0, onListen() {} }, async (request) => {
    const text = await request.text();
    messages += text;
    return new Response();
  });
  const sender = await addServer(owner, { notify: { url: `http://${ip}:${webhook.addr.port}/`, lookMs: 20 } });
  const laptop = await Laptop.join(owner, "laptop");
  await redeem(await laptop.invite());
  await eventually(() => messages.includes("with an invitation that laptop has made"));
  await sender.stop();
});

testWithoutSite(
  "forget cannot tell without a server, and ends a computer with the server of its name",
  async (owner) => {
    const attic = await addServer(owner, { name: "attic" });
    for (const name of ["lost", "attic"]) await backdate(await Laptop.join(owner, name));
    const members = async () => (await owner.context().status()).members;
    await eventually(async () => (await members()).some(({ name }) => name === "attic"));
    await crash(owner, attic);
    assertMatch(await forget(owner, "lost"), /cannot tell.*\n {2}attic \S+ is down/);
    assertMatch(
      await forget(owner, "attic"),
      new RegExp(`^forgot the computer attic.*not enough.*forgot ${attic.address}`, "s"),
    );
    assertMatch(await forget(owner, "lost"), /cannot tell.*\n.*was forgotten since/);
  },
  { server: { name: "nas" } },
);

testWithoutSite("forget names the other computers on that machine, and a terminal asks for each", async (owner) => {
  for (const name of ["ada", "root"]) await backdate(await Laptop.join(owner, name), "shared");
  await backdate(await Laptop.join(owner, "ben"));
  for (const [answer, left] of [[false, ["ben", "root"]], [true, ["ben"]]] as const) {
    using terminal = useTerminal(answer);
    assertMatch(await forget(owner, "ada"), /same machine.*\n {2}root: ring forget root\n/);
    assertEquals([terminal.questions, await listed(owner)], [["Forget root on that machine, too?"], left]);
  }
});

testWithoutSite("the owner sees the name of a computer and the day of its last use, and no key does", async (owner) => {
  const laptop = await Laptop.join(owner, "thinkpad");
  await backdate(laptop);
  owner.save({ "a.txt": "a" });
  await laptop.type("put ~/a.txt");
  await eventually(async () => /thinkpad, last used on 2/.test((await owner.run("status")).output));
  for (const line of ["log", "versions a.txt"]) {
    assertMatch(await laptop.type(line), / thinkpad +put /);
    assertStringIncludes(await laptop.type(`${line} --json`), `"by":"${ip}","computer":"thinkpad"`);
  }
  for (const line of ["put ~/a.txt --as b.txt", "delete b.txt"]) await laptop.type(line);
  assertStringIncludes(await laptop.type("list --deleted"), "by thinkpad");
  const password = await owner.addKey({ name: "all", write: [""], read: [] });
  const browser = await laptop.logIn();
  for (const path of ["log.json", "versions.json?name=a.txt", "deleted.json", "computers.json"]) {
    assertStringIncludes((await browser.send(`GET _ring/${path}`)).text, "thinkpad");
    const { text } = await ask(Number(browser.url.port), {
      target: `/_ring/${path}`,
      headers: { authorization: `Bearer ${password}` },
    });
    assert(!text.includes("thinkpad"), path);
  }
  owner.logIn(password);
  const records = await owner.context().ask((client) => Array.fromAsync(client.list()));
  const results = await Array.fromAsync(
    ["log", "versions a.txt", "status", "list --deleted"],
    (line) => owner.run(line),
  );
  assert(!JSON.stringify([records, results]).includes("thinkpad"));
});

testWithoutSite(
  "undo takes back this computer's command, and a terminal asks after a program has written",
  async (owner) => {
    const [ada, ben] = [await Laptop.join(owner, "ada"), await Laptop.join(owner, "ben")];
    owner.save({ "ada.txt": "a", "ben.txt": "b", "owner.txt": "c" });
    await owner.run("put ~/owner.txt");
    await ada.type("put ~/ada.txt");
    await ben.type("put ~/ben.txt");
    await ben.type("key add oma --read /");
    await ada.invite();
    await ada.logIn();
    await owner.send({ method: "PUT", target: "/snapshot", body: "s", headers: { "user-agent": "restic" } });
    {
      using terminal = useTerminal(false);
      assertMatch(
        await ada.type("undo --dry-run"),
        /^undoing .*ada.txt\nThis machine has also run .*restic: put snapshot/,
      );
      assertMatch(
        (await owner.run("undo --dry-run")).output,
        /^undoing .*owner.txt\nThis machine has also run .*snapshot/,
      );
      await assertRejects(() => ada.type("undo"), Error, "Nothing was undone");
      assertEquals(terminal.questions.length, 1);
    }
    await assertRejects(() => ada.type("undo"), Error, "add --yes to do it, or run `ring undo");
    await ada.type("undo --yes");
    await assertRejects(() => ada.type("undo"), Error, "no command from this machine (ada)");
    assertEquals(await owner.names(), ["ben.txt", "owner.txt", "snapshot"]);
  },
);

testWithoutSite(
  "undo stops at a command that it cannot take back, also after gc, and says what to type",
  async (owner) => {
    const laptop = await Laptop.join(owner, "laptop");
    const remedies = [
      ["key add ben --read /", "ring key remove ben"],
      ["key remove ben", "ring key add ben"],
      ["site www/ --yes", "ring site --off"],
      ["site --off --yes", "ring site FOLDER/"],
    ] as const;
    for (
      const [turn, flags] of [
        "",
        ` --secret-file ~/secret --ip ${ip} --port ${owner.ring.server().address.split(":")[1]}`,
      ].entries()
    ) {
      for (const [line, remedy] of remedies.slice(0, turn === 0 ? 4 : 2)) {
        owner.save({ "a.txt": line + flags });
        for (const typed of ["put ~/a.txt", line, "gc"]) await laptop.type(typed + flags);
        await assertRejects(() => laptop.type(`undo --yes${flags}`), Error, remedy);
      }
    }
  },
);

testWithoutSite(
  "a computer changes the secret, keeps the mounts, and prints what has to be made again",
  async (owner) => {
    const [ada, ben] = [await Laptop.join(owner, "ada"), await Laptop.join(owner, "ben")];
    const [{ address }, earlier] = [owner.ring.server(), new Laptop(owner, "earlier")];
    assert(owner.secret !== undefined);
    earlier.rings.write({ addresses: [address], secret: owner.secret, joinedAt: 1 });
    const lines = [
      "key add ci --write www/ --read /",
      "key add oma --link --read a/ --add-to a/ --days 30 --hide-places",
      "key add opa --link --read a/ --keep-places",
      "key add uncle --link --read a/",
    ];
    for (const line of lines) await ada.type(line);
    const [folder, credentials] = ["films/", { accessKey: "a", secretKey: "b" }];
    const file = encodeMount(
      { folder, endpoint: `http://${ip}:1/`, bucket: "b", prefix: "", credentials },
      ada.joined.secret,
    );
    owner.logIn(ada.joined.secret.reveal());
    await owner.context().ask(async (client) =>
      put(client, [mountFileOf(folder), await client.askToMake({ act: "seal", folder, file })])
    );

    const output = await ada.type("secret change --yes");
    assertEquals(output.match(/(?<=^ {2}ring ).*/gm), lines);
    assertStringIncludes(output, "These computers have to join again: ben\n");
    for (const laptop of [ben, earlier]) await assertRejects(() => laptop.type("list"), Error, "ring join");
    const invitation = output.trim().split("\n").at(-1) ?? "";
    const next = await redeem(invitation);
    assert(!ada.saved.includes(next.reveal()));
    owner.logIn(next.reveal());
    const mount = await owner.context().ask((client) => readText(client, mountFileOf(folder)));
    assertEquals(decodeMount(folder, mount, next)?.credentials, credentials);
    for (const line of lines) await ada.type(line);
    assertStringIncludes(await ben.type(`join ${invitation}`), "called ben,");
    assertMatch(await ben.type("forget ada"), /not enough.*\n {2}The computer ada has chosen the ring's secret, on /);
  },
);

testWithoutSite(
  "a computer's mirror and deploy leave out the ring's secret, and the mirror ends with it",
  async (owner) => {
    const laptop = await Laptop.join(owner, "laptop");
    const secret = owner.secret?.reveal();
    owner.save({ "docs/notes.txt": `RING_SECRET=${secret};`, "docs/key.txt": laptop.saved, "docs/a.txt": "a" });
    owner.save({ "site/index.html": "Hello", "site/s.txt": `${secret}\n`, "site/key.json": laptop.saved });
    await assertRejects(() => laptop.type("sync ~/site/ --to www/"), Error, "Left out 2 files");
    using _ = laptop.use();
    owner.logIn(laptop.joined.secret.reveal());
    await owner.mirrorOnce("~/docs --private");
    owner.logIn();
    assertEquals(await owner.names(), ["docs/a.txt", "www/index.html"]);
    const hasMirror = async () => /^mirror /m.test((await owner.run("status")).output);
    await eventually(hasMirror);
    await forget(owner, "laptop");
    await eventually(async () => !await hasMirror());
  },
);

testWithoutSite(
  "after a thousand of each, a computer makes no invitation, and a join saves the secret",
  async (owner) => {
    const laptop = await Laptop.join(owner, "laptop");
    const names = Array.from(
      { length: 1000 },
      (_, index) => [internalNames.computers + index, internalNames.invitations + (2 ** 32 + index)],
    );
    // All at once could block a busy server for so long that it refuses writes.
    await owner.context().ask(async (client) => {
      for (const pair of names) await Promise.all(pair.map((name) => put(client, [name, ""])));
    });
    await assertRejects(() => laptop.invite(), Error, "1000 invitations");
    assertMatch(
      await new Laptop(owner, "ben").type(`join ${invitationOf(owner)}`),
      /no key of its own, as 1000 computers/,
    );
  },
);

testWithoutSite("a computer finishes an interrupted change of the secret at two servers", async (owner) => {
  const second = await addServer(owner);
  const laptop = await Laptop.join(owner, "laptop");
  const { rotate } = RingClient.prototype;
  {
    using _ = { [Symbol.dispose]: () => void (RingClient.prototype.rotate = rotate) };
    RingClient.prototype.rotate = async function (step, secret) {
      await rotate.call(this, step, secret);
      if (step === "use") throw new Error("Interrupted");
    };
    await assertRejects(() => laptop.type("secret change --yes"), Error, "Interrupted");
  }
  const next = await redeem(JSON.parse(await laptop.type("secret change --json")).invitation);
  await untilAlive(second.address, 2, next);
  assertStringIncludes(await laptop.type("status"), "computer laptop");
  assert(!laptop.saved.includes(next.reveal()));
});

testWithoutSite("a computer uses a full server that lacks files, until it is forgotten", async (owner) => {
  await owner.send({ method: "PUT", target: "/a.txt", body: "more than a byte" });
  const [laptop, { ring, secret }] = [await Laptop.join(owner, "laptop"), owner];
  const full = await startServer({
    ip,
    port: 0,
    previous: ring.server().address,
    ...secret && { secret },
    bytesMax: 1,
  });
  ring.servers.push(full);
  laptop.rings.noteServers(laptop.joined, [full.address]);
  const list = () => laptop.type(`list --ip ${full.address.replace(":", " --port ")}`).catch(String);
  await eventually(async () => (await list()).includes("a.txt"));
  await forget(owner, "laptop");
  assertStringIncludes(await list(), "does not accept this computer");
});

testWithoutSite("a computer mounts a bucket, and no undo skips that", async (owner) => {
  const secret = new Secret(Secret.generate());
  await using store = await Ring.start({ server: { secret, web: { ip, port: 0 } } });
  using wire = await store.connect();
  await wire.put("bucket/a.txt", new Uint8Array(1));
  using variables = new DisposableStack();
  for (const [name, value] of Object.entries({ AWS_ACCESS_KEY_ID: "ring", AWS_SECRET_ACCESS_KEY: secret.reveal() })) {
    variables.adopt(
      Deno.env.get(name),
      (before) => before === undefined ? Deno.env.delete(name) : Deno.env.set(name, before),
    );
    Deno.env.set(name, value);
  }
  const laptop = await Laptop.join(owner, "laptop");
  await laptop.type(`mount films/ ${store.server().web}bucket`);
  assertStringIncludes(await laptop.type("list films/"), "films/a.txt");
  await assertRejects(() => laptop.type("undo"), Error, "ring unmount films/");
  await laptop.type("unmount films/");
  await assertRejects(() => laptop.type("undo"), Error, "ring mount films/");
  await laptop.type(`mount films/ ${store.server().web}bucket`);
  assertMatch(await forget(owner, "laptop"), /the mount films\/, made by laptop .*: ring unmount films\/\n/);
});

testWithoutSite("forget says where the names are, and how a key ends", async (owner) => {
  await assertRejects(() => owner.run("forget kid"), Error, "`ring key remove`");
});

/** Reports a backup from a machine, as `ring backup` does. */
async function reportBackup(
  { ring }: Owner,
  { secret, ...backup }: { secret: Secret | undefined; machine: string; failure?: string },
): Promise<void> {
  const client = await RingClient.connect(ring.server().address, { timeoutMs: 60_000, ...secret && { secret } });
  await client.watch("", "", { backup: { ...backup, path: "/backup" } }).finally(() => client.close());
}

testWithoutSite("two computers with one host name do not hide each other's failures", async (owner) => {
  const [ada, ben] = [await Laptop.join(owner, "ada"), await Laptop.join(owner, "ben")];
  const countBackups = async () => (await owner.run("status")).output.match(/^backup /gm)?.length;
  await reportBackup(owner, { secret: owner.secret, machine: "pi" });
  await reportBackup(owner, { secret: ada.joined.secret, machine: "pi", failure: "no disk" });
  await reportBackup(owner, { secret: ben.joined.secret, machine: "pi" });
  assertStringIncludes((await owner.run("status")).output, "no disk");
  await ada.type(`join ${invitationOf(owner)}`);
  await reportBackup(owner, { secret: ada.joined.secret, machine: "pi" });
  assertEquals((await owner.run("status")).output.match(/(?<=^backup +)\w+/gm)?.sort(), ["ada", "ben"]);
  await forget(owner, "ben");
  assertEquals(await countBackups(), 1);
});

testWithoutSite(
  "a ring that refuses writes ends a computer by a new secret, and gives the invitation",
  async (owner) => {
    const stolen = await addServer(owner, { minCopies: 2 });
    const [lost, other] = [await Laptop.join(owner, "lost"), await Laptop.join(owner, "other")];
    await stolen.stop();
    await assertRejects(() => forget(owner, "lost"), Error, "2 copies");
    const output = await other.type("secret change --yes");
    assertStringIncludes(output, "are revoked, but are still listed");
    await redeem(output.trim().split("\n").at(-1) ?? "");
    await assertRejects(() => lost.type("list"), Error, "ring join");
  },
  { server: { minCopies: 2 } },
);
