/** Two writers at once: an upload races with another step. The result has to be that of one of the two orders. */
import type { Write } from "../model.ts";
import { type Content, encodePath, isFolder, mountedFolder, textOf } from "../names.ts";
import { close } from "./access.ts";
import { copy, move, put, remove } from "./files.ts";
import type { StepKind } from "./step.ts";

const rivals = new Map(Object.entries<StepKind>({ put, delete: remove, move, copy, private: close }));

interface Race {
  readonly name: string;
  readonly content: Content;
  /** The other step. The upload goes to the next server, if there is one. */
  readonly rival: { readonly do: string };
  /** How many requests the upload lets pass before it is sent. */
  readonly delay: number;
}

/** Uploads a file at the place that another step changes at the same time. */
export const race: StepKind<Race> = {
  weight: 8,
  choose(dice) {
    const [kind, { choose }] = dice.pick(rivals);
    const { by: _, ...fields }: { by?: number; name?: string; place?: string; to?: string } = choose(dice);
    const place = dice.pick([fields.name, fields.place, fields.to].filter((at) => at !== undefined));
    const name = isFolder(place) ? `${place}x.txt` : place.normalize();
    const rival = { do: kind, ...fields };
    return { name, content: dice.content(), rival, delay: dice.pick([0, 0, 1, 2, 4, 8]) };
  },
  plan({ id, at = 0, name, content, rival, delay }, scene) {
    const { actor, files, ring, setup } = scene;
    const kind = rivals.get(rival.do);
    const upload: Write = { name, content };
    const uploaded = { name, content, stamp: "", author: "either" } as const;
    const withUpload = new Map(files).set(name, uploaded);
    const first = kind?.plan({ ...rival, id }, scene);
    const second = kind?.plan({ ...rival, id }, { ...scene, files: withUpload });
    if (first === undefined || second === undefined || first.opens !== undefined) return undefined;
    // A folder of the same name or a lack of room can make the upload fail. Files in a bucket change one by one.
    const writes = [upload, ...second.writes ?? []];
    const isSimple = [...writes, ...files.values()].every(({ name }) => !name.endsWith("sub")) &&
      writes.every(({ name }) => !name.startsWith(mountedFolder));
    if (!isSimple || name.endsWith("_headers") || setup.hasLittleRoom) return undefined;
    const server = ring.at(at + 1);
    const other = actor.with({ server, person: server.owner, lane: 1 });
    const send = async () => {
      for (let count = 0; count < delay; count++) {
        await server.send(server.owner, { method: "GET", path: "_ring/health" }, 1);
      }
      return await other.http({ method: "PUT", path: encodePath(name), body: textOf(content) });
    };
    return {
      ...first,
      writes: [...first.writes ?? [], upload],
      otherWrites: [upload, ...second.writes ?? []],
      mustSucceed: false,
      async run() {
        actor.say("# these two at the same time:");
        const [result, uploaded] = await Promise.all([first.run(), send()]);
        if (!uploaded.isOk) throw new Error(`The upload has failed: ${uploaded.text}`);
        // The upload has its own answer, which says that the file has changed.
        return { ...result, text: `${result.text} ${name}` };
      },
    };
  },
};
