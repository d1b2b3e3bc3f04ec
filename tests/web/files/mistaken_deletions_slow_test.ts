/** Deletions that follow a failed upload, or an upload under another spelling. */
import { assertEquals } from "@std/assert";
import { testWithNet } from "../../support/permission.ts";
import { ask } from "../exchange.ts";
import { clientOf, portOf, secretKey, startS3Ring } from "../../features/s3/s3_ring.ts";

const Authorization = `Basic ${btoa(`ring:${secretKey}`)}`;

/** In these lines, `U` is a composed letter, and `u+` the same one decomposed. Each ends with the expected status. */
const plays: Readonly<Record<string, readonly string[]>> = {
  "a refused upload keeps the old file, and a second deletion is meant": [
    "PUT a 201, LARGE a 413, DELETE a 409, GET a 200, DELETE a 204, GET a 404",
    "PUT b/c 201, PUT b 409 rclone, DELETE b 409 rclone, GET b/c 200",
  ],
  "a deletion that frees space is accepted": [
    "PUT a 201, PUT b 201, LARGE a 413, DELETE b 204",
    "PUT d 201, LARGE d 413, DELETE d 204 curl",
    "PUT e 201, LARGE e 413, PUT e 204, DELETE e 204",
    "EMPTY f 201, LARGE f 413, DELETE f 204",
  ],
  "the listed spelling does not delete a file or a folder that was just written in the other one": [
    "PUT U 201, PUT u+ 204, DELETE U 204, GET U 200, DELETE U 204, GET U 404",
    "PUT dU/a 201, MKCOL du+/ 405, DELETE dU/a 204, DELETE dU/ 204, GET dU/a 200, DELETE dU/ 204, GET dU/a 404",
    "PUT eU/old 201, MKCOL eu+/ 405, DELETE eu+/old 204, GET eU/old 404",
  ],
  "Finder, the web UI and other programs delete by either spelling": [
    "PUT aU 201, PUT au+ 204, DELETE au+ 204, GET aU 404",
    "PUT bU 201, DELETE bu+ 204, GET bU 404",
    "PUT cu+ 201, DELETE cU 204, GET cU 404",
    "PUT dU 201, PUT du+ 204, DELETE dU 204 curl, GET dU 404",
    "PUT eU 201, PUT eu+ 204 Mozilla, DELETE eU 204 Mozilla, GET eU 404",
  ],
};

function spell(name: string): string {
  return name.replace("U", "%C3%BC").replace("u+", "u%CC%88");
}

for (const [what, lines] of Object.entries(plays)) {
  testWithNet(what, async () => {
    await using ring = await startS3Ring({ web: { fileBytesMax: 10 } });
    for (const step of lines.flatMap((line) => line.split(", "))) {
      const [verb = "", name = "", status, program = "tool"] = step.split(" ");
      const body = { PUT: "small", LARGE: "more than ten bytes", EMPTY: "" }[verb];
      const request = { method: body === undefined ? verb : "PUT", ...body !== undefined && { body } };
      const headers = { Authorization, "User-Agent": program };
      const answer = await ask(portOf(ring), { ...request, target: `/docs/${spell(name)}`, headers });
      assertEquals(`${answer.status}`, status, step);
    }
  });
}

testWithNet(
  "over S3, only the listed key deletes an uploaded object, in whichever order the requests come",
  async () => {
    await using ring = await startS3Ring();
    const s3 = clientOf(ring);
    const send = async (method: string, name: string) =>
      (await s3({ method, target: `/docs/${spell(name)}`, ...method === "PUT" && { body: "new" } })).status;
    await s3({ method: "PUT", target: "/docs" });
    for (const [old, fresh] of [["aU", "au+"], ["bu+", "bU"]] as const) {
      for (let round = 0; round < 10; round++) {
        await send("PUT", old);
        const put = send("PUT", fresh);
        if (round === 0) await put;
        assertEquals([await send("DELETE", old), await put, await send("GET", fresh)], [204, 200, 200]);
      }
      assertEquals([await send("DELETE", fresh), await send("GET", fresh)], [204, 404]);
    }
    await ask(portOf(ring), { method: "PUT", target: `/docs/${spell("cU")}`, headers: { Authorization }, body: "" });
    assertEquals([await send("DELETE", "cu+"), await send("GET", "cU")], [204, 404]);
  },
);
