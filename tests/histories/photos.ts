/** The model of looking at photos: the rules about thumbnails, and about links that leave out places. */
import type { HeldBackPage } from "../../lib/protocol/photo_replies.ts";
import { placeMark } from "./names.ts";
import { getsNoPlaces, holdsBack, isReaderOf } from "./people.ts";
import type { Evidence } from "./rules.ts";

/** The name of the door for thumbnails. A player's "picture" is the start of its file (`shortcuts.ts`). */
export const pictureDoor = "a small picture";

/** The name of the door for the list of the files that a link holds back. */
export const heldBackDoor = "the list of held back files";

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

/** The doors that send a file which its link holds back, and the lists of such files that are wrong. */
export function* wrongHeldBack({ sent, model }: Evidence): Generator<string> {
  for (const { person, door, name, answer, contents } of sent) {
    const file = model.files.get(name);
    if (file === undefined || !getsNoPlaces(person) || answer === undefined) continue;
    const isHeld = holdsBack(person, file.content);
    // A browser that leaves out its cookie gets public files as they are.
    if (isHeld && contents.includes(file.content) && !model.readersOf(file).has("stranger")) {
      yield `${person.name} gets the held back ${name} from ${door}`;
    }
    if (door !== heldBackDoor || answer.status !== 200) continue;
    const { names, unread, next }: HeldBackPage = JSON.parse(answer.text);
    const isNamed = names.some((one) => one.normalize() === name.normalize());
    const isDue = isHeld && isReaderOf(person, name) && model.mayRead(person, file);
    if (isNamed && !isDue) yield `${person.name} is told that ${name} is held back`;
    if (isDue && !isNamed && unread === 0 && next === undefined) yield `${person.name} is not told of ${name}`;
  }
}
