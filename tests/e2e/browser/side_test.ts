/** The page at its own origin, and what a script in a stored file can do with the user's session. */
import { assertEquals, assertMatch } from "@std/assert";
import { Machine } from "../ring_process.ts";
import { pageOrigin, putOverWeb, webOrigin, webUrl } from "../web_front.ts";
import { launchBrowser, needsBrowser, openBrowser } from "./browser.ts";
import { drop } from "./drop.ts";
import { WatchedPage } from "./watched_page.ts";

/**
 * A page whose script sends requests with the visitor's session. Its title then lists the status of each answer, or
 * "refused" if the browser blocked the request.
 */
const attack = (page: string) =>
  `<!doctype html><title>under way</title><body><script>
const tries = [
  ["${page}/stolen", { method: "PUT", body: "x", credentials: "include" }],
  ["${page}/tax/a.js", { credentials: "include" }],
  ["${page}/_ring/logout", { method: "POST", credentials: "include" }],
  ["/tax/a.js", {}],
  ["/_ring/invite", { method: "POST" }],
  ["/stolen", { method: "PUT", body: "x" }],
];
const answer = ([url, options]) => fetch(url, options).then(({ status }) => status, () => "refused");
const include = ([tag, name]) => new Promise((resolve) => document.body.append(Object.assign(
  document.createElement(tag),
  { src: "${page}/" + name, onload: () => resolve("loaded"), onerror: () => resolve("refused") },
)));
Promise.all([...tries.map(answer), ...[["script", "tax/a.js"], ["img", "tax/a.svg"]].map(include)])
  .then((answers) => { document.title = answers.join(" "); });
</script>`;

Deno.test({
  name: "the page of a new ring works at its own origin, and scripts of the site cannot use its login",
  ...needsBrowser(),
  fn: async () => {
    await using machine = await Machine.create();
    const secret = (await machine.run(["secret"])).stdout.trim();
    await Deno.writeTextFile(machine.path("ring.secret"), secret, { mode: 0o600 });
    const server = await machine.startServer(["--secret-file", machine.path("ring.secret"), "--site", "/"]);
    const send = async (method: string, path: string, body: string | null = null) => {
      const headers = { "Authorization": `Bearer ${secret}` };
      return await (await fetch(webUrl(server, path), { method, body, headers })).text();
    };
    // Over plain HTTP to a host name, browsers do not say which page sends a request.
    const [page, site] = [pageOrigin(server), webOrigin(server)].map((origin) =>
      origin.replace(machine.ip, "ring.test")
    );
    await send("PUT", "tax/a.js", "");
    await send("PUT", "tax/a.svg", '<svg xmlns="http://www.w3.org/2000/svg" width="1" height="1"/>');
    await send("PUT", "tax/a.html", '<title>data</title><script>document.title = "runs"</script>');
    await send("POST", "_ring/access?folder=tax/&acl=private");
    await Deno.writeTextFile(machine.path("evil.html"), attack(`${page}`));
    const browser = await launchBrowser({ "ring.test": machine.ip });
    try {
      // While the status is loading, the page shows no link to another address: that would lead back here.
      await using visitor = await WatchedPage.open(browser, `${site}/_ring/`);
      await visitor.page.route("**/status.json*", () => {});
      await visitor.page.reload();
      await visitor.waitForText("#server-count", "1 server");
      assertEquals(await visitor.page.locator("#elsewhere[hidden]").count(), 1);

      const logIn = async () =>
        WatchedPage.open(browser, `${page}/${JSON.parse(await send("POST", "_ring/pass")).link}`);
      await using phone = await logIn();
      await using watched = await logIn();
      await watched.waitForText("#state h1", "1 server");
      await drop(watched.page, [machine.path("evil.html")]);
      await watched.page.getByRole("button", { name: "Upload and publish" }).click();
      const opening = watched.page.context().waitForEvent("page");
      await watched.page.click("#files-body a[title='evil.html']");
      await watched.page.click("#panel a:text('Open')");
      const opened = await opening;
      await opened.waitForURL(`${site}/evil.html`);
      await opened.waitForFunction("document.title !== 'under way'");
      assertEquals(await opened.title(), "refused refused refused 401 401 401 refused refused");
      assertEquals(await opened.evaluate("document.cookie"), "");

      await opened.goto(`${site}/tax/a.html`);
      await opened.getByRole("link", { name: "Open it with your login" }).click();
      await opened.waitForURL(`${page}/tax/a.html`);
      assertEquals(await opened.title(), "data");

      await watched.page.click("#who summary");
      await watched.page.click("#who-access");
      const logins = "dialog[open] [aria-label=Logins] li";
      await watched.waitForCount(logins, 2);
      await watched.assertAccessible();
      await watched.page.click(`${logins}:not(:has-text("this login")) button`);
      await watched.waitForCount(logins, 1);
      await phone.page.waitForURL(/\/login\?ended/);
      assertEquals((await phone.page.goto(`${page}/tax/a.html`))?.status(), 401);
    } finally {
      await browser.close();
    }
  },
});

Deno.test({
  name: "in a ring without a secret, a script in a stored file can do everything that its visitor may do",
  ...needsBrowser(),
  fn: async () => {
    await using machine = await Machine.create();
    const server = await machine.startServer();
    const origin = webOrigin(server);
    await putOverWeb(server, "kept.txt", new TextEncoder().encode("kept"));
    await putOverWeb(server, "evil.html", new TextEncoder().encode(attack(origin)));
    const browser = await openBrowser();
    const opened = await browser.newPage();
    await opened.goto(`${origin}/evil.html`);
    await opened.waitForFunction("document.title !== 'under way'");
    assertMatch(await opened.title(), /^20[14] /);
  },
});
