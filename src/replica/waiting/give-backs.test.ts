import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../sim/prng.ts";
import { WaitingClients } from "../../../test/support/engine/waiting-clients.ts";
import { firstSeed } from "../../../test/support/seed.ts";
import { testSize } from "../../../test/support/test-size.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { limits } from "../../base/limits.ts";
import type { Waiter } from "../../engine/state/waiters/waiter.ts";
import { engineVersionMax, introducedIn } from "../../engine/version.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { GiveBacks } from "./give-backs.ts";

/** A leader whose blocked clients have all disconnected. Its writes stay in flight until `commit`. */
function start(waits: readonly string[], version: number = engineVersionMax) {
  const clients = new WaitingClients();
  const { engine } = clients.engine;
  engine.raiseVersion(version);
  engine.waiters.presence.beginEntry(1);
  const run = (line: string) => clients.engine.run(...line.split(" "));
  for (const wait of waits) clients.call(wait, `SEEN 0 1 ${wait}`.split(" "));
  const inDatabase = <Result>(db: number, action: () => Result): Result => {
    clients.engine.db = db;
    const result = action();
    clients.engine.db = 0;
    return result;
  };
  const inFlight: (() => void)[] = [];
  const giveBacks = new GiveBacks(engine, (words, db, done) =>
    inFlight.push(() => done(inDatabase(db, () => clients.engine.replies(...words)[0]!))),
  );
  const out = new ReplyWriter();
  let targets: ReturnType<GiveBacks["targetsOf"]>;
  engine.waiters.callers = Object.assign(clients, {
    outOf: (waiter: Waiter) => {
      targets = giveBacks.targetsOf(waiter);
      return out;
    },
    answered: (waiter: Waiter) => giveBacks.add(waiter, out.cut(0), targets),
  });
  const commit = (): boolean => inFlight.splice(0).map((apply) => apply()).length > 0;
  const finish = (): void => {
    for (let commits = 0; commit(); commits++) assert.ok(commits < 5);
  };
  return { engine, clients, run, inDatabase, commit, finish };
}

const aborted = "EVAL redis.call('del','q')redis.call('expire','q',1)while\ttrue\tdo\tend 0";

for (const commits of [0, 1])
  test(`a write that precedes KVORUM ${commits === 0 ? "TRACK" : "RETURN"} applies to the elements`, () => {
    for (const [line, elements, ttl] of [
      ["EXISTS q", '["a", "b"]', "50"],
      ["EXPIRE q 9", '["a", "b"]', "9"],
      ["EXPIRE q 9 NX", '["a", "b"]', "50"],
      ["PERSIST q", '["a", "b"]', "-1"],
      ["RPUSH q c", '["a", "b", "c"]', "50"],
      [aborted, '["a", "b"]', "50"],
      ["UNLINK q", "[]", "-2"],
      ["PEXPIRE q 0", "[]", "-2"],
      ["FLUSHALL", "[]", "-2"],
      ["SORT missing STORE q", "[]", "-2"],
    ] as const) {
      const { run, commit, finish } = start(["BLPOP q 0", "BLPOP other q 0"]);
      run("KVORUM SCRIPTTIME 1");
      run("EVAL redis.call('rpush','q','a','b')redis.call('expire','q',50) 0");
      if (commits > 0) commit();
      run(line);
      finish();
      assert.deepEqual([run("LRANGE q 0 -1"), run("TTL q")], [elements, ttl], line);
    }
  });

const kindsOfQueue = [
  {
    wait: "BLMPOP 0 1 q LEFT COUNT 2",
    fill: "RPUSH q a b c d e",
    read: "LRANGE K 0 -1",
    changes: ["LREM K 0 a", "LREM K 1 b", "LREM K -2 d", "LREM K 0 e", "LTRIM K 1 0", "LTRIM K 0 99"],
  },
  {
    wait: "BZMPOP 0 1 q MIN COUNT 2",
    fill: "ZADD q 1 a 2 b 3 c 4 d 5 e",
    read: "ZRANGE K 0 -1 WITHSCORES",
    changes: [
      "ZREM K a",
      "ZREM K c e",
      "ZREM K d b",
      "ZREMRANGEBYRANK K 0 -1",
      "ZREMRANGEBYSCORE K -inf +inf",
    ],
  },
];
const keyChanges = [
  "RENAME q r",
  "RENAME r q",
  "MOVE K 1",
  "SWAPDB 0 1",
  "EXPIRE K 50",
  "PERSIST K",
  "DEL K",
];

