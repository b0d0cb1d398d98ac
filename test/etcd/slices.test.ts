import assert from "node:assert/strict";
import { test } from "node:test";
import { Engine } from "../../src/engine/engine.ts";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { ChangeReader } from "../../src/engine/state/history/change-reader.ts";
import { engineVersionMax, introducedIn } from "../../src/engine/version.ts";
import { decode } from "../../src/etcd/messages/codec.ts";
import type { Draft, Message } from "../../src/etcd/messages/schema.ts";
import { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import { argumentsOf, commandOf, EngineClient } from "../support/engine/harness.ts";
import { startSnapshot } from "../support/engine/snapshot-chunks.ts";
import { encoded, etcdEngine, etcdTxn } from "../support/etcd/engine-calls.ts";
import { lowerLimits } from "../support/with-limits.ts";

const count = 300;
const prefix = { key: Buffer.from("k/"), range_end: Buffer.from("k0") };
/** Limits under which `count` keys need many slices and their response has many parts. */
const small = { etcdElementsPerSlice: 30, etcdPartOfResponseBytes: 200, elementsAtOnce: 50 };
const keyOf = (index: number): string => `k/${String(index).padStart(3, "0")}`;

function filled(c: EngineClient = etcdEngine(engineVersionMax)): EngineClient {
  for (let i = 0; i < count; i++) c.run("SET", keyOf((i * 7) % count), `value ${i % 40}`);
  return c;
}

/** Executes a request, and calls `between` after each slice but the last. Returns the RESP reply. */
function execute(
  { engine }: EngineClient,
  name: string,
  request: Buffer,
  between: () => void = () => {},
): Buffer {
  const words = ["ETCD", name, request];
  const out = new ReplyWriter();
  const slice = engine.executor.execute(commandOf(words), argumentsOf(words), 0, out);
  while (slice !== undefined && !slice()) between();
  return out.cut(0);
}

function rangeIn(reply: Buffer): Message<"RangeResponse"> {
  return decode("RangeResponse", reply, reply.indexOf("\n") + 7, reply.length - 2);
}

const ranges: readonly Draft<"RangeRequest">[] = [
  {},
  { limit: 200n },
  { sort_order: 2 },
  { sort_target: 3, sort_order: 2, limit: 250n },
  { sort_target: 4, sort_order: 1, keys_only: true },
  { min_mod_revision: 100n },
  { revision: 200n },
  { revision: 200n, sort_order: 2 },
];

test("a range in slices returns the keys as of its start, whatever is written meanwhile", () => {
  for (const options of ranges) {
    const c = filled();
    const request = encoded("RangeRequest", { ...prefix, ...options });
    const whole = execute(c, "RANGE", request, () => assert.fail("it needs only one slice"));
    using _ = lowerLimits(small);
    assert.deepEqual(execute(c, "RANGE", request), whole);
    // A descending range of the current revision starts again instead, which the next test covers.
    if (options.sort_order === 2 && Object.keys(options).length === 1) continue;
    let writes = 0;
    const sliced = execute(c, "RANGE", request, () => {
      c.run("DEL", keyOf(count - ++writes));
      c.run("MSET", keyOf(150 + writes), "changed", `${keyOf(200)}/${writes}`, "new");
    });
    assert.ok(writes > 5);
    assert.deepEqual(sliced, whole);
  }
});

test("small, large and chunked values are sorted together, as of the start of the range", () => {
  const c = etcdEngine(engineVersionMax);
  const values = [5, 1_024, 1_025, 5_000, 200_000].flatMap((n) =>
    ["", "a", "z"].map((end) => "m".repeat(n) + end),
  );
  const stored = values.map((_, i) => values[(i * 7) % values.length]!);
  for (const [i, value] of stored.entries()) c.run("SET", keyOf(i), value);
  c.run("SETRANGE", keyOf(stored.length), "1500000", "sparse");
  const request = encoded("RangeRequest", { ...prefix, sort_target: 4, sort_order: 1, keys_only: true });
  using _ = lowerLimits(small);
  let writes = 0;
  const reply = execute(c, "RANGE", request, () => c.run("SET", keyOf(writes++ % stored.length), "changed"));
  assert.ok(writes > stored.length);
  assert.deepEqual(
    rangeIn(reply).kvs.map(({ key }) => String(key)),
    [stored.length, ...values.toSorted().map((value) => stored.indexOf(value))].map(keyOf),
  );
});

test("a range that cannot use the history starts again until it sees a single revision", () => {
  using _ = lowerLimits(small);
  const withoutHistory = new EngineClient(new Engine([1, 2]));
  withoutHistory.engine.raiseVersion(engineVersionMax);
  for (const [c, sort_order] of [
    [filled(withoutHistory), 0],
    [filled(), 2],
  ] as const) {
    let writes = 0;
    const reply = execute(c, "RANGE", encoded("RangeRequest", { ...prefix, sort_order }), () => {
      c.run("MSET", keyOf(0), ++writes, keyOf(count - 1), writes);
    });
    const { kvs } = rangeIn(reply);
    assert.equal(kvs.length, count);
    assert.deepEqual([kvs[0]!.value, kvs.at(-1)!.value].map(Number), [writes, writes]);
  }
});

test("writes to another database do not restart a descending range", () => {
  using _ = lowerLimits(small);
  const c = filled();
  const request = encoded("RangeRequest", { ...prefix, sort_order: 2 });
  const slicesWith = (write: () => void): number => {
    let slices = 0;
    const reply = execute(c, "RANGE", request, () => {
      slices++;
      write();
    });
    assert.equal(rangeIn(reply).kvs.length, count);
    return slices;
  };
  c.db = 1;
  slicesWith(() => {});
  assert.equal(
    slicesWith(() => c.run("INCR", "visits")),
    slicesWith(() => {}),
  );
});

test("a range fails if its revision is compacted or the data is replaced between its slices", () => {
  using _ = lowerLimits(small);
  const c = filled();
  const request = encoded("RangeRequest", { ...prefix, revision: 200n });
  const compact = (): unknown => c.run("ETCD", "COMPACT", encoded("CompactionRequest", { revision: 250n }));
  assert.match(String(execute(c, "RANGE", request, compact)), /^-ETCD 11 .*compacted/);
  assert.match(
    String(execute(c, "RANGE", encoded("RangeRequest", prefix), () => c.engine.reset())),
    /^-ETCD 14 /,
  );
});

test("only a range with a limit ends early when the response is full", () => {
  using _ = lowerLimits({ ...small, etcdResponseBytesMax: 3_000 });
  const c = filled();
  assert.match(String(execute(c, "RANGE", encoded("RangeRequest", prefix))), /^-ETCD 8 .* larger than/);
  const page = rangeIn(execute(c, "RANGE", encoded("RangeRequest", { ...prefix, limit: 10_000n })));
  assert.ok(page.more && page.kvs.length > 50 && page.kvs.length < count);
  assert.equal(page.count, BigInt(count));
});

const mixed: Draft<"TxnRequest"> = {
  compare: [{ ...prefix, target: 0, result: 0, version: 1n }],
  success: [
    { request_range: prefix },
    { request_put: { key: Buffer.from("done") } },
    { request_txn: { success: [{ request_delete_range: { ...prefix, prev_kv: true } }] } },
    { request_range: { key: Buffer.from("a"), range_end: Buffer.from("z") } },
  ],
};

test("a transaction with a large delete has the same effect and response as a small one", () => {
  const [one, sliced] = [filled(), filled()];
  const expected = etcdTxn(one, mixed);
  assert.equal(one.turns, 1);
  using _ = lowerLimits(small);
  assert.deepEqual(etcdTxn(sliced, mixed), expected);
  assert.ok(sliced.turns > 50);
  assert.equal(stateHash(sliced.engine), stateHash(one.engine));
});

test("a transaction that writes reads a large range in slices, with the same effect and response", () => {
  const put = (key: Buffer) => ({ request_put: { key } });
  const sorted = { ...prefix, sort_target: 3, sort_order: 2, limit: 3n };
  const inRange = Buffer.concat([prefix.key, Buffer.from("new")]);
  for (const request_range of [prefix, sorted]) {
    const request = { success: [put(inRange), { request_range }, put(Buffer.from("done"))] };
    const [one, sliced] = [filled(), filled()];
    const expected = etcdTxn(one, request);
    assert.equal(one.turns, 1);
    using _ = lowerLimits(small);
    assert.deepEqual(etcdTxn(sliced, request), expected);
    assert.ok(sliced.turns > 10);
    assert.equal(stateHash(sliced.engine), stateHash(one.engine));
  }
});

test("a transaction that writes changes nothing if the values of its large range exceed the work limit", () => {
  using _ = lowerLimits({ ...small, etcdWorkMin: 0 });
  const c = etcdEngine(engineVersionMax);
  for (let i = 0; i < count; i++) c.run("SET", keyOf(i), "v".repeat(i < 100 ? 1 : 100_000));
  c.engine.scriptTime.setLimit(5);
  const request = { success: [{ request_put: { key: Buffer.from("done") } }, { request_range: prefix }] };
  assert.throws(() => etcdTxn(c, request), /was not applied/);
  assert.equal(c.reply("EXISTS", "done"), 0);
});

test("a large delete has one revision, and a snapshot in progress does not see it", () => {
  using _ = lowerLimits(small);
  const c = filled();
  const { revision } = c.engine;
  const advance = startSnapshot(c.engine, (copy) => assert.equal(copy.engine.keyspaces[0]!.records, count));
  let isSaving = true;
  execute(c, "DELETERANGE", encoded("DeleteRangeRequest", prefix), () => {
    assert.equal(c.engine.revision, revision);
    isSaving &&= advance(3);
  });
  while (isSaving) isSaving = advance(100);
  const { changes } = new ChangeReader(c.engine).read(0, revision + 1, count, () => true);
  assert.equal(changes.filter((change) => change.revision === revision + 1).length, count);
  assert.equal(c.run("DBSIZE"), "0");
});

test("a large write whose response is too large changes nothing", () => {
  using _ = lowerLimits({ ...small, etcdResponseBytesMax: 3_000 });
  const c = filled();
  const hash = stateHash(c.engine);
  const deleteAll = { ...prefix, prev_kv: true };
  const put = { request_put: { key: Buffer.from("done") } };
  for (const last of [{ request_range: prefix }, { request_delete_range: deleteAll }])
    assert.throws(() => etcdTxn(c, { success: [put, last] }), /response is larger than/);
  assert.match(c.run("ETCD", "DELETERANGE", encoded("DeleteRangeRequest", deleteAll)), /is larger than/);
  assert.equal(stateHash(c.engine), hash);
});

test("a transaction with few but large values runs in slices", () => {
  using _ = lowerLimits({ ...small, etcdChangedBytesAtOnce: 100_000 });
  const keys = Array.from({ length: 20 }, (_, i) => ({ key: Buffer.from(keyOf(i)) }));
  const put = { request_put: { key: Buffer.from("done") } };
  for (const success of [
    [put, { request_range: prefix }],
    [put, ...keys.map((request_range) => ({ request_range }))],
    keys.map((request_put) => ({ request_put })),
    keys.map((request_delete_range) => ({ request_delete_range })),
  ]) {
    const c = etcdEngine(engineVersionMax);
    for (const { key } of keys) c.run("SET", key, "v".repeat(50_000));
    etcdTxn(c, { success });
    assert.ok(c.turns >= keys.length, `${c.turns} turns`);
  }
});

test("the first transaction with a range builds the ordered index in slices", () => {
  using _ = lowerLimits({ keysOrderedPerSlice: 10 });
  const first = { ...prefix, limit: 1n };
  for (const request of [
    { success: [{ request_range: first }] },
    { success: [{ request_delete_range: { ...prefix, range_end: Buffer.from("k/001") } }] },
    { compare: [{ ...prefix, target: 0, result: 0, version: 7n }] },
  ]) {
    const c = filled();
    c.engine.keyspaces[0]!.order = undefined;
    etcdTxn(c, request);
    assert.ok(c.turns > 10, `${c.turns} turns`);
  }
});

test("revoking a lease deletes all its keys in one revision, but old log entries do it in batches", () => {
  using _ = lowerLimits({ keysPerSlice: 1_100 });
  for (const [version, left] of [
    [engineVersionMax, "0"],
    [introducedIn.applications, "400"],
  ] as const) {
    const c = etcdEngine(version);
    const lease = c.run("LEASE", "GRANT", 100_000);
    for (let i = 0; i < 1_500; i++) c.run("LEASE", "SET", lease, keyOf(i), "v");
    const request = encoded("LeaseTimeToLiveRequest", { ID: BigInt(lease), keys: true });
    const { keys } = decode(
      "LeaseTimeToLiveResponse",
      c.reply("ETCD", "LEASETIMETOLIVE", request) as Buffer,
      6,
    );
    assert.deepEqual([keys.length, new Set(keys.map(String)).size], [1_500, 1_500]);
    const { revision } = c.engine;
    c.run("ETCD", "LEASEREVOKE", encoded("LeaseRevokeRequest", { ID: BigInt(lease) }));
    assert.equal(String(c.engine.keyspaces[0]!.records), left);
    assert.equal(c.engine.revision, revision + 1);
  }
});

test("an old log entry that deletes more than 100,000 keys stays without effect", () => {
  const c = etcdEngine(introducedIn.applications);
  c.run("MSET", ...Array.from({ length: 1_000 }, (_, i) => [keyOf(i), "v"]).flat());
  const success = Array.from({ length: 101 }, () => ({ request_delete_range: prefix }));
  assert.throws(() => etcdTxn(c, { success }), /delete it in parts/);
  assert.equal(c.run("DBSIZE"), "1000");
});

test("expired keys that await removal count toward the work of a slice", () => {
  using _ = lowerLimits({ ...small, expiredPerTick: 20 });
  const c = etcdEngine(engineVersionMax);
  for (let i = 0; i < 2_000; i++) c.run("SET", `k/${i}`, "v", "PX", 10);
  c.run("MSET", "k/1000+", "v", "k/z", "v");
  c.now += 20;
  for (const [request_range, keys] of [
    [prefix, 2],
    [{ ...prefix, sort_order: 2 }, 2],
    [{ ...prefix, count_only: true }, 0],
  ] as const) {
    const answer = etcdTxn(c, { success: [{ request_range }] }).responses[0]!.response_range!;
    assert.deepEqual([answer.count, answer.kvs.length], [2n, keys]);
    assert.ok(c.turns > 100, `${c.turns} turns`);
  }
  assert.ok(etcdTxn(c, { compare: [{ ...prefix, target: 0, result: 0, version: 1n }] }).succeeded);
  assert.ok(c.turns > 100, `${c.turns} turns`);
  const slices = { finding: 0, deleting: 0 };
  const reply = execute(c, "DELETERANGE", encoded("DeleteRangeRequest", prefix), () => {
    slices[c.engine.partlyWritten === 0 ? "finding" : "deleting"]++;
  });
  assert.equal(decode("DeleteRangeResponse", reply, reply.indexOf("\n") + 7, reply.length - 2).deleted, 2n);
  assert.ok(slices.finding > 100 && slices.deleting > 5, JSON.stringify(slices));
  assert.equal(c.run("EXISTS", "k/1000+", "k/z"), "0");
});

test("keys that did not exist at the revision of a range count toward the work of a slice", () => {
  using _ = lowerLimits(small);
  const c = etcdEngine(engineVersionMax);
  c.run("SET", "k/z", "v");
  const revision = BigInt(c.engine.revision);
  filled(c);
  for (let i = 0; i < count; i += 2) c.run("DEL", keyOf(i));
  let slices = 0;
  const { kvs } = rangeIn(
    execute(c, "RANGE", encoded("RangeRequest", { ...prefix, revision }), () => slices++),
  );
  assert.deepEqual(
    kvs.map(({ key }) => String(key)),
    ["k/z"],
  );
  assert.ok(slices > 15, `${slices} slices`);
});

/** Returns a store and a transaction that counts its keys as of the revision before `rounds` rounds of changes. */
function changedSince(rounds: number): [EngineClient, Draft<"TxnRequest">] {
  const c = filled();
  const request_range = { ...prefix, revision: BigInt(c.engine.revision), count_only: true };
  for (let i = 0; i < rounds * count; i++) {
    if (i % 3 === 0) c.run("DEL", keyOf(i % count));
    else c.run("SET", keyOf(i % (count + 50)), "new");
  }
  return [c, { success: [{ request_range }] }];
}

for (const [source, rounds] of [
  ["the later changes", 5],
  ["the keys", 20],
] as const) {
  test(`a transaction counts a range at a past revision in slices, from ${source}`, () => {
    const [c, request] = changedSince(rounds);
    const expected = etcdTxn(c, request);
    assert.deepEqual([expected.responses[0]!.response_range!.count, c.turns], [BigInt(count), 1]);
    using _ = lowerLimits({ etcdElementsPerSlice: 10 });
    assert.deepEqual(etcdTxn(c, request), expected);
    assert.ok(c.turns > 10, `${c.turns} turns`);
  });
}
