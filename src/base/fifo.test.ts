import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../test/support/fast-check.ts";
import { Fifo } from "./fifo.ts";

test("items leave in insertion order for any mix of pushes and shifts", async () => {
  await fc.assert(
    fc.property(fc.array(fc.boolean(), { maxLength: 200 }), (steps) => {
      const fifo = new Fifo<number>();
      const model: number[] = [];
      for (const [i, isPush] of steps.entries()) {
        if (isPush) {
          fifo.push(i);
          model.push(i);
        } else {
          assert.equal(fifo.shift(), model.shift());
        }
        assert.equal(fifo.size, model.length);
        assert.equal(fifo.peek(), model[0]);
      }
    }),
  );
});

test("a queue that never gets empty does not grow", () => {
  const fifo = new Fifo<number>();
  fifo.push(0);
  // If shifted slots were retained, this would take quadratic time or exhaust memory.
  for (let i = 1; i < 1_000_000; i++) {
    fifo.push(i);
    assert.equal(fifo.shift(), i - 1);
  }
  assert.equal(fifo.size, 1);
});
