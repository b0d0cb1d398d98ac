import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { systemClock } from "../../src/platform/clock.ts";
import { ClusterRun } from "./replica/cluster-run.ts";
import { testClock } from "./test-clock.ts";
import { VirtualTime } from "./virtual-time.ts";

/** Returns all messages of a failover with their times. Every tenth message blocks the process for `stallMs`. */
async function traceFailover(stallMs: number): Promise<string[]> {
  await using cluster = await ClusterRun.start(["n1", "n2", "n3"]);
  const trace: string[] = [];
  cluster.loses = (message) => {
    trace.push(`${cluster.time.monotonicMs()} ${JSON.stringify(message)}`);
    if (trace.length % 10 === 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, stallMs);
    return false;
  };
  cluster.kill(await cluster.leader());
  for (const node of cluster.nodes.values()) assert.match(await node.client().call("INCR", "n"), /^:/);
  return trace;
}

test("a cluster sends the same messages at the same times although the process stalls", async () => {
  assert.deepEqual(await traceFailover(20), await traceFailover(0));
  assert.equal(testClock(), systemClock);
});

test("no virtual time passes during a pause", async () => {
  using time = new VirtualTime();
  time.every(1, () => {});
  await time.pauseFor(setTimeout(20));
  assert.equal(time.monotonicMs(), 0);
});

test("a stuck test fails at the virtual deadline, and the next test runs", () => {
  const program = `import { test } from "node:test";
    import { VirtualTime } from "${new URL("virtual-time.js", import.meta.url)}";
    test("stuck", () => new Promise(() => new VirtualTime().every(1000, () => {})));
    test("next", () => {});`;
  const args = ["--test-reporter=tap", "--input-type=module", "-e", program];
  const { stdout } = spawnSync(process.execPath, args, { encoding: "utf8", env: {} });
  assert.match(stdout, /^not ok 1 - stuck.*ms of virtual time.*^ok 2 - next/ms);
});
