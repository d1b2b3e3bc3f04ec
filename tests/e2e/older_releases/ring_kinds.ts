/** The kinds of rings that releases have written (`stored_rings.ts`). A change of `write` outdates the stored answers. */
import type { Access } from "./ring_access.ts";

/** A kind of ring. Each file has its first name as its text. */
export interface RingKind {
  /** The flags of its first server. */
  readonly flags?: readonly string[];
  readonly hasSecret?: false;
  /** Fills the ring with the released program. */
  fill(ring: Access): Promise<void>;
  /** The paths of the files that a stranger then reads at the site's address. */
  readonly open: readonly string[];
  /** Writes after the upgrade, once at each server. `tag` makes the new names differ. */
  write(ring: Access, tag: string): Promise<void>;
}

const headers = `/members/*
  Basic-Auth: grace:hopper
/members/board/*
  Basic-Auth: alan:turing
/members/open/*
  ! Basic-Auth
`;

const site = ["index.html", "members/list.txt", "members/board/budget.txt", "members/open/rules.txt"];
const publicRead = { "x-amz-acl": "public-read" };
const resticKey = `keys/${"5".repeat(64)}`;

/** A Terraform state. */
function stateOf(serial: string): string {
  return JSON.stringify({ version: 4, terraform_version: "1.9.0", serial: 1, lineage: serial, resources: [] });
}

/** The writes that every ring with a secret gets. `top` is the folder of its site, and `photos/` is private. */
async function writeEverywhere(ring: Access, { tag, top }: { tag: string; top: string }): Promise<void> {
  await ring.put(`${top}${tag}.html`, `${top}members/${tag}.txt`, `photos/${tag}.jpg`, `photos/trip/${tag}.jpg`);
  await ring.transfer("COPY", ["photos/a.jpg", `photos/trip/copy-${tag}.jpg`]);
  await ring.transfer("MOVE", [`${top}members/${tag}.txt`, `${top}members/moved-${tag}.txt`]);
}

async function addGuests(ring: Access, top: string): Promise<void> {
  await ring.addKey("ada", "--write", "photos/trip/", "--read", `${top}members/`);
  await ring.share("folder=photos/trip/&kind=read&name=Eve");
  await ring.share("file=photos/a.jpg&kind=read&name=Tom");
}

