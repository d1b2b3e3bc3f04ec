/** Steps of programs that keep their data in the ring, beside the site. */
import type { Actor, Result } from "../actor.ts";
import { buckets, type Content, encodePath, isWithin, mountedFolder, textOf } from "../names.ts";
import { resticFields } from "../servers.ts";
import type { StepKind } from "./step.ts";

/** The first file of a program in a new folder. */
interface FirstFile {
  readonly place: string;
  readonly name: string;
  readonly content: Content;
}

/** How each program begins, the name of its file, and whether that must never be public. */
const programs = {
  webdav: {
    leaf: "x.txt",
    isSecret: false,
    async begin(actor: Actor, { place, name, content }: FirstFile): Promise<Result> {
      const made = await actor.http({ method: "MKCOL", path: place });
      return made.isOk ? actor.http({ method: "PUT", path: name, body: textOf(content) }) : made;
    },
  },
  restic: {
    leaf: "config",
    isSecret: true,
    async begin(actor: Actor, { place, name, content }: FirstFile): Promise<Result> {
      // The requests of `restic init` 0.14 that create the repository and its configuration.
      const fields = { "user-agent": "Go-http-client/1.1", "content-type": "binary/octet-stream" };
      const made = await actor.http({ method: "POST", path: `${place}?create=true`, fields });
      if (!made.isOk) return made;
      const saving = { ...fields, ...resticFields, "content-type": "application/octet-stream" };
      return actor.http({ method: "POST", path: name, fields: saving, body: textOf(content) });
    },
  },
  terraform: {
    leaf: "state",
    isSecret: true,
    begin: (actor: Actor, { name, content }: FirstFile): Promise<Result> =>
      actor.http({
        method: "POST",
        path: `${encodePath(name)}?ID=1`,
        fields: { "content-type": "application/json" },
        body: textOf(content),
      }),
  },
} as const;

/** Lets a program store its first file, in a folder without files. */
export const program: StepKind<
  { readonly via: keyof typeof programs; readonly place: string; readonly content: Content }
> = {
  weight: 6,
  choose: (dice) => ({
    via: dice.oneOf("webdav", "restic", "terraform"),
    place: dice.pick([...buckets, "ddd/"]),
    content: dice.content(),
  }),
  plan({ id, via, place, content }, { actor, files, model, setup }) {
    const isUsed = files.keys().some((name) => isWithin(`${name}/`, place));
    if (isUsed || place === mountedFolder || setup.hasLittleRoom) return undefined;
    const { leaf, isSecret, begin } = programs[via];
    const file = { place, name: place + leaf, content };
    return {
      writes: [{ name: file.name, content }],
      ...(isSecret && { keepsData: file.name }),
      ...(via === "restic" && { joins: "oneCommand" }),
      async run() {
        const result = await begin(actor, file);
        if (result.isOk && via === "webdav") model.madeFolders.set(id, place);
        return result;
      },
    };
  },
};
