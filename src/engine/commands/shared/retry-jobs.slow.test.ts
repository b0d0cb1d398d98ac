import assert from "node:assert/strict";
import { test } from "node:test";
import { decode, EngineClient } from "../../../../test/support/engine/harness.ts";
import { limits } from "../../../base/limits.ts";
import { commandNamed } from "../../../protocol/commands/table.ts";
import type { Reply, ReplyError } from "../../../protocol/reply.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { encodeArguments } from "../../executor/transaction.ts";

/** Small slices, so that a few thousand elements take many of them. */
Object.assign(limits, { elementsAtOnce: 50, elementsPerSlice: 50 });
const c = new EngineClient();
const many = 3_000;
add("a", 0, many);
add("b", many / 2, many);
add("small", 0, 10);
c.run("RPUSH", "l", ...Array.from({ length: many }, (_, i) => (i * 7919) % 1000));
c.run("ZADD", "z", ...Array.from({ length: many }, (_, i) => [(i * 7919) % 1000, `m${i}`]).flat());

function add(key: string, from: number, count: number): void {
  c.run("SADD", key, ...Array.from({ length: count }, (_, i) => `m${from + i}`));
}

/** A read in progress, executed one slice at a time. */
class Reading {
  readonly #out = new ReplyWriter();
  readonly #slice: (() => boolean) | undefined;
  isDone: boolean;

  constructor(...words: readonly (string | number)[]) {
    const args = encodeArguments(words.map((word) => Buffer.from(String(word))));
    c.engine.advance(c.now, 0);
    this.#slice = c.engine.executor.execute(
      commandNamed(String(words[0]).toLowerCase())!,
      args,
      0,
      this.#out,
    );
    // The caller may reuse the request's bytes now, so overwrite them to expose any reference to them.
    args.bytes.fill(0);
    this.isDone = this.#slice === undefined;
  }

  next(): void {
    this.isDone = this.#slice!();
  }

  /** Runs to completion, calling `between` before each slice. Returns the reply. */
  end(between: () => void = () => {}): Reply {
    while (!this.isDone) {
      between();
      this.next();
    }
    const [reply, ...others] = decode(this.#out);
    assert.equal(others.length, 0);
    return reply!;
  }
}

const commands: readonly (readonly (string | number)[])[] = [
  ["SINTER", "a", "b"],
  ["SUNION", "a", "b", "small"],
  ["SDIFF", "a", "b"],
  ["SDIFF", "a", "small", "b", "small", "small"],
  ["SINTERCARD", 2, "a", "b"],
  ["SINTERCARD", 2, "a", "b", "LIMIT", 1200],
  ["ZUNION", 2, "a", "z", "WEIGHTS", 2, 3, "WITHSCORES"],
  ["ZUNION", 1, "z", "WITHSCORES"],
  ["ZINTER", 3, "a", "z", "b", "AGGREGATE", "MAX", "WITHSCORES"],
  ["ZDIFF", 2, "z", "b", "WITHSCORES"],
  ["ZDIFF", 5, "z", "small", "b", "small", "small"],
  ["ZINTERCARD", 2, "z", "b"],
  ["SORT_RO", "a", "ALPHA", "DESC"],
  ["SORT_RO", "l", "LIMIT", 100, 1400, "GET", "#"],
];

for (const words of commands) {
  test(`a large read returns the same in slices as in a transaction: ${words.join(" ")}`, () => {
    const [atOnce] = c.transaction(words);
    assert.equal(c.run(...words), atOnce);
    assert.ok(c.turns >= 3, `${c.turns} turns`);
  });

  test(`commands between slices do not affect the reply: ${words.join(" ")}`, () => {
    const expected = c.reply(...words);
    const reading = new Reading(...words);
    let i = 0;
    const found = reading.end(() => {
      c.run("SINTER", "small", "a");
      c.run("ZUNION", 2, "small", "z", "AGGREGATE", "MIN");
      c.run("SDIFF", "small", "b");
      c.run("SADD", "other", ...Array.from({ length: 100 }, () => `n${i++}`));
      c.engine.maintain();
    });
    assert.deepEqual(found, expected);
  });
}

test("a read sees all keys at one point in time, and completes although they keep changing", () => {
  let moved = 0;
  const reading = new Reading("SUNION", "a", "b");
  const found = reading.end(() => {
    // One member is always in one of the sets, and never in both.
    c.transaction(["SREM", moved % 2 === 0 ? "b" : "a", "x"], ["SADD", moved++ % 2 === 0 ? "a" : "b", "x"]);
  }) as Buffer[];
  assert.ok(moved > 1);
  assert.equal(found.length, many * 1.5 + 1);
  assert.equal(found.filter((member) => String(member) === "x").length, 1);
});

test("a key that is deleted or changes type is seen in its new state", () => {
  for (const words of [
    ["SINTER", "a", "b"],
    ["ZUNION", 2, "a", "b"],
  ]) {
    const reading = new Reading(...words);
    reading.next();
    c.run("COPY", "b", "copy");
    c.run("SET", "b", "text");
    assert.match((reading.end() as ReplyError).message, /^WRONGTYPE /);
    c.run("RENAME", "copy", "b");
  }
  for (const word of ["SINTER", "SUNION"]) {
    const reading = new Reading(word, "a", "b");
    reading.next();
    c.run("SWAPDB", 0, 1);
    assert.deepEqual(reading.end(), []);
    c.run("SWAPDB", 0, 1);
  }
});
