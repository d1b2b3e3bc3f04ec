/** The verdict of `ring forget` after ordinary histories of a household. The lost computer is always `laptop`. */
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { acceptInvitation } from "../../../lib/client/invitation.ts";
import { connect } from "../../../lib/library/library.ts";
import { type Forgotten, secretUsesMax } from "../../../lib/protocol/wire/computer_messages.ts";
import { tusPath } from "../../../lib/web/api/tus.ts";
import { parseInvitation } from "../../../lib/protocol/wire/invitation.ts";
import { startServer } from "../../../lib/server/server.ts";
import { ip, untilAlive } from "../../server/ring.ts";
import { eventually } from "../../support/eventually.ts";
import { ask } from "../../web/exchange.ts";
import { s3Client } from "../../features/s3/s3_client.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../owner.ts";
import { useTerminal } from "../terminal.ts";
import { addServer, backdate, crash, forget, portOf, redeem, untilAway } from "./household.ts";
import { Browser, invitationOf, Laptop } from "./laptop.ts";

/** Lets a computer join, long enough ago for its invitation to have ended. */
async function join(owner: Owner, name = "laptop", invitation = invitationOf(owner)): Promise<Laptop> {
  const laptop = await Laptop.join(owner, name, invitation);
  await backdate(laptop);
  return laptop;
}

/** A laptop with the secret, as `ring join` of 0.10.0 has saved it. */
function laptopWithSecret(owner: Owner): Laptop {
  const [laptop, { secret, ring }] = [new Laptop(owner, "laptop"), owner];
  assert(secret !== undefined);
  laptop.rings.write({ addresses: [ring.server().address], secret, joinedAt: 1 });
  return laptop;
}

async function judge(owner: Owner): Promise<Forgotten> {
  const [forgotten] = Object((await owner.run("forget laptop --json")).json).computers;
  return forgotten;
}

interface History {
  readonly verdict: Forgotten["verdict"];
  /** A line of the report. */
  readonly says?: RegExp;
  /** Whether the command at the end of that line makes the verdict `enough`. */
  readonly isMended?: true;
  play(owner: Owner): Promise<unknown>;
}

