import assert from "node:assert/strict";
import { test } from "node:test";
import { BufferPool, type PooledBuffer } from "../../src/base/memory/buffer-pool.ts";
import { runChecked } from "./run-checked.ts";

test("forwarded and replicated commands do not reference a buffer that has returned to its pool", async (t) => {
  const options = { seconds: 3, voters: 2, shards: 2 };
  const { traceHash } = await runChecked(1, options);
  const { give } = BufferPool.prototype;
  t.after(() => {
    BufferPool.prototype.give = give;
  });
  let requests = 0;
  BufferPool.prototype.give = function (pooled: PooledBuffer): void {
    if (pooled.buffer.toString("latin1", 0, 16).match(/^\*\d+\r\n\$\d+\r\n[A-Z]{3}/)) requests++;
    pooled.buffer.fill(0xee);
    give.call(this, pooled);
  };
  assert.equal((await runChecked(1, options)).traceHash, traceHash);
  assert.ok(requests > 5, `${requests} requests were split across reads`);
});