test("after the elements are put back, the data is as if no worker had been connected", () => {
  for (let seed = firstSeed; seed < firstSeed + testSize(120, 5_000); seed++) {
    const random = new Prng(seed);
    const { wait, fill, read, changes } = random.pick(kindsOfQueue);
    const heldCount = random.below(3);
    const [store, untouched] = [start(Array(2 - heldCount).fill(wait)), start([])];
    const held = ["h0", "h1"].slice(0, heldCount);
    for (const name of held) store.clients.call(name, wait.split(" "));
    const ids = held.map((name) => store.clients.idOf(name));
    const history = [fill];
    for (const { run } of [store, untouched]) run(fill);
    for (let step = 0; step < 7; step++) {
      if (random.chance(0.2)) store.commit();
      if (random.chance(0.1) && ids.length > 0) store.run(`KVORUM UNBLOCK GONE ${ids.splice(0).join(" ")}`);
      const line = random
        .pick(random.pick([changes, keyChanges]))
        .replace(/\bK\b/, random.pick(["q", "q", "r"]));
      // A key whose elements are all absent cannot be renamed or moved.
      const isRefused = /^(-ERR|0$)/.test(store.run(line)) && /^(RENAME|MOVE)/.test(line);
      if (isRefused) continue;
      untouched.run(line);
      history.push(line);
    }
    if (ids.length > 0) store.run(`KVORUM UNBLOCK GONE ${ids.join(" ")}`);
    store.finish();
    const [found, expected] = [store, untouched].map(({ run, inDatabase }) =>
      [0, 1].flatMap((db) =>
        ["q", "r"].map((key) => inDatabase(db, () => `${run(read.replace("K", key))} ${run(`TTL ${key}`)}`)),
      ),
    );
    assert.deepEqual(found, expected, `seed ${seed}: ${history.join(", ")}`);
    assert.equal(store.engine.returns.isTracking, false);
  }
});

for (const commits of [0, 1])
  test(`LREM drops no more equal elements than its count, ${commits} commits after their pop`, () => {
    const { run, commit, finish } = start(Array(3).fill("BLPOP q 0"));
    run("RPUSH q a a a");
    if (commits > 0) commit();
    run("LREM q 1 a");
    finish();
    assert.equal(run("LRANGE q 0 -1"), '["a", "a"]');
  });

test("a producer that keeps changing the TTL does not delay the elements", () => {
  const { run, commit } = start(["BLPOP q 0"]);
  run("RPUSH q a");
  for (const ttl of [10, 20, 30]) {
    run(`EXPIRE q ${ttl}`);
    commit();
  }
  assert.deepEqual([run("LRANGE q 0 -1"), run("TTL q")], ['["a"]', "30"]);
});

test("only the elements that were popped after a deletion return", () => {
  const { run, finish } = start(["BLPOP q 0", "BLPOP other q 0"]);
  for (const line of ["RPUSH q a", "DEL q", "RPUSH q b"]) run(line);
  finish();
  assert.equal(run("LRANGE q 0 -1"), '["b"]');
});

test("elements return after an outage in which the ticket has expired, and leave no record", () => {
  const { engine, run, commit, finish } = start(["BLPOP q 0"]);
  const wait = () => engine.advance(engine.now + 2 * limits.returnRecordMs, 10);
  run("RPUSH q a");
  commit();
  wait();
  finish();
  wait();
  assert.deepEqual(
    [run("LRANGE q 0 -1"), engine.tables.count, engine.returns.isTracking],
    ['["a"]', 0, false],
  );
});

const numbers = Array.from({ length: 210 }, (_, i) => i);

for (const version of [introducedIn.heldReplies, engineVersionMax])
  for (const [fill, pop, list] of [
    [`RPUSH k ${numbers.join(" ")}`, "BLMPOP 0 1 k LEFT", "LRANGE k 0 -1"],
    [`RPUSH k ${numbers.join(" ")}`, "BLMPOP 0 1 k RIGHT", "LRANGE k 0 -1"],
    [`ZADD k ${numbers.flatMap((i) => [i, i]).join(" ")}`, "BZMPOP 0 1 k MAX", "ZRANGE k 0 -1 WITHSCORES"],
  ] as const)
    test(`the elements of a large ${pop} return in order at version ${version}`, () => {
      using _limits = lowerLimits({ elementsAtOnce: 100 });
      const [{ run, finish }, untouched] = [
        start([`${pop} COUNT ${numbers.length - 5}`], version),
        start([]),
      ];
      for (const each of [run, untouched.run]) each(fill);
      assert.notEqual(run(list), untouched.run(list));
      finish();
      assert.equal(run(list), untouched.run(list));
    });
