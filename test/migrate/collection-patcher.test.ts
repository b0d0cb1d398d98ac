import assert from "node:assert/strict";
import { test } from "node:test";
import type { SendCommand } from "../../src/migrate/cluster-keys.ts";
import { differenceOf, findKeys } from "../../src/migrate/compare.ts";
import { applyEdit } from "../../src/migrate/redis/atomic-edit.ts";
import { CollectionPatcher } from "../../src/migrate/redis/collection-patcher.ts";
import { listEditOf } from "../../src/migrate/redis/list-patch.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { Store } from "./following.ts";

const key = Buffer.from("k");
const scripts = {
  hash: [
    "HSET k kept 1 a 1",
    "HSET k a \xff b 2",
    "HEXPIRE k 900 FIELDS 1 a",
    "HPERSIST k FIELDS 1 a",
    "HDEL k b",
  ],
  set: ["SADD k kept a", "SADD k \xff", "SREM k a"],
  "sorted set": ["ZADD k 1 kept 2 a", "ZADD k -inf a 0.1 \xff", "ZREM k a"],
  list: [
    "RPUSH k a kept kept kept kept b c d e f g",
    "LPUSH k x \xff",
    "LPOP k 3",
    "LINSERT k AFTER b y",
    "LSET k 4 z",
    "LREM k 0 y",
    "RPOPLPUSH k k",
    "RPUSH k h",
  ],
};

for (const [kind, [creation, ...changes]] of Object.entries(scripts))
  test(`only the differences of a ${kind} are written`, async () => {
    await using node = await LiveServer.start();
    using store = new Store(node);
    const source: SendCommand = (words) => store.nodes.link(0).ask(words);
    let expiresAtWrite = false;
    const destination: SendCommand = async (words) => {
      if (words[0] === "EVAL") {
        assert.doesNotMatch(words.join(), /kept|COPY|kvorum-import/);
        if (expiresAtWrite) await store.call("PEXPIRE k 0", 1);
      }
      return store.nodes.link(1).ask(words);
    };
    const patcher = new CollectionPatcher();
    const patch = async (): Promise<string | undefined> =>
      patcher.patch({ db: 0, key, source, destination, deadline: Number(await store.call("PEXPIRETIME k")) });
    for (const db of [0, 1]) await store.call(creation!, db);
    for (const change of ["EXPIRE k 900", ...changes, "PERSIST k", "EXPIRE k 900"]) {
      await store.call(change);
      assert.deepEqual([await patch(), await patch()], ["copied", "same"], change);
      const group = { keys: [key], isLarge: false };
      const [[here], [there]] = [await findKeys(source, group), await findKeys(destination, group)];
      assert.equal(
        await differenceOf({ key, here: here!, there: there!, askSource: source, askCluster: destination }),
        "",
      );
    }
    expiresAtWrite = true;
    await store.call(kind === "list" ? "RPUSH k last" : creation!);
    assert.equal(await patch(), undefined, "a key that expires meanwhile is copied whole");
    assert.equal(await store.call("EXISTS k", 1), 0);
    await store.call("SET k text");
    assert.equal(await patch(), undefined, "a key of another type is copied whole");
  });

test("random edits of lists with repeated items are reproduced", async () => {
  await using node = await LiveServer.start();
  using store = new Store(node);
  let seed = 1;
  const random = (count: number): number => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % count;
  };
  for (let round = 0; round < 200; round++) {
    const items = (length: number): string[] => Array.from({ length }, () => String(random(2 + (round % 9))));
    const old = items(1 + random(60));
    const wanted = [...old];
    for (let edits = random(5); edits > 0; edits--)
      wanted.splice(random(wanted.length + 1), random(5), ...items(random(round % 40 === 0 ? 300 : 5)));
    await store.run("DEL k", `RPUSH k ${old.join(" ")}`);
    const edit = listEditOf(key, old, wanted);
    assert.ok(await applyEdit((words) => store.nodes.link(0).ask(words), key, -1, edit ?? []));
    assert.equal(String(await store.call("LRANGE k 0 -1")), String(edit === undefined ? old : wanted));
  }
});
