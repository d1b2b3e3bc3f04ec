/** A deploy sends a few requests for many files. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { Pipeline } from "../../../lib/client/pipeline.ts";
import { testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";

const filesCount = 600;
const requestsMax = 40;

const layouts: Readonly<Record<string, (number: number) => string>> = {
  "in one folder": (number) => `${number}.html`,
  "in ten folders": (number) => `${number % 10}/${number}.html`,
  "each in a folder of its own": (number) => `${number % 10}/${number}/index.html`,
};

for (const [ring, test] of [["with", testAsOwner], ["without", testWithoutSite]] as const) {
  for (const [layout, nameOf] of Object.entries(layouts)) {
    test(`${ring} a site folder, ${filesCount} pages ${layout} need at most ${requestsMax} requests`, async (owner) => {
      for (const text of ["first", "changed"]) {
        for (let number = 0; number < filesCount; number++) owner.save({ [`site/${nameOf(number)}`]: text + number });
        using requests = recordRequests();
        const { types } = requests;
        await owner.run("sync ~/site/ --yes");
        assert(types.includes("CHANGE") && types.length <= requestsMax, `${types.length} requests: ${types}`);
      }
    });
  }
}

testAsOwner("a deploy that replaces public pages lists them again only if a _headers changes", async (owner) => {
  const deploy = (text: string) => {
    owner.save({ "site/index.html": text, "site/club/a.html": text });
    return owner.run("sync ~/site/ --yes");
  };
  await deploy("first");
  using requests = recordRequests();
  await deploy("second");
  assertEquals(requests.types.slice(requests.types.indexOf("CHANGE")), ["CHANGE", "STATUS", "PLAN"]);
  owner.save({ "site/_headers": "/club/*\n  Basic-Auth: ada:secret\n" });
  assertStringIncludes((await deploy("third")).output, 'protects 1 file: "www/club/a.html"');
  assertEquals((await deploy("fourth")).output.includes("protects"), false);
});

/** Collects the types of all requests of clients, until the result is disposed of. */
function recordRequests(): Disposable & { readonly types: readonly string[] } {
  const types: string[] = [];
  const replaced = replaceMethod(Pipeline.prototype, "ask", (ask) =>
    function (this: Pipeline, request, upload) {
      types.push(request.type);
      return ask.call(this, request, upload);
    });
  return { ...replaced, types };
}
