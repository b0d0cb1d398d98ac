import assert from "node:assert/strict";
import { test } from "node:test";
import { WaitingClients } from "../../../test/support/engine/waiting-clients.ts";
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
  const inFlight: (() => void)[] = [];
  const giveBacks = new GiveBacks(engine, (words, _, done) =>
    inFlight.push(() => done(clients.engine.replies(...words)[0]!)),
  );
  const out = new ReplyWriter();
  let deadlines: ReadonlyMap<string, number>;
  engine.waiters.callers = Object.assign(clients, {
    outOf: (waiter: Waiter) => {
      deadlines = giveBacks.deadlinesOf(waiter);
      return out;
    },
    answered: (waiter: Waiter) => giveBacks.add(waiter, out.cut(0), deadlines),
  });
  const commit = (): boolean => inFlight.splice(0).map((apply) => apply()).length > 0;
  const finish = (): void => {
    for (let commits = 0; commit(); commits++) assert.ok(commits < 5);
  };
  return { engine, run, commit, finish };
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
