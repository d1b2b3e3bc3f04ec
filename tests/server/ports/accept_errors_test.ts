/** Errors of `accept()` at the ring's port. */
import { assert, assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { replaceMethod } from "../double.ts";
import { recordLog } from "../recorded_log.ts";
import { ip, Ring } from "../ring.ts";

/** Starts a server with 20 clients, and lets `accept()` fail with these codes. Returns what a new client sees. */
async function afterErrors(codes: readonly string[]) {
  const pending: string[] = [];
  using listener = Deno.listen({ hostname: ip, port: 0 });
  const prototype: Deno.TcpListener = Object.getPrototypeOf(listener);
  using _ = replaceMethod(prototype, "accept", (accept) =>
    function (this: Deno.TcpListener) {
      const code = pending.pop();
      return code === undefined ? accept.call(this) : Promise.reject(Object.assign(new Error(code), { code }));
    });
  await using ring = await Ring.start();
  using clients = new DisposableStack();
  const connect = async () => (await clients.use(await ring.connect()).ask({ type: "STATUS" })).type;
  for (let count = 0; count < 19; count++) await connect();
  using recorded = recordLog();
  pending.push(...codes);
  // The errors begin after this connection.
  await connect();
  await eventually(() => pending.length === 0, { what: "the last error" });
  return { answer: await connect().catch(() => "closed"), lines: recorded.lines };
}

testWithNet("connections that were reset neither pause the port, nor lower its limit, nor are logged", async () => {
  const codes = Array(1000).fill(["ENOTCONN", "ECONNABORTED", "ECONNRESET"]).flat();
  assertEquals(await afterErrors(codes), { answer: "STATUS", lines: [] });
});

testWithNet("other errors of connections lower no limit either, and do not fill the log", async () => {
  const { answer, lines } = await afterErrors(Array(3000).fill("EHOSTUNREACH"));
  assertEquals(answer, "STATUS");
  assert(lines.length > 0 && lines.length <= 20, lines.join("\n"));
});
