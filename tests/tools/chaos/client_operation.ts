/** One operation of a client: sends the request, determines the outcome, and records both. */
import { createHash } from "node:crypto";
import type { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import type { FileAnswer, ListedFile } from "../../../lib/protocol/requests.ts";
import type { History, Operation, Outcome } from "./history.ts";

/** A client's request for one file. */
export interface Asked extends Pick<Operation, "type" | "name"> {
  /** The content of a PUT. */
  readonly body?: Uint8Array | undefined;
}

/** The server for an operation, a connection to it, and the history that records the result. */
export interface OperationScene {
  readonly server: { readonly index: number };
  readonly connect: () => Promise<RingClient>;
  readonly history: History;
}

/** Performs an operation, and adds the result to the history. */
export async function perform(asked: Asked, { server, connect, history }: OperationScene): Promise<Operation> {
  const { type, name, body } = asked;
  const sent = body === undefined ? {} : { sha256: hashOf(body) };
  if (sent.sha256 !== undefined) history.beginPut(name, sent.sha256);
  if (type === "DELETE") history.beginDelete(name);
  const start = performance.now();
  let result: Result;
  try {
    result = { outcome: "done", ...await ask(await connect(), asked) };
  } catch (error) {
    result = failureOf(error, type);
  }
  const end = performance.now();
  const operation = { type, name, server: server.index, start, ...sent, ...result, end };
  history.add(operation);
  return operation;
}

/** Changes uploaded files at one moment, and adds a PUT of each to the history. */
export async function performChange(
  files: readonly ListedFile[],
  { server, connect, history }: OperationScene,
): Promise<void> {
  for (const { name, sha256 = "" } of files) history.beginPut(name, sha256);
  const start = performance.now();
  let result: Result;
  try {
    result = { outcome: "done", ...writtenIn(await (await connect()).change(files)) };
  } catch (error) {
    result = failureOf(error, "PUT");
  }
  const change = { server: server.index, start, end: performance.now(), ...result };
  for (const { name, sha256 = "" } of files) {
    history.add({ type: "PUT", name, sha256, ...change, change: start });
  }
}

type Result = Pick<Operation, "outcome" | "sha256" | "stamp" | "copies" | "error">;

async function ask(client: RingClient, { type, name, body }: Asked): Promise<Omit<Result, "outcome">> {
  if (type === "GET") {
    const { answer, body } = await client.get(name);
    const hash = createHash("sha256");
    for await (const chunk of body) hash.update(chunk);
    return { ...stampOf(answer), sha256: hash.digest("hex") };
  }
  const answer = body === undefined ? await client.delete(name) : await client.put(name, { size: body.length, body });
  return writtenIn(answer);
}

function writtenIn(answer: FileAnswer): Pick<Result, "stamp" | "copies"> {
  return { ...stampOf(answer), ...(answer.copies === undefined ? {} : { copies: answer.copies }) };
}

function stampOf({ stamp }: FileAnswer): { stamp?: string } {
  return stamp === undefined ? {} : { stamp };
}

/** Converts a `RingError` to the result of an operation; rethrows any other error. */
function failureOf(error: unknown, type: Asked["type"]): Result {
  if (!(error instanceof RingError)) throw error;
  return { outcome: outcomeOf(error, type), error: error.message };
}

function outcomeOf({ kind, message }: RingError, type: Asked["type"]): Outcome {
  switch (kind) {
    case "notFound":
      return "notFound";
    case "unavailable":
    case "conflict":
    case "forbidden":
      return "refused";
    case "unknown":
      return "unknown";
    case "failed":
      // A GET can also end with 507, if the server has no room for a file that it fetches from another one.
      if (/no room|cannot get/i.test(message)) return "refused";
      return type === "GET" ? "broken" : "refused";
  }
}

function hashOf(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}
