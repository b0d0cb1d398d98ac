import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { mutantsFoundBy } from "../../sim/mutants/index.ts";
import { bundled } from "../support/bundled.ts";
import { withMutant } from "../support/raft/core.ts";

/** Each of these planted bugs breaks a claim of the papers, so a test of this folder fails with it, and names the rule. */
const names = readdirSync(import.meta.dirname).filter((name) => /^(?!mutants).*\.test\.js$/.test(name));
const papers = bundled(
  names.map((name) => join(import.meta.dirname, name)),
  import.meta.dirname,
);

/** Runs all paper tests in one process, on the core at `path` or on the real one. Returns the name of the first that fails. */
async function firstFailure(path: string | undefined): Promise<string | undefined> {
  const { NODE_TEST_CONTEXT: _, ...environment } = process.env;
  const child = spawn(process.execPath, ["--test-reporter=tap", papers], {
    env: path === undefined ? environment : { ...environment, KVORUM_CORE: path },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const closed = once(child, "close");
  for await (const line of createInterface(child.stdout)) {
    const name = /^not ok \d+ - (.*)$/.exec(line)?.[1];
    if (name === undefined) continue;
    child.kill("SIGKILL");
    return name;
  }
  assert.deepEqual(await closed, [0, null]);
  return undefined;
}

test("the paper tests pass without a planted bug", async () => {
  assert.equal(await firstFailure(undefined), undefined);
});

for (const mutant of mutantsFoundBy("paper")) {
  test(`the paper tests find ${mutant.name}`, async (context) => {
    const failure = await withMutant(mutant, firstFailure);
    assert.ok(failure !== undefined, "no claim of the paper is broken by it");
    context.diagnostic(failure);
  });
}
