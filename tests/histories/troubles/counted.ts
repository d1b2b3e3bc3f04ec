/** Situations that begin and end in a ring without troubles. So each knows exactly which messages have to come. */
import { reportInstallation } from "../../../lib/features/backup/backup_report.ts";
import { hurry, passLongTime, passTime } from "../clock.ts";
import type { Step } from "../script.ts";
import { askHealth } from "../status_model.ts";
import { Firewall } from "./firewall.ts";
import type { Household } from "./household.ts";
import { contextAt, runMirror } from "./laptop.ts";
import { partition } from "./partition.ts";
import type { TroubleKind, TroubleScene } from "./steps.ts";

const minuteMs = 60_000;
const dayMs = 86_400_000;

/** The messages since the last expectation, and the number of problems in the status now. */
interface Expectation {
  readonly messages: readonly RegExp[];
  readonly problems: number;
}

type Situation = (step: Step, scene: TroubleScene) => AsyncGenerator<Expectation>;

const quiet: Expectation = { messages: [], problems: 0 };

/** Whether all is well, and stays so however much time passes. */
function isUntroubled({ isWhole, truth, ring, backup, mirror, hasLostNotes }: Household): boolean {
  return isWhole && truth.troubles.length === 0 && !backup?.isExpected && !mirror && !hasLostNotes && ring.canSend &&
    ring.webhook?.expired === undefined;
}

function counted(play: Situation, { servers }: { servers?: number } = {}): TroubleKind {
  return {
    weight: 3,
    plan(step, scene) {
      const { home, home: { ring }, actor, status } = scene;
      if (!isUntroubled(home) || ring.servers.length !== (servers ?? ring.servers.length)) return undefined;
      return async () => {
        const lastedMs = 90 * minuteMs;
        await wait(lastedMs, scene);
        const [wrong] = await status.follow(() => home.truth, { asked: ring.live, lastedMs });
        if (wrong !== undefined) return { wrong };
        // Each new server sends one.
        const countTests = () => (ring.webhook?.testCount ?? 0) - ring.startedCount;
        const testCount = countTests();
        for await (const { messages, problems } of play(step, scene)) {
          const texts = status.takeMessages().flatMap(({ text }) => text.split("\n\n").slice(0, -1));
          if (texts.length !== messages.length || !messages.every((one) => texts.some((text) => one.test(text)))) {
            return { wrong: `the messages are ${JSON.stringify(texts)}, and not [${messages}]` };
          }
          const ask = async () =>
            (await askHealth(actor.server.isRunning ? actor.server : ring.at(0)))?.problems.map(({ title }) => title);
          // On a busy machine, the skipped time can overtake the answers of the other servers.
          const titles = await ask().then((titles) => titles?.length === problems ? titles : ask());
          if (titles?.length !== problems) return { wrong: `the status has [${titles}], and not ${problems} problems` };
        }
        return countTests() === testCount ? {} : { wrong: "a test message comes without a reason" };
      };
    },
  };
}

/** Lets time pass, and then a little more for the messages. */
async function wait(ms: number, { home, actor }: TroubleScene): Promise<void> {
  actor.say(`# ${ms / minuteMs} minutes pass`);
  for (const server of home.ring.live) await server.disconnect();
  await passLongTime(ms);
  await passTime(40_000);
}

/** Dismisses the only problem. */
async function dismiss(scene: TroubleScene): Promise<void> {
  const { id = "" } = (await askHealth(scene.actor.server))?.problems[0] ?? {};
  await hurry("dismiss ends", scene.actor.ring("status", "--dismiss", id));
  scene.home.hasGivenUp = true;
  await wait(15 * minuteMs, scene);
}

/** The internet at home is down. In some outages the server there still reaches the webhook; in others a backup fails. */
const outage: Situation = async function* ({ id }, scene) {
  const { home: { ring: { webhook, live } }, actor } = scene;
  if (webhook === undefined) return;
  const isOffline = id % 3 !== 0;
  const hasBackups = id % 3 === 2;
  const fromEach = (message: RegExp) => isOffline ? [message] : [message, message];
  webhook.hasProxy = hasBackups;
  if (id % 3 === 1) {
    actor.say(`# the line of ${actor.server.name} drops, and the webhook answers again before the other server does`);
    {
      using _ = partition();
      webhook.offline = actor.server.name;
      await passTime(50_000);
      webhook.offline = undefined;
      await passTime(15_000);
    }
    await wait(15 * minuteMs, scene);
    yield { messages: [/does not answer/, /is back/], problems: 0 };
  }
  actor.say(`# ${actor.server.name} reaches no other server${isOffline ? ", and no webhook" : ""}`);
  {
    using _ = partition();
    if (isOffline) webhook.offline = actor.server.name;
    await passTime(3 * minuteMs);
    await wait(30 * minuteMs, scene);
    yield { messages: fromEach(/does not answer/), problems: 1 };
    for (const server of hasBackups ? live : []) {
      const flags = server === live[0] ? ["--report-failure", "unplugged"] : [];
      await hurry("the backup ends", actor.with({ server }).ring("backup", `apart${id}-${flags.length}`, ...flags));
    }
  }
  actor.say("# the network works again");
  await passTime(20_000);
  webhook.offline = undefined;
  await wait(15 * minuteMs, scene);
  if (hasBackups) await dismiss(scene);
  yield { messages: [...fromEach(/is back/), ...hasBackups ? [/has failed/] : []], problems: 0 };
};

