import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../test/support/chance.ts";
import {
  addCollections,
  commandsMax,
  execute,
  filled,
  itemOf,
  makers,
  ordinary,
  type Words,
} from "../../../test/support/engine/costly-transactions.ts";
import { dump, firstDifference } from "../../../test/support/engine/dump.ts";
import { EngineClient } from "../../../test/support/engine/harness.ts";
import { anyWrite } from "../../../test/support/engine/random-writes.ts";
import { loadedCopy } from "../../../test/support/engine/snapshot-chunks.ts";
import { testSize } from "../../../test/support/test-size.ts";
import { Engine } from "../engine.ts";
import { limitsOf } from "../replicated-limits.ts";
import { SnapshotImage } from "../snapshot/image.ts";
import { stateHash } from "../snapshot/state-hash.ts";
import { introducedIn } from "../version.ts";

test("10,000 typical commands fit into the lowest time limit", () => {
  const engine = filled();
  const plain = ["SET of a new key", "GET", "INCR", "DEL"].map((what) => [what, makers[what]!] as const);
  for (const [what, make] of [...Object.entries(ordinary), ...plain]) {
    addCollections(engine, make(0));
    const queued = Array.from({ length: commandsMax }, (_, i) => make(i));
    assert.match(execute(engine, itemOf(queued)), /^\*10000\r\n/, what);
  }
});

test("a transaction in a log entry from before the work limit is executed however long it takes", () => {
  const engine = new Engine([1, 2]);
  assert.ok(engine.version < introducedIn.boundedTransactions);
  engine.advance(1_700_000_000_000, 0);
  const large = Buffer.alloc(limitsOf(1).elementBytesMax, "v");
  execute(engine, itemOf([["SET", "large", large]]));
  const copies = Array.from({ length: 4 }, (_, i): Words => ["COPY", "large", `copy:${i}`]);
  assert.match(execute(engine, itemOf(copies)), /^\*4\r\n/);
});

test("transactions that flush databases retain no memory", () => {
  const { engine } = member();
  const pages = new Set<number>();
  for (let i = 0; i < 300; i++) {
    const value = Buffer.alloc(2_000, "v");
    execute(
      engine,
      itemOf([["FLUSHDB"], ["SET", "a", value], ["FLUSHALL"], ["SET", "b", value], ["SWAPDB", 0, 1]]),
    );
    if (i > 10) pages.add(engine.residentBytes);
  }
  assert.ok(pages.size < 10 && Math.max(...pages) < 64 * 1_048_576, [...pages].join());
});

/** A command that makes any transaction too costly. */
const tooMuch: Words = ["LCS", "long", "long"];
const long: string = "ab".repeat(1_000);

function member(): EngineClient {
  const client = new EngineClient();
  client.engine.raiseVersion(introducedIn.boundedTransactions);
  client.run("SET", "long", long);
  return client;
}

test("a rolled-back transaction changes nothing, including in an image in progress", () => {
  const chance = new Chance(11);
  let undone = 0;
  for (let round = 0; round < testSize(40, 60); round++) {
    const client = member();
    const { engine } = client;
    for (let i = 0; i < 40; i++) client.run(...anyWrite(chance));
    const expected = dump(engine);
    const image = new SnapshotImage(engine);
    image.next(chance.below(10));
    for (let i = 0; i < 6; i++) {
      const before = [dump(engine), stateHash(engine)] as const;
      const isTooMuch = chance.percent(60);
      const queued: Words[] = Array.from({ length: 1 + chance.below(20) }, () => anyWrite(chance));
      if (isTooMuch) queued.push(["SET", "long", long], tooMuch, tooMuch, tooMuch);
      const reply = execute(engine, itemOf(queued));
      if (reply.startsWith("-EXECABORT")) {
        undone++;
        assert.equal(firstDifference(dump(engine), before[0]), undefined, `round ${round}`);
        assert.equal(stateHash(engine), before[1]);
      } else if (!isTooMuch) assert.match(reply, /^\*/);
      if (chance.percent(30)) client.now += 20;
      if (chance.percent(30)) engine.advance(client.now, 5);
      image.next(chance.below(10));
    }
    const copy = loadedCopy(engine, image);
    assert.equal(firstDifference(dump(copy), expected), undefined, `the image of round ${round}`);
  }
  assert.ok(undone > 100, `${undone} were undone`);
});

test("whether a transaction is rolled back does not depend on how a member obtained its keys", () => {
  const chance = new Chance(5);
  const verdicts = new Set<boolean>();
  for (let round = 0; round < 40; round++) {
    const [one, other] = [member(), member()];
    const size = 100_000 + chance.below(6_000_000);
    one.run("SET", "k", Buffer.alloc(size, "v"));
    // This member stores the value in a slot with spare capacity.
    for (let at = 0; at < size; at += 400_000)
      other.run("SETRANGE", "k", at, Buffer.alloc(Math.min(400_000, size - at), "v"));
    other.run("SET", "k", Buffer.alloc(size, "v"));
    const queued = Array.from({ length: 1 + chance.below(12) }, (): Words => {
      return chance.pick([
        ["APPEND", "k", "x"],
        ["EXPIRE", "k", 100],
        ["PERSIST", "k"],
        ["GET", "k"],
      ]);
    });
    const replies = [one, other].map(({ engine }) => execute(engine, itemOf(queued)));
    assert.equal(replies[0], replies[1], `round ${round}`);
    verdicts.add(replies[0]!.startsWith("-"));
  }
  assert.equal(verdicts.size, 2, "some are undone, and some are not");
});
