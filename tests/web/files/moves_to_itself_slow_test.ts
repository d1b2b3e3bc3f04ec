/** Moves between two spellings of a name, with the requests that rclone and aws send. */
import { assertEquals } from "@std/assert";
import { testWithNet } from "../../support/permission.ts";
import { ask } from "../exchange.ts";
import { clientOf, portOf, secretKey, startS3Ring } from "../../features/s3/s3_ring.ts";

const Authorization = `Basic ${btoa(`ring:${secretKey}`)}`;
const spellings = [["%C3%A9", "e%CC%81"], ["e%CC%81", "%C3%A9"]] as const;

/**
 * In these lines, `1` is the letter as it was uploaded, and `2` is its other spelling. KEEP is a deletion that has to
 * be refused, and DELETE one that has to work.
 */
const plays = {
  "moveto, with a retry": "PUT a1, LOOK a1, LOOK a1, LOOK a2, KEEP a1, LOOK a1, LOOK a2, KEEP a1",
  "moveto into the other folder": "PUT b1/x, LOOK b1/x, LOOK b1/x, LOOK b2/x, KEEP b1/x",
  "two moves at once": "PUT c1, PUT d1, LOOK c1, LOOK d1, LOOK c2, LOOK d2, KEEP c1, KEEP d1",
  "move": "PUT e1/x, PUT e1/y, PUT e1/s/z, LOOK e1, LOOK e2, LIST e2/, LIST e1/, KEEP e1/x, LIST e1/s/, LIST e2/s/, " +
    "KEEP e1/y, KEEP e1/s/z",
  "move --no-traverse": "PUT f1/x, LIST f1/, LOOK f2/x, KEEP f1/x",
  "deletefile after a move": "LOOK a1, LOOK a1, DELETE a1, LOOK e1/x, LOOK e1/x, DELETE e1/x",
  "sync after a move": "LIST , LIST e1/, DELETE e1/y, LIST e1/s/, DELETE e1/s/z",
  "sync after a list": "PUT g1/x, LIST g2/, LIST , LIST g1/, DELETE g1/x",
  "sync after a lookup": "PUT h1, LOOK h2, LIST , DELETE h1",
  "a mount repeats its deletion": "PUT i1, LOOK i2, KEEP i1, DELETE i1",
  "Finder": "PUT j1, LOOK j1 Finder, LOOK j2 Finder, DELETE j1 Finder",
  "another program during a move": "PUT k1, LOOK k1, LOOK k2, DELETE k1 lftp",
};

for (const door of ["WebDAV", "S3"]) {
  testWithNet(`over ${door}, rclone keeps a file that it moves to its other spelling, and deletes others`, async () => {
    await using ring = await startS3Ring();
    const s3 = clientOf(ring);
    for (const [index, [first, other]] of spellings.entries()) {
      const bucket = `/docs${index}`;
      await s3({ method: "PUT", target: bucket });
      for (const [what, line] of Object.entries(plays)) {
        for (const step of line.split(", ")) {
          const [verb = "", name = "", program = "rclone"] = step.split(" ");
          const key = name.replace(/[12]/, (digit) => digit === "1" ? first : other);
          const send = async (method: string, target = `${bucket}/${key}`) => {
            const request = {
              method,
              target,
              headers: { "user-agent": program },
              ...method === "PUT" && { body: "x" },
            };
            const headers = { ...request.headers, Authorization, Depth: "1" };
            return (await (door === "S3" ? s3(request) : ask(portOf(ring), { ...request, headers }))).status;
          };
          if (verb === "PUT") await send("PUT");
          else if (verb === "KEEP" || verb === "DELETE") {
            const due = verb === "KEEP" ? [door === "S3" ? 400 : 409, 200] : [204, 404];
            assertEquals([await send("DELETE"), await send("GET")], due, `${what}: ${step}`);
          } else if (door === "WebDAV") await send("PROPFIND");
          else if (verb === "LOOK") await send("HEAD");
          else assertEquals(await send("GET", `${bucket}?prefix=${key.replaceAll("/", "%2F")}`), 200);
        }
      }
    }
  });
}

testWithNet("aws s3 mv with new metadata keeps a file that has not come over S3", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  for (const [index, letters] of spellings.entries()) {
    const [from = "", to = ""] = letters.map((letter) => `/docs/${index}${letter}`);
    await ask(portOf(ring), { method: "PUT", target: from, headers: { Authorization }, body: "text" });
    const headers = { "x-amz-copy-source": from, "x-amz-metadata-directive": "REPLACE" };
    assertEquals((await s3({ method: "PUT", target: to, headers })).status, 200);
    await s3({ method: "DELETE", target: from });
    assertEquals((await s3(to)).text, "text");
    await s3({ method: "DELETE", target: to });
    assertEquals((await s3(to)).status, 404);
  }
});
