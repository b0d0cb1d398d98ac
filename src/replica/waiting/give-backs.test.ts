import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../sim/prng.ts";
import { loadedCopy } from "../../../test/support/engine/snapshot-chunks.ts";
import { WaitingClients } from "../../../test/support/engine/waiting-clients.ts";
import { firstSeed } from "../../../test/support/seed.ts";
import { testSize } from "../../../test/support/test-size.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { limits } from "../../base/limits.ts";
import { stateHash } from "../../engine/snapshot/state-hash.ts";
import type { Waiter } from "../../engine/state/waiters/waiter.ts";
import { engineVersionMax, introducedIn, previousRelease } from "../../engine/version.ts";
import { ReplyError } from "../../protocol/reply.ts";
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
  /** The names of the submitted commands. */
  const submitted: string[] = [];
  /** The error codes with which the next writes fail, instead of being applied. */
  const failures: string[] = [];
  const giveBacks = new GiveBacks(engine, (words, db, done) => {
    submitted.push(/TRACK|RETURN|[LR]PUSH|ZADD/.exec(words.join(" "))![0]);
    inFlight.push(() => {
      const code = failures.shift();
      done(
        code ? new ReplyError(`${code} failed`) : inDatabase(db, () => clients.engine.replies(...words)[0]!),
      );
    });
  });
  const out = new ReplyWriter();
  let targets: ReturnType<GiveBacks["targetsOf"]>;
  engine.waiters.callers = Object.assign(clients, {
    outOf: (waiter: Waiter) => {
      targets = giveBacks.targetsOf(waiter);
      return out;
    },
    answered: (waiter: Waiter) => giveBacks.add(waiter, out.cut(0), targets),
  });
  const commit = (count = inFlight.length): boolean =>
    inFlight.splice(0, count).map((apply) => apply()).length > 0;
  const finish = (): void => {
    for (let commits = 0; commit(); commits++) assert.ok(commits < 5);
  };
  return { engine, clients, run, inDatabase, commit, finish, submitted, failures };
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
      // The next test covers elements that fall back to their first name.
      if (untouched.run("EXISTS q") === "0") store.run("DEL q");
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

const inOtherDatabase = (name: string): string => `${1 - Number(name[0])} ${name[2]}`;

/** Where absent elements belong, as a database and a key, and their TTL in seconds, which is 0 once it has run out. Each name is undefined once it is deleted. */
class Whereabouts {
  name: string | undefined = "0 q";
  ttl = -1;
  firstName: string | undefined = "0 q";
  firstTtl = -1;

  get destination(): { name: string | undefined; ttl: number } {
    const isFirst = this.firstName !== undefined && this.firstName !== this.name && this.firstTtl !== 0;
    return isFirst ? { name: this.firstName, ttl: this.firstTtl } : this;
  }

  move(from: string, to: string): void {
    if (this.name !== from) return;
    this.name = to;
    if (this.name === this.firstName) this.firstTtl = this.ttl;
  }

  swap(): void {
    [this.name, this.firstName] = [this.name, this.firstName].map((name) => name && inOtherDatabase(name));
  }

  delete(name: string): void {
    if (this.firstName === name) this.firstName = undefined;
    this.#fallBack(name);
  }

  expire(name: string, ttl: number): void {
    if (this.name === name) this.ttl = ttl;
    if (this.firstName === name && this.firstTtl !== 0) this.firstTtl = ttl;
    if (ttl === 0) this.#fallBack(name);
  }

  #fallBack(name: string): void {
    if (this.name !== name) return;
    if (name === this.firstName || this.firstTtl === 0) this.firstName = undefined;
    [this.name, this.ttl] = [this.firstName, this.firstTtl];
  }
}

const queuesOfBatches = [
  {
    wait: "BLMPOP 0 1 q LEFT COUNT 2",
    fill: "RPUSH q a b c",
    push: "RPUSH K c",
    read: "LRANGE K 0 -1",
    clear: "LTRIM K 1 0",
  },
  {
    wait: "BZMPOP 0 1 q MIN COUNT 2",
    fill: "ZADD q 1 a 2 b 3 c",
    push: "ZADD K 3 c",
    read: "ZRANGE K 0 -1",
    clear: "ZREMRANGEBYSCORE K -inf +inf",
  },
];
const names = ["0 q", "0 r", "0 s", "1 q", "1 r", "1 s"];
const rolledBack =
  "EVAL redis.pcall('rename','q','r')redis.call('del','r','s')redis.call('del','q')while\ttrue\tdo\tend 0";

