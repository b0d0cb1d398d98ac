import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../sim/prng.ts";
import { loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { WaitingClients } from "../../../../test/support/engine/waiting-clients.ts";
import { firstSeed } from "../../../../test/support/seed.ts";
import { testSize } from "../../../../test/support/test-size.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { limits } from "../../../base/limits.ts";
import { stateHash } from "../../snapshot/state-hash.ts";
import { Span } from "../../storage/trees/item.ts";
import { engineVersionMax, introducedIn } from "../../version.ts";
import { tables } from "../tables/tables.ts";
import { placeOf } from "./place.ts";
import { elementId } from "./returned-elements.ts";

function start(version: number = engineVersionMax) {
  const clients = new WaitingClients();
  const { engine } = clients.engine;
  engine.raiseVersion(version);
  engine.waiters.presence.beginEntry(1);
  const run = (line: string) => clients.engine.run(...line.split(" "));
  /** Blocks a client whose reply will be held, and returns the function that disconnects it. */
  const block = (line: string): (() => void) => {
    const name = String(engine.revision);
    assert.equal(clients.call(name, line.split(" ")), "waits");
    const id = clients.idOf(name);
    return () => void run(`KVORUM UNBLOCK GONE ${id}`);
  };
  return { engine, run, block };
}

for (const [lines, left] of [
  [["LTRIM q 1 -1"], '["a"]'],
  [["LTRIM q -1 0"], '["a", "b"]'],
  [["RPUSH q a", "LREM q 1 a"], '["a", "b"]'],
  [["SET q text", "GETDEL q"], "[]"],
  [["RENAME other q"], '["o"]'],
  [["LPOP q", "RENAME other q"], '["o"]'],
  [["LPOP q", "COPY other q REPLACE"], '["o"]'],
  [["LPOP q", "COPY other q"], '["a", "o"]'],
  [["LPOP q", "RENAMENX other q"], '["a", "o"]'],
  [["LPOP q", "SORT other ALPHA STORE q"], '["o"]'],
  [["LPOP q", "ZUNIONSTORE q 1 missing"], "[]"],
  [["LPOP q", "EVAL redis.call('restore','q',0,redis.call('dump','other')) 0"], '["o"]'],
  [["LPOP q", "SWAPDB 0 0", "COPY q r"], '["a"]'],
  [["RENAME q r"], '["a"]'],
  [["MOVE q 1"], '["a"]'],
  [["RENAME q r", "RENAME r s", "RPUSH q c"], '["a", "c"]'],
  [["RENAME q r", "RENAME r q"], '["a", "b"]'],
  [["RENAME q r", "RENAME other q", "DEL r"], '["o"]'],
  [["RENAME q r", "DEL r", "RENAME other q"], '["o"]'],
  [["RENAME q r", "RENAMENX other q", "DEL r"], '["a", "o"]'],
  [["RENAME q r", "LTRIM q 1 0", "DEL r"], "[]"],
  [["RENAME q r", "SET q text", "GETDEL q", "DEL r"], "[]"],
  [["SET q text", "RENAME q r", "DEL r"], "[]"],
  [["RENAME q r", "RENAME r q", "RENAME q r", "DEL r"], '["a"]'],
  [["RENAME q r", "DEL r", "RPUSH q c", "RENAME q r", "DEL r"], '["a"]'],
  [["RENAME q r", "RPUSH q c", "RENAME q r", "DEL r"], '["a"]'],
  [["RENAME q r", "RPUSH q c", "MOVE q 1", "DEL r"], '["a"]'],
  [["RENAME q r", "FLUSHDB"], "[]"],
  [["RENAME q r", "SWAPDB 0 1", "FLUSHALL"], "[]"],
  [["SWAPDB 0 1", "EVAL redis.call('select',1)redis.call('flushdb') 0"], "[]"],
  [["RENAME q r", "SWAPDB 0 1", "EVAL redis.call('select',1)redis.call('del','r') 0"], "[]"],
  [["RENAME q r", "SWAPDB 0 1", "EVAL redis.call('select',1)redis.call('del','r') 0", "SWAPDB 0 1"], '["a"]'],
  [["RENAME q r", "RPUSH q c", "RENAME q s", "DEL r s"], '["a"]'],
  [["RENAME q r", "LREM r 0 a", "DEL r"], "[]"],
  [["RENAME q r", "DEL r q"], "[]"],
  [["RENAME q r", "DEL q r"], "[]"],
  [["MOVE q 1", "FLUSHALL"], "[]"],
  [["LTRIM q 0 -1"], '["a", "b"]'],
  [["LTRIM q 5 5"], '["a"]'],
  [["LTRIM q 0 -5"], '["a"]'],
  [["LTRIM q -1 -2"], "[]"],
  [["LTRIM other 1 0", "LREM other 0 a", "DEL other", "RENAME q q"], '["a", "b"]'],
  [["RPUSH q a", "LREM q 2 a"], '["b"]'],
  [["RPUSH q a", "LREM q -2 a"], '["b"]'],
  [["SWAPDB 1 2", "EVAL redis.call('select',1)redis.call('flushdb') 0"], '["a", "b"]'],
  [["SWAPDB 1 0", "SWAPDB 2 1", "SWAPDB 2 0"], '["a", "b"]'],
  [["KVORUM SCRIPTTIME 1", "EVAL redis.call('del','q')while(1)do\tend 0"], '["a", "b"]'],
] as const)
  test(`after ${lines.join(", ")}, putting an element back leaves ${left}`, () => {
    const { run, block } = start();
    const leave = block("BLPOP q 0");
    for (const line of ["RPUSH other o", "RPUSH q a b", ...lines]) assert.doesNotMatch(run(line), /ERR/);
    leave();
    assert.equal(run("LRANGE q 0 -1"), left);
  });

for (const [lines, left] of [
  [["PEXPIRE other 5", "RENAMENX other q"], '["a"]'],
  [["SET q text PX 5"], "[]"],
] as const)
  for (const order of ["before", "after"])
    test(`after ${lines.join(", ")}, removing the expired first name ${order} the renamed key leaves ${left}`, () => {
      const { engine, run, block } = start();
      const leave = block("BLPOP q 0");
      for (const line of ["RPUSH other o", "RPUSH q a b", "RENAME q r", ...lines]) run(line);
      engine.advance(engine.now + 10, order === "before" ? 10 : 0);
      run("DEL r");
      engine.advance(engine.now, 10);
      leave();
      assert.equal(run("LRANGE q 0 -1"), left);
    });

for (const [version, lines, first, renamed] of [
  [introducedIn.fallbackReturns, [], "[]", '["a", "b"]'],
  [introducedIn.firstNameReturns, [], '["a"]', '["b"]'],
  [introducedIn.firstNameReturns, ["DEL q"], "[]", '["a", "b"]'],
  [introducedIn.firstNameReturns, ["RENAME other q"], '["o"]', '["a", "b"]'],
  [introducedIn.firstNameReturns, ["SET q text"], "wrong", '["a", "b"]'],
  [introducedIn.firstNameReturns, ["ZADD q 1 a"], "wrong", '["a", "b"]'],
  [introducedIn.firstNameReturns, ["PERSIST r", "KVORUM ADVANCE 9000"], "[]", '["a", "b"]'],
] as const)
  test(`in engine version ${version}, a return after ${["RENAME q r", ...lines].join(", ")} leaves ${renamed} in r`, () => {
    const { run, block } = start(version);
    const leave = block("BLPOP q 0");
    for (const line of ["RPUSH other o", "RPUSH q a b", "EXPIRE q 5", "RENAME q r", ...lines]) run(line);
    leave();
    assert.deepEqual(
      [run("LRANGE q 0 -1").replace(/^-?WRONGTYPE.*/, "wrong"), run("LRANGE r 0 -1")],
      [first, renamed],
    );
  });

test("an element returns to a renamed queue's first name ahead of those that were popped later", () => {
  const { engine, run, block } = start();
  for (const line of ["RPUSH q a", "LPOP q"]) run(line);
  const [revision, ticket] = [engine.revision, run("KVORUM TRACK q 0")];
  const leave = block("BLPOP q 0");
  for (const line of ["RPUSH q b c", "RENAME q r", `KVORUM RETURN q ${ticket} LEFT ${revision}-0 a`])
    run(line);
  leave();
  assert.deepEqual([run("LRANGE q 0 -1"), run("LRANGE r 0 -1")], ['["a", "b"]', '["c"]']);
});

test("a moved element stays in the destination if it was removed from the source", () => {
  const { run, block } = start();
  const [first, second] = [block("BLMOVE q to LEFT LEFT 0"), block("BLMOVE q to LEFT LEFT 0")];
  for (const line of ["RPUSH q a b c", "LREM q 0 a", "RENAME q r"]) run(line);
  first();
  second();
  assert.deepEqual([run("LRANGE q 0 -1"), run("LRANGE to 0 -1")], ['["b"]', '["a"]']);
});

test("an element is dropped if the first name of its deleted key has another type", () => {
  const { run, block } = start();
  const leave = block("BLPOP q 0");
  const ticket = run("KVORUM TRACK q 0");
  for (const line of ["RPUSH q a b", "RENAME q r", "EXPIRE q 5", "SADD q member", "DEL r"]) run(line);
  leave();
  run(`KVORUM RETURN q ${ticket} LEFT 1-0 z`);
  assert.deepEqual([run("SMEMBERS q"), run("TTL q"), run("EXISTS r")], ['["member"]', "-1", "0"]);
});

test("the elements of several batches return in order, and a moved one leaves its destination", () => {
  const { run, block } = start();
  const leaves = [block("BLPOP q 0"), block("BLMOVE q to LEFT LEFT 0")];
  for (const line of ["RPUSH q a b c", "RENAME q r"]) run(line);
  leaves.push(block("BLPOP q 0"));
  for (const line of ["RPUSH q d e", "RENAME q s", "DEL s", "RPUSH q f", "DEL r"]) run(line);
  for (const leave of leaves) leave();
  assert.deepEqual([run("LRANGE q 0 -1"), run("EXISTS to")], ['["a", "b", "d", "f"]', "0"]);
});

for (const [before, after, left] of [
  ["EXPIRE r 5", "DEL r", '["a"]'],
  ["DEL q", "DEL r", "[]"],
  ["EXPIRE q 5", "DEL q r", "[]"],
] as const)
  test(`a snapshot between ${before} and ${after} contains the first name of r`, () => {
    const { engine, run, block } = start();
    block("BLPOP q 0");
    for (const line of ["RPUSH q a b", "RENAME q r", before]) run(line);
    const copy = new WaitingClients(loadedCopy(engine)).engine;
    for (const line of [after, "KVORUM UNBLOCK GONE 1"]) {
      assert.equal(copy.run(...line.split(" ")), run(line));
      assert.equal(stateHash(copy.engine), stateHash(engine));
    }
    assert.equal(copy.run("LRANGE", "q", 0, -1), left);
  });

test("a ticket is refused for an invalid fallback", () => {
  const { engine, run } = start();
  for (const fallback of ["\0q", "\0q soon", "\x10q 0", "\0q 0 0"])
    assert.match(run(`KVORUM TRACK r 0 ${fallback}`), /ERR syntax/);
  assert.equal(engine.returns.isTracking, false);
});

for (const [fallback, found] of [
  ["\x0fq 0", "1"],
  [" 0", "0"],
  ["\x0fq 1", "0"],
] as const)
  test(`with the fallback ${JSON.stringify(fallback)}, a return to a deleted key replies ${found}`, () => {
    const { engine, run } = start();
    const ticket = run(`KVORUM TRACK r 0 ${fallback}`);
    run("DEL r");
    assert.deepEqual([run(`KVORUM RETURN r ${ticket} LEFT 1-0 a`), run("DBSIZE")], [found, "0"]);
    assert.equal(engine.revisionOf(15, Buffer.from("q")) > 0, found === "1");
  });

test("a snapshot contains where a key has moved, and what was removed from it", () => {
  const { engine, run, block } = start();
  block("BZMPOP 0 1 q MIN COUNT 3");
  for (const line of ["ZADD q 1 a 2 \xff 3 c 4 d", "RENAME q r", "DEL q", "ZREM r \xff", "ZREM r a"])
    run(line);
  const copy = new WaitingClients(loadedCopy(engine)).engine;
  for (const line of ["RENAME r s", "KVORUM UNBLOCK GONE 1"])
    assert.equal(copy.run(...line.split(" ")), run(line));
  assert.deepEqual(
    [copy.run("ZRANGE", "s", 0, -1), stateHash(copy.engine)],
    ['["c", "d"]', stateHash(engine)],
  );
});

for (const [push, remove, left] of [
  ["RPUSH q a a a", "LREM q 2 a", '["a"]'],
  ["RPUSH q a b c d", "LREM q 1 b", '["a", "c", "d"]'],
] as const)
  for (const order of [
    [0, 1, 2],
    [2, 1, 0],
    [0, 2, 1],
  ])
    test(`after ${push} and ${remove}, workers that disconnect in the order ${order} leave ${left}`, () => {
      const { run, block } = start();
      const leaves = order.map(() => block("BLPOP q 0"));
      for (const line of [push, remove]) run(line);
      for (const worker of order) leaves[worker]!();
      assert.equal(run("LRANGE q 0 -1"), left);
    });

for (const [lines, left] of [
  [["ZREMRANGEBYSCORE q -inf 5"], '["a"]'],
  [["ZREMRANGEBYSCORE q -INFINITY inf"], "[]"],
  [["ZREMRANGEBYSCORE q (-inf +inf"], '["a"]'],
  [["ZREMRANGEBYRANK q 0 -10"], '["a", "b"]'],
  [["ZREMRANGEBYLEX q - +"], "[]"],
  [["ZREM q b c a"], "[]"],
  [["ZREM q b c"], '["a"]'],
  [["ZADD q 5 a"], '["b", "a"]'],
  [["ZADD q 5 a", "ZREM q a", "ZREM q b"], "[]"],
] as const)
  test(`after ${lines.join(", ")}, putting a member back leaves ${left}`, () => {
    const { run, block } = start();
    const leave = block("BZPOPMIN q 0");
    for (const line of ["ZADD q 1 a 2 b", ...lines]) run(line);
    leave();
    assert.equal(run("ZRANGE q 0 -1"), left);
  });

test("undoing BLMOVE changes no key of another database", () => {
  const { run, block } = start();
  for (const line of ["RPUSH to a", "MOVE to 1"]) run(line);
  const leave = block("BLMOVE q to LEFT LEFT 0");
  for (const line of ["RPUSH q a b", "MOVE q 1"]) run(line);
  leave();
  run("SWAPDB 0 1");
  assert.deepEqual([run("LRANGE q 0 -1"), run("LRANGE to 0 -1")], ['["b"]', '["a"]']);
});

test("elements keep their order if their key is renamed between two returns", () => {
  const { engine, run } = start();
  for (const line of ["RPUSH q a b c", "LPOP q", "LPOP q"]) run(line);
  const [revision, ticket] = [engine.revision, run("KVORUM TRACK q 0")];
  run(`KVORUM RETURN q ${ticket} LEFT ${revision - 1}-0 a`);
  for (const line of ["RENAME q r", "DEL q"]) run(line);
  run(`KVORUM RETURN q ${ticket} LEFT ${revision}-0 b`);
  assert.equal(run("LRANGE r 0 -1"), '["a", "b", "c"]');
});

test("the removals of a key are bounded, and a script writes them once", (t) => {
  const { engine, run, block } = start();
  const leave = block("BLPOP q 0");
  run("RPUSH q a");
  const writes = t.mock.method(engine.tables, "set");
  run("EVAL for\ti=1,1000\tdo\tredis.call('lrem','q',0,i)end 0");
  assert.equal(writes.mock.calls.filter(({ arguments: [table] }) => table === tables.sourceKeys).length, 1);
  assert.equal(engine.returns.sources.records.get("\0q").removals.length, limits.poppedRemovalsMax);
  leave();
  assert.deepEqual([run("LRANGE q 0 -1"), engine.returns.isTracking], ['["a"]', false]);
});

test("an element does not revive an evicted key", () => {
  const { engine, run, block } = start();
  const leave = block("BLPOP q 0");
  run("RPUSH q a b");
  run("KVORUM EVICT ALLKEYS q");
  assert.equal(engine.eviction.evictedKeys[0], 1);
  leave();
  assert.equal(run("EXISTS q"), "0");
});

test("an element does not expire with an earlier one that its client has received", () => {
  const { engine, run, block } = start();
  const [, leave] = [block("BLPOP q 0"), block("BLPOP q 0")];
  for (const line of ["RPUSH q a", "PEXPIRE q 5", "RPUSH q b"]) run(line);
  engine.advance(engine.now + 10, 10);
  leave();
  assert.deepEqual([run("LRANGE q 0 -1"), run("TTL q")], ['["b"]', "-1"]);
});

test("a list keeps its order, however its elements are popped and put back", () => {
  // The records of each round are still there in the next ones, which use the same values.
  const { engine, run, block } = start();
  for (let seed = firstSeed; seed < firstSeed + testSize(300, 10_000); seed++) {
    const random = new Prng(seed);
    const sides = random.pick([["LEFT"], ["RIGHT"], ["LEFT", "RIGHT"]]);
    const values = [..."abcdefghabcdefgh"].slice(random.below(8)).slice(0, 2 + random.below(7));
    for (const line of ["DEL q", `RPUSH q ${values.join(" ")}`]) run(line);
    const returns: (() => void)[] = [];
    const returnOne = () => returns.splice(random.below(returns.length), 1)[0]?.();
    for (let step = 0; step < 14; step++) {
      const side = random.pick(sides);
      const pop = `1 q ${side} COUNT ${random.pick([1, 1, 2])}`;
      if (random.chance(0.45)) returnOne();
      else if (random.chance(0.4)) returns.push(block(`BLMPOP 0 ${pop}`));
      else if (run("EXISTS q") === "1") {
        const [, popped] = JSON.parse(run(`LMPOP ${pop}`)) as [string, string[]];
        const elements = popped.map((element, i) => `${engine.revision}-${i} ${element}`).join(" ");
        returns.push(() =>
          assert.equal(run(`KVORUM RETURN q ${run("KVORUM TRACK q 0")} ${side} ${elements}`), "1"),
        );
      }
    }
    while (returns.length > 0) returnOne();
    assert.deepEqual(JSON.parse(run("LRANGE q 0 -1")), values, `seed ${seed}`);
    engine.advance(engine.now + 1_000, 100);
  }
});

test("a ticket and the order of returned elements are part of a snapshot", () => {
  const { engine, run } = start();
  run("RPUSH q a b");
  const [first, second] = [run("LPOP q"), run("LPOP q")].map((_, i) => `${engine.revision - 1 + i}-0`);
  const ticket = run("KVORUM TRACK q 0");
  run(`KVORUM RETURN q ${ticket} LEFT ${first} a`);
  const copy = new WaitingClients(loadedCopy(engine)).engine;
  const last = `KVORUM RETURN q ${ticket} LEFT ${second} b`;
  assert.deepEqual([run(last), copy.run(...last.split(" "))], ["1", "1"]);
  assert.equal(copy.run("LRANGE", "q", 0, -1), '["a", "b"]');
  assert.deepEqual(
    [stateHash(copy.engine), copy.engine.waiters.earliest],
    [stateHash(engine), engine.waiters.earliest],
  );
});

test("a pop that only this member tracks causes no write to the replicated tables", () => {
  const { engine } = start();
  const key = new Span().set(Buffer.from("q"), 0, 1);
  engine.returns.localSources.add(1, { place: placeOf(0, key), deadline: 0 });
  engine.context.isUndoable = true;
  engine.returns.deleted(0, key);
  assert.deepEqual([engine.returns.isTracking, engine.tables.undo()], [false, false]);
});

const ends = ["LEFT", "RIGHT"];

for (const target of ["q", "to"])
  test(`undoing BLMOVE q ${target} removes the moved element, and no equal one`, () => {
    for (const move of ends.flatMap((from) => ends.map((to) => `BLMOVE q ${target} ${from} ${to} 0`))) {
      const [late, early] = [start(), start()];
      const leave = late.block(move);
      const [sourcePush, targetPush] = move
        .split(" ", 5)
        .slice(3)
        .map((end) => `${end[0]}PUSH`);
      for (const { run } of [late, early]) {
        for (const line of ["RPUSH to a b a", "RPUSH q a b a b"]) run(line);
        if (target === "to" || sourcePush !== targetPush) run(`${targetPush} ${target} x y`);
      }
      leave();
      for (const read of ["LRANGE q 0 -1", "LRANGE to 0 -1"])
        assert.equal(late.run(read), early.run(read), move);
    }
  });

test("BLMOVE is undone only if its element is within a limited distance of the destination's end", () => {
  using _limits = lowerLimits({ movedElementDepthMax: 3 });
  for (const end of ends)
    for (const [later, lengths] of [
      ["x y", "1 2"],
      ["x y z", "0 4"],
    ]) {
      const { run, block } = start();
      const leave = block(`BLMOVE q to LEFT ${end} 0`);
      for (const line of ["RPUSH q a", `${end[0]}PUSH to ${later}`]) run(line);
      leave();
      assert.equal(`${run("LLEN q")} ${run("LLEN to")}`, lengths);
    }
});

for (const [wait, push, events] of [
  ["BLPOP q 0", "RPUSH q a b", "lpush q"],
  ["BRPOP q 0", "RPUSH q a b", "rpush q"],
  ["BLMOVE q to LEFT RIGHT 0", "RPUSH q a b", "lpush q, lrem to, del to"],
  ["BRPOPLPUSH q to 0", "RPUSH q a b", "rpush q, lrem to, del to"],
  ["BZPOPMIN q 0", "ZADD q 1 a 2 b", "zadd q"],
  ["BLPOP q 0", "EVAL redis.call('rpush','q','a')redis.call('expire','q',9) 0", "lpush q, expire q"],
  ["BLPOP q 0", "EVAL redis.call('rpush','q','a','b')redis.call('expire','q',9) 0", "lpush q"],
] as const)
  test(`undoing ${wait} after ${push} reports ${events}`, () => {
    const { engine, run, block } = start();
    const leave = block(wait);
    run(push);
    const found: string[] = [];
    engine.changes.listen((changes) => found.push(...changes.map(({ event, key }) => `${event} ${key}`)));
    leave();
    assert.equal(found.join(", "), events);
  });

test("KVORUM RETURN reports the push to its end of the list, or ZADD", () => {
  const { engine, run } = start();
  const found: string[] = [];
  engine.changes.listen((changes) => found.push(...changes.map(({ event }) => event)));
  for (const [i, elements] of ["LEFT 1-0 a", "RIGHT 1-0 a", "SCORES -inf a"].entries())
    run(`KVORUM RETURN ${i} ${run(`KVORUM TRACK ${i} 0`)} ${elements}`);
  assert.deepEqual(found, ["lpush", "rpush", "zadd"]);
});

test("elements are not put back into a key of another type", () => {
  for (const [wait, push, other] of [
    ["BLPOP q 0", "RPUSH q a", "q"],
    ["BZPOPMIN q 0", "ZADD q 1 a", "q"],
    ["BLMOVE q to LEFT LEFT 0", "RPUSH q a", "q"],
    ["BLMOVE q to LEFT LEFT 0", "RPUSH q a", "to"],
  ] as const) {
    const { run, block } = start();
    const leave = block(wait);
    for (const line of [push, ...(other === "to" ? ["DEL to"] : []), `SADD ${other} a`]) run(line);
    const keys = run("KEYS *");
    leave();
    assert.deepEqual([run("KEYS *"), run(`SMEMBERS ${other}`)], [keys, '["a"]'], wait);
  }
});

for (const wait of ["BLPOP q 0", "BRPOP q 0", "BLMOVE q to LEFT LEFT 0", "BRPOPLPUSH q to 0"])
  test(`an element that was popped after that of ${wait} returns behind it`, () => {
    const { engine, run, block } = start();
    const [leave, end] = [block(wait), wait.startsWith("BL") ? "LEFT" : "RIGHT"];
    run("RPUSH q a b c");
    const popped = `${engine.revision + 1}-0 ${JSON.parse(run(`${end[0]}POP q`))}`;
    leave();
    run(`KVORUM RETURN q ${run("KVORUM TRACK q 0")} ${end} ${popped}`);
    assert.equal(run("LRANGE q 0 -1"), '["a", "b", "c"]');
  });

test("the order is remembered for a limited number of elements, and of equal ones", () => {
  /** Returns the elements of `first`, and then x, which was popped after them. */
  const positionAfter = (first: readonly string[]): string => {
    const { run } = start();
    const ticket = run("KVORUM TRACK q 0");
    for (const [i, element] of first.entries()) run(`KVORUM RETURN q ${ticket} LEFT 1-${i} ${element}`);
    run(`KVORUM RETURN q ${ticket} LEFT 1-99 x`);
    return run("LPOS q x");
  };
  assert.deepEqual(
    [32, 33].map((count) => positionAfter(Array(count).fill("a"))),
    ["32", "32"],
  );
  using _limits = lowerLimits({ returnedElementsMax: 3 });
  assert.deepEqual([[..."abc"], [..."abcd"], [..."aaaa"]].map(positionAfter), ["3", "3", "3"]);
  for (const [elements, rows, copies] of [
    ["a b c d e", 3, 1],
    ["a a a a a", 1, 3],
  ] as const) {
    const { engine, run, block } = start();
    const leaves = [block("BLMPOP 0 1 q LEFT COUNT 4"), block("BLPOP r 0")];
    for (const line of [`RPUSH q ${elements}`, ...(rows === 3 ? ["RPUSH r f"] : [])]) run(line);
    for (const leave of leaves) leave();
    const id = elementId(engine.keyspaces[0]!, "\0q", new Span().set(Buffer.from("a"), 0, 1));
    assert.deepEqual(
      [run("LLEN q"), engine.tables.count, engine.returns.elements.find(id).length],
      ["5", rows, copies],
    );
  }
});

test("a ticket schedules its own expiry, which ends the tracking of its key", () => {
  const { engine, run } = start();
  const ticket = run("KVORUM TRACK q 0");
  const end = engine.waiters.earliest;
  assert.ok(end > engine.now + limits.returnRecordMs && end <= engine.now + 2 * limits.returnRecordMs);
  engine.advance(end - 1, 10);
  assert.ok(engine.returns.hasTicket(Number(ticket)) && engine.returns.isTracking);
  engine.advance(end, 10);
  assert.deepEqual([engine.returns.isTracking, engine.tables.count], [false, 0]);
  assert.equal(run(`KVORUM RETURN q ${ticket} LEFT 1-0 a`), "nil");
});

test("the pops that only this member tracks follow the same commands, and a snapshot ends them", () => {
  const { engine, run } = start();
  const { localSources } = engine.returns;
  localSources.add(1, { place: "\0q", deadline: 0 });
  for (const line of [
    "RPUSH q b",
    "EVAL redis.call('rename','q','r')redis.call('pexpire','r',50) 0",
    "KVORUM SCRIPTTIME 1",
    "EVAL redis.call('del','q','r')while(1)do\tend 0",
    "LREM r 0 a",
    "SWAPDB 0 1",
  ])
    run(line);
  const { place, deadline, fallback, removals } = localSources.targetOf("\0q", 1)!;
  assert.deepEqual(
    [place, deadline - engine.now, fallback, removals.map(({ element }) => element)],
    ["\x01r", 50, { place: "\x01q", deadline: 0 }, ["a"]],
  );
  engine.reset();
  assert.equal(engine.returns.isTracking, false);
});

test("the expiry of a later collection drops popped elements only in engine version 11", () => {
  const left = [introducedIn.heldReplies, introducedIn.guardedReturns, introducedIn.fallbackReturns].map(
    (version) => {
      const { engine, run, block } = start(version);
      const leave = block("BLPOP q 0");
      for (const line of ["RPUSH other o", "PEXPIRE other 5", "RPUSH q a", "RENAMENX other q"]) run(line);
      engine.advance(engine.now + 10, 10);
      leave();
      return run("LRANGE q 0 -1");
    },
  );
  assert.deepEqual(left, ['["a"]', "[]", '["a"]']);
});

test("elements of one command that belong around an earlier return are inserted on both of its sides", () => {
  for (const end of ends)
    for (const elements of ["1-0 a 1-2 c", "1-2 c 1-0 a"]) {
      const { run } = start();
      const ticket = run("KVORUM TRACK q 0");
      for (const each of ["1-1 b", elements]) run(`KVORUM RETURN q ${ticket} ${end} ${each}`);
      assert.equal(run(`${end[0]}POP q 3`), '["a", "b", "c"]');
    }
});

test("a ticket can be ended once, and frees its rows", () => {
  const { engine, run } = start();
  const [ticket, other] = ["q", "r"].map((key) => run(`KVORUM TRACK ${key} 0`));
  for (const _ of [1, 2]) assert.equal(run(`KVORUM RETURN q ${ticket}`), "OK");
  assert.deepEqual(
    [engine.revision, engine.returns.tracks("\0q"), engine.returns.tracks("\0r")],
    [3, false, true],
  );
  assert.equal(run(`KVORUM RETURN q ${ticket} LEFT 1-0 a`), "nil");
  run(`KVORUM RETURN r ${other}`);
  assert.equal(engine.tables.count, 0);
});
