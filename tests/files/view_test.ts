/** The views of keys and visitors have only what they name. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { Key } from "../../lib/files/access/key.ts";
import { keyFiles } from "../../lib/files/access/key_files.ts";
import { visibleFiles } from "../../lib/files/access/visible_files.ts";
import type { Admin } from "../../lib/files/admin.ts";
import type { Files } from "../../lib/files/backend.ts";
import { StatusError } from "../../lib/files/problem.ts";
import { overlay } from "../../lib/files/view.ts";
import { createKey, keyFileOf } from "../../lib/protocol/internal_files/access_key.ts";
import { toName } from "../../lib/protocol/records/name.ts";
import { Secret } from "../../lib/protocol/wire/secret.ts";
import { FakeBackend } from "../web/fake_backend.ts";

const adminMembers: Record<keyof Admin, true> = {
  relink: true,
  emptyTrash: true,
  listProtected: true,
  openPreview: true,
  listPreviews: true,
  resolvePreview: true,
  publish: true,
  endPreview: true,
  listDeploys: true,
  rollBack: true,
  health: true,
  computerKeeper: true,
  forget: true,
  leave: true,
};

function viewsOf(backend: FakeBackend): readonly Files[] {
  const { key, body } = createKey({ name: "ci", read: [], write: [toName("")] });
  const record = backend.put(keyFileOf(key.name), body);
  const ofKey = keyFiles(backend, new Key({ key, record, secret: new Secret(Secret.generate()) }, backend));
  return [visibleFiles(backend, () => true), ofKey, overlay(ofKey, {})];
}

Deno.test("no view has an action on the whole ring", () => {
  for (const view of viewsOf(new FakeBackend())) {
    assertEquals(Object.keys(adminMembers).filter((member) => member in view), []);
  }
});

Deno.test("a view shows the state that its server has now", () => {
  const backend = new FakeBackend();
  const views = viewsOf(backend);
  backend.isCurrent = false;
  backend.past.keptFrom = () => 7;
  for (const { server, past } of views) assertEquals([server.isCurrent, past.keptFrom()], [false, 7]);
});

Deno.test("a visitor gets no log, no trash and no plan, even of public files", async () => {
  const backend = new FakeBackend();
  backend.put("a.txt", "a");
  backend.delete("a.txt", { at: Date.now(), what: "delete a.txt" });
  const trash = { type: "DELETED", prefix: "", after: "" } as const;
  assertEquals((await backend.past.trash.list(trash)).files.length, 1);
  assert((await backend.past.log({ limit: 10 })).commands.length > 0);

  const { past } = visibleFiles(backend, () => true);
  assertEquals((await past.log({ limit: 10 })).commands, []);
  await assertRejects(() => past.trash.list(trash), StatusError);
  assertEquals((await past.planRestore({ prefix: "", at: Date.now() - 1000, after: "" })).steps, []);
});
