import { BufferPool } from "../../../src/base/memory/buffer-pool.ts";

const { give } = BufferPool.prototype;

/** Makes a pool overwrite each buffer that it is given, which reveals any remaining reference to the buffer. */
export function overwriteSpares(pool: BufferPool): void {
  pool.give = function (pooled) {
    pooled.buffer.fill(0xee);
    give.call(this, pooled);
  };
}
