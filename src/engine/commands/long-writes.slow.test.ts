import assert from "node:assert/strict";
import { test } from "node:test";
import { decode, EngineClient, type Word } from "../../../test/support/engine/harness.ts";
import { limits } from "../../base/limits.ts";
import { commandNamed } from "../../protocol/commands/table.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { Engine } from "../engine.ts";
import { encodeArguments } from "../executor/transaction.ts";
import { loadChunk } from "../snapshot/chunk.ts";
import { SnapshotImage } from "../snapshot/image.ts";
import { stateHash } from "../snapshot/state-hash.ts";

/** Small slices, so that a few thousand elements take many of them. */
Object.assign(limits, { elementsAtOnce: 50, elementsPerSlice: 50 });
const many = 3_000;

function filled(): EngineClient {
  const client = new EngineClient();
  const names = (from: number): string[] => Array.from({ length: many }, (_, i) => `m${from + i}`);
  const scored = (from: number): Word[] => names(from).flatMap((name, i) => [(i * 7919) % 1000, name]);
  client.run("SADD", "a", ...names(0));
  client.run("SADD", "b", ...names(many / 2));
  client.run("SADD", "small", "m1", "m2", "other");
  client.run("ZADD", "y", ...scored(0));
  client.run("ZADD", "z", ...scored(many / 2));
  client.run("RPUSH", "l", ...Array.from({ length: many }, (_, i) => (i * 7919) % 1000));
  client.run("SET", "t", "before");
  return client;
}

/** A write in progress, executed one slice at a time. */
class Writing {
  readonly #out = new ReplyWriter();
  readonly #slice: () => boolean;
  isDone = false;

  constructor({ engine, now }: EngineClient, words: readonly Word[]) {
    const args = encodeArguments(words.map((word) => Buffer.from(String(word))));
    engine.advance(now, 0);
    const slice = engine.executor.execute(commandNamed(String(words[0]).toLowerCase())!, args, 0, this.#out);
    assert.ok(slice !== undefined, `${words[0]} continues in slices`);
    this.#slice = slice;
    // The caller may reuse the request's bytes now, so overwrite them to expose any reference to them.
    args.bytes.fill(0);
  }

  next(): void {
    this.isDone = this.#slice();
  }

  get reply(): string {
    return String(decode(this.#out));
  }
}

/** Long writes, each with the key that it changes. */
const writes: readonly (readonly [key: string, ...words: Word[]])[] = [
  ["t", "SUNIONSTORE", "t", "a", "b", "small"],
  ["t", "SINTERSTORE", "t", "a", "b"],
  ["t", "SDIFFSTORE", "t", "a", "small", "b"],
  ["a", "SUNIONSTORE", "a", "a", "b"],
  ["a", "SDIFFSTORE", "a", "a", "a"],
  ["t", "ZUNIONSTORE", "t", 3, "y", "z", "a", "WEIGHTS", 2, 3, 4],
  ["t", "ZINTERSTORE", "t", 2, "y", "z", "AGGREGATE", "MAX"],
  ["t", "ZDIFFSTORE", "t", 2, "y", "z"],
  ["y", "ZUNIONSTORE", "y", 2, "y", "z"],
  ["t", "SORT", "l", "STORE", "t"],
  ["t", "SORT", "a", "ALPHA", "DESC", "LIMIT", 10, 1900, "STORE", "t"],
  ["l", "SORT", "l", "STORE", "l"],
];

for (const [key, ...words] of writes) {
  test(`a long write has the same effect in slices as in a transaction: ${words.join(" ")}`, () => {
    const [one, other] = [filled(), filled()];
    const [atOnce] = other.transaction(words);
    const before = [stateHash(one.engine), one.engine.revision, one.run("DUMP", key)];
    const writing = new Writing(one, words);
    let slices = 0;
    for (; !writing.isDone; slices++) {
      // Reads between slices see the state before the write, even if they allocate or defragment memory.
      assert.deepEqual([stateHash(one.engine), one.engine.revision, one.run("DUMP", key)], before);
      one.run("SUNION", "small", "b");
      one.engine.maintain();
      writing.next();
    }
    assert.ok(slices >= 3, `${slices} slices`);
    assert.equal(writing.reply, atOnce);
    assert.equal(stateHash(one.engine), stateHash(other.engine));
    assert.equal(one.engine.revision, other.engine.revision);
  });
}

test("an image in progress has the state from before a long write", () => {
  const client = filled();
  const { engine } = client;
  const expected = stateHash(engine);
  const image = new SnapshotImage(engine);
  const writing = new Writing(client, ["SUNIONSTORE", "a", "a", "b"]);
  const copy = new Engine([1, 2]);
  copy.beginLoading(image.revision, image.now, [], engine.version);
  for (let hasMore = true; hasMore || !writing.isDone;) {
    if (!writing.isDone) writing.next();
    hasMore = hasMore && image.next(100);
    for (let chunk = image.take(); chunk !== undefined; chunk = image.take())
      loadChunk(copy, Buffer.concat(chunk));
  }
  image.close();
  assert.equal(stateHash(copy), expected);
});

test("listeners are notified of a long write once, when it completes", () => {
  const client = filled();
  const received: string[] = [];
  client.engine.changes.listen((changes) => {
    received.push(...changes.map(({ event, key, revision }) => `${event} ${key} ${revision}`));
  });
  const writing = new Writing(client, ["SUNIONSTORE", "t", "a", "b"]);
  while (!writing.isDone) {
    assert.deepEqual(received, []);
    client.run("GET", "t");
    writing.next();
  }
  assert.deepEqual(received, [`sunionstore t ${client.engine.revision}`]);
});

test("a numbered write may be long, too, and its reply is kept", () => {
  const client = filled();
  const session = client.run("SESSION", "OPEN", 60_000);
  const numbered = ["SESSION", "ID", session, 1, 1, "SUNIONSTORE", "t", "a", "b"];
  const count = `${many * 1.5}`;
  assert.equal(client.run(...numbered), count);
  assert.ok(client.turns >= 3, `${client.turns} turns`);
  const { revision } = client.engine;
  assert.equal(client.run(...numbered), count);
  assert.equal(client.engine.revision, revision);
});
