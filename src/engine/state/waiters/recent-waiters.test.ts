import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../sim/prng.ts";
import type { Word } from "../../../../test/support/engine/harness.ts";
import { WaitingClients } from "../../../../test/support/engine/waiting-clients.ts";
import { testSize } from "../../../../test/support/test-size.ts";
import { limits } from "../../../base/limits.ts";

import { stateHash } from "../../snapshot/state-hash.ts";

type Choose = <Item>(...items: Item[]) => Item;

function blockingCommand(pick: Choose, session: string): Word[] {
  const key = (): string => pick("a", "b", "a\0", "c");
  const seconds = pick(0, 0.02, 0.05, 1);
  const read = (...options: Word[]): Word[] => {
    const block = ["COUNT", 1, "BLOCK", seconds * 1000];
    return ["XREADGROUP", "GROUP", pick("g", "f", "g\0"), "me", ...block, ...options, "STREAMS", key(), ">"];
  };
  return pick<Word[]>(
    ["BLPOP", key(), seconds],
    ["BRPOP", key(), key(), key(), seconds],
    ["BLMOVE", key(), key(), "LEFT", "RIGHT", seconds],
    ["BZPOPMIN", key(), key(), seconds],
    ["XREAD", "BLOCK", seconds * 1000, "STREAMS", key(), "$"],
    ["SESSION", "ID", session, pick(1, 2, 3, 4, 5, 6, 7, 8), 1, "BLPOP", key(), seconds],
    read(),
    read(),
    pick(read(), read(), read("CLAIM", 30), [
      "BLPOP",
      "k".repeat(limits.recentWaiterBytesMax),
      key(),
      seconds,
    ]),
  );
}

function write(pick: Choose): Word[] {
  const key = (): string => pick("a", "b", "a\0", "c");
  return pick<Word[]>(
    ["RPUSH", key(), 1, 2],
    ["ZADD", key(), 1, "m"],
    ["XADD", key(), "*", "f", "v"],
    ["XADD", key(), "*", "f", "v"],
    ["XGROUP", "CREATE", key(), pick("g", "f", "g\0"), "$", "MKSTREAM"],
    ["XGROUP", "CREATE", key(), pick("g", "f", "g\0"), "$", "MKSTREAM"],
    pick<Word[]>(["DEL", key()], ["DEL", key()], ["SWAPDB", 0, 1], ["KVORUM", "PRESENT", "n1"]),
  );
}

/** Runs random commands, and returns the outcomes of all clients in the order in which they occurred. */
function outcomesOf(seed: number, flushesEvery: number): string[] {
  const random = new Prng(seed);
  const pick: Choose = (...items) => items[random.uint32() % items.length]!;
  const clients = new WaitingClients();
  const { engine } = clients.engine;
  const outcomes: string[] = [];
  clients.replies.set = (name, reply) => {
    outcomes.push(`${name}: ${reply}`);
    return clients.replies;
  };
  const session = clients.engine.run("SESSION", "OPEN", 60_000);
  for (let step = 1; step <= 300; step++) {
    clients.engine.now += pick(0, 0, 10);
    clients.engine.db = pick(0, 0, 0, 1);
    if (pick(true, false)) clients.call(`client ${step}`, blockingCommand(pick, session), pick("n1", "n2"));
    else outcomes.push(clients.engine.run(...write(pick)));
    outcomes.push(`${engine.waiters.count} wait until ${engine.waiters.earliest}`);
    if (step % flushesEvery === 0) engine.waiters.flush();
  }
  return [...outcomes, stateHash(engine)];
}

test("replies, their order and the state do not depend on which waiters are rows", () => {
  for (let seed = 1; seed <= testSize(5, 200); seed++) {
    const expected = outcomesOf(seed, 1);
    for (const flushesEvery of [23, Number.POSITIVE_INFINITY])
      assert.deepEqual(outcomesOf(seed, flushesEvery), expected, `seed ${seed}`);
  }
});

test("only a limited number of waiters are objects", () => {
  const clients = new WaitingClients();
  const { tables } = clients.engine.engine;
  for (let i = 0; i < limits.recentWaiterKeysMax / 2; i++) clients.call(`${i}`, ["BLPOP", "a", "b", 0]);
  assert.equal(tables.count, 0);
  clients.call("last", ["BLPOP", "a", 0]);
  assert.equal(tables.count, 3 * (limits.recentWaiterKeysMax / 2));
});

test("waiters survive the rollback of a transaction that has written their rows", () => {
  const clients = new WaitingClients();
  const { engine } = clients.engine;
  clients.call("a", ["BLPOP", "l", 0]);
  assert.throws(() =>
    engine.atomically(() => {
      engine.waiters.flush();
      throw new Error("roll back");
    }),
  );
  assert.equal(engine.waiters.count, 1);
  clients.engine.run("RPUSH", "l", 1);
  assert.equal(clients.replies.get("a"), '["l", "1"]');
});
