import assert from "node:assert/strict";
import { test } from "node:test";
import { loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { WaitingClients } from "../../../../test/support/engine/waiting-clients.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { stateHash } from "../../snapshot/state-hash.ts";
import { introducedIn } from "../../version.ts";
import { hasOffer } from "./waiter.ts";

/** An engine that only reserves elements. It applies entries of term 1, with clients a, b, c … that have sent these commands. */
function start(...lines: string[]) {
  const clients = new WaitingClients();
  const { engine } = clients.engine;
  engine.raiseVersion(introducedIn.confirmedDelivery);
  engine.waiters.presence.beginEntry(1);
  const call = (name: string, line: string) => clients.call(name, line.split(" "));
  const run = (line: string) => clients.engine.run(...line.split(" "));
  for (const key of ["s", "t"]) run(`XGROUP CREATE ${key} g 0 MKSTREAM`);
  for (const [i, line] of lines.entries()) assert.equal(call("abc"[i]!, line), "waits");
  return { clients, engine, call, run, replies: () => [...clients.replies.values()] };
}

test("offers are served in the order of their waiters, whichever is confirmed first", () => {
  const { clients, run, replies } = start("BLPOP l 0", "BLPOP l 0", "SEEN 0 1 BLPOP l 0");
  for (const element of "xyz") run(`RPUSH l ${element}`);
  clients.confirm("b");
  assert.equal(run("LLEN l"), "3");
  clients.confirm("a");
  assert.deepEqual(replies(), ['["l", "x"]', '["l", "y"]', '["l", "z"]']);
});

test("the offer of a waiter that is removed passes to the next one", () => {
  const { clients, engine, run, replies } = start("BZPOPMIN z 0", "BZPOPMIN z 0");
  run("ZADD z 1 x");
  run(`KVORUM UNBLOCK GONE ${clients.idOf("a")}`);
  clients.confirm("b");
  assert.deepEqual(replies(), ["removed", '["z", "x", "1"]']);
  assert.equal(engine.waiters.hasReservations, false);
});

test("a confirmation does not cover elements that were added after the offer", () => {
  const { clients, run, replies } = start(
    "BLMPOP 0 1 l LEFT COUNT 9",
    "XREADGROUP GROUP g c BLOCK 0 STREAMS s >",
    "BLPOP m 0",
  );
  for (const line of [
    "RPUSH l x",
    "RPUSH l y",
    "XADD s 1 f x",
    "XADD s 2 f y",
    "RPUSH m x",
    "LPOP m",
    "RPUSH m y",
  ])
    run(line);
  for (const name of "abc") clients.confirm(name);
  assert.deepEqual(replies(), ['["l", ["x"]]', '[["s", [["1-0", ["f", "x"]]]]]', "waits"]);
  clients.confirm("c");
  assert.equal(replies()[2], '["m", "y"]');
});

test("a command in flight takes only data that its member has seen, and does not time out while newer data exists", () => {
  const { clients, engine, call, run } = start();
  run("RPUSH l x y");
  const { revision } = engine;
  assert.equal(call("a", `SEEN ${revision} 0 BLPOP l 0.001`), '["l", "x"]');
  assert.equal(call("b", `SEEN ${revision - 1} 0 BLPOP l 0.001`), "waits");
  engine.advance(engine.now + 1_000, 10);
  clients.confirm("b");
  assert.equal(clients.replies.get("b"), '["l", "y"]');
});

test("an offer to XREADGROUP covers each of its streams once", () => {
  const { clients, call, run, replies } = start();
  for (const key of "st") run(`XADD ${key} 1 f x`);
  call("a", "XREADGROUP GROUP g c BLOCK 0 STREAMS s t s > > >");
  clients.confirm("a");
  assert.deepEqual(replies(), ['[["s", [["1-0", ["f", "x"]]]], ["t", [["1-0", ["f", "x"]]]]]']);
});

test("a waiter whose offered key changes its type waits for its other keys", () => {
  const { clients, run, replies } = start("BLPOP l m 0");
  for (const line of ["RPUSH l x", "RPUSH m y", "SET l text"]) run(line);
  clients.confirm("a");
  clients.confirm("a");
  assert.deepEqual(replies(), ['["m", "y"]']);
});

test("DOUBT makes the leader's newest waiters depend on a confirmation", () => {
  const { clients, run, replies } = start("SEEN 0 1 BLPOP l 0", "SEEN 0 1 BLPOP l 0");
  run(`KVORUM DOUBT n1 ${clients.idOf("a")}`);
  run("RPUSH l x y");
  assert.deepEqual(replies(), ['["l", "x"]', "waits"]);
});

test("offers survive a snapshot", () => {
  const { clients, engine, run } = start("BLPOP l 0", "BLMOVE l m LEFT LEFT 0", "BLPOP l 0");
  run("RPUSH l x y");
  clients.confirm("b");
  const copy = new WaitingClients(loadedCopy(engine));
  copy.engine.engine.waiters.presence.beginEntry(1);
  const confirmation = ["KVORUM", "CONFIRM", clients.idOf("a"), engine.revision];
  for (const each of [clients, copy]) each.engine.run(...confirmation);
  assert.equal(copy.engine.run("LRANGE", "m", 0, -1), '["y"]');
  assert.equal(stateHash(copy.engine.engine), stateHash(engine));
});

test("a producer that keeps replacing a key does not starve its waiter", () => {
  const { clients, run, replies } = start("BLPOP l 0");
  run("RPUSH l x");
  for (const element of "yz") {
    run("DEL l");
    run(`RPUSH l ${element}`);
    clients.confirm("a");
  }
  assert.deepEqual(replies(), ['["l", "z"]']);
});

test("a pop needs no offer after a push in its own entry", () => {
  const { engine, call, run } = start();
  run("RPUSH l x");
  const { revision } = engine;
  engine.waiters.presence.beginCommands(0, revision);
  run("RPUSH l y");
  assert.equal(call("a", `SEEN ${revision} 0 BLPOP l 0`), '["l", "x"]');
});

test("a pop that finds data succeeds beyond the limits on waiters", () => {
  using _ = lowerLimits({ waitersMax: 1, waiterBytesMax: 200 });
  const { clients, call, run, replies } = start("BLPOP other 0");
  run("RPUSH l x y");
  call("b", "BLPOP l 0");
  clients.confirm("b");
  call("c", `BLPOP l ${"k".repeat(200)} 0`);
  assert.deepEqual(replies(), ["waits", '["l", "x"]', '["l", "y"]']);
});

test("a confirmation takes a number of lookups that is linear in its streams", ({ mock }) => {
  const { clients, engine, call, run } = start();
  const keys = Array.from({ length: 100 }, (_, i) => `s${i}`);
  for (const key of keys)
    for (const line of [`XADD ${key} 1 f x`, `XADD ${key} 2 f y`, `XGROUP CREATE ${key} g 0`]) run(line);
  call("a", "XREADGROUP GROUP g a COUNT 1 BLOCK 0 STREAMS s99 >");
  call("b", `XREADGROUP GROUP g b BLOCK 0 STREAMS ${keys.join(" ")}${" >".repeat(100)}`);
  const lookups = mock.method(engine.waiters, "next").mock;
  for (const name of "ba") clients.confirm(name);
  assert.match(clients.replies.get("b")!, /"s99", \[\["2-0"/);
  assert.ok(lookups.callCount() < 10 * keys.length, `${lookups.callCount()} lookups`);
});

for (const prefix of ["", "SEEN 0 1 "])
  for (const line of [
    "XREAD BLOCK 0 STREAMS s $",
    "XREADGROUP GROUP # c BLOCK 0 STREAMS s >",
    "BRPOPLPUSH l l 0",
  ])
    test(`large replies to ${prefix}${line} are spread over several writes`, () => {
      using _limits = lowerLimits({ listingBytesMax: 24_000 });
      const { engine, call, run, replies } = start();
      for (const name of "1234567") {
        run(`XGROUP CREATE s ${name} 0`);
        call(name, prefix + line.replace("#", name));
      }
      const value = "v".repeat(1_000);
      run(line.startsWith("X") ? `XADD s 1 f ${value}` : `RPUSH l ${value}`);
      for (let before = 0; ;) {
        const served = replies().filter((reply) => reply.includes(value)).length;
        assert.ok(served - before <= 2, `${served - before} replies at once`);
        if (served === 7) break;
        before = served;
        if (line.startsWith("X")) assert.ok(engine.waiters.all().every(hasOffer), "a reader could time out");
        assert.equal(stateHash(loadedCopy(engine)), stateHash(engine));
        const offers = engine.waiters
          .all()
          .filter(hasOffer)
          .filter(({ state }) => state.confirmation === "pending");
        assert.notEqual(offers.length, 0, "the remaining waiters would never be served");
        run(`KVORUM CONFIRM ${offers.map(({ id, state }) => `${id} ${state.revision}`).join(" ")}`);
      }
      assert.equal(engine.waiters.hasReservations, false);
    });

test("blocked consumers share a limit on the entries that they receive", () => {
  const { clients, call, run } = start("BLPOP l 0");
  for (let id = 1; id <= 400; id++) run(`XADD s ${id} f x`);
  using _limits = lowerLimits({ atOnceWorkMax: 3_200_000 });
  call("b", "XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
  clients.confirm("b");
  assert.match(run("XPENDING s g"), /^\[200,/);
});
