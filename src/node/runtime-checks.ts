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
