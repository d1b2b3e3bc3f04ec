/** The HTML pages of the login (`login.ts`). They work without scripts. */
import { type Content, escapeHtml, htmlStart, textReply } from "../http/reply.ts";

const contentSecurityPolicy = [
  "default-src 'none'",
  "style-src 'self'",
  "img-src data:",
  "base-uri 'none'",
  "form-action 'self'",
  "frame-ancestors 'none'",
].join("; ");

/** The page at `/` for visitors, while there is no `index.html`. */
export const visitorPage: Content = page(
  "Nothing here yet",
  `<h1>Nothing here yet</h1>
<p>This site has no index page. Is it yours? <a href="_ring/login">Log in</a> to add one.</p>
`,
  { folder: "_ring/" },
);

/** The page for a link to shared files that does not work. `folder` is the reference to `/_ring/`. */
export function endedPage(folder = "", title = "This link has expired or was revoked"): Content {
  return page(
    title,
    `<h1>${title}</h1>
<p>Ask the person who has sent it for a new one.</p>
<p><a href="${folder}login">Log in</a></p>
`,
    { folder, isSecret: true },
  );
}

/** The page that leads from the long address of a link to the `short` one. `head` has its title. */
export function openingPage(head: string, short: string): Content {
  return page("", `<h1><a href="${escapeHtml(short)}">Open the link</a></h1>\n`, { head, isSecret: true });
}

/** The page for a browser that has a session. */
export const sessionPage: Content = page(
  "Logged in to the ring",
  `<form method="post" action="logout">
<h1>You are logged in</h1>
<p>This browser can change files in the ring. <a href="./">Back to the ring</a></p>
<p><button class="primary">Log out</button></p>
</form>
`,
);

/** The form for the ring's secret, or the password of a key. */
export function formPage(error = "", { stays = false } = {}): Content {
  // Without an action, the browser keeps the folder of a bookmark, which is in the fragment of its address.
  return page(
    "Log in to the ring",
    `<form method="post"${error && ' action="login"'}>
<h1>Log in to the ring</h1>
<p>Run <code>ring login</code> on a computer that has joined the ring, and open the link that it prints.</p>
<p>Has somebody sent you a link? Open it again: you need nothing else.</p>
<p><label for="secret">Or enter the password of a key, or the ring's secret</label></p>
<p><input type="text" autocomplete="username" value="ring" hidden>
<input id="secret" name="secret" type="password" autocomplete="current-password" required autofocus></p>
${stayField(stays)}
<p role="alert">${escapeHtml(error)}</p>
<p><button class="primary">Log in</button></p>
<details>
<summary>Where is the secret?</summary>
<p>If you enter it and this device is stolen, you have to change it. It is in the file <code>secret</code>
of each server's data folder, for example <code>ring-data/4043/secret</code>.</p>
</details>
</form>
`,
  );
}

interface PrivatePageOptions {
  /** The address of the file at the page's origin. */
  readonly href: string;
  /** The path of the file on the site, without the first slash. */
  readonly path: string;
  /** The reference to `/_ring/`. */
  readonly folder: string;
  readonly error?: string;
  readonly stays?: boolean;
}

/** The page for a private file on a site that ignores the login of the ring's page. */
export function privatePage({ href, path, folder, error = "", stays = false }: PrivatePageOptions): Content {
  return page(
    "This is private",
    `<form method="post" action="${folder}login">
<h1>This is private</h1>
<p><a class="button primary" href="${escapeHtml(href)}">Open it with your login</a></p>
<details${error === "" ? "" : " open"}>
<summary>It needs its scripts, like a wiki</summary>
<p>Scripts run only here, on the site. Make a key for its folder, for example with
<code>ring key add wiki --write wiki/</code>. All scripts of the site can then use that folder in this browser.</p>
<p><label for="secret">The password of the key, never the ring's secret</label></p>
<p><input type="hidden" name="path" value="${escapeHtml(path)}">
<input id="secret" name="secret" type="password" autocomplete="off" required></p>
${stayField(stays)}
<p role="alert">${escapeHtml(error)}</p>
<p><button>Log in to the site</button></p>
</details>
</form>
`,
    { folder },
  );
}

function stayField(isChecked: boolean): string {
  return `<label class="stay"><input type="checkbox" name="stay"${isChecked ? " checked" : ""}>
Stay logged in on this device</label>`;
}

/** `folder` is where the page's style sheet is. `isSecret` if its address may be a link: then it has no form. */
function page(
  title: string,
  content: string,
  { folder = "", head = `<title>${title}</title>`, isSecret = false } = {},
): Content {
  const html = `${htmlStart}
${head}
<link rel="icon" href="data:,">
<link rel="stylesheet" href="${folder}page.css">
<main class="login">
${content}</main>
</html>
`;
  return textReply("text/html; charset=utf-8", html, {
    "Content-Security-Policy": contentSecurityPolicy,
    // With "no-referrer" browsers would send no `Origin` with the form.
    "Referrer-Policy": isSecret ? "no-referrer" : "same-origin",
  });
}
