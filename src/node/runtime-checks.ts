import { getHeapStatistics } from "node:v8";
import { limits } from "../base/limits.ts";
import type { Logger } from "../platform/logger.ts";

/**
 * Stack bytes that `checkStack` cannot probe: those in use at startup, plus the 40 KiB that V8 needs to
 * compile the probe function.
 */
const usedBytes = 73_728;

/**
 * Logs an error if the JavaScript stack is smaller than Lua scripts may need. Scripts have the same fixed
 * nesting limits on all members. If the stack overflows before those limits, this member stops rather than
 * produce a different result from the others.
 */
export function checkStack(logger: Logger): void {
  try {
    // Probe the stack with a huge argument list. Each argument uses 8 bytes of stack.
    Reflect.apply(() => {}, undefined, new Array((limits.stackBytesMin - usedBytes) / 8));
  } catch {
    const needed = `${limits.stackBytesMin / 1024} KiB`;
    logger.error(
      `the JavaScript stack is smaller than ${needed}, so an extreme Lua script can stop this node: start Node.js without --stack-size`,
    );
  }
}

/**
 * Logs an error if the JavaScript heap is smaller than Lua scripts may need. Their memory limit is the same
 * on all members, so it cannot adapt to a small heap.
 */
export function checkHeap(logger: Logger): void {
  const [actual, needed] = [getHeapStatistics().heap_size_limit, limits.heapBytesMin].map((bytes) =>
    Math.floor(bytes / 2 ** 20),
  );
  if (actual! >= needed!) return;
  logger.error(
    `the JavaScript heap is limited to ${actual} MiB, so a Lua script that holds hundreds of MiB can stop this node: set NODE_OPTIONS=--max-old-space-size=${needed}`,
  );
}
