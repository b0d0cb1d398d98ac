import assert from "node:assert/strict";
import { test } from "node:test";
import { State } from "../../state/state.ts";
import type { Keyspace } from "./keyspace.ts";

const pipelineLength = 32;
const keyBytes = 8;
const head = `*2\r\n$3\r\nGET\r\n$${keyBytes}\r\n`;
const commandBytes = head.length + keyBytes + 2;

function keyOf(number: number): Buffer {
  return Buffer.from(String(number).padStart(keyBytes, "0"));
}

function put(keyspace: Keyspace, number: number): void {
  keyspace.put(keyOf(number), 0, keyBytes, keyOf(number), 0, keyBytes, 0);
}

function filled(state: State, db: number, keys: number): Keyspace {
  const keyspace = state.keyspaces[db]!;
  for (let i = 0; i < keys; i++) put(keyspace, i);
  return keyspace;
}

/** GET commands for consecutive keys. */
function pipelineFrom(first: number): Buffer {
  return Buffer.from(
    Array.from({ length: pipelineLength }, (_, i) => `${head}${keyOf(first + i)}\r\n`).join(""),
  );
}

/** Checks each lookup of a pipeline against one that takes no hint. Calls `before` before each. */
function checkLookups(
  { store: { finder } }: Keyspace,
  bytes: Buffer,
  before: (i: number) => void = () => {},
): void {
  for (let i = 0; i < pipelineLength; i++) {
    before(i);
    const start = i * commandBytes + head.length;
    const hash = finder.hash(bytes, start, start + keyBytes);
    const found = finder.find(bytes, start, start + keyBytes);
    assert.deepEqual([found, finder.foundHash], [finder.locate(hash, bytes, start, start + keyBytes), hash]);
  }
}

test("a prefetched key is not hashed again", (t) => {
  const keyspace = filled(new State([1, 2]), 0, 5_000);
  const bytes = pipelineFrom(0);
  keyspace.store.finder.prefetch(bytes, 0, bytes.length);
  const hash = t.mock.method(keyspace.store.finder, "hash");
  for (let start = head.length; start < bytes.length; start += commandBytes)
    assert.notEqual(keyspace.find(bytes, start, start + keyBytes), 0);
  assert.equal(hash.mock.callCount(), 0);
});

test("lookups are correct when keys are added, moved and removed after the prefetch", () => {
  const keyspace = filled(new State([1, 2]), 0, 5_000);
  let added = 5_000;
  let resizes = 0;
  for (let first = 0; first < 6_000; first += pipelineLength) {
    const bytes = pipelineFrom(first);
    keyspace.store.finder.prefetch(bytes, 0, bytes.length);
    checkLookups(keyspace, bytes, (i) => {
      put(keyspace, added++);
      if (i % 3 === 0) put(keyspace, first + i);
      if (i % 3 === 1) keyspace.remove(keyspace.locate(keyOf(first + i), 0, keyBytes));
      if (keyspace.store.index.isMigrating) resizes++;
    });
  }
  assert.ok(resizes > 0, "some lookups happened during a resize");
});

test("hints for other input, another database or a flushed one are ignored", () => {
  const state = new State([1, 2]);
  const keyspace = filled(state, 0, 5_000);
  const other = filled(state, 1, 20);
  const bytes = pipelineFrom(0);
  const prefetch = (): number => keyspace.store.finder.prefetch(bytes, 0, bytes.length);
  prefetch();
  checkLookups(keyspace, pipelineFrom(100));
  prefetch();
  checkLookups(other, bytes);
  prefetch();
  keyspace.clear();
  checkLookups(keyspace, bytes);
});
