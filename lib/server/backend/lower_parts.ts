import type { Admin } from "../../files/admin.ts";
import type { ChangeCounter } from "../../files/client_changes.ts";
import type { Credentials } from "../../protocol/wire/credentials.ts";
import type { Address } from "../../ring/address.ts";
import type { Member } from "../../ring/membership/member.ts";
import type { Activity } from "../../status/traffic/activity.ts";
import type { Store } from "../../storage/store.ts";
import type { Driver } from "../driver/driver.ts";
import type { Jobs } from "../jobs.ts";
import type { BodyTransfers } from "../peers/bodies/body_transfers.ts";
import type { Fetcher } from "../peers/bodies/fetcher.ts";
import type { Dialler } from "../peers/dialler.ts";
import type { Routes } from "../peers/nat/routes.ts";
import type { RingSecrets } from "../peers/ring_secrets.ts";
import type { ServerNames } from "../peers/server_names.ts";
import type { LargerServer } from "../repair/larger_server.ts";
import type { LostBodies } from "../repair/lost_bodies.ts";
import type { MissedVersions } from "../repair/missed_versions.ts";

/** The parts on lower floors, and the facts that later parts have. Each part of the backend picks those that it uses. */
export interface LowerParts extends Pick<Admin, "health"> {
  readonly address: Address;
  readonly store: Store;
  /** Absent if the ring has no secret. */
  readonly secrets: RingSecrets | undefined;
  readonly driver: Driver;
  readonly jobs: Jobs;
  readonly dialler: Dialler;
  readonly fetcher: Fetcher;
  readonly transfers: BodyTransfers;
  readonly routes: Routes | undefined;
  readonly names: ServerNames;
  readonly missedVersions: MissedVersions;
  readonly largerServer: LargerServer;
  readonly lost: LostBodies;
  readonly activity: Activity;
  readonly changes: ChangeCounter;
  /** The certificate of HTTPS, if an authority has issued it. */
  readonly credentials: () => Credentials | undefined;
  readonly page: () => string | undefined;
  readonly isForVisitors: (member: Member) => boolean;
  readonly onFatal: (error: unknown) => void;
}
