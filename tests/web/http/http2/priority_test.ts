import { assertEquals } from "@std/assert";
import { isLargeDownload, rankOf, SendOrder } from "../../../../lib/web/http/http2/priority.ts";

Deno.test("a Priority field ranks by its urgency, and then puts incremental replies last", () => {
  const fields = ["u=0", "u=0, i", "i,u=2", "", "i=?1", "u=7;x=1"];
  assertEquals(fields.map(rankOf), [0, 1, 5, 6, 7, 14]);
  for (const field of ["u=3", "i=?0", "u=8", "u=12", "u=-1", "menu=1", "id"]) assertEquals(rankOf(field), 6, field);
});

Deno.test("a large photo or script is a part of a page, and a film or an archive of that size is not", () => {
  const types = ["image/jpeg", "text/javascript; charset=utf-8", "video/mp4", "application/zip", ""];
  const countLarge = (bytes: number) => types.filter((type) => isLargeDownload(type, bytes)).length;
  assertEquals([1e6, 5e6, 50e6].map(countLarge), [0, 3, 5]);
});

Deno.test("the parts of a page go one after the other, and films take turns with a quarter of the bytes", () => {
  const streams = { F: "u=0", G: "u=7", a: "i", b: "i", s: "" };
  const waiting = new Set(
    Object.entries(streams).map(([name, field], serial) => (
      { name, serial, rank: rankOf(field), bytes: 1, isLarge: name < "a", left: 3 }
    )),
  );
  const order = new SendOrder();
  let sent = "";
  for (let piece; (piece = order.take(waiting));) {
    sent += piece.name;
    waiting.delete(piece);
    if (--piece.left > 0) waiting.add(piece);
  }
  assertEquals(sent, "FsssGaaaFbbbGFG");
});
