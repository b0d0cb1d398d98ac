import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient } from "../../../../test/support/engine/harness.ts";
import { ReplyError } from "../../../protocol/reply.ts";
import { reloadFault } from "../../snapshot/reload.ts";

test("ETCD RAISE never lowers the revision, and compacts the history up to its argument", () => {
  const c = newestClient();
  c.run("ETCD", "KEEP", "");
  c.run("SET", "a", "1");
  const high = 2 ** 40;
  assert.equal(c.reply("ETCD", "RAISE", high), high);
  c.run("SET", "a", "2");
  assert.equal(c.reply("ETCD", "RAISE", 5), high + 1);
  for (const wrong of [-1, 2 ** 47, "x"]) assert.ok(c.reply("ETCD", "RAISE", wrong) instanceof ReplyError);
  const { engine } = c;
  assert.equal(reloadFault(engine), "");
  assert.deepEqual(
    [engine.revisionOf(0, Buffer.from("a")), engine.history.firstKnown(0)],
    [high + 1, high + 1],
  );
});

test("ETCD ROLEADD accepts only key ranges, and changes no existing role", () => {
  const c = newestClient();
  assert.equal(c.reply("ETCD", "ROLEADD", "r", "range:61:62=1 range:63:=3"), "OK");
  for (const words of [
    ["r", ""],
    ["", ""],
    ["other", "on nopass +@all"],
  ])
    assert.ok(c.reply("ETCD", "ROLEADD", ...words) instanceof ReplyError);
  assert.equal(String(c.reply("ETCD", "ROLES")), "r,range:61:62=1 range:63:=3");
});
