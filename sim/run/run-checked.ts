import assert from "node:assert/strict";
import { argumentsOf, type RunOptions } from "./options.ts";
import { type RunResult, SimRun } from "./run.ts";

/** Runs a seed in a test. On a violation, the test fails with the command that reproduces the run. */
export async function runChecked(seed: number, options: RunOptions = {}): Promise<RunResult> {
  const result = await new SimRun(seed, options).run();
  const { violations, description, traceLines } = result;
  const again = `npm run sim -- --seed ${seed}`;
  const command = `${again} ${argumentsOf(options)}`.trimEnd();
  const found = violations.map(({ checker, text }) => `${checker}: ${text}`);
  assert.equal(violations.length, 0, [command, description, ...found, ...traceLines.slice(-40)].join("\n"));
  return result;
}
