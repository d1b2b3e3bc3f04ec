/**
 * The table of features: all that a server uses of them. The rest of the server imports no other file of this folder,
 * so a reader can skip each feature. `README.md` says what the command line and the web UI use.
 */
import type { Files } from "../files/backend.ts";
import type { Route, RouteParts } from "../web/api/route.ts";
import { photoRoutes, Photos } from "./photos/photos.ts";
import { S3 } from "./s3/s3.ts";
import { WebDav, webDavRoutes } from "./webdav/webdav.ts";

/** The features of one site. */
export interface Features {
  readonly s3: S3;
  readonly webdav: WebDav;
  readonly photos: Photos;
}

export function openFeatures(backend: Files, parts: RouteParts): Features {
  const webdav = new WebDav(backend, parts);
  const s3 = new S3(backend, { ...parts.options, ...parts, locks: webdav.of(undefined)?.locks });
  return { s3, webdav, photos: new Photos(backend, parts) };
}

/** The routes of the features under `/_ring/`. */
export const featureRoutes: readonly Route<{ readonly features: Features }>[] = [...webDavRoutes, ...photoRoutes];

// Every write updates S3's index, whichever program makes it. Objects of older releases are converted once.
export { ObjectIndex } from "./s3/object_index.ts";
export { indexFolders, moveLegacyObjects } from "./s3/legacy_objects.ts";

// Links can hide the GPS positions of photos. A job makes the thumbnails of new ones.
export { findHeldBack, type HeldBackQuery } from "./photos/held_back.ts";
export { NewPhotos } from "./photos/thumbnails/new_photos.ts";
export { withoutGps } from "./photos/without_gps.ts";

// A mounted bucket answers for its folder in place of the ring (`lib/server/backend/folders.ts`).
export { listedRecord } from "./buckets/bucket_file.ts";
export { MountWatch } from "./buckets/mount_watch.ts";
export { type KeptObject, MountedFolder } from "./buckets/mounted_folder.ts";
export { SpoolSpace, UploadSlots } from "./buckets/upload_slots.ts";
