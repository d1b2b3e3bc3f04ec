/**
 * The commands that the last release's tests type from its manual (`manual_test.ts` and `e2e/manual/pages_test.ts`), by
 * page. Those tests read sentences; here the IDs come from `--json`. A ring has one server, unless its page is about more.
 */
import type { Script } from "./script.ts";

type Scenes = Readonly<Record<string, (script: Script) => Promise<unknown>>>;

const site = { "site/index.html": "<h1>Hello</h1>", "site/css/a.css": "h1 { color: teal }" };
const photos = { "photos/beach.jpg": "a photo", "photos/boat.jpg": "another photo" };
const documents = { "Documents/plan.txt": "Leave on Monday", "Documents/tax.txt": "Pay in May" };
const notes = { "notes.txt": "Buy milk" };

const [withSite, withoutSite] = ["", "--site /"];
const web = "http://10.0.0.1:8043";
const statusOf = "curl -s -o /dev/null -w '%{http_code} %{redirect_url}'";
const backup = "ring backup /mnt/nas/ring --keep 30 --keep-monthly 12";

/** The ID of a command in the log; the last one has the index 0. */
async function idAt(script: Script, index: number): Promise<string | undefined> {
  return (await script.ask("ring log")).commands?.[index]?.id;
}

/** The reference of undo. `top` is the folder of the site. A new ring has no yesterday, so each time is the present. */
async function undoReference(script: Script, top: string): Promise<void> {
  script.reader.save({ ...site, ".env": "A=1" });
  await script.inherit(
    top ? withSite : withoutSite,
    "ring sync site/",
    `ring put .env --all ${top && `--to ${top}`}`,
    "echo second > site/css/a.css; ring sync site/",
    `ring delete ${top}index.html`,
  );
  script.variables.SYNC = await idAt(script, 1);
  await script.type(
    "ring undo",
    "ring log",
    "ring undo $SYNC",
    `ring versions ${top}css/a.css`,
    `ring get ${top}css/a.css --at now | cat`,
    `ring get ${top || "css/"} --at now -o old/`,
    "grep -r . old | sort",
    `ring restore ${top || "css/"} --at now --dry-run`,
    "ring restore / --at now",
    `ring purge ${top}.env`,
  );
}

