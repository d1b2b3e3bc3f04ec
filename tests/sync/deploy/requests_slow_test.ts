/** A deploy sends a few requests for many files. */
import { assert } from "@std/assert";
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
        const types: string[] = [];
        using _ = replaceMethod(Pipeline.prototype, "ask", (ask) =>
          function (this: Pipeline, request, upload) {
            types.push(request.type);
            return ask.call(this, request, upload);
          });
        await owner.run("sync ~/site/ --yes");
        assert(types.includes("CHANGE") && types.length <= requestsMax, `${types.length} requests: ${types}`);
      }
    });
  }
}
