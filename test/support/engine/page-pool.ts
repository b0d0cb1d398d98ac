import { PagePool, pageBytes } from "../../../src/engine/storage/memory/pages.ts";

const blockBytes = 256 * pageBytes;
/** Further pages are allocated separately, so that a large engine can free them. */
const sharedPagesMax = 32;
let block = Buffer.alloc(0);

/**
 * Returns a pool that takes its first pages from a shared block. V8 runs a full garbage collection whenever buffers
 * have grown by 64 MiB, even if they are untouched. Separate pages would cause one for every few test engines.
 */
export function newPagePool(): PagePool {
  let sharedPages = 0;
  return new PagePool(undefined, (bytes) => {
    if (bytes !== pageBytes || ++sharedPages > sharedPagesMax) return Buffer.allocUnsafeSlow(bytes);
    if (block.length === 0) block = Buffer.allocUnsafeSlow(blockBytes);
    const page = block.subarray(0, bytes);
    block = block.subarray(bytes);
    return page;
  });
}
