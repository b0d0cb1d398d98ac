import type { TestContext } from "node:test";

/**
 * Runs one step of a long test as a subtest, so that a failure names the step, and the runner's timeout applies to
 * each step. Unlike `t.test`, it rejects if the step fails, so that the later steps do not run.
 */
export async function step(t: TestContext, name: string, run: () => Promise<void>): Promise<void> {
  let running: Promise<void> | undefined;
  await t.test(name, () => {
    running = run();
    return running;
  });
  await running;
}
