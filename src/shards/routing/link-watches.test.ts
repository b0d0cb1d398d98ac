import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../sim/prng.ts";
import { decode, show } from "../../../test/support/engine/harness.ts";
import { Engine } from "../../engine/engine.ts";
import { systemClock } from "../../platform/clock.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { call, encodeCall } from "../../replica/caller.ts";
import { MemoryReplica } from "../../replica/memory.ts";
import type { ClientContext } from "../../server/context.ts";
import { MissingKeys } from "../../server/missing-keys.ts";
import { LinkWatches } from "./link-watches.ts";

/** Returns the receiving end of a link that may watch two keys, at a shard that has the key "old". */
async function start(t: TestContext) {
  const replica = new MemoryReplica(new Engine([1, 2]), systemClock);
  t.after(() => replica.close());
  await call(replica, ["SET", "old", 1]);
  const server = { replica, ownLimits: { watchedKeysMax: 2 }, missingKeys: new MissingKeys(replica.store) };
  const watches = new LinkWatches(new Prng(1));
  const watch = (...keys: string[]): number[] => {
    const out = new ReplyWriter();
    watches.watch(
      { state: { db: 0 }, out, server } as unknown as ClientContext,
      encodeCall(["WATCH", ...keys]),
    );
    return decode(out)[0] as number[];
  };
  const resolve = (key: string, revision: number): number =>
    watches.resolve({ db: 0, key: Buffer.from(key), revision }).revision;
  return { replica, watches, watch, resolve, revision: replica.store.revisionOf(0, Buffer.from("old")) };
}

test("a missing key gets a token only if the sender reserves the link for it", async (t) => {
  const { watches, watch, revision } = await start(t);
  assert.deepEqual(watch("old", "a"), [revision, 0]);
  watches.isEnabled = true;
  assert.deepEqual(watch("old"), [revision]);
  assert.equal(watches.heldBytes, 0);
  const [first, token] = watch("old", "a");
  assert.equal(first, revision);
  assert.ok(Number.isSafeInteger(token) && token! < -(2 ** 32), "a token is unlikely to be issued twice");
  assert.deepEqual(watch("a"), [token]);
  assert.match(show(watch("b")), /TOO_LARGE a connection may watch 2 keys/);
});

test("a token stands for a key that is still missing, until it is created or the watches end", async (t) => {
  const { replica, watches, watch, resolve } = await start(t);
  watches.isEnabled = true;
  const token = watch("a", "b")[0]!;
  await call(replica, ["SET", "b", 1]);
  await call(replica, ["DEL", "b"]);
  assert.deepEqual(
    [resolve("a", token), resolve("b", token), resolve("c", token), resolve("a", token - 1)],
    [0, Number.MAX_SAFE_INTEGER, token, token - 1],
  );
  watches.clear();
  assert.equal(watches.heldBytes, 0);
  watch("a");
  assert.equal(resolve("a", token), token);
});
