/** A user's program. `deno task check` checks it with Deno's default options, which are less strict than ours. */
export * as library from "@ring/ring";
export * as client from "@ring/ring/client";
export * as node from "@ring/ring/node";
export * as server from "@ring/ring/server";
