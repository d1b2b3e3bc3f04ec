/** The model of looking at photos: the rules about thumbnails, and about links that leave out places. */
import { placeMark } from "./names.ts";
import { getsNoPlaces } from "./people.ts";
import type { Evidence } from "./rules.ts";

/** The name of the door for thumbnails. A player's "picture" is the start of its file (`shortcuts.ts`). */
export const pictureDoor = "a small picture";

/** The thumbnails that show something else than their file, to somebody else than its readers, or after its end. */
export function* wrongThumbnails({ sent, model, views }: Evidence): Generator<string> {
  for (const { person, door, name, contents } of sent) {
    const file = model.files.get(name);
    for (const content of door === pictureDoor ? contents : []) {
      if (content === file?.content && model.mayRead(person, file)) continue;
      yield `${person.name} gets a picture of ${content} for ${name}`;
    }
  }
  for (const [server, { leftThumbnails = [] }] of views) {
    for (const content of leftThumbnails) yield `${server} still has a picture of ${content}`;
  }
}

/** The doors that send a place to a link that leaves places out. */
export function* wrongPlaces({ sent, model }: Evidence): Generator<string> {
  for (const { person, door, name, answer } of sent) {
    const isSent = answer?.text.includes(placeMark) && door !== pictureDoor;
    if (!isSent || !getsNoPlaces(person)) continue;
    // A browser that leaves out its cookie gets public files as they are.
    const file = model.files.get(name);
    if (file && !model.readersOf(file).has("stranger")) {
      yield `${person.name} gets the place of ${name} from ${door}`;
    }
  }
}