test("elements return under their first name, and follow their key once that name is removed", () => {
  for (let seed = firstSeed; seed < firstSeed + testSize(150, 3_000); seed++) {
    const random = new Prng(seed);
    const { wait, fill, push, read, clear } = random.pick(queuesOfBatches);
    const ending = random.pick(["sent", "undone", "confirmed"]);
    const { engine, clients, run, inDatabase, commit } = start(ending === "sent" ? [wait] : []);
    const history: string[] = [ending];
    const runAt = (name: string, line: string): string =>
      inDatabase(Number(name[0]), () => run(line.replace(/\bK\b/, name[2]!)));
    const write = (name: string, line: string): string => {
      history.push(`${line} at ${name}`);
      return runAt(name, line);
    };
    if (ending !== "sent") clients.call("held", wait.split(" "));
    for (const line of ["KVORUM SCRIPTTIME 1", fill]) run(line);
    let isHeld = ending !== "sent";
    const model = new Whereabouts();

    /** Executes the next step of the return, and checks it. Returns false when the return is complete. */
    const advance = (): boolean => {
      const { name, ttl } = model.destination;
      const ownTtl = name === undefined ? -1 : Number(runAt(name, "TTL K"));
      history.push("commit");
      if (isHeld && ending === "undone") run(`KVORUM UNBLOCK GONE ${clients.idOf("held")}`);
      else if (isHeld) clients.confirm("held");
      const hasProgressed = isHeld || commit();
      isHeld = false;
      const holders = names.filter((each) => runAt(each, read).startsWith('["a", "b"'));
      if (holders.length === 0 && hasProgressed) return true;
      assert.deepEqual(
        holders.map((each) => [each, Number(runAt(each, "TTL K"))]),
        name === undefined ? [] : [[name, ownTtl > 0 ? ownTtl : ttl]],
        `seed ${seed}: ${history.join(", ")}`,
      );
      return false;
    };

    const rename = (name: string): void => {
      const to = random.pick(names.filter((each) => each[0] === name[0] && each !== name));
      const reply = write(name, `${random.pick(["RENAME", "RENAMENX"])} K ${to[2]}`);
      if (reply === "OK" && model.name !== name) model.delete(to);
      if (reply === "OK" || reply === "1") model.move(name, to);
    };
    const moves = [
      rename,
      rename,
      rename,
      (name: string) =>
        write(name, `MOVE K ${1 - Number(name[0])}`) === "1" && model.move(name, inOtherDatabase(name)),
      (name: string) => write(name, "SWAPDB 0 1") && model.swap(),
    ];
    const removals = [
      (name: string) => write(name, random.pick(["DEL K", "UNLINK K"])) && model.delete(name),
      (name: string) => write(name, random.pick([clear, "SORT missing STORE K"])) && model.delete(name),
      (name: string) => write(name, "SET K text") && write(name, "GETDEL K") && model.delete(name),
      (name: string) =>
        runAt(name, "EXISTS K") === "1" && write(name, "KVORUM EVICT ALLKEYS K") && model.delete(name),
      (name: string) => {
        write(name, "PEXPIRE K 1");
        clients.engine.now += 2;
        engine.advance(clients.engine.now, random.pick([0, 10]));
        model.expire(name, 0);
      },
      (name: string) => {
        write(name, "FLUSHDB");
        for (const each of names) if (each[0] === name[0]) model.delete(each);
      },
    ];
    const others = [
      (name: string) => write(name, push),
      (name: string) => write(name, push),
      (name: string) =>
        write(name, `EXPIRE K ${50 + history.length}`) && model.expire(name, 49 + history.length),
      (name: string) => write(name, "PERSIST K") && model.expire(name, -1),
      (name: string) => assert.match(write(name, rolledBack), /^-/),
      () => assert.equal(stateHash(loadedCopy(engine)), stateHash(engine)),
    ];

    let isAbsent = true;
    for (let step = 0; step < 10 && isAbsent && model.name !== undefined; step++) {
      const name = random.pick([model.name, model.name, model.firstName ?? "0 q", random.pick(names)]);
      const isRenamed = model.name !== model.firstName;
      random.pick(random.pick([moves, others, isRenamed || random.chance(0.2) ? removals : moves]))(name);
      if (random.chance(0.25)) isAbsent = advance();
    }
    while (isAbsent) isAbsent = advance();
    while (commit());
    engine.advance(engine.now + 2 * limits.returnRecordMs, 10);
    assert.equal(engine.returns.isTracking, false);
  }
});

