import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { after, test } from "node:test";
import { CallCounter } from "./call-counter.ts";
import { CalmCluster } from "./cluster.ts";
import { clusterWorkloads, nodeWorkloads, roundWorkloads, type Workload } from "./workloads.ts";

/** Counts per operation, by the name of the count. */
type Counts = Readonly<Record<string, number>>;

const recordsFile = new URL("../../../sim/costs/records.json", import.meta.url);
const records: Record<string, Counts> = JSON.parse(readFileSync(recordsFile, "utf8"));
const isWriting = process.env.KVORUM_WRITE_COSTS === "1";
const advice = "If that is intended, run: KVORUM_WRITE_COSTS=1 npm test -- sim/costs";
/** The permitted range of a count, relative to its record. A record far above the count would hide regressions. */
const ratioMax = 1.1;
const ratioMin = 0.5;
/** The number of functions that a failure lists. */
const functionsShown = 25;

const measured: Record<string, Counts> = {};
after(() => {
  if (isWriting) writeFileSync(recordsFile, `${JSON.stringify(measured, undefined, 2)}\n`);
});

function check(name: string, counts: Counts, details: string = ""): void {
  measured[name] = Object.fromEntries(
    Object.entries(counts).map(([what, count]) => [what, Number(count.toPrecision(3))]),
  );
  if (isWriting) return;
  for (const [what, count] of Object.entries(measured[name])) {
    const record = records[name]?.[what];
    assert.ok(
      record !== undefined && count <= record * ratioMax && count >= record * ratioMin,
      `${name}: ${count} ${what} per operation, but the record is ${record}. ${advice}${details}`,
    );
  }
}

for (const [title, workloads] of [
  ["function calls per operation on one node", nodeWorkloads],
  ["function calls of all three members per entry and per read round", roundWorkloads],
] as const)
  test(title, async (t) => {
    await using counter = await CallCounter.start();
    for (const [name, workload] of Object.entries(workloads))
      await t.test(name, () => checkCalls(name, workload, counter));
  });

async function checkCalls(name: string, workload: Workload, counter: CallCounter): Promise<void> {
  const operations = 320;
  using cluster = await CalmCluster.start(workload);
  const send = await cluster.connect(workload);
  await send(operations);
  await counter.take();
  await send(operations);
  const functions = [...(await counter.take())].sort(([, a], [, b]) => b - a);
  const calls = functions.reduce((sum, [, count]) => sum + count, 0) / operations;
  const lines = functions.map(([where, count]) => `\n${(count / operations).toFixed(1)} ${where}`);
  check(name, { calls }, lines.slice(0, functionsShown).join(""));
}

test("entries, syncs and messages per operation on three members", async (t) => {
  for (const [name, workload] of Object.entries(clusterWorkloads))
    await t.test(name, async () => {
      const operations = workload.connections === 1 ? 300 : 8_000;
      using cluster = await CalmCluster.start(workload);
      const send = await cluster.connect(workload);
      await send(operations / 10);
      const before = cluster.totals;
      await send(operations);
      const { entries, syncs, messages } = cluster.totals;
      check(name, {
        entries: (entries - before.entries) / operations,
        syncs: (syncs - before.syncs) / operations,
        messages: (messages - before.messages) / operations,
      });
    });
});

test("a write that arrives at random waits for one or two disk writes", async () => {
  const workload = { ...clusterWorkloads["SET, 50 connections to all members"]!, syncMs: 5 };
  using cluster = await CalmCluster.start(workload);
  await cluster.time(workload, 100, 500);
  const timesMs = (await cluster.time(workload, 2_000, 500)).sort((a, b) => a - b);
  const [p50, p99] = [timesMs[1_000]! / workload.syncMs, timesMs[1_980]! / workload.syncMs];
  // The simulated disk's times vary, so some disk writes take far longer than their mean.
  assert.ok(p50 < 1.7 && p99 < 2.75, `${p50} and ${p99} disk writes`);
});

test("clients of one member that write without a pause share each disk write", async () => {
  const workload: Workload = {
    ...clusterWorkloads["SET, 50 connections to all members"]!,
    at: "follower",
    syncMs: 5,
  };
  using cluster = await CalmCluster.start(workload);
  await cluster.time(workload, 1_000, 0.2);
  const timesMs = (await cluster.time(workload, 2_000, 0.2)).sort((a, b) => a - b);
  // Two groups of clients that alternate would wait for two disk writes.
  assert.ok(timesMs[1_000]! < 1.75 * 5, `${timesMs[1_000]} ms`);
});
