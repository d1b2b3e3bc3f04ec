/** Properties of random examples: fast-check with a fixed seed, so that each run of the tests has the same examples. */
import fc from "fast-check";

fc.configureGlobal({ seed: 22 });

export { default } from "fast-check";