test("a batch job that keeps renaming and deleting the queue does not delay the elements", () => {
  const { run, commit } = start(["BLPOP q 0"]);
  for (const line of ["RPUSH q a b", "RENAME q batch"]) run(line);
  for (const line of ["DEL batch", "RPUSH q c", "RENAME q batch", "DEL batch"]) run(line);
  commit();
  for (const line of ["RPUSH q d", "RENAME q batch", "DEL batch"]) run(line);
  commit();
  assert.equal(run("LRANGE q 0 -1"), '["a"]');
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

for (const commits of [0, 1])
  for (const [before, after, key] of [
    [[], ["RENAME q r", "DEL r"], "q"],
    [["RENAME q r"], [], "r"],
    [["RENAME q r"], ["RENAME r s", "DEL s"], "r"],
  ] as const)
    test(`an upgrade between [${before}] and [${after}], ${commits} commits after a pop, returns it to ${key}`, () => {
      const { engine, run, commit, finish } = start(["BLPOP q 0"], introducedIn.guardedReturns);
      run("RPUSH q a b");
      if (commits > 0) commit();
      for (const line of before) run(line);
      engine.raiseVersion(introducedIn.fallbackReturns);
      for (const line of after) run(line);
      finish();
      assert.equal(run(`LINDEX ${key} 0`), '"a"');
    });

const numbers = Array.from({ length: 210 }, (_, i) => i);

for (const version of [previousRelease.engineVersion, engineVersionMax])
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

test("pops share a ticket, and need another only if their key changes before it is issued", () => {
  for (const [change, expected] of [
    ["EXISTS q", "TRACK RETURN RETURN"],
    ["LREM q 0 b", "TRACK RETURN RETURN"],
    ["EXPIRE q 9", "TRACK TRACK RETURN RETURN RETURN"],
    ["DEL q", "TRACK RETURN"],
  ] as const) {
    const { engine, run, finish, submitted } = start(Array(3).fill("BLPOP q 0"));
    for (const line of ["RPUSH q a b c", change]) run(line);
    finish();
    assert.equal(submitted.join(" "), expected, change);
    assert.equal(engine.returns.isTracking, false, change);
  }
});

test("each key, database and end of a list gets its own elements back", () => {
  const { engine, clients, run, inDatabase, finish } = start(["BLPOP q 0", "BRPOP q 0", "BLPOP r 0"]);
  inDatabase(1, () => clients.call("other", "SEEN 0 1 BLPOP q 0".split(" ")));
  for (const line of ["RPUSH q a b c", "RPUSH r d e"]) run(line);
  inDatabase(1, () => run("RPUSH q f g"));
  finish();
  assert.deepEqual(
    [run("LRANGE q 0 -1"), run("LRANGE r 0 -1"), inDatabase(1, () => run("LRANGE q 0 -1"))],
    ['["a", "b", "c"]', '["d", "e"]', '["f", "g"]'],
  );
  assert.equal(engine.returns.isTracking, false);
});

test("a removal drops the elements that were popped before it, and no later ones", () => {
  const untouched = start([]);
  const steps = ["RPUSH q a", "RPUSH q a b", "LREM q 0 a", "LREM q 0 b", "commit", "commit"];
  for (let seed = firstSeed; seed < firstSeed + testSize(40, 5_000); seed++) {
    const random = new Prng(seed);
    const store = start(Array(4).fill("BLPOP q 0"));
    untouched.run("DEL q");
    const history = ["RPUSH q a", ...Array.from({ length: 6 }, () => random.pick(steps))];
    for (const line of history)
      if (line === "commit") store.commit(1);
      else for (const { run } of [store, untouched]) run(line);
    while (store.commit());
    assert.equal(store.run("SORT q ALPHA"), untouched.run("SORT q ALPHA"), history.join(", "));
    assert.equal(store.engine.returns.isTracking, false);
  }
});

test("the count of LREM covers pops that need different tickets", () => {
  const { run, finish } = start(["BLPOP q 0", "BLPOP q 0"]);
  for (const line of ["RPUSH q a", "EXPIRE q 50", "RPUSH q a", "LREM q 1 a"]) run(line);
  finish();
  assert.equal(run("LRANGE q 0 -1"), '["a"]');
});

test("a request for a ticket is repeated if its outcome is unknown, and not if it is refused", () => {
  for (const [code, elements] of [
    ["UNKNOWN_OUTCOME", '["a", "b"]'],
    ["ERR", "[]"],
  ] as const) {
    const { engine, run, finish, failures } = start(["BLPOP q 0", "BLPOP q 0"]);
    run("RPUSH q a b");
    failures.push(code);
    finish();
    assert.deepEqual([run("LRANGE q 0 -1"), engine.returns.isTracking], [elements, false], code);
  }
});

for (const applied of [0, 1, 2])
  test(`if the ticket expires after ${applied} of 3 parts, only the others are sent again`, () => {
    using _limits = lowerLimits({ elementsAtOnce: 1 });
    const { engine, run, commit, finish } = start(["BLMPOP 0 1 q LEFT COUNT 2", "BLPOP q 0"]);
    run("RPUSH q a b c d");
    commit();
    commit(applied);
    engine.advance(engine.now + 2 * limits.returnRecordMs, 10);
    finish();
    assert.deepEqual([run("LRANGE q 0 -1"), engine.returns.isTracking], ['["a", "b", "c", "d"]', false]);
  });

for (const version of [previousRelease.engineVersion, engineVersionMax])
  for (const [owner, isSealed, elements] of [
    ["a client", false, '["c"]'],
    ["a link", false, '["a", "b", "c"]'],
    ["a link whose sender has fetched the reply", true, '["c"]'],
  ] as const)
    test(`a pop in the session of ${owner} leaves ${elements} at version ${version}`, () => {
      using _limits = lowerLimits({ elementsAtOnce: 1 });
      const { engine, clients, run, finish } = start([], version);
      const session = run(owner === "a client" ? "SESSION OPEN 60000" : "KVORUM LINK OPEN 60000");
      clients.call("worker", `SEEN 0 1 SESSION ID ${session} 2 2 BLMPOP 0 1 q LEFT COUNT 2`.split(" "));
      run("RPUSH q a b c");
      if (isSealed) run(`KVORUM LINK SEAL ${session} 2`);
      finish();
      assert.deepEqual([run("LRANGE q 0 -1"), engine.returns.isTracking], [elements, false]);
    });

test("the pops of several links return in order, and all their tickets end", () => {
  const { engine, clients, run, finish } = start([]);
  for (const session of [run("KVORUM LINK OPEN 60000"), run("KVORUM LINK OPEN 60000")])
    clients.call(session, `SEEN 0 1 SESSION ID ${session} 2 2 BLPOP q 0`.split(" "));
  run("RPUSH q a b c");
  finish();
  assert.deepEqual([run("LRANGE q 0 -1"), engine.returns.isTracking], ['["a", "b", "c"]', false]);
});

test("a member does not try again to put back a held reply that the engine could not", () => {
  const { engine, clients, run, submitted } = start([]);
  clients.call("held", ["BLPOP", "q", 0]);
  for (const line of ["RPUSH q a", "SET q text", `KVORUM UNBLOCK GONE ${clients.idOf("held")}`]) run(line);
  assert.deepEqual([submitted, engine.waiters.count], [[], 0]);
});

test("nothing is put back for a command that has timed out, or that loses no element", () => {
  const { clients, run, submitted } = start(["BLPOP q 0", "BLMOVE r s LEFT LEFT 0"]);
  run(`KVORUM UNBLOCK TIMEOUT ${clients.idOf("BLPOP q 0")}`);
  run("RPUSH r a b");
  assert.deepEqual([submitted, run("LRANGE r 0 -1")], [[], '["b"]']);
});
