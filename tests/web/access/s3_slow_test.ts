/** Access over S3. `access_table.ts` explains the tables; here the letters stand for other clients. */
import { assertEquals } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { operations } from "../../../lib/features/s3/operations.ts";
import { signedFieldsV2, signedLink, signedLinkV2, signedRequest, type Signer } from "../../features/s3/s3_client.ts";
import {
  checkTable,
  type Client,
  lowerCase,
  passwordFor,
  readers,
  type Row,
  secretText,
  wrongPassword,
} from "./access_table.ts";

const ring = { secretKey: secretText };
const keyOf = (name: Parameters<typeof passwordFor>[0]) => ({ accessKey: name, secretKey: passwordFor(name) });

/** Signs requests with version 4, in the header. */
function signs(signer: Signer): Client {
  return (request) => ({ ...request, headers: lowerCase(signedRequest(request, signer).headers) });
}

function signsLinks(signer: Signer): Client {
  return (request) => {
    const [path = "", query = ""] = request.target.split("?");
    return { ...request, target: signedLink({ method: request.method, path, query, seconds: 60 }, signer) };
  };
}

/**
 * | letter  | client                                                                |
 * | ------- | --------------------------------------------------------------------- |
 * | `l` `i` | nobody, with a program for S3: in the local network, on the internet  |
 * | `4` `2` | the ring's secret: signatures of version 4 and 2                      |
 * | `L` `K` | … links of version 4 and 2                                            |
 * | `x` `o` | a wrong secret, an old key that was removed                           |
 * | `k`     | the key `W` with a wrong password                                     |
 * | `A`     | a key that may write everything                                       |
 * | `W` `w` | a key that may write `team/`: signatures, links                       |
 * | `R` `D` | a key that may read `team/`, and one that may write `team/deep/`      |
 */
const clients: Readonly<Record<string, Client>> = {
  l: (request) => ({ ...request, headers: { "amz-sdk-invocation-id": "1", ...request.headers } }),
  i: (request) => ({
    ...request,
    headers: { "amz-sdk-invocation-id": "1", ...request.headers },
    address: "203.0.113.9",
  }),
  4: signs(ring),
  2: (request) => ({ ...request, headers: signedFieldsV2(request, ring) }),
  K: (request) => ({ ...request, ...signedLinkV2(request, ring) }),
  L: signsLinks(ring),
  x: signs({ secretKey: Secret.generate() }),
  o: signs(keyOf("removed")),
  k: signs({ accessKey: "writer", secretKey: wrongPassword }),
  A: signs(keyOf("all")),
  W: signs(keyOf("writer")),
  w: signsLinks(keyOf("writer")),
  R: signs(keyOf("reader")),
  D: signs(keyOf("deep")),
};
const s3 = {
  clients,
  letters: "li 42KL xok AWwRD",
  readers: Object.fromEntries(
    Object.entries(readers).map(([name, who]) => [name, `${who.replace("b", "42KL").replace("W", "Ww")}`]),
  ),
};

type More = Row[3];
const acl = { headers: { "x-amz-acl": "private" } };
const deleted = { body: "<Delete><Object><Key>budget.html</Key></Object></Delete>" };
const text = { body: "new" };
const opened = { headers: { "x-amz-acl": "public-read" } };
const attributes = { headers: { "x-amz-object-attributes": "ObjectSize" } };
const parts = {
  body: "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>0</ETag></Part>" + "</CompleteMultipartUpload>",
};
const copied = { headers: { "x-amz-copy-source": "/team/poster.txt" } };

