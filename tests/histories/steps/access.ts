/** Steps that change who may read and write: private folders, passwords, keys and links. */
import { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { replaceMethod } from "../../server/double.ts";
import { hurry } from "../clock.ts";
import { cookiesIn } from "../http_connection.ts";
import {
  buckets,
  type Content,
  encodePath,
  foldersOf,
  isFolder,
  mountedFolder,
  openedBy,
  parentOf,
  passwordIn,
  textOf,
} from "../names.ts";
import { type Grant, type Person, personWithKey, visitors } from "../people.ts";
import type { Server } from "../servers.ts";
import { canUseS3 } from "./files.ts";
import type { Dice, Plan, Scene, StepKind } from "./step.ts";

interface Access {
  readonly place: string;
  readonly via: "cli" | "page" | "s3";
}

/** Makes a folder or a file private. */
export const close: StepKind<Access> = {
  weight: 20,
  choose: (dice) => chooseDoor(dice, dice.lacks("private file") ? dice.folder() : dice.applyChange()),
  plan(step, scene) {
    const { place, via } = step;
    const run = setAccess(step, scene, "private");
    // An object in a mounted bucket has no permission of its own.
    const isStored = isFolder(place) || !place.startsWith(mountedFolder);
    const keepsOpened = via === "s3" && isFolder(place);
    return run && { ...isStored && { closes: place }, keepsOpened, run };
  },
};

/** Opens a folder or a file by name. */
export const open: StepKind<Access> = {
  weight: 12,
  choose(dice) {
    const { model } = dice;
    const files = [...model.files.values()].filter((file) => model.readersOf(file).size === 0);
    const hidden = foldersOf(model.files.keys()).filter((folder) => model.privacy.hides(folder));
    const places = [...model.rules.closedFolders, ...hidden, ...hidden, ...files.map(({ name }) => name)];
    return chooseDoor(dice, dice.pick(places));
  },
  plan(step, scene) {
    const run = setAccess(step, scene, "public");
    return run && { opens: step.place, run };
  },
};

/** The page has a switch for folders, and S3 has ACLs for buckets and objects. */
function chooseDoor(dice: Dice, place: string): Access {
  if (!isFolder(place)) return { place, via: dice.oneOf("cli", "s3") };
  return { place, via: dice.oneOf("cli", "page", parentOf(place) === "" ? "s3" : "page") };
}

function setAccess({ place, via }: Access, scene: Scene, access: "private" | "public"): Plan["run"] | undefined {
  const { actor, files } = scene;
  if (!isFolder(place) && !files.has(place)) return undefined;
  switch (via) {
    case "cli":
      return () => actor.ring(access, place);
    case "page":
      return () => actor.http({ method: "POST", path: `_ring/access?folder=${encodePath(place)}&acl=${access}` });
    case "s3":
      if (!canUseS3(scene, place)) return undefined;
      return () =>
        actor.s3(isFolder(place) ? "put-bucket-acl" : "put-object-acl", {
          method: "PUT",
          name: place.replace(/\/$/, ""),
          query: { acl: "" },
          fields: { "x-amz-acl": access === "public" ? "public-read" : "private" },
        });
  }
}

/** Chooses the content of a `_headers` with a password for `folder`, which is beside that file. */
export function choosePassword(dice: Dice, folder: string): Content {
  return `password${dice.id}:${dice.chance(0.8) ? "ada" : "grace"}:${folder}`;
}

/**
 * Uploads a `_headers` with a password: at the top of the ring, beside the folder, or in it. Or one that ends a
 * password, or that exempts another public folder from the site's.
 */
export const password: StepKind<{ readonly name: string; readonly content: Content }> = {
  weight: 8,
  choose(dice) {
    const { files, rules, privacy } = dice.model;
    const [set] = [...files.values()].filter(({ name }) => rules.hasPasswords(name));
    if (set !== undefined && dice.chance(0.4)) {
      // Opens the folder that has the password. The new password is for a folder without files.
      return { name: set.name, content: `${choosePassword(dice, "none/")}:${passwordIn(set.content)?.folder}` };
    }
    const others = buckets.filter((folder) => privacy.site && folder !== privacy.site && !privacy.hides(folder));
    if (others.length > 0 && dice.chance(0.4)) {
      const rule = choosePassword(dice, dice.pick(["", "", "none/"]));
      return { name: `${privacy.site}_headers`, content: `${rule}:${dice.pick(others)}` };
    }
    const folder = dice.folder();
    const above = dice.pick(["", "", parentOf(folder), folder]);
    return { name: `${above}_headers`, content: choosePassword(dice, folder.slice(above.length)) };
  },
  plan: ({ name, content }, { actor, files, setup }) =>
    passwordIn(content) &&
    {
      writes: [{ name, content }],
      mustSucceed: openedBy(content) !== undefined && files.has(name) && !name.startsWith(mountedFolder) &&
        !setup.hasLittleRoom,
      run: () => actor.http({ method: "PUT", path: name, body: textOf(content) }),
    },
};

/** Makes a key for a folder. */
export const key: StepKind<Grant> = {
  weight: 5,
  choose: (dice) => ({ place: dice.folder(), kind: dice.pick(["read", "write", "write"] as const) }),
  plan: ({ id, place, kind }, { actor, model }) => ({
    guest: id,
    async run() {
      const result = await actor.ring("key", "add", `key${id}`, `--${kind}`, place);
      const [password] = /key\.\S+/.exec(result.text) ?? [];
      if (password !== undefined) {
        model.guests.set(id, {
          ...personWithKey(`key${id}`, { password, grant: { place, kind } }),
          pastFrom: Date.now(),
        });
      }
      return result;
    },
  }),
};

/** Adds a key again under its name. It gets a new password, and keeps the past of its folder. */
export const renewKey: StepKind<{ readonly guest: number }> = {
  weight: 2,
  choose: (dice) => ({ guest: dice.pick(dice.model.guests.keys()) }),
  plan(step, { actor, model }) {
    const guest = model.guests.get(step.guest);
    if (guest?.login === undefined || guest.grant === undefined) return undefined;
    const { name, grant } = guest;
    return {
      guest: step.guest,
      async run() {
        const result = await actor.ring("key", "add", name, `--${grant.kind}`, grant.place);
        const [password] = /key\.\S+/.exec(result.text) ?? [];
        if (password !== undefined) {
          model.guests.set(step.guest, { ...guest, ...personWithKey(name, { password, grant }) });
        }
        return result;
      },
    };
  },
};

/**
 * Makes a link to a folder or a file on the page, and opens it in a browser. With `closes`, makes that private. Every
 * second link is made for a day, extended to its `days`, and shown again.
 */
export const link: StepKind<Grant & { readonly days?: number; readonly closes?: true }> = {
  weight: 14,
  choose(dice) {
    const place = dice.chance(0.8) ? dice.folder() : dice.file();
    const kind = isFolder(place) ? dice.pick(["read", "write", "write", "add", "add", "album"] as const) : "read";
    const limit = kind !== "read" && dice.chance(0.4) && { bytes: dice.pick([15, 30, 45, 100_000]) };
    const [days, closes] = [dice.chance(0.5) && { days: 7 }, dice.chance(0.5) && { closes: true as const }];
    return { place, kind, ...limit, ...days, ...closes };
  },
  plan: ({ id, place, kind, bytes, days, closes, hidesPlaces, keepsPlaces }, { actor, model }) => ({
    guest: id,
    ...(closes && { closes: place }),
    async run() {
      const name = `link${id}`;
      const [time, isExtended] = [days === undefined ? "" : `&days=${days}`, id % 2 === 0];
      const path = `_ring/share?${isFolder(place) ? "folder" : "file"}=${encodePath(place)}` +
        `&kind=${kind}&name=${name}${isExtended ? "&days=1" : time}` +
        (bytes === undefined ? "" : `&bytes=${bytes}`) + (closes ? "&private" : "") +
        (hidesPlaces ? "&hide-places" : keepsPlaces ? "&keep-places" : "");
      const result = await actor.http({ method: "POST", path });
      if (!result.isOk) return result;
      if (isExtended) {
        await actor.http({ method: "POST", path: `_ring/extend?name=${name}${time}` });
      }
      const shown = isExtended && await actor.http({ method: "POST", path: `_ring/link?name=${name}` });
      const { link }: { link: string } = JSON.parse((shown || result).text);
      const grant = { place, kind, bytes, hidesPlaces, keepsPlaces };
      const guest: Person = {
        name,
        visitor: "stranger",
        fields: {},
        link,
        grant,
        shared: grant,
        pastFrom: Date.now(),
        ...(days !== undefined && { until: Date.now() + days * 86_400_000 }),
      };
      await followLink(actor.server, guest);
      model.guests.set(id, guest);
      return result;
    },
  }),
};

/** Opens the link of a guest. The browser keeps its old cookie if it gets no new one. */
export async function followLink(server: Server, guest: Person): Promise<void> {
  if (guest.link === undefined) return;
  // A link of a hidden server begins with the address of another one. It works at every server.
  const path = guest.link.replace(/^https?:\/\/[^/]+\//, "");
  const cookie = cookiesIn(await server.get(visitors.stranger, path));
  if (cookie !== "") guest.fields = { cookie };
}

/** Removes a key, or ends a link. */
export const revoke: StepKind<{ readonly guest: number; readonly via: "cli" | "page" }> = {
  weight: 2,
  choose: (dice) => ({ guest: dice.pick(dice.model.guests.keys()), via: dice.oneOf("cli", "page") }),
  plan(step, { actor, model }) {
    const guest = model.guests.get(step.guest);
    return guest && (guest.grant ?? guest.shared) && {
      guest: step.guest,
      mustSucceed: true,
      async run() {
        const result = step.via === "cli"
          ? await actor.ring("key", "remove", guest.name)
          : await actor.http({ method: "POST", path: `_ring/unshare?name=${guest.name}` });
        if (result.isOk) guest.grant = guest.shared = undefined;
        return result;
      },
    };
  },
};

/**
 * Changes the ring's secret. From then on a thief tries all doors with the former one, and so do the guests and the
 * browsers. With `breaksAt`, the connection breaks at that request to a server, and the command is typed again.
 */
export const changeSecret: StepKind<{ readonly breaksAt?: number }> = {
  weight: 1,
  choose: (dice) => dice.chance(0.5) ? { breaksAt: dice.pick([0, 1, 2, 3, 4, 5]) } : {},
  plan({ id, breaksAt }, { actor, ring, model, setup }) {
    // A server that is away would need an invitation. A full ring cannot store its mounts again.
    if (ring.live.length < ring.servers.length || (setup.hasMount && setup.hasLittleRoom)) return undefined;
    const change = () => actor.ring("secret", "change", "--yes");
    const changeWithBreak = async () => {
      let count = 0;
      using _ = replaceMethod(RingClient.prototype, "rotate", (rotate) =>
        async function (this: RingClient, ...args) {
          await rotate.apply(this, args);
          if (count++ === breaksAt) throw new RingError("unknown", "The connection has broken");
        });
      return await change();
    };
    const run = async () => {
      const first = await hurry("the secret changes", changeWithBreak());
      const result = first.isOk ? first : await hurry("the secret changes", change());
      const [, path] = /The new secret is in (\S+):/.exec(result.text) ?? [];
      if (path === undefined) return { ...result, isOk: false };
      for (const guest of model.guests.values()) guest.grant = guest.shared = undefined;
      for (const browser of model.browsers.values()) browser.until = 0;
      for (const computer of model.computers.values()) computer.hasEnded = true;
      model.thief = { ...actor.person, name: `thief${id}`, grant: undefined };
      ring.noteSecret(new Secret(Deno.readTextFileSync(path).trim()));
      Deno.removeSync(path);
      for (const server of ring.live) await server.disconnect();
      await ring.settle();
      return result;
    };
    return { run, affectsAll: true, mustSucceed: true };
  },
};
