import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { requireRight } from "../support/programs.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { testSize } from "../support/test-size.ts";
import { Namespaces } from "./namespaces.ts";
import { ChaosCluster } from "./run.ts";
import { type StrikeName, strikes } from "./strikes.ts";
import type { Sum } from "./sum.ts";

/** A round repeats its fault for this long, and injects it at least once. `npm run chaos` also mixes faults. */
const roundSeconds = testSize(0, 5);

const namespaces = requireRight(
  Namespaces.whyNot === undefined,
  "make network namespaces here",
  "cut-leader shows it with proxies",
);

test("faults that clients must not notice", (t) =>
  injectEach(t, ["kill-leader", "transfer", "rolling-restart", "clock-jump"]));

test("faults that may interrupt the service", (t) =>
  injectEach(t, [
    ...(["kill-majority", "kill-all", "pause-leader", "cut-leader", "one-way"] as const),
    ...(["full-disk", "failing-disk", "hung-disk", "members"] as const),
  ]));

test("faults in network namespaces", namespaces, (t) => injectEach(t, ["unplug"]));

/** Starts a cluster, and runs one round for each fault on it. */
async function injectEach(t: TestContext, names: readonly StrikeName[]): Promise<void> {
  using folder = new TemporaryFolder();
  const hasNamespaces = names.includes("unplug");
  await using cluster = new ChaosCluster({ nodes: 3, hasNamespaces, directory: folder.path });
  await cluster.start();
  for (const name of names)
    await t.test(`${name}: ${strikes[name].says}`, async () =>
      check(name, await cluster.run({ seed: 1, seconds: 0, roundSeconds, strikes: [name], print: () => {} })),
    );
}

function check(name: StrikeName, sum: Sum): void {
  assert.deepEqual(sum.wrong, []);
  assert.ok(sum.operations.known > 100, sum.inShort);
  assert.ok(sum.counted > 100, sum.inShort);
  assert.ok((sum.struck.get(name) ?? 0) > 0);
  // A client of a node that has exited sees only the closed connection.
  if (strikes[name].isHarmless)
    assert.deepEqual(
      [...sum.errors.keys()].filter((code) => code !== "closed"),
      [],
    );
}