/** Each operation for `team/`, which is private, and for `open/`. */
const rows: readonly (readonly [inTeam: string, inOpen: string, expected: Row[1], operation: string, more?: More])[] = [
  ["-- 42KL --- AWwRD", "l- 42KL --- A----", 200, "GET /BUCKET"],
  ["-- 42KL --- AWwRD", "l- 42KL --- A----", 200, "HEAD /BUCKET"],
  ["-- 42KL --- AWw-D", "-- 42KL --- A----", 200, "GET /BUCKET?versions"],
  ["-- 42KL --- AWw--", "-- 42KL --- A----", 200, "GET /BUCKET?uploads"],
  // Programs make a bucket before they use it.
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 200, "PUT /BUCKET"],
  ["-- 42KL --- AWw--", "-- 42KL --- A----", 409, "DELETE /BUCKET"],
  // Each object in the list is checked.
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 200, "POST /BUCKET?delete", deleted],
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 200, "GET /BUCKET?acl"],
  ["-- 42K- --- AW---", "-- 42K- --- A----", 200, "PUT /BUCKET?acl", acl],
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 200, "GET /BUCKET?location"],
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 200, "GET /BUCKET?versioning"],
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 200, "GET /BUCKET?requestPayment"],
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 404, "GET /BUCKET?cors"],
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 404, "GET /BUCKET?encryption"],
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 404, "GET /BUCKET?lifecycle"],
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 404, "GET /BUCKET?object-lock"],
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 404, "GET /BUCKET?ownershipControls"],
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 404, "GET /BUCKET?policy"],
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 404, "GET /BUCKET?publicAccessBlock"],
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 404, "GET /BUCKET?replication"],
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 404, "GET /BUCKET?tagging"],
  ["-- 42KL --- AWwRD", "-- 42KL --- A----", 404, "GET /BUCKET?website"],
  ["-- 42KL --- AWwR-", "li 42KL --- A----", 200, "HEAD /BUCKET/KEY"],
  ["-- 42KL --- AWwR-", "li 42KL --- A----", 200, "GET /BUCKET/KEY"],
  ["-- 42KL --- AWw--", "-- 42KL --- A----", 200, "PUT /BUCKET/KEY", text],
  ["-- 42K- --- AW---", "-- 42K- --- A----", 200, "PUT /BUCKET/KEY from x-amz-copy-source", copied],
  ["-- 42KL --- AWw--", "-- 42KL --- A----", 204, "DELETE /BUCKET/KEY"],
  ["-- 42K- --- AW-R-", "-- 42K- --- A----", 200, "GET /BUCKET/KEY?attributes", attributes],
  ["-- 42KL --- AWwR-", "-- 42KL --- A----", 200, "GET /BUCKET/KEY?tagging"],
  ["-- 42KL --- AWwR-", "-- 42KL --- A----", 200, "GET /BUCKET/KEY?acl"],
  ["-- 42K- --- AW---", "-- 42K- --- A----", 200, "PUT /BUCKET/KEY?acl", opened],
  ["-- 42KL --- AWw--", "-- 42KL --- A----", 200, "POST /BUCKET/KEY?uploads"],
  ["-- 42KL --- AWw--", "-- 42KL --- A----", 404, "PUT /BUCKET/KEY?uploadId", text],
  ["-- 42K- --- AW---", "-- 42K- --- A----", 404, "PUT /BUCKET/KEY?uploadId from x-amz-copy-source", copied],
  ["-- 42KL --- AWw--", "-- 42KL --- A----", 404, "GET /BUCKET/KEY?uploadId"],
  ["-- 42KL --- AWw--", "-- 42KL --- A----", 404, "POST /BUCKET/KEY?uploadId", parts],
  ["-- 42KL --- AWw--", "-- 42KL --- A----", 404, "DELETE /BUCKET/KEY?uploadId"],
];

Deno.test("each operation of S3 is for those who may use the bucket", async () => {
  // Forms are signed in another way: `../../features/s3/form_slow_test.ts`.
  const form = "POST /BUCKET/KEY from a form";
  const names = ["GET /", form, ...rows.map(([, , , operation]) => operation)];
  assertEquals(names.sort(), [...operations.keys()].sort(), "each operation needs a row");
  const places = [["team", "budget.html"], ["open", "hello.txt"]] as const;
  const table = rows.flatMap(([inTeam, inOpen, expected, operation, more]) =>
    places.map(([bucket, key]): Row => {
      const request = operation.replace("BUCKET", bucket).replace("KEY", key).replace(
        "?uploadId",
        "?uploadId=0&partNumber=1",
      ).replace(/ from.*/, "");
      // A public folder is not the private bucket that the client asks for.
      const status = request === "PUT /open" ? 409 : expected;
      return [bucket === "team" ? inTeam : inOpen, status, request, more];
    })
  );
  await checkTable(table, s3);
});