const histories: Readonly<Record<string, History>> = {
  "the order of the tutorial": {
    verdict: "enough",
    async play(owner) {
      const invitation = invitationOf(owner);
      await addServer(owner, { secret: await redeem(invitation) });
      await (await join(owner, "laptop", invitation)).logIn();
    },
  },
  "two users of one machine": {
    verdict: "enough",
    says: /^ {2}root: ring forget root$/,
    async play(owner) {
      for (const name of ["laptop", "root"]) await backdate(await Laptop.join(owner, name), "shared");
    },
  },
  "a second user of the machine with the same name": {
    verdict: "unknown",
    says: /the computer laptop-2, .*: ring forget laptop-2$/,
    isMended: true,
    async play(owner) {
      for (const user of [new Laptop(owner, "ada"), new Laptop(owner, "root")]) {
        await user.type(`join ${invitationOf(owner)} --name laptop`);
        await backdate(user, "shared");
      }
    },
  },
  "a server that was off": {
    verdict: "enough",
    async play(owner) {
      const dataDirectory = () => owner.path("attic");
      const attic = await addServer(owner, { dataDirectory });
      await crash(owner, attic);
      await join(owner);
      await addServer(owner, { dataDirectory });
    },
  },
  "a laptop of 0.10.0, after a new secret and a new join": {
    verdict: "enough",
    async play(owner) {
      const laptop = laptopWithSecret(owner);
      const { invitation } = Object((await owner.run("secret change --yes --json")).json);
      await laptop.type(`join ${invitation} --name laptop`);
      await backdate(laptop);
    },
  },
  "a replaced server": {
    verdict: "enough",
    async play(owner) {
      const attic = await addServer(owner);
      await join(owner);
      await addServer(owner, { secret: await redeem(invitationOf(owner)) });
      await attic.stop();
      await untilAway(owner, attic);
      await forget(owner, attic.address);
    },
  },
  "a laptop that has invited a server": {
    verdict: "change",
    says: /with an invitation that laptop has made/,
    play: async (owner) => await redeem(await (await join(owner)).invite()),
  },
  "a laptop and then a server with one invitation": {
    verdict: "change",
    says: /invitation with which laptop has joined/,
    async play(owner) {
      const invitation = invitationOf(owner);
      const laptop = await Laptop.join(owner, "laptop", invitation);
      await redeem(invitation);
      await backdate(laptop);
    },
  },
  "a program that gives the library an invitation of the laptop": {
    verdict: "change",
    says: /with an invitation that laptop has made/,
    async play(owner) {
      const invitation = await (await join(owner)).invite();
      await (await connect({ invitation, timeoutMs: 60_000 })).close();
    },
  },
  "a laptop that has changed the secret": {
    verdict: "change",
    says: /laptop has chosen the ring's secret/,
    async play(owner) {
      const { invitation } = JSON.parse(await (await join(owner)).type("secret change --yes --json"));
      owner.logIn((await redeem(invitation)).reveal());
    },
  },
  "a laptop of 0.10.0 that has joined again": {
    verdict: "change",
    says: /laptop once had the secret/,
    async play(owner) {
      const laptop = laptopWithSecret(owner);
      await laptop.type(`join ${invitationOf(owner)} --name laptop`);
      await backdate(laptop);
    },
  },
  "a laptop that was installed again": {
    verdict: "unknown",
    says: /the computer laptop-2, .*: ring forget laptop-2$/,
    isMended: true,
    async play(owner) {
      await join(owner);
      const again = new Laptop(owner, "again");
      await again.type(`join ${invitationOf(owner)} --name laptop`);
      await backdate(again);
    },
  },
  "a browser that a server has logged in": {
    verdict: "unknown",
    says: /belongs to no computer: ring login end \w+$/,
    isMended: true,
    async play(owner) {
      await join(owner);
      await Browser.open(new URL(Object((await owner.run("login --json")).json).url));
    },
  },
  "a browser that has logged in with the secret": {
    verdict: "unknown",
    says: /browser at 127\.0\.0\.1, which used the secret on .*: ring secret change$/,
    async play(owner) {
      await join(owner);
      const [body, headers] = [`secret=${owner.secret?.reveal()}`, { "user-agent": "Mozilla/5.0 Firefox/153.0" }];
      await ask(portOf(owner), { method: "POST", target: "/_ring/login", headers, body });
    },
  },
  "rclone with the secret, over WebDAV": {
    verdict: "unknown",
    says: /rclone at 127\.0\.0\.1, which used the secret on .*: ring secret change$/,
    async play(owner) {
      await join(owner);
      await owner.send({ method: "PROPFIND", target: "/", headers: { "depth": "1", "user-agent": "rclone/v1.71" } });
    },
  },
  "rclone with the secret, over S3": {
    verdict: "unknown",
    says: /rclone at 127\.0\.0\.1, which used the secret/,
    async play(owner) {
      await join(owner);
      const send = s3Client(portOf(owner), { secretKey: owner.secret?.reveal() ?? "" });
      assertEquals((await send({ target: "/", headers: { "user-agent": "rclone/v1.71" } })).status, 200);
    },
  },
  "a browser that another computer has logged in": {
    verdict: "enough",
    says: /^ {2}the login of .*, made by desk: ring login end \w+$/,
    isMended: true,
    async play(owner) {
      await (await join(owner, "desk")).logIn();
      await join(owner);
    },
  },
  "a browser that has continued an upload with its ticket": {
    verdict: "enough",
    async play(owner) {
      const browser = await (await join(owner)).logIn();
      const { uploadTicket } = JSON.parse((await browser.send("GET _ring/status.json")).text);
      const headers = {
        "ring-ticket": uploadTicket,
        "tus-resumable": "1.0.0",
        "user-agent": "Mozilla/5.0 Firefox/153.0",
      };
      const target = `/${tusPath}${"0".repeat(32)}`;
      assertEquals((await ask(Number(browser.url.port), { method: "HEAD", target, headers })).status, 404);
    },
  },
  "rclone with a key": {
    verdict: "enough",
    says: /^These keys are still valid: rclone\./,
    async play(owner) {
      await join(owner);
      const password = await owner.addKey({ name: "rclone", read: [], write: [""] });
      await ask(portOf(owner), { target: "/_ring/log.json", headers: { authorization: `Bearer ${password}` } });
    },
  },
  "a program with the secret at a server that has left": {
    verdict: "unknown",
    says: /restic at 127\.0\.0\.1, which used the secret/,
    async play(owner) {
      const attic = await addServer(owner, { web: { ip, port: 0 } });
      await join(owner);
      const headers = { "authorization": `Bearer ${owner.secret?.reveal()}`, "user-agent": "restic" };
      await ask(Number(new URL(attic.web ?? "").port), { target: "/a.txt", headers });
      await attic.stop();
      await untilAway(owner, attic);
      await forget(owner, attic.address);
    },
  },
  "an invitation of the laptop at a server that has left": {
    verdict: "change",
    says: /with an invitation that laptop has made/,
    async play(owner) {
      const dataDirectory = () => owner.path("attic");
      const [attic, laptop] = [await addServer(owner, { dataDirectory }), await join(owner)];
      await acceptInvitation({ ...parseInvitation(await laptop.invite()), address: attic.address }, {
        timeoutMs: 60_000,
      });
      await attic.stop();
      await untilAway(owner, attic);
      await forget(owner, attic.address);
    },
  },
  "a server that has left, returned and crashed": {
    verdict: "unknown",
    says: /is down\. Repeat this command/,
    async play(owner) {
      const dataDirectory = () => owner.path("attic");
      const attic = await addServer(owner, { dataDirectory });
      await join(owner);
      await attic.stop();
      await untilAway(owner, attic);
      await crash(owner, await addServer(owner, { dataDirectory }));
    },
  },
  "more clients with the secret than a server notes": {
    verdict: "unknown",
    says: new RegExp(`at most ${secretUsesMax} clients`),
    async play(owner) {
      await join(owner);
      const authorization = `Bearer ${owner.secret?.reveal()}`;
      for (let count = 0; count <= secretUsesMax; count++) {
        await ask(portOf(owner), { target: "/a.txt", headers: { authorization, "user-agent": `program${count}` } });
      }
    },
  },
};

