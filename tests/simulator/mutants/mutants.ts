/** The list of all mutants. */
import { changeMutants } from "./change_mutants.ts";
import { circleMutants } from "./circle_mutants.ts";
import { contestMutants } from "./contest_mutants.ts";
import { dueMutants } from "./due_mutants.ts";
import { fileMutants } from "./file_mutants.ts";
import { linkMutants } from "./link_mutants.ts";
import { memberMutants } from "./member_mutants.ts";
import type { Mutant } from "./mutant.ts";
import { privateMutants } from "./private_mutants.ts";
import { siteMutants } from "./site_mutants.ts";
import { versionMutants } from "./version_mutants.ts";

/** All planted bugs. */
export const mutants: readonly Mutant[] = [
  ...memberMutants,
  ...circleMutants,
  ...fileMutants,
  ...linkMutants,
  ...contestMutants,
  ...versionMutants,
  ...changeMutants,
  ...siteMutants,
  ...dueMutants,
  ...privateMutants,
];
