import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import { newestClient } from "../../../../test/support/engine/harness.ts";

test("XINSERT puts an entry at any unused ID, among additions, deletions and trims", () => {
  const [client, chance] = [newestClient(), new Chance(1)];
  const model = new Map<number, string>();
  let last = 1;
  client.run("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM");
  for (let step = 0; step < 3_000; step++) {
    const fields = [chance.percent(90) ? "f" : "other", chance.percent(2) ? "v".repeat(5_000) : `${step}`];
    const [action, id] = [chance.below(100), 1 + chance.below(last + 1)];
    if (action < 45) {
      client.run("XADD", "s", ++last, ...fields);
      model.set(last, String(fields));
    } else if (action < 70) assert.equal(client.reply("XDEL", "s", id), Number(model.delete(id)));
    else if (action < 99) {
      assert.equal(client.reply("XINSERT", "s", id, ...fields), Number(!model.has(id)));
      if (!model.has(id)) model.set(id, String(fields));
      last = Math.max(last, id);
    } else {
      client.run("XTRIM", "s", "MINID", id >> 2);
      for (const each of model.keys()) if (each < id >> 2) model.delete(each);
    }
    if (step % 100 !== 99) continue;
    const expected = [...model].sort(([a], [b]) => a - b).map(([each, texts]) => `${each}-0,${texts}`);
    assert.match(client.run("RESTORE", "copy", 0, client.reply("DUMP", "s") as Buffer, "REPLACE"), /OK/);
    for (const key of ["s", "copy"])
      assert.equal(String(client.reply("XRANGE", key, "-", "+")), String(expected));
    assert.equal(String(client.reply("XREVRANGE", "s", "+", "-")), String(expected.reverse()));
    assert.equal(client.reply("XLEN", "s"), model.size);
  }
});

test("only the groups that have not passed its ID receive an inserted entry", () => {
  const client = newestClient();
  for (const id of [1, 3]) client.run("XADD", "s", id, "f", "v");
  for (const [group, id] of Object.entries({ ahead: 3, behind: 1 }))
    client.run("XGROUP", "CREATE", "s", group, id);
  client.run("XINSERT", "s", 2, "f", "v");
  const read = (group: string) =>
    client.run("XREADGROUP", "GROUP", group, "c", "STREAMS", "s", ">").match(/\d-0/g);
  assert.deepEqual([read("ahead"), read("behind")], [null, ["2-0", "3-0"]]);
  for (const [words, error] of [
    ["missing 1 f v", /no such key/],
    ["s 0 f v", /greater than 0-0/],
    ["s * f v", /Invalid stream ID/],
    ["s 9 f v f", /wrong number/],
  ] as const)
    assert.match(client.run("XINSERT", ...words.split(" ")), error);
});

test("an inserted entry counts as added only if it replaces no deleted one, and makes the lag behind it unknown", () => {
  const client = newestClient();
  const info = (): string =>
    ["STREAM", "GROUPS"]
      .flatMap((what) => [
        ...client
          .run("XINFO", what, "s")
          .matchAll(/"(?:max-deleted-entry-id|entries-added|lag)", "?([\w-]+)/g),
      ])
      .map(([, value]) => value)
      .join(" ");
  for (const id of [1, 3, 5, 7]) client.run("XADD", "s", id, "f", "v");
  client.run("XGROUP", "CREATE", "s", "g", 1, "ENTRIESREAD", 1);
  client.run("XDEL", "s", 5);
  for (const [id, expected] of [
    [5, "5-0 4 nil"],
    [2, "5-0 5 nil"],
    [6, "6-0 6 nil"],
  ] as const) {
    client.run("XINSERT", "s", id, "f", "v");
    assert.equal(info(), expected);
  }
});

test("the neighbors of an inserted entry keep their fields, also if those begin with the same names", () => {
  const client = newestClient();
  const entries = ["a,1,b,2", "a,3", "a,4,b,5", "a,6,c,7", "x,y", "a,8", "a,9,b,0"];
  for (const [i, texts] of entries.entries())
    if (i !== 4) client.run("XADD", "s", i + 1, ...texts.split(","));
  client.run("XINSERT", "s", 5, "x", "y");
  assert.equal(
    String(client.reply("XRANGE", "s", "-", "+")),
    entries.map((texts, i) => `${i + 1}-0,${texts}`).join(),
  );
});
