/** Kinds of seeds: each adds other events to servers, clients and faults. */

export const seedKinds = [
  "plain",
  // Servers are far apart, with slow links between them.
  "links",
  // Processes get little CPU time for minutes; in half of the seeds clients also take locks.
  "slow",
  // Clients change the same files with conditional writes.
  "contest",
  // These clients also add versions before others.
  "losers",
  // Clients take a lock, and move a file while they hold it.
  "locks",
  // Clients change several files at one moment.
  "changes",
  // These clients upload the files in packs.
  "packs",
  // Most servers are hidden behind routers, which forget connections and get new addresses.
  "hidden",
  // Servers pull some files first. The seed also chooses the events of another kind.
  "site",
  // Deploys of a site and faults are drawn from one list, and nothing heals in between.
  "deploys",
  // Private files are written in between. Half of these rings have no site.
  "private",
] as const;

/** One of {@linkcode seedKinds}. */
export type SeedKind = typeof seedKinds[number];
