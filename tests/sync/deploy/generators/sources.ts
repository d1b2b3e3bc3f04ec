/** The sources of small sites for Hugo, Astro and Next. Each text that needs a password has the word "confidential". */

/** Files by their names; `undefined` deletes a file, or a folder. */
export type Texts = Readonly<Record<string, string | undefined>>;

/** One build. It changes the sources of the build `after`. With `keepsOutput`, it writes into that one's output. */
export interface Source {
  readonly files: Texts;
  readonly after?: string;
  readonly keepsOutput?: true;
}

export const login = "ada:secret";

export function rule(path: string, logins = login): string {
  return `${path}\n  Basic-Auth: ${logins}\n`;
}

function markdown(title: string, text: string, more = ""): string {
  return `---\ntitle: ${title}\n${more}---\n${text}\n`;
}

/** The section of the members in Hugo, under any name. */
function section(name: string, { picture = false, more = "" } = {}): Texts {
  return {
    [`content/${name}/_index.md`]: markdown(name, "Our confidential pages.", more),
    [`content/${name}/pay/index.md`]: markdown("Pay", "The confidential pay of all members."),
    [`content/${name}/minutes.md`]: markdown("Minutes", "The confidential minutes."),
    [`content/${name}/table.css`]: "table { width: 100% }",
    ...picture && { [`content/${name}/pay/chart.png`]: "a confidential chart" },
  };
}

const hugoSite: Texts = {
  "config.toml": 'baseURL = "https://example.org/"\ntitle = "Choir"\ndisableKinds = ["RSS", "taxonomy", "term"]\n',
  "layouts/_default/baseof.html": `<!doctype html><title>{{ .Title }} | {{ .Site.Title }}</title>
<link rel="canonical" href="{{ .Permalink }}">
<nav>{{ range .Site.Sections }}<a href="{{ .RelPermalink }}">{{ .Title }}</a>{{ end }}</nav>
<h1>{{ .Title }}</h1>{{ block "main" . }}{{ end }}<footer>The choir</footer>`,
  "layouts/_default/single.html": '{{ define "main" }}{{ .Content }}{{ end }}',
  "layouts/_default/list.html":
    '{{ define "main" }}{{ .Content }}{{ range .Pages }}<a href="{{ .RelPermalink }}">{{ .Title }}</a>{{ end }}{{ end }}',
  "content/_index.md": markdown("Start", "We sing."),
  "content/posts/first.md": markdown("First", "Our first concert."),
  "content/drafts/tour.md": markdown("Tour", "We go on tour."),
  "content/drafts/summer.md": markdown("Summer", "A confidential plan for the summer."),
  "content/drafts/hall.png": "the hall",
  "static/_headers": rule("/members/*") + rule("/drafts/*"),
  ...section("members"),
};

const post = { "content/posts/second/index.md": markdown("Second", "Our second concert.") };
const withoutMembers = { "content/members": undefined };

const hugo = {
  "hugo": { files: hugoSite },
  "hugo-post": { after: "hugo", files: post, keepsOutput: true },
  "hugo-edit": {
    after: "hugo",
    files: { "content/members/minutes.md": markdown("Minutes", "New confidential ones.") },
  },
  "hugo-post-with-style": {
    after: "hugo",
    files: { ...post, "content/posts/second/table.css": "table { width: 100% }" },
  },
  "hugo-post-with-picture": { after: "hugo", files: { ...post, "content/posts/second/hall.png": "the hall" } },
  "hugo-draft-published": {
    after: "hugo",
    files: { "content/drafts/tour.md": undefined, "content/news/tour.md": markdown("Tour", "We go on tour.") },
    keepsOutput: true,
  },
  "hugo-renamed-with-rule": {
    after: "hugo",
    files: { ...withoutMembers, ...section("club"), "static/_headers": rule("/club/*") + rule("/drafts/*") },
  },
  "hugo-renamed-over-old": { after: "hugo", files: { ...withoutMembers, ...section("club") }, keepsOutput: true },
  "hugo-renamed-and-shortened": {
    after: "hugo",
    files: { ...withoutMembers, "content/club/pay.md": markdown("Pay", "The new confidential pay.") },
  },
  "hugo-renamed-with-alias": {
    after: "hugo",
    files: {
      ...withoutMembers,
      "content/club/_index.md": markdown("Club", "New confidential pages.", "aliases: [/members/]\n"),
      "content/club/pay.md": markdown("Pay", "The new confidential pay."),
    },
  },
  "hugo-picture": { after: "hugo", files: section("members", { picture: true }) },
  "hugo-picture-renamed-over-old": {
    after: "hugo-picture",
    files: {
      ...withoutMembers,
      "content/club/pay/index.md": markdown("Pay", "The new confidential pay."),
      "content/club/pay/chart.png": "a confidential chart",
    },
    keepsOutput: true,
  },
  "hugo-inner": {
    after: "hugo",
    files: { "static/_headers": rule("/drafts/*"), "content/members/_headers": rule("/*") },
  },
  "hugo-inner-renamed-over-old": {
    after: "hugo-inner",
    files: { ...withoutMembers, ...section("club"), "content/club/_headers": rule("/*") },
    keepsOutput: true,
  },
} satisfies Record<string, Source>;

