/** The search for the files that a link holds back. */
import { assertEquals } from "@std/assert";
import { findHeldBack } from "../../../lib/features/photos/held_back.ts";
import { collectHeldBack } from "../../../lib/status/held_back.ts";
import { FakeBackend } from "../../web/fake_backend.ts";
import { jpeg, xmp } from "./samples.ts";

function search(files: FakeBackend, { pagesMax = Infinity } = {}) {
  const readPage = (after: string) => findHeldBack(files, { place: "trip/", removal: "sendsDocuments", after });
  return collectHeldBack(readPage, { goesOn: () => --pagesMax > 0 });
}

Deno.test("the pages of a search have each file once, and those that are named like photos come last", async () => {
  const files = new FakeBackend();
  const sidecars = Array.from({ length: 600 }, (_, index) => `trip/${1000 + index}.xmp`);
  for (const name of sidecars) {
    files.put(name, xmp);
    files.put(name.replace("xmp", "jpg"), jpeg());
  }
  files.put("trip/0.jpg", xmp);
  assertEquals(await search(files), { names: ["trip/0.jpg", ...sidecars], isComplete: true });
  const first = await search(files, { pagesMax: 1 });
  assertEquals([first?.names[0], first?.isComplete, files.openBodies], [sidecars[0], false, 0]);
});

Deno.test("a search is not complete if a file cannot be read", async () => {
  const files = new FakeBackend();
  files.put("trip/a.xmp", xmp);
  const { sha256 } = files.put("trip/lost.jpg", "a content that no server has");
  const openBody = files.openBody.bind(files);
  files.openBody = (wanted) => wanted === sha256 ? undefined : openBody(wanted);
  files.request = ({ type, item }) => Promise.resolve({ answer: { type, item, status: 503 } });
  assertEquals(await search(files), { names: ["trip/a.xmp"], isComplete: false });
});
