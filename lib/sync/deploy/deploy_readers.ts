/** The effect of a deploy on who can read what, where that could surprise. */
import type { Remote } from "../../client/remote.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Report } from "../report.ts";
import { factsChangeOf, isUpload, type Step } from "../send/step.ts";
import { type GivenPath, reportBesidePrivate } from "./beside_private.ts";
import { OldPasswords, reportOpened } from "./removed_passwords.ts";

/** A deploy that is planned. */
interface PlannedDeploy {
  readonly steps: readonly Step[];
  /** The files that it spares (`spared_files.ts`). */
  readonly spared: readonly FileRecord[];
  /** Whether all its files change at one moment. */
  readonly isWhole: boolean;
  /** Its local folder, unless the user has said where the files go. */
  readonly paths: readonly GivenPath[];
  readonly privateFolders: ReadonlySet<string>;
}

/** The changes of readers that a deploy causes. */
export interface DeployReaders {
  /** Makes spared files private that lose their password: they are no part of the site that is opened. */
  readonly steps: readonly Step[];
  /** Tells the user about files that become public, and returns them for `--json`. */
  report(options: { readonly isDone: boolean }): Promise<Readonly<Record<string, unknown>>>;
}

/** Finds out who can read which files after a deploy. Call it before the deploy. */
export async function planReaders(
  context: Remote & Report,
  { steps, spared, isWhole, paths, privateFolders }: PlannedDeploy,
): Promise<DeployReaders> {
  const passwords = await OldPasswords.read(context, steps);
  const opened = new Set(await passwords.findOpened(steps));
  // A key would have to upload these files again.
  const canClose = isWhole && (await context.connectOptions()).secret?.user === undefined;
  const closed = spared.filter(({ name }) => canClose && opened.has(name.normalize()));
  for (const { name } of closed) opened.delete(name.normalize());
  return {
    // With `aclFrom`, an undo of the deploy takes the permission back.
    steps: closed.map((record) => factsChangeOf(record, { acl: "private", aclFrom: "" })),
    async report({ isDone }) {
      for (const { name } of isDone ? closed : []) context.madePrivate.add(name);
      const names = steps.filter(isUpload).map(({ name }) => name);
      return {
        ...reportOpened(context, [...opened], { isDone }),
        ...await reportBesidePrivate(context, { paths, names, privateFolders, isDone }),
      };
    },
  };
}
