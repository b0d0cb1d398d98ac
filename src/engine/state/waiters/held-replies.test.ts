import assert from "node:assert/strict";
import { test } from "node:test";
import { loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { WaitingClients } from "../../../../test/support/engine/waiting-clients.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { limits } from "../../../base/limits.ts";
import { stateHash } from "../../snapshot/state-hash.ts";
import { engineVersionMax, introducedIn } from "../../version.ts";
import { hasOffer, isServed } from "./waiter.ts";

/** The prefix of a command whose client needs no confirmation. */
const atLeader = "SEEN 0 1 ";

/** An engine that applies entries of term 1, with clients a, b, c … that have sent these commands. */
function start(lines: readonly string[], version: number = engineVersionMax) {
  const clients = new WaitingClients();
  const { engine } = clients.engine;
  engine.raiseVersion(version);
  engine.waiters.presence.beginEntry(1);
  const call = (name: string, line: string) => clients.call(name, line.split(" "));
  const run = (line: string) => clients.engine.run(...line.split(" "));
  const leave = (names: string) =>
    run(`KVORUM UNBLOCK GONE ${[...names].map((name) => clients.idOf(name)).join(" ")}`);
  const confirm = () => {
    const offers = engine.waiters
      .all()
      .filter(hasOffer)
      .flatMap(({ id, state }) => [id, state.revision]);
    if (offers.length > 0) run(`KVORUM CONFIRM ${offers.join(" ")}`);
  };
  for (const key of "st") run(`XGROUP CREATE ${key} g 0 MKSTREAM`);
  for (const [i, line] of lines.entries()) assert.equal(call("abcdefgh"[i]!, line), "waits");
  return { clients, engine, call, run, leave, confirm, replies: () => [...clients.replies.values()] };
}

const readGroup = "XREADGROUP GROUP g c COUNT 2 BLOCK 0 STREAMS s >";
const queues = [
  {
    waits: [
      "BLPOP e q 0",
      "BRPOP q 0",
      "BLMPOP 0 1 q LEFT COUNT 2",
      "BLMPOP 0 1 q RIGHT COUNT 2",
      "BLMOVE q to LEFT RIGHT 0",
      "BLMOVE q q LEFT RIGHT 0",
      "BRPOPLPUSH q to 0",
      "BRPOPLPUSH q q 0",
    ],
    push: `RPUSH q x ${"y".repeat(70_000)} z`,
    next: ["LTRIM q 1 0", "LPOP q", "LPUSH q w", "RENAME q r", "PEXPIRE q 0", "DEL q", "DEL to"],
    reads: ["LRANGE q 0 -1", "LRANGE to 0 -1"],
  },
  {
    waits: ["BZPOPMIN q 0", "BZPOPMAX q 0", "BZMPOP 0 1 q MIN COUNT 2"],
    push: "ZADD q -inf x 0.1 y 1e300 z",
    next: ["ZREMRANGEBYRANK q 0 -1", "ZADD q 5 x", "SET q text"],
    reads: ["ZRANGE q 0 -1 WITHSCORES"],
  },
  {
    waits: [
      readGroup,
      readGroup.replace("BLOCK", "NOACK BLOCK"),
      readGroup.replace("BLOCK", "CLAIM 900 BLOCK"),
      readGroup.replace("s >", "t s > >"),
      "XREAD BLOCK 0 STREAMS s $",
    ],
    push: "EVAL for\ti=1,3\tdo\tredis.call('xadd','s',i,'f',i)end 0",
    next: ["XTRIM s MAXLEN 0", "XGROUP DESTROY s g", "XACK s g 1", "DEL s"],
    reads: ["XPENDING s g", "XINFO GROUPS s", "XREADGROUP GROUP g d STREAMS s >"],
  },
];

for (const { waits, push, next, reads } of queues)
  for (const wait of waits) {
    test(`${wait} is served before the next command, whether or not it needs a confirmation`, () => {
      for (const [i, line] of [...next, "FLUSHALL", "SWAPDB 0 1"].entries()) {
        const [held, direct] = [wait, atLeader + wait].map((each) => {
          const { clients, engine, run, confirm, replies } = start([each, each]);
          clients.engine.protocol = i % 2 === 0 ? 2 : 3;
          const results = [push, line, ...reads].map(run);
          confirm();
          return [results, replies(), engine.tables.count, engine.waiters.held.bytes];
        });
        assert.deepEqual(held, direct, line);
      }
    });

    test(`${wait} is undone for clients that have disconnected, also after a snapshot`, () => {
      const [late, early] = [start([wait, wait]), start([wait, wait])];
      late.run(push);
      const copy = new WaitingClients(loadedCopy(late.engine)).engine;
      assert.equal(copy.engine.waiters.held.bytes, late.engine.waiters.held.bytes);
      for (const each of [copy, late.clients.engine, early.clients.engine])
        each.run("KVORUM", "PRESENT", "n2");
      assert.equal(stateHash(copy.engine), stateHash(late.engine));
      early.run(push);
      assert.deepEqual(reads.map(late.run), reads.map(early.run));
      late.engine.advance(late.engine.now + 2 * limits.returnRecordMs, 10);
      assert.equal(late.engine.tables.count, early.engine.tables.count);
    });
  }

test("an unconfirmed client delays nobody, and its element passes to the next one", () => {
  const { run, leave, replies } = start(["BLPOP q 0", `${atLeader}BLPOP q 0`, `${atLeader}BLPOP q 0`]);
  run("RPUSH q x y");
  assert.deepEqual(replies(), ["waits", '["q", "y"]', "waits"]);
  leave("a");
  assert.deepEqual(replies(), ["removed", '["q", "y"]', '["q", "x"]']);
});

for (const [wait, push] of [
  ["BLPOP q 0", "RPUSH"],
  ["BRPOP e q 0", "LPUSH"],
  ["BLMPOP 0 1 q LEFT COUNT 2", "RPUSH"],
  ["BRPOPLPUSH q to 0", "LPUSH"],
] as const)
  test(`the elements of ${wait} keep their order in whichever order its clients disconnect`, () => {
    for (const order of ["a b c", "a c b", "b a c", "b c a", "c a b", "c b a", "ac b", "b ac"]) {
      const { engine, run, leave } = start([wait, wait, wait]);
      for (const key of ["q", "copy"]) run(`${push} ${key} 1 2 3 4 5 6 7`);
      for (const names of order.split(" ")) leave(names);
      assert.equal(run("LRANGE q 0 -1"), run("LRANGE copy 0 -1"), order);
      assert.equal(engine.waiters.held.bytes, 0);
    }
  });

test("a client that awaits its confirmation gets the earlier element of one that has disconnected", () => {
  const { run, leave, confirm, replies } = start(["BLPOP q 0", "BLPOP q 0", "BLPOP other 0"]);
  for (const line of ["RPUSH q x y", "RPUSH other z"]) run(line);
  leave("a");
  confirm();
  assert.deepEqual(
    [...replies(), run("LRANGE q 0 -1")],
    ["removed", '["q", "x"]', '["other", "z"]', '["y"]'],
  );
});

test("a served client neither times out nor can be unblocked", () => {
  const { clients, engine, run, confirm, replies } = start(["BLPOP q 1"]);
  run("RPUSH q x");
  engine.advance(engine.now + 2_000, 10);
  assert.equal(run(`KVORUM UNBLOCK ERROR ${clients.idOf("a")}`), "0");
  confirm();
  assert.deepEqual(replies(), ['["q", "x"]']);
});

for (const line of ["DEL q", "UNLINK q", "FLUSHALL", "PEXPIRE q 5"])
  test(`an undo does not revive an element after ${line}, so its client gets the reply`, () => {
    const { engine, run, leave, replies } = start(["BLPOP q 0", "BLPOP q 0"]);
    for (const each of ["RPUSH q x", line]) run(each);
    engine.advance(engine.now + 10, 10);
    run("RPUSH q y");
    leave("ab");
    assert.deepEqual(
      [...replies(), run("LRANGE q 0 -1"), run("TTL q")],
      ['["q", "x"]', "removed", '["y"]', "-1"],
    );
  });

test("a key that an undo recreates has its TTL", () => {
  for (const [line, ttl] of [
    ["EXPIRE q 9 NX", "50"],
    ["EXPIRE q 9", "9"],
    ["PERSIST q", "-1"],
  ] as const) {
    const { run, leave } = start(["BLPOP q 0"]);
    run("EVAL redis.call('rpush','q','x')redis.call('expire','q',50) 0");
    run(line);
    leave("a");
    assert.equal(run("TTL q"), ttl);
  }
});

test("BLMOVE is undone only while its element is in the destination", () => {
  const { run, leave } = start(["BRPOPLPUSH q to 0", "BRPOPLPUSH q to 0"]);
  for (const line of ["LPUSH q x y", "RPOP to", "LPUSH to other"]) run(line);
  leave("ab");
  assert.deepEqual([run("LRANGE q 0 -1"), run("LRANGE to 0 -1")], ['["y"]', '["other"]']);
});

test("an element that an entry restores needs a confirmation for the entry's later commands", () => {
  const { engine, call, run, leave } = start(["BLPOP q 0"]);
  const seen = engine.revision;
  run("RPUSH q x");
  engine.waiters.presence.beginCommands(0, engine.revision);
  leave("a");
  assert.equal(call("b", `SEEN ${seen} 0 BLPOP q 0`), "waits");
});

for (const option of ["", "NOACK "])
  test(`a stream entry is new again after a later one was delivered ${option}`, () => {
    const wait = readGroup.replace("BLOCK", `${option}BLOCK`);
    const { engine, run, leave, replies } = start([wait, wait, atLeader + wait, wait]);
    for (const id of "123") run(`XADD s ${id} f v`);
    for (const names of ["ab", "d"]) leave(names);
    assert.deepEqual(replies(), ["removed", "removed", '[["s", [["3-0", ["f", "v"]]]]]', "removed"]);
    for (const line of ["XDEL s 1", "XADD s 4 f v", "COPY s copy", "COPY s reset", "XGROUP SETID reset g $"])
      run(line);
    run("EVAL redis.call('restore','restored',0,redis.call('dump','s')) 0");
    const loaded = new WaitingClients(loadedCopy(engine));
    assert.match(loaded.call("e", readGroup.split(" ")), /"2-0"/);
    for (const key of ["s", "copy", "restored"]) {
      const read = `XREADGROUP GROUP g d ${option}STREAMS ${key} >`;
      assert.equal(run(read), `[["${key}", [["2-0", ["f", "v"]], ["4-0", ["f", "v"]]]]]`);
      assert.doesNotMatch(run(read) + run(`XINFO CONSUMERS ${key} g`), /-0|undelivered/);
      assert.equal(run(`XLEN ${key}`), "3");
    }
    assert.doesNotMatch(run("XREADGROUP GROUP g d STREAMS reset >"), /-0/);
  });

test("a stream entry that another consumer has claimed stays there", () => {
  const { run, leave } = start([readGroup]);
  for (const line of ["XADD s 1 f v", "XCLAIM s g d 0 1"]) run(line);
  leave("a");
  assert.equal(run("XPENDING s g"), '[1, "1-0", "1-0", [["d", "1"]]]');
});

test("an undone claim can be claimed again immediately", () => {
  const claim = readGroup.replace("BLOCK", "CLAIM 900 BLOCK");
  const { engine, run, leave, replies } = start([atLeader + readGroup, claim, atLeader + claim]);
  run("XADD s 1 f v");
  engine.advance(engine.now + 1_000, 10);
  assert.equal(replies()[2], "waits");
  leave("b");
  assert.match(replies()[2]!, /"1-0", \["f", "v"\], \d+, 1\]/);
});

