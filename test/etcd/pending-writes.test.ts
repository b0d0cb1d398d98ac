import assert from "node:assert/strict";
import { test } from "node:test";
import { ChangeReader } from "../../src/engine/state/history/change-reader.ts";
import { engineVersionMax, introducedIn } from "../../src/engine/version.ts";
import type { Draft } from "../../src/etcd/messages/schema.ts";
import { Chance } from "../support/chance.ts";
import type { EngineClient } from "../support/engine/harness.ts";
import { encoded, etcdEngine, etcdTxn } from "../support/etcd/engine-calls.ts";
import { testSize } from "../support/test-size.ts";
import { lowerLimits } from "../support/with-limits.ts";

type Op = Draft<"RequestOp">;

/** Engine version 7 applies each write before the next operation, so it shows what later operations must see. */
test("operations see the pending writes of their transaction as if they were applied", () => {
  using _ = lowerLimits({ etcdElementsPerSlice: 6, elementsAtOnce: 3 });
  const chance = new Chance(1);
  const clients = [etcdEngine(introducedIn.applications), etcdEngine(engineVersionMax)] as const;
  for (const c of clients) c.run("ETCD", "LEASEGRANT", encoded("LeaseGrantRequest", { ID: 7n, TTL: 1_000n }));
  const oneIn = (count: number): boolean => chance.below(count) === 0;
  const keyOf = (index: number): Buffer => Buffer.from(`k${10 + (index >> 1)}${index & 1 ? "\0" : ""}`);
  const anyKeys = (width: number): { key: Buffer; range_end?: Buffer } => {
    const first = chance.below(30);
    if (oneIn(4)) return { key: keyOf(first) };
    return {
      key: keyOf(first),
      range_end: oneIn(10) ? Buffer.alloc(1) : keyOf(first - 1 + chance.below(width)),
    };
  };
  const anyPut = (): Draft<"PutRequest"> => ({
    key: keyOf(chance.below(30)),
    prev_kv: oneIn(2),
    ...(oneIn(10) ? { ignore_value: true } : { value: Buffer.from(`v${chance.below(9)}`) }),
    ...(oneIn(10) ? { ignore_lease: true } : { lease: oneIn(3) ? 7n : 0n }),
  });
  const anyRange = (): Draft<"RangeRequest"> => ({
    ...anyKeys(30),
    limit: BigInt(oneIn(2) ? 0 : chance.below(5)),
    revision: BigInt(oneIn(5) ? clients[0].engine.revision - chance.below(2) : 0),
    sort_order: chance.below(3),
    sort_target: oneIn(2) ? 0 : chance.below(5),
  });
  const anyOperation = (): Op => {
    if (oneIn(3)) return { request_put: anyPut() };
    if (oneIn(3)) return { request_delete_range: { ...anyKeys(8), prev_kv: oneIn(2) } };
    return { request_range: anyRange() };
  };
  const outcome = (c: EngineClient, success: Op[]): unknown => {
    const first = c.engine.revision + 1;
    try {
      return [etcdTxn(c, { success }), new ChangeReader(c.engine).read(0, first, 1_000, () => true).changes];
    } catch (error) {
      return (error as Error).message;
    }
  };
  let applied = 0;
  const rounds = testSize(600, 20_000);
  for (let round = 0; round < rounds; round++) {
    // A nested transaction may delete a key that an earlier one has put.
    const success = Array.from({ length: 8 }, () => ({ request_txn: { success: [anyOperation()] } }));
    const expected = outcome(clients[0], success);
    assert.deepEqual(outcome(clients[1], success), expected, `round ${round}`);
    if (typeof expected !== "string") applied++;
  }
  assert.ok(applied > rounds / 3, `${applied} transactions were applied`);
});
