/** Builds the backend and its parts. Each part gets the backend only as an interface of `lib/files/`. */
import { KeptPermissions } from "../../files/access/kept_permissions.ts";
import { RingPrivacy } from "../../files/access/ring_privacy.ts";
import type { Admin } from "../../files/admin.ts";
import type { ChangeCounter } from "../../files/client_changes.ts";
import { History } from "../../files/history/history.ts";
import type { Credentials } from "../../protocol/wire/credentials.ts";
import { machineOf } from "../../ring/address.ts";
import type { Member } from "../../ring/membership/member.ts";
import type { Activity } from "../../status/traffic/activity.ts";
import { ComputerKeeper } from "../access/computers/computer_keeper.ts";
import { MirrorKeeper } from "../access/computers/mirror_keeper.ts";
import { LinkEnds } from "../access/link_ends.ts";
import { PrivacyKeeper } from "../access/privacy_keeper.ts";
import { Revocations } from "../access/revocations.ts";
import { ServerBackend } from "../backend/backend.ts";
import { ChangeFeed } from "../backend/change_feed.ts";
import { SiteChanges } from "../backend/changes/site_changes.ts";
import { givingUp } from "../backend/giving_up.ts";
import { Folders } from "../backend/folders.ts";
import { HistoryAnswers } from "../backend/history_answers.ts";
import { KeptConnections } from "../backend/kept_connections.ts";
import { ListAnswers } from "../backend/list_answers.ts";
import { ObjectIndex } from "../backend/object_index.ts";
import { OwnState } from "../backend/own_state.ts";
import { RelayedFeed } from "../backend/relayed_feed.ts";
import { StatusAnswers } from "../backend/status_answers.ts";
import type { MountWatch } from "../buckets/mount_watch.ts";
import { RingDomains } from "../domains/ring_domains.ts";
import { ChangeLists } from "../driver/change_lists.ts";
import type { Driver } from "../driver/driver.ts";
import { waitUntil } from "../driver/readiness.ts";
import type { Job, Jobs } from "../jobs.ts";
import type { BodyTransfers } from "../peers/bodies/body_transfers.ts";
import type { Fetcher } from "../peers/bodies/fetcher.ts";
import type { Dialler } from "../peers/dialler.ts";
import type { Routes } from "../peers/nat/routes.ts";
import { OnlyCopies } from "../peers/only_copies.ts";
import type { ServerNames } from "../peers/server_names.ts";
import type { SessionParts } from "../ports/session.ts";
import { LargerServer } from "../repair/larger_server.ts";
import type { LostBodies } from "../repair/lost_bodies.ts";
import type { MissedVersions } from "../repair/missed_versions.ts";
import type { Opened } from "./open_server.ts";

/** The parts on lower floors that the backend uses, and the facts that later parts have. */
interface LowerParts extends Pick<Admin, "health"> {
  readonly driver: Driver;
  readonly jobs: Jobs;
  readonly dialler: Dialler;
  readonly fetcher: Fetcher;
  readonly transfers: BodyTransfers;
  readonly routes: Routes | undefined;
  readonly names: ServerNames;
  readonly missedVersions: MissedVersions;
  readonly lost: LostBodies;
  readonly activity: Activity;
  readonly changes: ChangeCounter;
  readonly credentials: () => Credentials | undefined;
  readonly page: () => string | undefined;
  readonly isForVisitors: (member: Member) => boolean;
  readonly onFatal: (error: unknown) => void;
}

/** The backend, and those of its parts that others use directly. */
export interface BackendParts extends SessionParts {
  readonly backend: ServerBackend;
  readonly domains: RingDomains;
  readonly objects: ObjectIndex;
  readonly mountWatch: MountWatch;
  readonly backendJobs: readonly Job[];
}