function astroPage(text: string): string {
  return `---\nimport "/src/site.css";\n---\n<title>Choir</title><link rel="canonical" href={Astro.url}><p>${text}</p>`;
}

function astroConfig(format: string): string {
  return `export default { site: "https://example.org", build: { format: "${format}", inlineStylesheets: "never" } };`;
}

const astro = {
  "astro": {
    files: {
      "astro.config.mjs": astroConfig("directory"),
      "src/site.css": "p { color: navy }",
      "src/pages/index.astro": astroPage("We sing."),
      "src/pages/members/index.astro": astroPage("Our confidential pages."),
      "src/pages/members/pay.astro": astroPage("The confidential pay."),
      "public/members/_headers": rule("/*"),
      "public/members/rules.pdf": "confidential rules",
    },
  },
  "astro-files": { after: "astro", files: { "astro.config.mjs": astroConfig("file") } },
  "astro-files-post": { after: "astro-files", files: { "src/pages/news.astro": astroPage("Our first concert.") } },
  "astro-area-ended": {
    after: "astro",
    files: {
      "src/pages/members": undefined,
      "public/members/rules.pdf": undefined,
      "src/site.css": "p { color: red }",
    },
  },
  "astro-renamed": {
    after: "astro",
    files: { "src/pages/members": undefined, "src/pages/club/pay.astro": astroPage("The new confidential pay.") },
  },
} satisfies Record<string, Source>;

function nextPage(text: string): string {
  return `export default function Page() { return <p>${text}</p>; }`;
}

function nextPageWithData(text: string): string {
  return `export const getStaticProps = () => ({ props: { text: "${text}" } });
export default function Page({ text }) { return <p>{text}</p>; }`;
}

const nextConfig = { "package.json": "{}", "next.config.mjs": 'export default { output: "export" };' };

const next = {
  "next": {
    files: {
      ...nextConfig,
      "app/layout.js": "export default function Layout({ children }) { return <html><body>{children}</body></html>; }",
      "app/not-found.js": nextPage("No such page."),
      "app/page.js": nextPage("We sing."),
    },
  },
  "next-members": {
    after: "next",
    files: {
      "app/members/page.js": nextPage("Our confidential pages."),
      "app/members/pay/page.js": nextPage("The confidential pay."),
      "public/members/_headers": rule("/*"),
    },
  },
  "next-members-with-line": { after: "next-members", files: { "public/_headers": rule("/members.txt") } },
  "next-post": { after: "next-members-with-line", files: { "app/news/page.js": nextPage("Our first concert.") } },
  "next-pages-members": {
    files: {
      ...nextConfig,
      "pages/404.js": nextPage("No such page."),
      "pages/index.js": nextPageWithData("We sing."),
      "pages/members/pay.js": nextPageWithData("The confidential pay."),
      "public/_headers": rule("/members/*"),
    },
  },
} satisfies Record<string, Source>;

/** All builds. A name begins with that of its generator, and comes after the build that it changes. */
export const sources = { ...hugo, ...astro, ...next };

export type BuildName = keyof typeof sources;
