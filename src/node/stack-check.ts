import { limits } from "../base/limits.ts";
import type { Logger } from "../platform/logger.ts";

/**
 * The stack in use when a node starts, plus the 40 KiB that V8 needs free to compile the function of the
 * check.
 */
const usedBytes = 73_728;

/**
 * Warns if the thread has less stack than scripts may use. Their limits do not depend on the real stack, so a script that overflows it
 * stops this member instead of giving it a result that differs from the other members'.
 */
export function checkStack(logger: Logger): void {
  try {
    // Each argument takes one word of the stack.
    Reflect.apply(() => {}, undefined, new Array((limits.stackBytesMin - usedBytes) / 8));
  } catch {
    const needed = `${limits.stackBytesMin / 1024} KiB`;
    logger.error(
      `the JavaScript stack is smaller than ${needed}, so an extreme Lua script can stop this node: start Node.js without --stack-size`,
    );
  }
}