/** The scenes, by their pages. */
export const scenes: Scenes = {
  async "tutorials/one-machine.md"(script) {
    const { reader } = script;
    script.server = { flags: "--port 4044", web: "http://127.0.1.1:8044/" };
    reader.save({ "hello.txt": "Hello", "again.txt": "Again" });
    await reader.run("ring server", "ring server --prev-port 4043", "ring server --prev-port 4044");
    await script.untilReady("127.0.1.1:8043", "127.0.1.1:8044", "127.0.1.1:8045");
    await script.type("ring put hello.txt --port 4043", "ring get hello.txt --port 4045 | cat");
    await reader.stop(/^ring server$/, "SIGKILL");
    await script.type("ring put again.txt --port 4044");
    await reader.run("ring server");
    await script.until("ring get again.txt --port 4043 | grep Again");
  },
  async "tutorials/site.md"(script) {
    const { reader } = script;
    reader.save(site);
    await reader.run(`ring server --ip 10.0.0.1 ${withSite}`);
    script.variables.INVITATION = (await script.ask("cd ../attic; ring invite")).invitation;
    await reader.run(`ring server --join ${script.variables.INVITATION}`);
    await script.untilReady("10.0.0.1:8043", "10.0.0.2:8043");
    script.server.web = "http://10.0.0.2:8043/";
    // Without --ip, either server may answer.
    await script.type("ring join $INVITATION", "ring sync site/ --ip 10.0.0.1", "curl -s http://10.0.0.2:8043/");
    await reader.stop(/^ring server --ip/);
    reader.save({ "site/index.html": "<h1>Still here</h1>" });
    await script.type("ring sync site/", "curl -s http://10.0.0.2:8043/");
  },
  async "guides/files.md, album.md and backups.md"(script) {
    script.reader.save({ ...site, ...photos, ...notes, "Holiday/beach.jpg": "sand" });
    await script.inherit(withSite, "ring sync site/");
    await script.type(
      "ring put photos",
      backup,
      "ring put notes.txt --to old/",
      "ring move old/notes.txt notes.txt",
      backup,
      "ring list",
      "ring get www/css/ -o copy/",
      "grep -rh . copy /mnt/nas/ring/2*/* | sort",
      "ring delete photos/",
      "ring restore photos/ --from /mnt/nas/ring",
      "ring restore / --from /mnt/nas/ring --dry-run",
      "ring put Holiday",
      "ring key add Oma --link --read Holiday/ --days 30",
      "ring key list",
      "ring key remove Oma",
    );
  },
  async "guides/deploy.md and password.md"(script) {
    const { reader } = script;
    reader.save({ ...site, "site/old.html": "old", "site/members/index.html": "<h1>For members</h1>" });
    await script.inherit(withSite, "ring sync site/", "rm site/old.html; echo '<h1>News</h1>' > site/index.html");
    await script.type("ring sync site/");
    reader.save({ "site/index.html": "<h1>More news</h1>" });
    script.variables.PREVIEW = (await script.type("ring sync site/ --preview")).id;
    await script.type("ring publish $PREVIEW", "ring undo");
    script.variables.DEPLOY = (await script.type("echo 2 > site/two.html", "ring sync site/ --label v1.2")).undo;
    await script.type("echo 3 > site/two.html", "ring sync site/ --preview --name news", "ring sync site/");
    await script.type("ring deploys", "ring publish $DEPLOY --dry-run", "ring publish $DEPLOY");
    reader.save({ "site/_redirects": "/old /index.html 301" });
    await script.type("ring sync site/ --quiet | cat", `${statusOf} -I ${web}/old`);
    reader.save({ "site/_headers": "/members/*\n  Basic-Auth: ada:secret grace:hopper" });
    await script.type("ring sync site/", `${statusOf} -I ${web}/members/`, `curl -s -u ada:secret ${web}/members/`);
    reader.save({ "site/_headers": "/members/*\n  ! Basic-Auth" });
    await script.type("ring sync site/ --dry-run", "ring sync site/", `curl -s ${web}/members/`);
  },
  async "guides/keys.md and concepts/readers.md"(script) {
    const { reader } = script;
    reader.save({ ...site, ...photos, "docs/recipes.txt": "Soup", "site/cv.pdf": "my life" });
    reader.save({ "media/a.jpg": "a", "site/media/ours.txt": "ours" });
    await script.inherit(withSite, "ring sync site/", "ring put photos docs media");
    script.variables.PASSWORD = (await script.type("ring key add ben --write photos/ --read docs/")).password;
    reader.person = "ben";
    await script.type("ring join 10.0.0.1/$PASSWORD", "ring list");
    reader.person = "ada";
    await script.type("ring key list", "ring key remove ben");
    await script.type("ring move www/cv.pdf Documents/", "ring public media/", "ring private", "ring private media/");
  },
  async "guides/undo.md"(script) {
    script.reader.save({ ...photos, ...notes, "plan.txt": "Leave on Monday", "passwords.txt": "1234" });
    await script.inherit(
      withSite,
      "ring put photos notes.txt passwords.txt",
      "ring put plan.txt",
      "echo 'Leave on Friday' > plan.txt; ring put plan.txt",
      "ring delete notes.txt",
    );
    const { commands } = await script.type("ring delete photos/", "ring undo", "ring log");
    Object.assign(script.variables, { DELETION: commands?.[2]?.id, PUT: commands?.[3]?.id });
    await script.type(
      "ring undo $DELETION",
      "ring versions plan.txt",
      "ring get plan.txt --at $PUT | cat",
      "ring restore plan.txt --at $PUT",
      "ring purge passwords.txt",
    );
  },
  "reference/undo.md": (script) => undoReference(script, "www/"),
  "reference/undo.md without a site folder": (script) => undoReference(script, ""),
  async "guides/replace-server.md and alerts.md"(script) {
    script.reader.save(site);
    await script.inherit(withSite, "ring sync site/");
    const { invitation } = await script.type("ring invite");
    await script.reader.run(`ring server --join ${invitation}`);
    for (const ip of ["10.0.0.2", "10.0.0.1"]) await script.until(`ring status --check --ip ${ip}`);
    await script.type("ring leave --ip 10.0.0.2");
    await script.until(`ring status --ip 10.0.0.1 --json | grep -E '"status":"(left|dead)"'`);
    await script.reader.stop(/--join/, "SIGKILL");
    await script.until("! ring status --check");
    await script.type("ring status --check >/dev/null", "ring forget nas");
  },
  async "guides/mirror.md and troubleshooting.md"(script) {
    const { reader } = script;
    reader.save(documents);
    await script.inherit(withSite);
    await script.type("ring status", "ring verify");
    await script.mirror("ring mirror ~/Documents");
    // A second start is a second command in the log, however soon it follows.
    await reader.stop(/ring mirror/);
    await reader.run("rm Documents/plan.txt", "ring mirror ~/Documents");
    await script.until("ring get Documents/plan.txt; test $? = 3");
    script.variables.DELETION = await idAt(script, 0);
    await script.type("ring undo $DELETION");
    await script.until("grep Monday Documents/plan.txt");
    await script.type(backup);

    await reader.stop(/ring mirror/);
    await reader.stop(/ring server/, "SIGKILL");
    reader.save({ "Documents/new.txt": "Saved after the backup" });
    await reader.run(`ring server --ip 10.0.0.2 ${withSite}`, "ring join $(cd ../nas; ring invite)");
    await script.untilReady("10.0.0.2:8043");
    script.server.web = "http://10.0.0.2:8043/";
    await script.type("ring restore / --from /mnt/nas/ring");
    await script.mirror("ring mirror ~/Documents --new-ring");
    await script.type(`${backup} --yes`);
  },
  async "reference/site-folder.md"(script) {
    script.reader.save({ ...site, ...photos, "cv.pdf": "my life" });
    await script.inherit(withoutSite, "ring sync site/", "ring private photos/", "ring put photos cv.pdf");
    await script.type("ring site www/ --dry-run", "ring site www/ --yes", "ring site --off --yes");
  },
  async "deleted and moved files in reference/undo.md"(script) {
    script.reader.save({ ...photos, ...documents, ...notes });
    await script.inherit(
      withSite,
      "ring put photos Documents notes.txt",
      "ring delete photos/",
      "ring delete Documents/tax.txt",
      "ring move notes.txt list.txt",
    );
    await script.type(
      "ring list --deleted",
      "ring restore photos/ --deleted --dry-run",
      "ring restore photos/ --deleted",
      "ring purge Documents/ --deleted --dry-run",
      "ring purge Documents/ --deleted --yes",
      "ring list --deleted Documents/",
      "ring versions list.txt",
      "echo later > notes.txt; ring put notes.txt --as list.txt >/dev/null",
      "ring purge / --older --yes",
      "ring purge list.txt",
    );
  },
  async "a folder's own _headers in guides/password.md"(script) {
    const { reader } = script;
    reader.save({ ...site, "site/members/index.html": "Hi", "site/members/_headers": "/*\n  Basic-Auth: ada:secret" });
    await script.inherit(withSite, "ring sync site/", "mv site/members site/club");
    await script.type("ring sync site/", `${statusOf} -I ${web}/club/`, `curl -s -u ada:secret ${web}/club/`);
    reader.save({ "site/club/_headers": "/*\n  ! Basic-Auth" });
    await script.type("ring sync site/", `curl -s ${web}/club/`);
  },
  async "a stolen laptop in troubleshooting.md"(script) {
    await script.inherit(withSite, "ring join $(cd ../attic; ring invite) --name laptop");
    await script.type("ring access", "(cd ../attic; ring forget laptop --yes) >/dev/null", "ring list");
  },
  async "guides/move-site.md"(script) {
    script.reader.save({ ...site, "site/_redirects": "/api/* https://example.org/:splat 200\n/old / 301" });
    await script.inherit(withSite);
    await script.type("ring sync site/ --quiet", `${statusOf} ${web}/old`, `${statusOf} ${web}/_ring/serving`);
  },
  async "a rollback in guides/ci.md"(script) {
    script.reader.save(site);
    await script.inherit(withSite, "ring sync site/");
    script.variables.PASSWORD = (await script.type("ring key add ci --write www/")).password;
    script.reader.save({ "site/index.html": "<h1>Broken</h1>" });
    await script.type("RING_SECRET=$PASSWORD ring sync site/ --yes --ip 10.0.0.1 >/dev/null");
    script.variables.DEPLOY = await idAt(script, 0);
    await script.type("RING_SECRET=$PASSWORD ring undo $DEPLOY --ip 10.0.0.1 >/dev/null", `curl -s ${web}/`);
  },
};
