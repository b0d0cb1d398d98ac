import { setTimeout as sleep } from "node:timers/promises";

/**
 * Polls `condition` every `intervalMs` until it is true. It has no timeout of its own and relies on that of
 * the test file.
 */
export async function until(
  condition: () => boolean | Promise<boolean>,
  intervalMs: number = 5,
): Promise<void> {
  for (;;) {
    const result = condition();
    if (typeof result === "boolean" ? result : await result) return;
    await sleep(intervalMs);
  }
}
