import assert from "node:assert/strict";
import { test } from "node:test";
import { UnusedSpace } from "./unused-space.ts";

test("the unused space of each node counts once, up to 2,040 bytes, until the node is deleted", () => {
  const space = new UnusedSpace();
  const at = (page: number, offset: number): number => (page << 17) | (offset / 8);
  const [first, second, last, other] = [at(1, 0), at(1, 256), at(1, 2 ** 20 - 256), at(2, 0)];
  const steps: [action: () => void, bytes: number][] = [
    [() => space.set(first, 248, 64), 0],
    [() => space.set(first, 256, 64), 64],
    [() => space.set(second, 256, 32), 96],
    [() => space.set(first, 256, 80), 112],
    [() => space.set(last, 256, 8), 120],
    [() => space.delete(other), 120],
    [() => space.set(other, 8_192, 4_096), 2_160],
    [() => space.delete(first), 2_080],
    [() => space.delete(first), 2_080],
    [() => space.clear(), 0],
    [() => space.set(second, 256, 16), 16],
    [() => space.delete(second), 0],
  ];
  for (const [action, bytes] of steps) {
    action();
    assert.equal(space.bytes, bytes, String(action));
  }
});