/** The only server for visitors is closed, reboots, is cut off from the ring, and dies. A hidden one watches. */
const siteDown: Situation = async function* (_, scene) {
  const { home: { ring }, actor, actor: { server } } = scene;
  const restart = () => server.start().then(() => ring.settle());
  actor.say("# a hidden server joins, and the ring gets a site");
  const hidden = await ring.startNewcomer({ isHidden: true });
  await ring.settle();
  await hurry("the page is stored", server.send(server.owner, { method: "PUT", path: "index.html", body: "Welcome" }));
  await passTime(2000);
  {
    actor.say("# a firewall closes the site port");
    using _ = new Firewall(server);
    await wait(3 * minuteMs, scene);
    yield quiet;
    await wait(5 * minuteMs, scene);
    yield { messages: [/^\S+ cannot reach the site: .* is closed/], problems: 1 };
  }
  await wait(5 * minuteMs, scene);
  yield { messages: [/is open again/], problems: 0 };
  actor.say(`# ${server.name} reboots`);
  await server.stop();
  await wait(3 * minuteMs, scene);
  await restart();
  await wait(10 * minuteMs, scene);
  yield quiet;
  {
    actor.say(`# the servers are apart, and then ${server.name} dies`);
    using _ = partition();
    await passTime(2 * minuteMs);
    yield { messages: [server, hidden].map(({ address }) => new RegExp(`^${address} does not answer`)), problems: 1 };
    await server.stop({ isKilled: true });
    await wait(5 * minuteMs, scene);
    yield { messages: [/^\S+ cannot reach the site: .* does not answer/], problems: 1 };
  }
  await restart();
  await wait(5 * minuteMs, scene);
  yield { messages: [/is back/, /is back/], problems: 0 };
  await hurry("the page is deleted", server.send(server.owner, { method: "DELETE", path: "index.html" }));
  await ring.remove(hidden);
};

/** A nightly backup is installed, and does not run. Then it works, fails, and is given up. */
const neverRan: Situation = async function* ({ id }, scene) {
  const [{ actor }, folder] = [scene, `nightly${id}`];
  actor.say(`# a nightly backup to ${folder} is installed`);
  await hurry("the ring is told", reportInstallation(contextAt(actor.server), { folder }));
  await wait(2 * dayMs, scene);
  yield quiet;
  await wait(5 * dayMs, scene);
  yield { messages: [/has not succeeded.*\n.*It has not run/], problems: 1 };
  await hurry("the backup ends", actor.ring("backup", folder, "--nightly"));
  await wait(15 * minuteMs, scene);
  yield { messages: [/works again/], problems: 0 };
  await wait(5 * dayMs, scene);
  await dismiss(scene);
  yield { messages: [/has not succeeded/], problems: 0 };
  await hurry("the backup ends", actor.ring("backup", folder, "--nightly", "--report-failure", "the NAS is off"));
  await wait(15 * minuteMs, scene);
  yield { messages: [/has failed\n.*the NAS is off/], problems: 1 };
  await wait(5 * dayMs, scene);
  await dismiss(scene);
  yield { messages: [/has not succeeded.*\n.*the NAS is off/], problems: 0 };
};

/** A backup fails while the webhook takes 12 s for each answer. */
const slowWebhook: Situation = async function* ({ id }, scene) {
  const { home: { ring: { webhook } }, actor } = scene;
  if (webhook === undefined) return;
  actor.say("# the webhook is slow");
  webhook.answerMs = 12_000;
  await hurry("the backup ends", actor.ring("backup", `slow${id}`, "--report-failure", "unplugged"));
  await passTime(3 * minuteMs);
  webhook.answerMs = 0;
  await dismiss(scene);
  yield { messages: [/has failed/], problems: 0 };
};

/** A single backup by hand. */
const stick: Situation = async function* ({ id }, scene) {
  await hurry("the backup ends", scene.actor.ring("backup", `stick${id}`));
  await wait(20 * dayMs, scene);
  yield quiet;
};

/** A laptop with a stuck file sleeps every night. Then the file is mended, and the laptop goes on holiday for good. */
const stuckLaptop: Situation = async function* ({ id }, scene) {
  const [{ actor }, folder] = [scene, `stuck${id}`];
  const download = `${folder}/film.mp4.crdownload`;
  Deno.mkdirSync(folder);
  Deno.writeTextFileSync(download, "half");
  Deno.utimeSync(download, 0, 0);
  for (const messages of [[/cannot transfer 1 file\n.*A download is unfinished/], []]) {
    actor.say(`# a laptop cannot send ${download}, and sleeps`);
    await runMirror(actor.server, { folder });
    await wait(2 * dayMs, scene);
    yield { messages, problems: 1 };
  }
  actor.say("# the file is deleted; the laptop runs two mirrors, and sleeps");
  Deno.removeSync(download);
  for (const name of [folder, `second${id}`]) await runMirror(actor.server, { folder: name });
  await wait(15 * minuteMs, scene);
  yield { messages: [/up to date again/], problems: 0 };
  for (const days of [15, 15, 15]) await wait(days * dayMs, scene);
  yield { messages: [/has not connected/], problems: 1 };
  await dismiss(scene);
  yield quiet;
};

/** The situations, by the names that scripts use. */
export const countedKinds: Readonly<Record<string, TroubleKind>> = {
  outage: counted(outage, { servers: 2 }),
  neverRan: counted(neverRan),
  slowWebhook: counted(slowWebhook),
  siteDown: counted(siteDown, { servers: 1 }),
  stick: counted(stick),
  stuckLaptop: counted(stuckLaptop),
};
