import assert from "node:assert/strict";
import test from "node:test";
import { growthOf } from "./soak.ts";

const steady = (count: number, memoryBytes: number, openFiles: number) =>
  Array.from({ length: count }, () => ({ memoryBytes, openFiles }));

test("only growth after the first third is reported", () => {
  const begin = steady(20, 100e6, 30);
  assert.deepEqual(growthOf([...begin, ...steady(20, 200e6, 40), ...steady(20, 205e6, 42)]), []);
  const memory = growthOf([...begin, ...steady(20, 200e6, 40), ...steady(20, 230e6, 40)]);
  assert.deepEqual(memory, ["memory grew from 191 to 219 MiB"]);
  const files = growthOf([...begin, ...steady(20, 200e6, 40), ...steady(20, 200e6, 60)]);
  assert.deepEqual(files, ["open files grew from 40 to 60"]);
});
