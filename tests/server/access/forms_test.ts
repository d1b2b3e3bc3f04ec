/** A POST to a site, which has no forms. */
import { assertEquals } from "@std/assert";
import { testAsOwner } from "../../cli/owner.ts";
import { visit } from "./site_ring.ts";

testAsOwner("a visitor's form gets 405, and programs that post files are asked to log in", async (owner) => {
  const form = { "Content-Type": "application/x-www-form-urlencoded" };
  const posts: readonly [string, Record<string, string>, number][] = [
    ["/", form, 405],
    ["/contact", { ...form, "Accept": "text/html", "User-Agent": "Mozilla/5.0 Gecko" }, 405],
    ["/members/poll", { ...form, "Authorization": `Basic ${btoa("ada:secret")}` }, 405],
    ["/jobs/apply", { "Content-Type": "multipart/form-data; boundary=a" }, 405],
    ["/state", { "Content-Type": "application/json" }, 401],
    ["/backup/?create=true", {}, 401],
    ["/backup/config", { "Accept": "application/vnd.x.restic.rest.v2" }, 401],
  ];
  for (const [target, headers, status] of posts) {
    const reply = await visit(owner.ring.server(), { method: "POST", target, headers, body: "a=b" });
    assertEquals([reply.status, Boolean(reply.header("www-authenticate"))], [status, status === 401], target);
  }
});