Deno.test("objects and lists are for those who may read them", async () => {
  await checkTable([
    ["l- 42KL --- AWwRD", 200, "GET /"],
    ["-- 42KL --- AWwRD", "<Name>team<", "GET /"],
    ["-- 42KL --- A----", "<Name>open<", "GET /"],
    ["l- 42KL --- A----", "hello", "GET /open?list-type=2"],
    ["-- 42KL --- A----", "diary", "GET /open?list-type=2"],
    ["-- 42KL --- AWwR-", "budget", "GET /team?list-type=2"],
    ["-- 42KL --- AWwR-", "weird", "GET /team?list-type=2"],
    ["-- 42KL --- AWwRD", "draft", "GET /team?list-type=2&prefix=deep%2F"],
    ["-- 42KL --- A----", "gazette", "GET /members?list-type=2"],
    ["li 42KL --- A----", 200, "GET /films/movie.txt"],
    ["-- 42KL --- A----", 200, "GET /open/diary.txt"],
    ["-- 42KL --- A----", 200, "GET /members/gazette.txt"],
    ["-- 42KL --- AWwRD", 200, "GET /team/deep/draft.txt"],
    ["li 42KL --- AWwR-", 200, "GET /team/poster.txt"],
    ["-- 42KL --- AWwR-", 200, "GET /team//weird.txt"],
    // These keys lead to no other bucket.
    ["-- 42KL --- AWwR-", 404, "GET /team/..%2Fopen%2Fhello.txt"],
    ["-- 42KL --- AWw--", 200, "PUT /team/..%2Fopen%2Fnew.txt", text],
    ["li 42KL xok AWwRD", 404, "PUT /_ring/keys/_ring/new", text],
    ["li 42KL xok AWwRD", 404, "GET /_ring/keys/_ring/all"],
    ["-- 42KL --- AWw--", "<Deleted>", "POST /team?delete", deleted],
    // Older versions are for those who may write.
    ["-- 42KL --- AWw--", 404, "GET /team/budget.html?versionId=0"],
    ["-- 42KL --- A----", 404, "GET /open/hello.txt?versionId=0"],
    ["-- 42KL --- AWw--", "widget", "GET /team?versions"],
    ["-- 42KL --- A----", "leaflet", "GET /open?versions"],
    // Only the key of an object decides, not that of its copy.
    ["-- 42K- --- A----", 200, "PUT /open/new.txt", { headers: { "x-amz-copy-source": "/team/budget.html" } }],
    ["-- 42K- --- A----", 200, "PUT /team/new.txt", { headers: { "x-amz-copy-source": "/open/diary.txt" } }],
  ], s3);
});

Deno.test("a browser lists the buckets that its session may read", async () => {
  await checkTable([
    ["-- --s- ---- ----S- - -", "budget", "GET /team?list-type=2"],
    ["l- --st --f- ----ST - m", "hello", "GET /open?list-type=2"],
    ["-- --s- ---- ------ - -", "diary", "GET /open?list-type=2"],
  ]);
});

Deno.test("with --private, S3 needs a signature for everything", async () => {
  await checkTable([
    ["-- 42KL --- A----", 200, "GET /open/hello.txt"],
    ["-- 42KL --- A----", 200, "GET /open"],
    ["-- 42KL --- AWwR-", 200, "GET /team/poster.txt"],
    ["-- 42KL --- AWwRD", 200, "GET /"],
  ], { ...s3, isPrivate: true });
});

Deno.test("with --append-only, S3 creates objects, and neither replaces nor deletes any", async () => {
  const nobody = "-- ---- --- -----";
  await checkTable([
    ["-- 42KL --- AWw--", 200, "PUT /team/new.txt", text],
    [nobody, 200, "PUT /team/budget.html", text],
    [nobody, 200, "PUT /team/budget.html", copied],
    [nobody, 204, "DELETE /team/budget.html"],
    [nobody, "<Deleted>", "POST /team?delete", deleted],
    [nobody, 204, "DELETE /team"],
  ], { ...s3, isAppendOnly: true });
});
