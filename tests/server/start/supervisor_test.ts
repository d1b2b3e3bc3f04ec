/** Tests with which settings the supervisor starts a server again. */
import { assertEquals } from "@std/assert";
import { ServerError, type ServerOptions } from "../../../lib/server/options.ts";
import { Supervisor } from "../../../lib/server/start/supervisor.ts";

Deno.test("a server that has waited for a ring reports its page, and separates it only in a new ring", async () => {
  const address = "127.0.0.1:4043";
  const starts: ServerOptions[] = [];
  const onPage = () => {};
  const first = { ip: "127.0.0.1", port: 4043, members: [address], onPage, separatesPage: () => true };
  const supervisor = await Supervisor.supervise(first, (options) => {
    const isFirst = starts.push(options) === 1;
    const finished = isFirst ? Promise.reject(new ServerError("noPrevious", "No server answered")) : Promise.resolve();
    const mayStopHiding = () => Promise.resolve(false);
    return Promise.resolve({ address, port: 4043, finished, renew: () => {}, stop: () => finished, mayStopHiding });
  });
  await supervisor.finished;
  const [, again] = starts;
  assertEquals([again?.onPage, again?.separatesPage?.(true), again?.separatesPage?.(false)], [onPage, true, false]);
});
