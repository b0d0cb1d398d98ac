import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import { commandOf, EngineClient, type Word } from "../../../../test/support/engine/harness.ts";
import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { commandNamed, commands } from "../../../protocol/commands/table.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { commandsById } from "../../commands/index.ts";
import { Engine } from "../../engine.ts";
import { applyTransaction } from "../../executor/apply-transaction.ts";
import { encodeArguments, encodeTransaction } from "../../executor/transaction.ts";
import type { Allocation } from "./demand.ts";
import { Demand } from "./demand.ts";
import { PagePool, pageBytes } from "./pages.ts";
import { slabBytesMax } from "./size-classes.ts";

/** A number of pages that a test can fill. */
const pages = 32;

/** Proposes commands as a member does: executes a command only if there is enough free memory. */
class Proposer {
  readonly pool: PagePool = new PagePool(pages);
  readonly client: EngineClient = new EngineClient(new Engine([1, 2], this.pool));
  #demand = new Demand();

  /** Returns whether the command was executed. */
  propose(...words: readonly Word[]): boolean {
    const { client } = this;
    const args = encode(words);
    const command = commandOf(words);
    if (!client.engine.executor.hasRoomFor(command, args)) return false;
    this.#demand = new Demand();
    this.#demand.add(roomOf(command), command, args);
    const before = this.pool.leastLeft;
    client.run(...words);
    const taken = before - this.pool.leastLeft;
    assert.ok(taken <= this.#demand.pages, `${words[0]} took ${taken} pages, not ${this.#demand.pages}`);
    return true;
  }

  proposeTogether(...queued: readonly (readonly Word[])[]): boolean {
    const { engine } = this.client;
    const item = encodeTransaction(
      [],
      queued.map((words) => ({ db: 0, bytes: bytesOf(encode(words)) })),
    );
    if (!engine.executor.hasRoomFor(commandNamed("exec")!, item)) return false;
    applyTransaction(engine.executor, item, new ReplyWriter(), () => {});
    return true;
  }
}

function roomOf({ id }: Command): Allocation {
  return commandsById[id]?.allocates ?? "none";
}

function encode(words: readonly Word[]): Arguments {
  return encodeArguments(words.map((word) => (Buffer.isBuffer(word) ? word : Buffer.from(String(word)))));
}

function bytesOf(args: Arguments): Buffer {
  return args.bytes.subarray(args.from, args.to);
}

/** A random write. Most of them add data. */
function write(chance: Chance): Word[] {
  const key = (): string => `k${chance.below(60)}`;
  const value = (): Buffer => Buffer.alloc(chance.pick([5, 3_000, 263_000, 350_000, 350_000, 350_000]), "v");
  const makers: readonly (() => Word[])[] = [
    () => ["SET", key(), value()],
    () => ["SET", key(), value(), "PX", 1 + chance.below(50)],
    () => ["MSET", ...Array.from({ length: 1 + chance.below(6) }, () => [key(), value()]).flat()],
    () => ["COPY", key(), key(), "DB", chance.below(3), "REPLACE"],
    () => ["APPEND", key(), value()],
    () => ["SETRANGE", key(), chance.below(300_000), "x"],
    () => ["SETBIT", key(), chance.below(2_400_000), 1],
    () => ["BITOP", "OR", key(), key(), key()],
    () => ["PFADD", `p${chance.below(300)}`, chance.below(1_000)],
    () => ["INCR", `n${chance.below(300)}`],
    () => ["RENAME", key(), key()],
    () => ["MOVE", key(), chance.below(3)],
    () => ["EXPIRE", key(), 1 + chance.below(1000)],
    () => ["PERSIST", key()],
    () => ["GETEX", key(), "EX", 5],
    () => ["SWAPDB", chance.below(3), chance.below(3)],
    () => ["DEL", key()],
  ];
  return chance.pick(makers)();
}

test("an admitted command always gets its memory, even when all other memory is used", () => {
  const chance = new Chance(3);
  const proposer = new Proposer();
  let refused = 0;
  let least = pages;
  for (let i = 0; i < 1500; i++) {
    const executed = chance.percent(10)
      ? proposer.proposeTogether(...Array.from({ length: 1 + chance.below(12) }, () => write(chance)))
      : proposer.propose(...write(chance));
    if (!executed) refused++;
    least = Math.min(least, proposer.pool.leastLeft);
    if (chance.percent(5)) proposer.client.now += 10;
    if (chance.percent(5)) proposer.client.engine.advance(proposer.client.now, 10);
    if (i % 500 === 499) proposer.propose(chance.percent(50) ? "FLUSHDB" : "FLUSHALL");
  }
  assert.ok(refused > 100, `${refused} were refused`);
  assert.ok(least < 3, `${least} pages were left at least`);
});

test("when commands that add data are rejected, EXPIRE and similar commands work, and deleting frees memory", () => {
  const proposer = new Proposer();
  const large = Buffer.alloc(350_000, "v");
  let keys = 0;
  while (proposer.propose("SET", `k${keys}`, large)) keys++;
  assert.equal(keys, pages - 1 - pages / 32);
  assert.equal(proposer.client.engine.executor.isAlmostFull, false);
  assert.equal(proposer.propose("MSET", "k0", large, "k1", large), false);
  for (let i = 0; i < keys; i++) assert.ok(proposer.propose("EXPIRE", `k${i}`, 100));
  assert.ok(proposer.propose("RENAME", "k0", "a"));
  assert.ok(proposer.propose("GETEX", "k2", "PERSIST"));
  assert.equal(proposer.proposeTogether(["GET", "a"], ["INCR", "b"]), false);
  assert.ok(proposer.propose("MOVE", "k1", 1));
  assert.ok(proposer.proposeTogether(["DEL", "a"], ["DEL", "k2"]));
  assert.ok(proposer.propose("SET", "new", large));
  assert.ok(proposer.propose("FLUSHALL"));
  assert.equal(proposer.pool.leastLeft, pages - 1);
});

test("values of any size fill a database to more than etcd's 8 GiB before its pages run out", () => {
  const bytesPerPage = 2 ** 33 / 31_000;
  for (const size of [200_000, 262_144, 270_000, 300_000, slabBytesMax - 100, slabBytesMax]) {
    const proposer = new Proposer();
    const value = Buffer.alloc(size, "v");
    let keys = 0;
    while (proposer.propose("SET", `k${keys}`, value)) keys++;
    assert.ok(keys * size > bytesPerPage * pages, `${keys} values of ${size} bytes`);
  }
});

test("pages reserved for proposed commands do not count as free", () => {
  const proposer = new Proposer();
  const args = encode(["SET", "k", "v"]);
  const set = commandNamed("set")!;
  const { engine } = proposer.client;
  assert.equal(engine.executor.hasRoomFor(set, args, 0), true);
  assert.equal(engine.executor.hasRoomFor(set, args, pages - 10), true);
  assert.equal(engine.executor.hasRoomFor(set, args, pages - 2), false);
  assert.equal(engine.executor.hasRoomFor(commandNamed("del")!, encode(["DEL", "k"]), pages), true);
});

test("many small records demand as many pages as they fill, and one for each class", () => {
  let demand = new Demand();
  const pairs = Array.from({ length: 10_000 }, (_, i) => [`k${i}`, "v".repeat(50)]).flat();
  demand.add("request", commandNamed("mset")!, encode(["MSET", ...pairs]));
  assert.ok(demand.pages < 250, `${demand.pages} pages`);
  demand = new Demand();
  demand.add("request", commandNamed("mset")!, encode(["MSET", "a", "b", "c", "d"]));
  assert.equal(demand.pages, 2);
  assert.equal(demand.grows, true);
});

test("a command that stores a result is executed only if the largest possible result fits", () => {
  const store = ["SUNIONSTORE", "d", "s"];
  const proposer = new Proposer();
  proposer.client.run("SADD", "s", "m");
  assert.equal(proposer.propose(...store), false);
  const demand = new Demand();
  demand.add("result", commandNamed("sunionstore")!, encode(store));
  const { pages: alone } = demand;
  assert.ok(alone * pageBytes > 2 * limits.listingBytesMax, `${alone} pages`);
  // The work of a transaction is bounded: only its last command can have a large result.
  demand.add("result", commandNamed("sunionstore")!, encode(store));
  assert.equal(demand.pages, alone + 1);
});

test("every write either declares a memory demand or is known to add nothing", () => {
  const removes = [
    "del",
    "delex",
    "delifeq",
    "etcd|compact",
    "etcd|deleterange",
    "etcd|leaserevoke",
    "etcd|raise",
    "etcd|raiseshard",
    "etcd|stophistory",
    "etcd|txndelete",
    "flushall",
    "flushdb",
    "ft.aliasdel",
    "ft.dropindex",
    "function|delete",
    "function|flush",
    "getdel",
    "kvorum|abort",
    "kvorum|confirm",
    "kvorum|dbgrowth",
    "kvorum|doubt",
    "kvorum|dropuser",
    "kvorum|evict",
    "kvorum|extend",
    "kvorum|for",
    "kvorum|forget",
    "kvorum|link",
    "kvorum|part",
    "kvorum|present",
    "kvorum|scriptgrowth",
    "kvorum|scriptpages",
    "kvorum|unblock",
    "kvorum|used",
    "lease|revoke",
    "lock|leave",
    "lock|release",
    "script|flush",
    "session|close",
    "session|open",
    "swapdb",
    "unlink",
  ];
  const words: readonly Word[] = ["NAME", "a", "b"];
  const free = commands.filter((command) => {
    const demand = new Demand();
    demand.add(roomOf(command), command, encode(words));
    return command.isWrite && demand.pages === 0;
  });
  assert.deepEqual(free.map(({ fullName }) => fullName).sort(), removes);
});