for (const [name, { verdict, says = /^That is enough/, isMended, play }] of Object.entries(histories)) {
  testWithoutSite(`the verdict is ${verdict} after ${name}`, async (owner) => {
    await play(owner);
    const { verdict: found, lines } = await judge(owner);
    const line = lines.find((one) => says.test(one));
    assertEquals([found, line !== undefined], [verdict, true], lines.join("\n"));
    assertMatch(lines.join("\n"), /recorded who uses the secret since \d{4}-\d\d-\d\d\./);
    if (!isMended) return;
    await owner.run(line?.split(": ring ").at(-1) ?? "");
    assertEquals((await judge(owner)).verdict, "enough");
  });
}

testWithoutSite("the verdict is unknown for a laptop that was a server at another address", async (owner) => {
  const server = await addServer(owner, { name: "laptop" });
  await eventually(async () => (await owner.run("access")).output.includes("laptop"));
  await server.stop();
  await untilAway(owner, server);
  await forget(owner, server.address);
  await join(owner);
  const { verdict, lines } = await judge(owner);
  assertEquals(verdict, "unknown");
  assertMatch(lines.join("\n"), /the secret of the former server laptop .*: ring secret change/);
}, { server: { name: "attic" } });

testWithoutSite("the notes about the secret survive a restart, and end only with the secret", async (owner) => {
  const { ring, secret } = owner;
  assert(secret !== undefined);
  await owner.send({ target: "/a.txt", headers: { "user-agent": "restic" } });
  await eventually(() =>
    [...Deno.readDirSync(ring.directories[0] ?? "")].some(({ name }) => name === "secret-uses.json")
  );
  await ring.server().stop();
  ring.servers[0] = await startServer({ ip, port: 0, secret, dataDirectory: () => ring.directories[0] ?? "" });
  await untilAlive(ring.server().address, 1, secret);
  assertStringIncludes((await owner.run("access")).output, "restic at");
  await owner.run("secret change --yes --json");
  assert(!(await owner.run("access")).output.includes("restic"));
}, { onDisk: true });

testWithoutSite("a terminal asks before a computer forgets itself, also under an earlier name", async (owner) => {
  const laptop = await Laptop.join(owner, "old");
  await laptop.type(`join ${invitationOf(owner)} --name new`);
  await Laptop.join(owner, "other", invitationOf(owner));
  await backdate(laptop);
  using terminal = useTerminal(false);
  for (const name of ["old", "new"]) {
    await assertRejects(() => laptop.type(`forget ${name}`), Error, "Nothing was forgotten");
  }
  await laptop.type("forget other");
  assertEquals(terminal.questions.map((question) => question.split(",")[0]), [
    "old is this computer",
    "new is this computer",
  ]);
  await laptop.type("forget old --yes");
  await assertRejects(() => laptop.type("list"), Error, "ring join");
});

testAsOwner("forget names the files with the site's passwords, and no other _headers", async (owner) => {
  await join(owner);
  const locked = "/*\n  Basic-Auth: ada:lovelace\n";
  owner.save({ "site/index.html": "home", "site/_headers": "/*\n  X-Robots-Tag: none\n", "draft/_headers": locked });
  await owner.run("sync ~/site/");
  await owner.run("put ~/draft/ --to draft/");
  assert(!(await judge(owner)).lines.join().includes("passwords"));
  owner.save({ "site/club/index.html": "club", "site/club/_headers": locked });
  await owner.run("sync ~/site/");
  const { output } = await owner.run("forget laptop");
  assertMatch(output, /enough, apart from.*deploys the site has its passwords.*:\n {2}www\/club\/_headers\n\S/s);
  assert(!output.includes("lovelace"));
});
