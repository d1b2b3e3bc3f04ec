/**
 * The visitor of `restart.ts`, with the arguments URL and FILE. Requests the URL on new connections, and appends the
 * time of each 200 to the file, in milliseconds. Ends when the file is deleted.
 */
import { existsSync } from "node:fs";
import { get } from "node:https";
import { setTimeout as delay } from "node:timers/promises";

const pauseMs = 20;

const [url = "", path = ""] = Deno.args;
using file = Deno.openSync(path, { append: true });
while (existsSync(path)) {
  const status = await new Promise((resolve) => {
    get(url, { rejectUnauthorized: false, agent: false }, (response) => resolve(response.resume().statusCode))
      .on("error", resolve);
  });
  if (status === 200) file.writeSync(new TextEncoder().encode(`${performance.now()}\n`));
  await delay(pauseMs);
}
