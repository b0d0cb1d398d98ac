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
