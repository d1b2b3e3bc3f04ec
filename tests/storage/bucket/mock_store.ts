/** A store that answers as a test says. */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { Bucket } from "../../../lib/storage/bucket/bucket.ts";
import type { Patience } from "../../../lib/storage/bucket/bucket_types.ts";

/** One answer: XML, a status with XML or header fields, or a function that does what it wants. */
export type MockAnswer = string | {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
} | ((request: IncomingMessage, response: ServerResponse) => void);

/** The timeouts are long enough for a busy machine. */
export const patience: Patience = {
  connectMs: 10_000,
  idleMs: 10_000,
  crowdedIdleMs: 10_000,
  silentMs: 10_000,
  busyMs: 10_000,
  keepMs: 10_000,
  pauseMs: 1,
};

/** A store, and a bucket in it. */
export interface MockStore extends AsyncDisposable {
  readonly bucket: Bucket;
  /** Method and target of all requests, with their header fields. */
  readonly requests: readonly { readonly line: string; readonly headers: IncomingMessage["headers"] }[];
}

/** Starts a store that gives these answers, one for each request. */
export async function startMockStore(
  answers: readonly MockAnswer[],
  limits: Partial<Patience> = {},
): Promise<MockStore> {
  const requests: { line: string; headers: IncomingMessage["headers"] }[] = [];
  const server = createServer((request, response) => {
    const answer = answers[requests.length] ?? { status: 418 };
    const { method, url = "", headers } = request;
    requests.push({ line: `${method} ${url.replace(/\?list-type.*/, "?list")}`, headers });
    request.resume().on("end", () => {
      if (typeof answer === "function") return answer(request, response);
      const { status = 200, headers = {}, body = "" } = typeof answer === "string" ? { body: answer } : answer;
      response.writeHead(status, headers).end(body);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  const place = { endpoint: new URL(`http://127.0.0.1:${port}`), bucket: "films", prefix: "" };
  const credentials = { accessKey: "me", secretKey: "secret" };
  const bucket = new Bucket(place, credentials, { partBytes: 4, patience: { ...patience, ...limits } });
  return {
    bucket,
    requests,
    async [Symbol.asyncDispose]() {
      bucket.close();
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

/** The XML of an error. */
export function errorXml(code: string, more = ""): string {
  return `<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>${code}</Code><Message>No</Message>${more}</Error>`;
}