/** Builds the parts, each after those that it calls. */
export function buildBackend(opened: Opened, lower: LowerParts): BackendParts {
  const { address, store, secrets, notes, options, web: { urls } = {} } = opened;
  const { driver, jobs, dialler, fetcher, transfers, names, missedVersions, lost, activity, changes } = lower;
  const { isForVisitors, onFatal } = lower;
  const { domains: ownDomains = [], isPrivate = false, site, siteUrl } = options.web ?? {};
  const connections = new KeptConnections(dialler);
  const largerServer = new LargerServer({ store, driver, dialler, notes, activity, jobs });
  const folders = new Folders({ driver, transfers, activity, secrets, connections });
  const backend = new ServerBackend({ ...lower, address, folders, connections, largerServer });

  // The parts that the backend calls. Their constructors must not use it yet.
  const past = new History(
    (read) => driver.read(read),
    () => driver.writes.whenChangeApplied(),
    async () => await waitUntil(() => missedVersions.hasAllVersions) ? undefined : missedVersions.lack,
    backend,
  );
  const privacy = new RingPrivacy(backend, (query) => driver.read((store) => store.scan(query)));
  const flags = { hasPrivateFlag: isPrivate, siteFlag: site, defaultSite: options.defaultSite, domains: ownDomains };
  const keeping = { address, privacy, jobs, driver, names, store, secrets, notes, onFatal };
  const privacyKeeper = new PrivacyKeeper(backend, { ...keeping, ...flags });
  const hasSecret = secrets !== undefined;
  const permissions = new KeptPermissions(backend, { hasSecret });
  const domains = new RingDomains(backend, {
    self: store.id,
    domains: ownDomains,
    authority: options.authority?.directory,
    hasSiteUrl: siteUrl !== undefined,
    driver,
  });
  const links = new LinkEnds(backend, driver);
  const objects = new ObjectIndex(backend);
  const rules = { permissions, links, objects, revocations: new Revocations(backend, { driver, isForVisitors }) };
  const siteChanges = new SiteChanges({
    ...rules,
    backend,
    privacyKeeper,
    driver,
    dialler,
    lists: new ChangeLists(store, fetcher),
    counter: changes,
    machineOf: (client) => machineOf(client, address),
  });
  const mirrors = new MirrorKeeper(backend, { self: store.id, jobs, secrets });
  const [folder, notifies] = [options.dataDirectory?.(opened.listener.addr.port), options.notify !== undefined];
  const computerKeeper = secrets &&
    new ComputerKeeper(backend, { folder, notifies, secrets, dialler, jobs, driver, names, store, mirrors });
  const facts = { address, sites: urls?.sites, hasSecret, folders, largerServer, privacyKeeper, siteChanges };
  const statusAnswers = new StatusAnswers(backend, { ...lower, ...facts, store });
  const addresses = { web: urls?.ring ?? "", files: urls?.files ?? "" };
  const server = new OwnState(backend, { ...lower, ...addresses, hasSecret, domains, links });
  const { defaultSite } = privacyKeeper;
  backend.connect({ ...rules, server, past, privacy, defaultSite, siteChanges, computerKeeper, statusAnswers });

  // The parts that only call the backend.
  const { known, members } = driver;
  const feed = new ChangeFeed(activity, {
    readDigests: () => statusAnswers.digests(),
    hasRecord: (name) => store.look(name) !== undefined,
    readDueState: () => `${known.due.version} ${known.privateDue.changeCount} ${known.isDue() ? members.version : ""}`,
  });
  const history = { address, driver, store, missedVersions, lost, folders, permissions, siteChanges };
  const computerJobs = computerKeeper ? [computerKeeper, computerKeeper.disclosures, computerKeeper.secretUses] : [];
  const onlyCopies = new OnlyCopies({ backend, members: driver.members, dialler, activity });
  return {
    backend,
    siteChanges,
    mirrors,
    domains,
    objects,
    feed,
    relayedFeed: new RelayedFeed({ driver, activity, connections }),
    listAnswers: new ListAnswers(backend, { driver, folders, readers: permissions.readers }),
    historyAnswers: new HistoryAnswers(backend, history),
    findLoss: async () => await onlyCopies.findLoss() ?? await missedVersions.findLoss(),
    mountWatch: folders.watch,
    backendJobs: [
      givingUp({ backend, driver, feed }),
      largerServer,
      privacyKeeper,
      domains,
      links,
      mirrors,
      folders.watch,
      siteChanges.merges,
      ...computerJobs,
    ],
  };
}
