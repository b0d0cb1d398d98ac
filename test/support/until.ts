import { setTimeout as sleep } from "node:timers/promises";

/** Polls `condition` every `intervalMs` until it holds. The timeout of the test file ends a wait that never does. */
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
