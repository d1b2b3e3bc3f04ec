/**
 * The end of `ring service --install`: waits for the first certificate and the test message, and prints the problems of
 * the ring.
 */
import { setTimeout as delay } from "node:timers/promises";
import { Remote } from "../../client/remote.ts";
import { optional } from "../../protocol/field.ts";
import type { StatusAnswer, WebhookState } from "../../protocol/requests.ts";
import { isHidden } from "../../ring/address.ts";
import { describeOthersFlags } from "../../status/problems.ts";
import { readCredentials, type TlsFiles } from "../connection/credential_files.ts";
import { findRing } from "../connection/find_ring.ts";
import { describeFailure } from "../failure.ts";
import { verdictLines } from "../members/health.ts";
import { readServiceSettings } from "../server/server_folder.ts";

/** How long to wait for the first certificate, in milliseconds. An order takes some seconds. */
const certificateMsMax = 60_000;

/** The pause between two requests for the health, and their timeout, in milliseconds. */
const pauseMs = 500;
const timeoutMs = 10_000;

interface ServiceOptions {
  /** Whether the server gets its certificate from an authority (`--domain`). */
  readonly hasDomain: boolean;
  /** Whether the command has told the server to join a ring. */
  readonly hasJoined?: boolean;
  /** Whether the command has named `--notify`. A new URL is tested in any case. */
  readonly testsWebhook?: boolean;
  readonly tls?: TlsFiles | undefined;
  /** The folder in which the service runs, if that is not the usual one. */
  readonly root?: string;
  readonly waitMsMax?: number;
}

/** Prints the health of the service's ring. Never fails: the service is installed, whatever its health is. */
export async function printServiceHealth(print: (line: string) => void, options: ServiceOptions): Promise<void> {
  const { hasDomain, testsWebhook = false, waitMsMax = certificateMsMax } = options;
  try {
    const remote = remoteOf(options);
    const ask = () => remote.ask((client) => client.status({ withHealth: true, testsWebhook }));
    const giveUpAt = performance.now() + waitMsMax;
    let status = await ask();
    if (hasDomain && awaitsCertificate(status)) print("waiting for the certificate");
    const waits = () => (hasDomain && awaitsCertificate(status)) || awaitsTest(status.condition?.webhook);
    while (waits() && performance.now() < giveUpAt) {
      await delay(pauseMs);
      status = await ask();
    }
    const { condition, sites = [], health } = status;
    if (hasDomain && condition?.certificate === undefined) {
      for (const { url } of sites) print(`the site is at ${url}`);
    }
    for (const line of testLines(condition?.webhook)) print(line);
    if (health === undefined) return;
    const lacked = options.hasJoined
      ? describeOthersFlags(health, status.id, { isHidden: isHidden(status.address) })
      : [];
    for (const line of [...lacked, ...verdictLines(health)]) print(line);
  } catch (error) {
    print(`cannot tell whether all is well: ${describeFailure(error).message}. Run sudo ring status later`);
  }
}

/** The result of the test message, if the server has to send one at this start. */
function testLines(webhook: WebhookState | undefined): string[] {
  if (awaitsTest(webhook)) {
    return ["the test message to the webhook is not sent yet; if it fails, sudo ring status will show that"];
  }
  if (webhook?.test === undefined) return [];
  const { failure } = webhook.test;
  return [
    failure === undefined
      ? "the webhook has accepted the test message"
      : `the test message to the webhook has failed: ${failure}`,
  ];
}

function awaitsTest({ state, test }: WebhookState = { state: "none" }): boolean {
  return test === undefined && (state === "untested" || state === "failing");
}

/** Whether a certificate is due, and no order has failed. After a failure, the next order is minutes away. */
function awaitsCertificate({ condition }: StatusAnswer): boolean {
  return condition?.certificate !== undefined && condition.certificate.failure === undefined;
}

/** The server of the service, even if root has joined another ring. */
function remoteOf({ tls, root }: ServiceOptions): Remote {
  const service = () => readServiceSettings(undefined, root);
  const { addresses, secret } = findRing({}, { settingsIn: () => undefined, joined: () => [], service });
  return new Remote({
    addresses,
    readOptions: async () => ({
      timeoutMs,
      ...optional("secret", secret),
      ...optional("credentials", tls && await readCredentials(tls)),
    }),
  });
}
