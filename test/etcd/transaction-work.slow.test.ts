import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { ProtobufReader } from "../../src/base/protobuf.ts";
import { uncounted } from "../../src/engine/costs.ts";
import { holdsForRange } from "../../src/engine/etcd/compare.ts";
import { evaluateRanges } from "../../src/engine/etcd/range-compares.ts";
import { RangeReader, sliceBudget } from "../../src/engine/etcd/range-reader.ts";
import { readTransaction } from "../../src/engine/etcd/requests.ts";
import { withoutPauses } from "../../src/engine/executor/long/budget.ts";
import { encodeArguments } from "../../src/engine/executor/transaction.ts";
import { introducedIn } from "../../src/engine/version.ts";
import type { Draft } from "../../src/etcd/messages/schema.ts";
import { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import { Chance } from "../support/chance.ts";
import { commandOf, type EngineClient } from "../support/engine/harness.ts";
import { encoded, etcdEngine, etcdPut, etcdTxn } from "../support/etcd/engine-calls.ts";
import { lowerLimits } from "../support/with-limits.ts";

type Txn = Draft<"TxnRequest">;
type Op = Draft<"RequestOp">;

const [old, current] = [introducedIn.applications, introducedIn.boundedEtcdRequests];
const bytes = (text: string): Buffer => Buffer.from(text);
const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const allKeys = { key: bytes("app/"), range_end: bytes("app0") };
const putOp = (key: string): Op => ({ request_put: { key: bytes(key) } });

/** `outer` nested transactions with `inner` operations each. */
const nested = (outer: number, inner: number, make: (i: number) => Op): Op[] =>
  times(outer, (i) => ({ request_txn: { success: times(inner, (j) => make(i * inner + j)) } }));

function filled(version: number, keys: number, value: string = "v"): EngineClient {
  const c = etcdEngine(version);
  c.run("MSET", ...times(keys, (i) => [`app/${i}`, value]).flat());
  return c;
}

const argumentsOf = (request: Txn) =>
  encodeArguments([bytes("ETCD"), bytes("TXN"), encoded("TxnRequest", request)]);

/** Applies a transaction like a member that has no client waiting for it. */
function replay({ engine }: EngineClient, request: Txn): void {
  const out = new ReplyWriter();
  out.muted = true;
  engine.executor.execute(commandOf(["ETCD", "TXN", ""]), argumentsOf(request), 0, out);
}

/**
 * Runs a function, and fails if it exceeds the given number of key lookups. Every key of a range counts as a
 * lookup.
 */
function withLookups(c: EngineClient, most: number, run: () => void): void {
  const keyspace = c.engine.keyspaces[0]!;
  const { locate } = keyspace;
  let count = 0;
  keyspace.locate = (...args) => {
    assert.ok(++count <= most, `more than ${most} keys were read`);
    return locate.apply(keyspace, args);
  };
  run();
  keyspace.locate = locate;
}

test("nested transactions share the limit on operations with their parents, as in etcd", () => {
  const c = etcdEngine(current);
  etcdTxn(c, { success: nested(64, 64, (i) => putOp(`k${i}`)) });
  assert.throws(() => etcdTxn(c, { failure: nested(64, 65, (i) => putOp(`k${i}`)) }), /too many operations/);
  const chain = (depth: number): Txn => ({
    success: [depth === 1 ? putOp("deep") : { request_txn: chain(depth - 1) }],
  });
  assert.throws(() => etcdTxn(c, chain(129)), /too many operations/);
  assert.throws(() => etcdTxn(etcdEngine(old), chain(18)));
  etcdTxn(c, chain(128));
  assert.equal(c.run("EXISTS", "deep"), "1");
});

test("thousands of range comparisons read each key about once, also in old log entries", () => {
  for (const [version, width] of [
    [old, 127],
    [current, 63],
  ] as const) {
    const c = filled(version, 5_000);
    const compare = (i: number) => ({ ...allKeys, target: 2, result: 2, mod_revision: BigInt(1_000 + i) });
    const inner = (i: number): Op => ({
      request_txn: { compare: times(width, (j) => compare(i * width + j)), success: [putOp(`done/${i}`)] },
    });
    withLookups(c, 100_000, () => etcdTxn(c, { success: times(width, inner) }));
    assert.equal(c.run("DBSIZE"), String(5_000 + width));
  }
});

test("range comparisons give the same results together as one by one", () => {
  const chance = new Chance(1);
  const c = etcdEngine(current);
  const anyKey = (): Buffer => bytes(`k${10 + chance.below(30)}`);
  const lease = BigInt(c.run("LEASE", "GRANT", 100_000));
  const results = new Set<string>();
  for (let round = 0; round < 40; round++) {
    const put = {
      key: anyKey(),
      value: bytes("ab".slice(chance.below(3))),
      lease: chance.below(3) ? 0n : lease,
    };
    c.run("ETCD", "PUT", encoded("PutRequest", put));
    const compare = times(128, () => {
      const target = chance.below(5);
      const number = BigInt(chance.below(target === 0 ? 4 : round + 4));
      const operand = target === 3 ? { value: bytes("ab".slice(chance.below(3))) } : { version: number };
      const range_end = chance.below(10) ? anyKey() : Buffer.alloc(1);
      const wanted = target === 4 ? { lease: chance.below(2) ? 0n : lease } : operand;
      return { key: anyKey(), range_end, target, result: chance.below(4), ...wanted };
    });
    const message = encoded("TxnRequest", { compare });
    const request = readTransaction(new ProtobufReader().open(message, 0, message.length));
    const reader = new RangeReader(c.engine, 0, uncounted, sliceBudget(0));
    const together = withoutPauses(evaluateRanges(reader, request));
    for (const each of request.compares) {
      assert.equal(together.get(each), withoutPauses(holdsForRange(reader, each)), JSON.stringify(each));
      results.add(`${each.target} ${each.result} ${together.get(each)}`);
    }
  }
  assert.equal(results.size, 5 * 4 * 2);
});

const expensiveRanges: Readonly<Record<string, (i: number) => Draft<"RangeRequest">>> = {
  sorted: (i) => ({
    ...allKeys,
    limit: 1n,
    sort_target: 4,
    sort_order: 2,
    max_mod_revision: BigInt(100 + i),
  }),
  filtered: (i) => ({ ...allKeys, min_create_revision: BigInt(100 + i) }),
  earlier: (i) => ({ ...allKeys, revision: 1n, limit: BigInt(1 + i), count_only: true }),
};

for (const [name, range] of Object.entries(expensiveRanges))
  test(`thousands of ${name} ranges are skipped when an old log entry is replayed`, () => {
    const c = filled(old, 2_000);
    const success = nested(100, 100, (i) => (i % 50 ? { request_range: range(i) } : putOp(`done/${i}`)));
    withLookups(c, 20_000, () => replay(c, { success }));
    assert.equal(c.run("DBSIZE"), "2200");
  });

test("an old log entry whose reply was too long stays without effect when it is replayed", () => {
  const c = filled(old, 10, "v".repeat(1_000_000));
  const ranges = (count: number): Op[] =>
    times(count, (i) => ({ request_range: { ...allKeys, limit: BigInt(100 + i) } }));
  replay(c, { success: [putOp("undone"), ...ranges(14)] });
  // The upper bound on their size exceeds the limit, but their actual replies fit.
  const keysOnly = times(20, (i) => ({
    request_range: { ...allKeys, keys_only: true, limit: BigInt(100 + i) },
  }));
  replay(c, { success: [putOp("done"), ...keysOnly] });
  assert.equal(c.run("EXISTS", "undone"), "0");
  assert.equal(c.run("EXISTS", "done"), "1");
});

test("a transaction that exceeds the work limit is rolled back", () => {
  // Sorting long values reaches the limit in little time.
  const c = filled(current, 200, "v".repeat(5_000));
  const ranges = nested(60, 60, (i) => ({ request_range: expensiveRanges.sorted!(i) }));
  const request = { success: [putOp("undone"), ...ranges] };
  c.run("KVORUM", "SCRIPTTIME", 1_000);
  assert.throws(() => etcdTxn(c, request), /ETCD 8 .* too much data/);
  assert.equal(c.run("EXISTS", "undone"), "0");
});

test("a repeated range is read once, and again after a write", () => {
  // A request that needs several slices repeats its first one, and those lookups would be counted too.
  using _ = lowerLimits({ etcdElementsPerSlice: 1_000_000 });
  const c = filled(current, 2_000);
  const first: Op = { request_range: { ...allKeys, limit: 1n, sort_target: 3, sort_order: 2 } };
  withLookups(c, 5_000, () => {
    const { responses } = etcdTxn(c, { success: [...times(100, () => first), putOp("app/new"), first] });
    const keys = [0, 99, 101].map((i) => String(responses[i]!.response_range!.kvs[0]!.key));
    assert.deepEqual(keys, ["app/0", "app/0", "app/new"]);
  });
});

test("many puts and deletes are checked for duplicates, and overlapping deletes count each key once", () => {
  const c = filled(current, 2_000);
  const deleteOp = (i: number): Op => ({
    request_delete_range: { key: bytes(`d${i}`), range_end: bytes(`d${i}5`) },
  });
  const success = [...nested(30, 60, deleteOp), ...nested(30, 60, (i) => putOp(`p${i}`))];
  assert.throws(() => etcdTxn(etcdEngine(old), { success }), /too many operations/);
  assert.throws(() => etcdTxn(c, { success: [...success, putOp("d17994")] }), /duplicate key/);
  etcdTxn(c, { success: [...success, putOp("d9995")] });
  etcdTxn(c, { success: times(128, () => ({ request_delete_range: allKeys })) });
  assert.equal(c.run("DBSIZE"), "1801");
});

test("an old log entry with very many nested deletes does not overflow the stack", () => {
  const c = etcdEngine(old);
  const deletes = nested(128, 128, () => ({ request_delete_range: { key: bytes("k") } }));
  const failure = [{ request_txn: { success: times(10, () => ({ request_txn: { success: deletes } })) } }];
  etcdTxn(c, { success: [putOp("done")], failure });
  assert.equal(c.run("EXISTS", "done"), "1");
});

test("a key that is too long for a record is refused, and corrupts nothing in an old log entry", () => {
  const key = "k".repeat(limits.keyBytesMax + 1);
  const c = etcdEngine(current);
  assert.match(etcdPut(c, key), /ETCD 3 .*key is too long/);
  assert.throws(() => etcdTxn(c, { success: [putOp(key)] }), /key is too long/);
  etcdPut(c, key.slice(1));
  assert.equal(c.run("DBSIZE"), "1");

  const before = etcdEngine(old);
  assert.ok(before.changes("ETCD", "PUT", encoded("PutRequest", { key: bytes(key) })));
  assert.equal(before.run("DBSIZE"), "0");
});
