import assert from "node:assert/strict";
import { test } from "node:test";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { limits } from "../../base/limits.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { Watches } from "./watches.ts";

const watch = (...keys: readonly string[]): Arguments =>
  encodeArguments(["WATCH", ...keys].map((word) => Buffer.from(word, "latin1")));

const numbered = (from: number, to: number, length: number = 0): string[] =>
  Array.from({ length: to - from }, (_, i) => `k${from + i}`.padEnd(length));

const absent = (): number => 0;

/** The watched keys, each as "db key revision". */
function remembered({ all }: Watches): string[] {
  return all.map(({ db, key, revision }) => `${db} ${key.toString("latin1")} ${revision}`);
}

test("a key is watched once per database, with the state that was first seen", () => {
  const watches = new Watches();
  assert.equal(
    watches.add(0, watch("a", "b", "a"), () => 1),
    "",
  );
  assert.equal(
    watches.add(1, watch("a", "\xff"), () => 2),
    "",
  );
  assert.equal(
    watches.add(0, watch("a", "c"), () => 3),
    "",
  );
  assert.deepEqual(remembered(watches), ["0 a 1", "0 b 1", "1 a 2", "1 \xff 2", "0 c 3"]);
  assert.equal(watches.bytes, 5);
  watches.clear();
  assert.deepEqual([watches.all, watches.bytes], [[], 0]);
});

test("a key over the length limit is not remembered", () => {
  const watches = new Watches();
  const longest = "k".repeat(limits.keyBytesMax);
  assert.equal(watches.add(0, watch(longest, `${longest}k`), absent), "");
  assert.deepEqual(remembered(watches), [`0 ${longest} 0`]);
  assert.equal(watches.bytes, limits.keyBytesMax);
});

test("too many keys are rejected together, and already watched keys stay watched", () => {
  using _limits = lowerLimits({ watchedKeysMax: 4_096 });
  const watches = new Watches();
  assert.equal(watches.add(0, watch(...numbered(0, limits.watchedKeysMax - 1)), absent), "");
  const refusal = `TOO_LARGE a connection may watch ${limits.watchedKeysMax} keys`;
  assert.equal(watches.add(0, watch("x", "y"), absent), refusal);
  assert.equal(watches.all.length, limits.watchedKeysMax - 1);
  assert.equal(watches.add(0, watch("x", "x", "k0", "k1"), absent), "");
  assert.equal(watches.add(0, watch("z"), absent), refusal);
});

test("keys with too many bytes are rejected together, and already watched keys stay watched", () => {
  using _limits = lowerLimits({ watchedBytesMax: 4_194_304 });
  const watches = new Watches();
  const bytes = 65_535;
  const most = Math.floor(limits.watchedBytesMax / bytes);
  assert.equal(watches.add(0, watch(...numbered(0, most, bytes)), absent), "");
  const refusal = `TOO_LARGE watched keys exceed the limit of ${limits.watchedBytesMax} bytes`;
  assert.equal(watches.add(0, watch("small", "x".repeat(bytes)), absent), refusal);
  assert.deepEqual([watches.all.length, watches.bytes], [most, most * bytes]);
});
