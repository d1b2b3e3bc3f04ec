/** Planted bugs in small pictures, archives, and links that leave out places. */
import type { PlantedBug } from "./planted_bugs.ts";

/** These bugs. */
export const photoBugs: readonly PlantedBug[] = [
  {
    name: "a small picture is sent to all who may see the page",
    rule: "pictures",
    file: "lib/web/photos.ts",
    find: "await passwords.refusalOf(request, name, { isPast });",
    replace: "undefined;",
  },
  {
    name: "a small picture is found by the name of its photo, and outlasts a new content",
    rule: "pictures",
    file: "lib/photos/pictures.ts",
    find: "`${size} ${contentKeyOf(file)}`",
    replace: "`${size} ${file.name}`",
  },
  {
    name: "a small picture stays on the disk when its photo is purged",
    rule: "pictures",
    file: "lib/storage/picture_files.ts",
    find: "this.#mayHaveAny ? pictureSizes : []",
    replace: "[]",
  },
  {
    name: "a client can send the small picture of a photo",
    rule: "pictures",
    file: "lib/web/photos.ts",
    find: "const asked = {",
    replace: `if (request.method === "PUT") {
      this.sent = new TextEncoder().encode(await readText(request, 1000));
    }
    const asked = {`,
    also: [{ find: "await this.pictures.of(", replace: "this.sent ?? await this.pictures.of(" }],
  },
  {
    name: "a small picture is stored as a file of the ring",
    rule: "agreement",
    file: "lib/photos/pictures.ts",
    find: "    const isStored =",
    replace: `const { receiveFile, sourceOf } = await import("../files/file_request.ts");
      const named = { name: file.name + ".tile", size: picture.length };
      await this.#backend.request(await receiveFile(this.#backend, named, sourceOf(picture)));
      const isStored =`,
  },
  {
    name: "an archive has the files of all folders",
    rule: "privacy",
    file: "lib/web/photos.ts",
    find: "mayRead: (name) => passwords.mayUse(request, name),",
    replace: "mayRead: () => true, files: this.#parts.handlers.of(undefined).files,",
  },
  {
    name: "an archive has the places that its link leaves out",
    rule: "places",
    file: "lib/photos/archives.ts",
    find: "hidesPlaces ? await hidePlace(body, entry.file) : body",
    replace: "body",
  },
  {
    name: "S3 sends the places that a link leaves out",
    rule: "places",
    file: "lib/web/site.ts",
    find: " && !this.#keys?.of(request)?.hidesPlaces",
    replace: "",
  },
];
