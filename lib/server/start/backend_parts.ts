/** Builds the backend and its parts. Each part gets the backend only as an interface of `lib/files/`. */
import { KeptPermissions } from "../../files/access/kept_permissions.ts";
import { RingPrivacy } from "../../files/access/ring_privacy.ts";
import { History } from "../../files/history/history.ts";
import { ComputerKeeper } from "../access/computers/computer_keeper.ts";
import { MirrorKeeper } from "../access/computers/mirror_keeper.ts";
import { LinkTargets } from "../access/link_targets.ts";
import { MarkedFiles } from "../access/marked_files.ts";
import { PrivacyKeeper } from "../access/privacy_keeper.ts";
import { Publications } from "../access/publications.ts";
import { Revocations } from "../access/revocations.ts";
import { ServerBackend } from "../backend/backend.ts";
import { ChangeFeed } from "../backend/change_feed.ts";
import { SiteChanges } from "../backend/changes/site_changes.ts";
import { givingUp } from "../backend/giving_up.ts";
import { Folders } from "../backend/folders.ts";
import { HistoryAnswers } from "../backend/history_answers.ts";
import { KeptConnections } from "../backend/kept_connections.ts";
import { ListAnswers } from "../backend/list_answers.ts";
import type { LowerParts } from "../backend/lower_parts.ts";
import { type MountWatch, ObjectIndex } from "../../features/features.ts";
import { OwnState } from "../backend/own_state.ts";
import { RelayedFeed } from "../backend/relayed_feed.ts";
import { StatusAnswers } from "../backend/status_answers.ts";
import { ChangeLists } from "../driver/change_lists.ts";
import { waitUntil } from "../driver/readiness.ts";
import type { Job } from "../jobs.ts";
import { OnlyCopies } from "../peers/only_copies.ts";
import type { SessionParts } from "../ports/session.ts";
import type { Opened } from "./open_server.ts";
import { SiteMarks } from "../access/site_marks.ts";
import { RingSites } from "../domains/ring_sites.ts";

/** The backend, and those of its parts that others use directly. */
export interface BackendParts extends SessionParts {
  readonly backend: ServerBackend;
  readonly sites: RingSites;
  readonly objects: ObjectIndex;
  readonly mountWatch: MountWatch;
  readonly backendJobs: readonly Job[];
}

/** Builds the parts, each after those that it calls. */
export function buildBackend(opened: Opened, lower: LowerParts): BackendParts {
  const { notes, options, web: { urls } = {} } = opened;
  const { store, secrets, driver, jobs, dialler, fetcher, missedVersions, largerServer, activity } = lower;
  const { domains: ownDomains = [], isPrivate = false, site } = options.web ?? {};
  const connections = new KeptConnections(dialler);
  const folders = new Folders({ ...lower, connections });
  const backend = new ServerBackend({ ...lower, folders, connections });

  // The parts that the backend calls. Their constructors must not use it yet.
  const past = new History(
    (read) => driver.read(read),
    () => driver.writes.whenChangeApplied(),
    async () => await waitUntil(() => missedVersions.hasAllVersions) ? undefined : missedVersions.lack,
    backend,
  );
  const privacy = new RingPrivacy(backend, (query) => driver.read((store) => store.scan(query)));
  const sites = new RingSites(backend, {
    ...lower,
    self: store.id,
    options,
    hasSecret: secrets !== undefined,
    hasRun: store.load().members.length > 0,
    front: opened.web,
  });
  const marks = new SiteMarks(backend, sites);
  const flags = { hasPrivateFlag: isPrivate, siteFlag: site, defaultSite: options.defaultSite, domains: ownDomains };
  const privacyKeeper = new PrivacyKeeper(backend, { ...lower, ...flags, privacy, notes, marks });
  const permissions = new KeptPermissions(backend, { hasSecret: secrets !== undefined });
  const links = new LinkTargets(backend, driver);
  const objects = new ObjectIndex(backend);
  const publications = new Publications(backend, sites);
  const rules = { permissions, publications, links, objects, revocations: new Revocations(backend, lower) };
  const lists = new ChangeLists(store, fetcher);
  const marked = new MarkedFiles(driver, activity);
  const siteChanges = new SiteChanges({ ...lower, ...rules, backend, privacyKeeper, lists, marked });
  const mirrors = new MirrorKeeper(backend, { self: store.id, jobs, secrets });
  const [folder, notifies] = [options.dataDirectory?.(opened.listener.addr.port), options.notify !== undefined];
  const computerKeeper = secrets && new ComputerKeeper(backend, { ...lower, folder, notifies, secrets, mirrors });
  const statusAnswers = new StatusAnswers(backend, {
    ...lower,
    sites: () => opened.web?.urls.sites,
    ringSites: sites,
    folders,
    privacyKeeper,
    siteChanges,
  });
  const server = new OwnState(backend, {
    ...lower,
    web: urls?.ring ?? "",
    files: urls?.files ?? "",
    domains: sites,
    links,
  });
  const { defaultSite } = privacyKeeper;
  backend.connect({ ...rules, server, past, privacy, defaultSite, siteChanges, computerKeeper, statusAnswers });

  // The parts that only call the backend.
  const { known, members } = driver;
  const feed = new ChangeFeed(activity, {
    readDigests: () => statusAnswers.digests(),
    hasRecord: (name) => store.look(name) !== undefined,
    readDueState: () => `${known.due.version} ${known.privateDue.changeCount} ${known.isDue() ? members.version : ""}`,
  });
  const computerJobs = computerKeeper ? [computerKeeper, computerKeeper.disclosures, computerKeeper.secretUses] : [];
  const onlyCopies = new OnlyCopies({ backend, members: driver.members, dialler, activity });
  return {
    backend,
    siteChanges,
    mirrors,
    sites,
    objects,
    feed,
    relayedFeed: new RelayedFeed({ ...lower, connections }),
    listAnswers: new ListAnswers(backend, { driver, folders, readers: permissions.readers, marked }),
    historyAnswers: new HistoryAnswers(backend, { ...lower, folders, permissions, siteChanges }),
    findLoss: async () => await onlyCopies.findLoss() ?? await missedVersions.findLoss(),
    mountWatch: folders.watch,
    backendJobs: [
      givingUp({ backend, driver, feed }),
      largerServer,
      privacyKeeper,
      sites,
      marks,
      links,
      mirrors,
      folders.watch,
      siteChanges.merges,
      ...computerJobs,
    ],
  };
}
