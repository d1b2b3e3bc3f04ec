/** Message formats of webhooks. Nothing arrives anywhere. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { formatFor, type Message, postMessage } from "../../../../lib/server/health/notifications/webhook.ts";
import { Authority, needsOpenssl } from "../../../support/certificate_authority.ts";
import { freePort } from "../../../support/free_port.ts";
import { testWithNet } from "../../../support/permission.ts";
import { replaceMethod } from "../../double.ts";

const message: Message = {
  states: [{
    tone: "warn",
    title: "@everyone <!channel> *a_b_* [fd00:bee::1]:4043 \x1b[31m",
    why: ["See ", { code: "a & b" }, "."],
    steps: [[{ href: "#/servers", text: "Look" }, "."], ["Wait."]],
  }],
  page: "http://10.0.0.1:8043/_ring/",
  signature: "Sent by a",
};
const rest = ["See a & b.", "1. Look (http://10.0.0.1:8043/_ring/#/servers).", "2. Wait.", "", "Sent by a"].join("\n");
const plain = `@everyone <!channel> *a_b_* [fd00:bee::1]:4043 \\u{1b}[31m\n${rest}`;

/** A part of an Adaptive Card. */
interface CardBlock {
  readonly type: string;
  readonly inlines: readonly { readonly type: string; readonly text: string }[];
}

function jsonFor(url: string, sent = message) {
  const { contentType, body } = formatFor(new URL(url), sent);
  assertEquals(contentType, "application/json");
  return JSON.parse(body);
}

Deno.test("ntfy gets plain text", () => {
  for (const url of ["https://ntfy.sh/a", "https://ntfy.example.org/a"]) {
    assertEquals(formatFor(new URL(url), message), { contentType: "text/plain; charset=utf-8", body: plain });
  }
});

Deno.test("Slack gets a text without markup, mentions and emoji", () => {
  const { text, mrkdwn } = jsonFor("https://hooks.slack.com/services/a");
  const title = "@everyone &lt;!channel&gt; *a_b_* [fd00:\u2060bee::1]:4043 \\u{1b}[31m";
  assertEquals([text, mrkdwn], [`${title}\n${rest.replace("&", "&amp;")}`, false]);
});

Deno.test("Discord gets a text without markup, and may mention nobody", () => {
  const { content, allowed_mentions } = jsonFor("https://discord.com/api/webhooks/1/a");
  assertEquals(allowed_mentions, { parse: [] });
  assertStringIncludes(content, "\\@everyone \\<!channel\\> \\*a\\_b\\_\\* \\[fd00\\:bee\\:\\:1\\]");
  assertStringIncludes(content, "http://10.0.0.1:8043/_ring/#/servers");
});

Deno.test("Google Chat gets only a text, which mentions nobody", () => {
  const sent = { ...message, signature: "<users/all>" };
  const url = "https://chat.googleapis.com/v1/spaces/a/messages?key=b&token=c";
  const { text, ...others } = jsonFor(url, sent);
  assertEquals([text.endsWith("\n<\u2060users/all>"), others], [true, {}]);
});

Deno.test("Teams gets an Adaptive Card with a block of plain text for each line", () => {
  for (
    const url of [
      "https://prod-1.westeurope.logic.azure.com:443/workflows/a/triggers/manual/paths/invoke?sig=b",
      "https://a.4a.environment.api.powerplatform.com/powerautomate/automations/direct/workflows/b",
    ]
  ) {
    const { type, attachments: [{ contentType, content }] } = jsonFor(url);
    assertEquals([type, contentType], ["message", "application/vnd.microsoft.card.adaptive"]);
    const lines = content.body.map(({ type, inlines: [run] }: CardBlock) => {
      assertEquals([type, run?.type], ["RichTextBlock", "TextRun"]);
      return run?.text;
    });
    assertEquals(lines, plain.split("\n").filter((line) => line !== ""));
  }
});

Deno.test("Gotify gets a message, whatever its host is called", () => {
  const { message, priority, ...others } = jsonFor("https://push.example.org/message?token=a");
  assertEquals([message, priority, others], [plain, 5, {}]);
});

Deno.test("any other program gets JSON with the text, and each event", () => {
  const { text, events } = jsonFor("https://slack.com.example/a");
  assertEquals([text, events.length, events[0].tone], [plain, 1, "warn"]);
});

Deno.test("a long message is cut before its signature, to what Discord accepts", () => {
  const why = ["@".repeat(5000)];
  const long = { ...message, states: [{ tone: "warn", title: "a", why }] } as const;
  const { content } = jsonFor("https://discord.com/api/webhooks/1/a", long);
  assertEquals([content.length < 2000, content.endsWith("…\n\nSent by a")], [true, true]);
});

testWithNet("the error of a webhook has the reason, and not the token", async () => {
  const ip = "127.0.0.1";
  const url = new URL(`http://${ip}:${freePort(ip)}/message?token=hidden`);
  const sending = postMessage(url, message, { signal: new AbortController().signal });
  const error = await assertRejects(() => sending, Error, "refused");
  assert(!error.message.includes("hidden"), error.message);
});

Deno.test("a webhook may have an authority of its own, and a password in its URL", needsOpenssl, async () => {
  await using issuer = await Authority.create();
  const { certificate, key } = await issuer.issue("hook");
  const authority = issuer.certificate;
  const logins: (string | null)[] = [];
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, cert: certificate, key, onListen: () => {} },
    ({ headers }) => (logins.push(headers.get("Authorization")), new Response()),
  );
  const url = new URL(`https://ada:a%40b@127.0.0.1:${server.addr.port}/hidden`);
  const { signal } = new AbortController();
  const error = await assertRejects(() => postMessage(url, message, { signal }), Error, "--notify-ca");
  assert(!/ada|hidden/.test(error.message), error.message);
  await postMessage(url, message, { authority, signal });
  assertEquals(logins, [`Basic ${btoa("ada:a@b")}`]);
});

Deno.test("a long message keeps the title of every problem", () => {
  const states = [..."abcdefgh"].map((
    name,
  ) => ({ tone: "warn" as const, title: `${name} is full`, why: ["x".repeat(500)] }));
  const { body } = formatFor(new URL("https://ntfy.example/a"), { ...message, states });
  assertEquals([body.match(/is full/g)?.length, body.match(/x+/g)?.length], [8, 3]);
});

Deno.test("a message to Discord asks for the result", async () => {
  const targets: string[] = [];
  using _ = replaceMethod(globalThis, "fetch", () => (target) => {
    targets.push(String(target));
    return Promise.resolve(new Response());
  });
  const [message, { signal }] = [{ states: [], page: undefined, signature: "" }, new AbortController()];
  for (const host of ["discord.com", "a.invalid"]) {
    await postMessage(new URL(`https://${host}/a?b=1`), message, { signal });
  }
  assertEquals(targets, ["https://discord.com/a?b=1&wait=true", "https://a.invalid/a?b=1"]);
});
