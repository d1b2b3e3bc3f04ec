/** Planted bugs in thumbnails, archives, and links that leave out places. */
import type { PlantedBug } from "./planted_bugs.ts";

/** These bugs. */
export const photoBugs: readonly PlantedBug[] = [
  {
    name: "a small picture is sent to all who may see the page",
    rule: "thumbnails",
    file: "lib/features/photos/photos.ts",
    find: "await passwords.refusalOf(request, name, { isPast });",
    replace: "undefined;",
  },
  {
    name: "a small picture is found by the name of its photo, and outlasts a new content",
    rule: "thumbnails",
    file: "lib/features/photos/thumbnails/thumbnails.ts",
    find: "`${size} ${contentKeyOf(file)}`",
    replace: "`${size} ${file.name}`",
  },
  {
    name: "a small picture stays on the disk when its photo is purged",
    rule: "thumbnails",
    file: "lib/storage/bodies/thumbnail_files.ts",
    find: "this.#mayHaveAny ? thumbnailSizes : []",
    replace: "[]",
  },
  {
    name: "a small picture is stored as a file of the ring",
    rule: "agreement",
    file: "lib/features/photos/thumbnails/thumbnails.ts",
    find: "    const isStored =",
    replace: `const { receiveFile, sourceOf } = await import("../../../files/file_request.ts");
      const named = { name: file.name + ".tile", size: thumbnail.length };
      await this.#backend.request(await receiveFile(this.#backend, named, sourceOf(thumbnail)));
      const isStored =`,
  },
  {
    name: "an archive has the places that its link leaves out",
    rule: "places",
    file: "lib/features/photos/archives.ts",
    find: "hidesGps ? await removeGps(body, hidesGps) : body",
    replace: "body",
  },
  {
    name: "a new link sends places",
    rule: "places",
    file: "lib/protocol/internal_files/access_key.ts",
    find: 'onlyLooks && choice !== "keep" ?',
    replace: "!onlyLooks && false ?",
  },
  {
    name: "S3 sends the places that a link leaves out",
    rule: "places",
    file: "lib/features/s3/s3.ts",
    find: " && !this.#options.keys?.of(request)?.hidesGps",
    replace: "",
  },
  {
    name: "a default link sends the files that it cannot strip",
    rule: "heldBack",
    file: "lib/features/photos/formats/gps.ts",
    find: "if (findParts === undefined) return undefined;",
    replace: 'if (findParts === undefined) return removal === "sendsDocuments" ? body : undefined;',
  },
  {
    name: "a link sends a picture with an unknown layout unchanged",
    rule: "heldBack",
    file: "lib/features/photos/formats/gps.ts",
    find: "if (error instanceof UnknownLayout) return undefined;",
    replace: "if (error instanceof UnknownLayout) return body;",
  },
  {
    name: "a file stays on the list of held back files when it gets another content",
    rule: "heldBack",
    file: "lib/features/photos/held_back.ts",
    find: "`${removal} ${contentKeyOf(file)}`",
    replace: "`${removal} ${file.name}`",
  },
];