for (const line of ["LLEN q", "DEL q"])
  test(`a retry in a session gets the held element after ${line}`, () => {
    const { call, run, confirm, replies } = start([]);
    const wait = `SESSION ID ${run("SESSION OPEN 60000")} 1 1 BLPOP q 0`;
    call("a", wait);
    for (const each of ["RPUSH q x", line]) run(each);
    call("b", wait);
    confirm();
    assert.deepEqual([replies()[1], run("LLEN q")], ['["q", "x"]', "0"]);
  });

test("nothing is taken for a session that is closed before the confirmation", () => {
  const { call, run, confirm, replies } = start([]);
  const session = run("SESSION OPEN 60000");
  call("a", `SESSION ID ${session} 1 1 BLPOP q 0`);
  for (const line of ["RPUSH q x", `SESSION CLOSE ${session}`]) run(line);
  confirm();
  assert.match(replies()[0]!, /NOSESSION/);
  assert.equal(run("LLEN q"), "1");
});

test("the first confirmation after an upgrade serves all reservations of its key", () => {
  const { clients, engine, run, confirm, replies } = start(
    Array(3).fill("BLPOP q 0"),
    introducedIn.confirmedDelivery,
  );
  run("RPUSH q x y");
  engine.raiseVersion(engineVersionMax);
  run("RPUSH q z");
  clients.confirm("b");
  assert.equal(run("DEL q"), "0");
  confirm();
  assert.deepEqual(replies(), ['["q", "x"]', '["q", "y"]', '["q", "z"]']);
});

for (const wait of ["XREAD BLOCK 0 STREAMS s $", "BRPOPLPUSH q q 0"])
  test(`the held replies of ${wait} are limited, and the other clients are served later`, () => {
    using _limits = lowerLimits({ listingBytesMax: 10_000 });
    const { engine, run, confirm, replies } = start(Array(8).fill(atLeader + wait));
    const value = "v".repeat(1_000);
    run(wait.startsWith("X") ? `XADD s 1 f ${value}` : `RPUSH q ${value}`);
    assert.equal(engine.waiters.all().filter(isServed).length, 3);
    for (let i = 0; i < 3; i++) confirm();
    assert.ok(replies().every((reply) => reply.includes(value)));
  });

test("a command that finds data at a follower and then fails gets its error", () => {
  const { clients, call, run, leave, confirm } = start([]);
  run("RPUSH q x");
  run("SET to text");
  for (const name of "ab") assert.equal(call(name, "BRPOPLPUSH q to 0"), "waits");
  leave("b");
  confirm();
  assert.match(clients.replies.get("a")!, /WRONGTYPE/);
  assert.equal(clients.replies.get("b"), "removed");
  assert.equal(run("LLEN q"), "1");
});