/** The kinds, by their descriptions. */
export const ringKinds: Readonly<Record<string, RingKind>> = {
  "a public ring with marks, exceptions, passwords and ACLs": {
    flags: ["--site", "/"],
    async fill(ring) {
      await ring.deploy(site, { headers });
      await ring.put("photos/a.jpg", "photos/poster.jpg", "photos/trip/b.jpg", "photos/family/c.jpg");
      await ring.put("docs/manual.txt", "docs/salary.txt", "old/diary.txt", "members/vault/key.txt");
      await ring.run("private", "photos/family/", "docs/salary.txt", "old/", "members/vault/");
      await ring.run("private", "photos/");
      await ring.run("public", "photos/poster.jpg");
      await ring.send({ method: "DELETE", target: "/old/" });
      await ring.transfer("COPY", ["photos/a.jpg", "docs/a.jpg"]);
      await ring.putOverS3("vault");
      await ring.putOverS3("vault/closed.txt");
      await ring.putOverS3("vault/open.txt", publicRead);
      await ring.putOverS3("assets", publicRead);
      await ring.putOverS3("assets/logo.txt");
      await ring.put("assets/hidden.txt");
      await ring.run("private", "assets/hidden.txt");
      await addGuests(ring, "");
    },
    open: [
      ...["assets/logo.txt", "docs/manual.txt", "index.html", "members/open/rules.txt"],
      ...["photos/poster.jpg", "vault/open.txt"],
    ],
    async write(ring, tag) {
      await writeEverywhere(ring, { tag, top: "" });
      await ring.put("docs/salary.txt", "docs/a.jpg", `old/${tag}.txt`, `photos/family/${tag}.jpg`);
      await ring.transfer("MOVE", [`photos/${tag}.jpg`, `docs/${tag}.jpg`]);
      await ring.transfer("COPY", ["photos/family/", `family-${tag}/`]);
      await ring.put(`family-${tag}/later.jpg`);
      await ring.putOverS3(`vault/closed-${tag}.txt`);
      await ring.putOverS3(`vault/open-${tag}.txt`, publicRead);
      await ring.putOverS3(`assets/${tag}.txt`);
      await ring.deploy([...site, `deployed-${tag}.html`], { headers });
    },
  },

  "a public ring with a Terraform state and a restic repository at public paths": {
    flags: ["--site", "/"],
    async fill(ring) {
      await ring.put("index.html");
      await ring.run("private", "open/", "closed/");
      for (const folder of ["open/", "closed/"]) {
        await ring.send({ method: "POST", target: `/${folder}?create=true` });
        await ring.post(folder + resticKey);
        await ring.post(`${folder}config`);
      }
      for (const name of ["open.tfstate", "closed.tfstate"]) {
        // The move gives the new name a private mark.
        await ring.post(`closed/${name}`, stateOf(name));
        await ring.transfer("MOVE", [`closed/${name}`, name]);
      }
      await ring.run("public", "open/", "open.tfstate");
    },
    open: ["index.html", "open.tfstate", "open/config", `open/${resticKey}`],
    async write(ring, tag) {
      for (const name of ["open.tfstate", "closed.tfstate"]) await ring.post(name, stateOf(tag));
      for (const folder of ["open/", "closed/"]) await ring.post(`${folder}snapshots/${tag}`);
    },
  },

  "a private ring with published files and folders": {
    flags: ["--private"],
    async fill(ring) {
      await ring.put("photos/a.jpg", "photos/poster.jpg", "photos/trip/b.jpg", "diary.txt");
      await ring.put("home/site/inner/plan.txt", "home/tax.txt");
      await ring.deploy(site, { headers, to: "home/site/" });
      await ring.run("public", "home/site/", "photos/poster.jpg");
      await ring.run("private", "home/site/inner/");
      await addGuests(ring, "home/site/");
    },
    open: ["home/site/index.html", "home/site/members/open/rules.txt", "photos/poster.jpg"],
    async write(ring, tag) {
      await writeEverywhere(ring, { tag, top: "home/site/" });
      await ring.put(`home/site/inner/${tag}.txt`, `home/${tag}.txt`, "photos/poster.jpg");
    },
  },

  "a ring with a site folder": {
    flags: ["--site", "www/"],
    async fill(ring) {
      await ring.deploy(site, { headers, to: "www/" });
      await ring.put("photos/a.jpg", "photos/trip/b.jpg", "media/logo.txt", "diary.txt");
      await ring.run("public", "media/");
      await addGuests(ring, "www/");
    },
    open: ["index.html", "media/logo.txt", "members/open/rules.txt"],
    async write(ring, tag) {
      await writeEverywhere(ring, { tag, top: "www/" });
      await ring.transfer("MOVE", [`photos/${tag}.jpg`, `media/${tag}.jpg`]);
      await ring.transfer("MOVE", [`www/${tag}.html`, `${tag}.txt`]);
      await ring.deploy([...site, `deployed-${tag}.html`], { headers, to: "www/" });
    },
  },

  "a public ring with a password for a path with a final slash": {
    flags: ["--site", "/"],
    async fill(ring) {
      const headers = "/staff/\n  Basic-Auth: grace:hopper\n/staff/board/*\n  Basic-Auth: alan:turing\n";
      const staff = ["staff/index.html", "staff/list.txt", "staff/board/budget.txt", "staff/vault/key.txt"];
      await ring.deploy(["index.html", "staffroom.txt", ...staff], { headers });
      await ring.run("private", "staff/vault/");
    },
    open: ["index.html", "staffroom.txt"],
    write: (ring, tag) => ring.put(`${tag}.html`, `staff/board/${tag}.txt`),
  },

  "a public ring with a private folder": {
    flags: ["--site", "/"],
    async fill(ring) {
      await ring.put("index.html", "docs/manual.txt", "photos/a.jpg");
      await ring.run("private", "photos/");
    },
    open: ["docs/manual.txt", "index.html"],
    write: (ring, tag) => ring.put(`${tag}.html`, `photos/${tag}.jpg`),
  },

  "a ring without a secret": {
    hasSecret: false,
    async fill(ring) {
      await ring.deploy(site, { headers });
      await ring.put("photos/a.jpg", "www/a.txt");
    },
    open: ["index.html", "members/open/rules.txt", "photos/a.jpg", "www/a.txt"],
    async write(ring, tag) {
      await ring.put(`${tag}.html`, `photos/${tag}.jpg`);
      await ring.transfer("MOVE", [`photos/${tag}.jpg`, `${tag}.jpg`]);
    },
  },

  "an emptied ring with a secret": {
    async fill(ring) {
      await ring.put("index.html");
      await ring.send({ method: "DELETE", target: "/index.html" });
    },
    open: [],
    write: (ring, tag) => ring.put("index.html", `www/${tag}.html`),
  },

  "an emptied ring with a secret, after ring gc": {
    async fill(ring) {
      await ring.put("index.html");
      await ring.send({ method: "DELETE", target: "/index.html" });
      await ring.run("gc");
    },
    open: [],
    write: (ring, tag) => ring.put("index.html", `www/${tag}.html`),
  },
};
