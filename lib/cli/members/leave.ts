/** `ring leave`: removes a running server from the ring. */
import type { RingClient } from "../../client/client.ts";
import { Remote } from "../../client/remote.ts";
import { BusyError, RingError, unlessFailed } from "../../client/ring_error.ts";
import type { JoinedRing } from "../../library/joined_rings.ts";
import { deletionText } from "../../protocol/advice.ts";
import type { StatusAnswer } from "../../protocol/requests.ts";
import { isAsReachable, reachableAddresses } from "../../protocol/wire/entrances.ts";
import { type Address, isHidden, isLoopback, localAddressOf, parseAddress } from "../../ring/address.ts";
import { isLive } from "../../ring/membership/member.ts";
import { countText } from "../../runtime/counts.ts";
import { refuseWithoutPrompt } from "../../runtime/permissions.ts";
import { askYesNo, mayAsk } from "../../runtime/question.ts";
import { nameOf } from "../../status/problem_words.ts";
import { assertConsent } from "../../sync/consent.ts";
import { LocalError } from "../../sync/local_error.ts";
import type { Command } from "../command.ts";
import type { CommandContext, Outcome } from "../context.ts";
import { yesFlag } from "../connection/common_flags.ts";
import { stopMsMax } from "../server/stopping.ts";

/** How often to check whether the server has closed the connection, in milliseconds. */
const lookMs = 100;

/** The wait for the server's end is explained after so many milliseconds. */
const unexplainedMs = 3000;

/** The pause between two lines about the wait for another server, in milliseconds. */
const progressMs = 5000;

export const leaveCommand: Command = {
  usage: `\
  ring leave --ip 10.0.0.1
  ring leave --ip 10.0.0.1 --yes     even if the others lack files, or older versions

The command waits until another server has all files and their older versions, and then
until the server has stopped. Ctrl-C during the wait leaves the server running. If no
other server can take the files, it refuses. If all others are down, or if hidden servers
can reach no other one, it asks; a script needs --yes then.

Without --ip, it only stops a server on this machine. If it finds no other server there,
and exactly one server of the joined ring runs there, it stops that one. At a terminal, it
asks first in that case.
`,
  flags: [yesFlag],
  ring: "stopsServer",
  async run(context, given) {
    const yes = given.has("yes");
    await chooseServer(context, { asks: mayAsk({ yes }) });
    confirmCutOff(context, { status: await context.status(), yes });
    for (let progressAt = -Infinity;;) {
      try {
        return await context.ask((client) => leave(context, { client, yes }));
      } catch (error) {
        if (!(error instanceof BusyError)) throw error;
        if (performance.now() - progressAt < progressMs) continue;
        const advice = progressAt === -Infinity ? ". With --yes, the command does not wait" : "";
        context.remark(`Waiting: ${error.reason}${advice}`);
        progressAt = performance.now();
      }
    }
  },
};

/** Asks if the server is the last one to which the hidden servers can connect. */
function confirmCutOff(context: CommandContext, { status, yes }: { status: StatusAnswer; yes: boolean }): void {
  const others = status.members.filter((member) => member.id !== status.id && member.status !== "forgotten");
  const hidden = others.filter(({ address }) => isHidden(address));
  // `leave` warns if all others are off.
  if (isHidden(status.address) || hidden.length === 0 || !others.some(isLive)) return;
  if (reachableAddresses(others).some((address) => isAsReachable(address, status.address))) return;
  context.warn(
    `This is the last server that these hidden servers can connect to: ${hidden.map(nameOf).join(", ")}. Without ` +
      "it, they are cut off from other networks. " +
      "If you have opened the firewall for one of them, restart that server first, so that it accepts connections",
  );
  assertConsent("Stop it anyway?", { yes, refusal: "Nothing was stopped, as hidden servers would be cut off" });
}

async function leave(context: CommandContext, { client, yes }: { client: RingClient; yes: boolean }): Promise<Outcome> {
  const { id, members, health } = await client.status({ withHealth: yes });
  const others = members.filter((member) => member.id !== id && member.status !== "forgotten");
  if (others.length > 0 && !others.some(isLive)) {
    context.warn(
      `All other servers are off: ${others.map(nameOf).join(", ")}. This server cannot know how many files ` +
        `only it has. ${deletionText}. To keep them, start another server before this one leaves`,
    );
    assertConsent("Stop it anyway?", { yes, refusal: "Nothing was stopped, as no other server runs" });
  } else if (yes && others.length > 0 && !others.some(({ status }) => status === "alive")) {
    const [count] = health?.servers.flatMap(({ filesBehind }) => filesBehind ?? []).sort((a, b) => a - b) ?? [];
    const files = count === undefined
      ? "This server cannot know how many files only it has"
      : `About ${countText(count, ["file is", "files are"])} only on this server`;
    context.warn(
      `The other servers are full, or still fetching files. ${files}. ${deletionText}. Keep its data folder`,
    );
  }
  await client.leave({ safely: !yes });
  context.print(`${localAddressOf(client.address)} leaves the ring`);
  if (!await closesWithin(client, unexplainedMs)) {
    context.remark("Waiting until it has finished its downloads and other requests");
    if (!await closesWithin(client, stopMsMax)) context.warn("The server may still be running: see `ring status`");
  }
  context.remark(
    "`ring status` reports this server as a problem until it is back. If it is gone for good: ring forget ADDRESS",
  );
  return { json: { address: client.address } };
}

/** Waits until the server closes the connection. It has left the ring then, so that `ring forget` can follow. */
async function closesWithin(client: RingClient, msMax: number): Promise<boolean> {
  const giveUpAt = performance.now() + msMax;
  while (!client.closed && performance.now() < giveUpAt) {
    await new Promise((resolve) => setTimeout(resolve, lookMs));
    // Only a request notices the end of the connection.
    await unlessFailed(client.status());
  }
  return client.closed;
}

/** Switches to the joined ring's server on this machine, unless a server at the default address accepts the command. */
async function chooseServer(context: CommandContext, { asks }: { readonly asks: boolean }): Promise<void> {
  const ring = context.fallbackRing;
  if (ring === undefined) return;
  try {
    await context.status();
  } catch (error) {
    const [address, ...others] = error instanceof RingError ? await findRunningHere(context, ring) : [];
    if (address === undefined || others.length > 0) throw error;
    if (asks && !askYesNo(`Stop ${address}, this machine's server of the ring that you have joined?`)) {
      throw new LocalError("Nothing was stopped. To stop using that ring on this machine, run `ring join --forget`");
    }
    await context.useSecret(ring.secret);
    context.useServers([address]);
  }
}

/** The servers of a ring that answer at an address of this machine. */
async function findRunningHere(context: CommandContext, ring: JoinedRing): Promise<readonly Address[]> {
  const readOptions = async () => ({ ...await context.connectOptions(), secret: ring.secret });
  const statusAt = (addresses: readonly Address[]) => unlessFailed(new Remote({ addresses, readOptions }).status());
  // The saved addresses may lack a new server.
  const { members = [] } = await statusAt(ring.addresses) ?? {};
  refuseWithoutPrompt({ name: "sys", kind: "networkInterfaces" });
  const hosts = Deno.networkInterfaces().map(({ address }) => address);
  const running: Address[] = [];
  for (const member of members) {
    const address = localAddressOf(member.address);
    const isHere = isLoopback(address) || hosts.includes(parseAddress(address)?.host ?? "");
    if (isHere && (await statusAt([address]))?.id === member.id) running.push(address);
  }
  return running;
}
