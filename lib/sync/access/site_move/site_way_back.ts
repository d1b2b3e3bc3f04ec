/** Plans `ring site --off`. Marks count again afterwards, so they have to say what the site folder has said. */
import { guardAmong } from "../../../files/access/guards.ts";
import { isClosing, markerLine } from "../../../protocol/internal_files/marker.ts";
import { isPublished, siteNameOf } from "../../../protocol/internal_files/privacy.ts";
import { factOf } from "../../../protocol/records/facts.ts";
import { topOf } from "../../../protocol/records/name.ts";
import type { Privacy } from "../../../protocol/requests.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { factsChangeOf, type Step, stepOfLine } from "../../send/step.ts";
import { folderOfMarker, type RingSurvey } from "./site_plan.ts";

/** A ring with a site folder. */
export interface SiteRing {
  readonly privacy: Privacy & { readonly site: string };
  readonly files: readonly FileRecord[];
  /** Also the deleted ones. */
  readonly markers: readonly FileRecord[];
  readonly mounts: readonly string[];
}

/** The two changes of the way back. */
export interface WayBack {
  /** The files and folders at the top that are not published. */
  readonly closed: readonly string[];
  /** Marks them as private. */
  readonly closing: readonly Step[];
  /** Removes the setting, and the marks in the published folders. */
  readonly ending: readonly Step[];
}

/** Plans to remove the setting, so that every file keeps its readers. */
export function planWayBack({ privacy, files, markers, mounts }: SiteRing): WayBack {
  const isOpen = ({ name }: { readonly name: string }) => isPublished(privacy, name);
  const names = [
    ...files.map(({ name }) => name.normalize()),
    ...markers.filter(({ deleted }) => !deleted).map(folderOfMarker),
    ...mounts,
  ];
  const folders = [...new Set(names.map(topOf))].filter((name) => name !== "" && !isOpen({ name }));
  const single = files.filter(({ name }) => topOf(name) === "");
  const exceptions = files.filter((file) =>
    topOf(file.name) !== "" && !isOpen(file) && factOf(file, "acl") === "public-read"
  );
  const markedFiles = files.filter((file) => isOpen(file) && factOf(file, "acl") === "private");
  const markedFolders = markers.filter(isClosing).map(folderOfMarker).filter((name) => isOpen({ name }));
  return {
    closed: [...folders, ...single.map(({ name }) => name)].sort(),
    closing: [
      ...folders.map((folder) => stepOfLine(markerLine(folder, "private"))),
      ...[...single.filter((file) => factOf(file, "acl") !== "private"), ...exceptions].map((file) =>
        factsChangeOf(file, { acl: "private", aclFrom: undefined })
      ),
    ],
    ending: [
      ...markedFiles.map((file) => factsChangeOf(file, { acl: "public-read", aclFrom: undefined })),
      ...markedFolders.map((folder) => stepOfLine(markerLine(folder, "public-read"))),
      stepOfLine({ name: siteNameOf(privacy.site) }),
    ],
  };
}

/** The files in other published folders that only the site's `_headers` protects. Its rules end with the setting. */
export function findUnguarded({ privacy, files, headers }: RingSurvey, site: string): readonly string[] {
  const rules = { headersIn: (folder: string) => headers.get(folder), closed: undefined };
  const siteRules = { ...rules, headersIn: (folder: string) => folder === "" ? headers.get(site) : undefined };
  return files.map(({ name }) => name).filter((name) =>
    topOf(name) !== site && isPublished(privacy, name) &&
    guardAmong(name, siteRules) !== undefined && guardAmong(name, rules) === undefined
  );
}
