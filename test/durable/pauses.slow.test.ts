import assert from "node:assert/strict";
import { join } from "node:path";
import { after, test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { countedMs, longestTurnMs } from "../support/counted-time/index.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

// These modules load later, so that their work is counted.
const { systemClock } = await import("../../src/platform/clock.ts");
const { systemDisk } = await import("../../src/platform/disk/disk-system.ts");
const { DurableRun } = await import("../support/replica/durable-run.ts");
const { batchOf, batchOfMany, manyCommands, writeLog } = await import("./write-log.ts");

/**
 * Neither a snapshot nor a start blocks the event loop, whatever the data. Uses the real disk. This limit on
 * counted time shows that the work is sliced. The `pause` benchmark measures the actual delays.
 */
const turnMsMax = 2 * limits.applyMsPerTurn;

const folder = new TemporaryFolder();
after(() => folder[Symbol.dispose]());

/** Asserts that no event loop iteration during `work` is too long. */
async function bounded(work: () => Promise<unknown>): Promise<void> {
  const startMs = countedMs();
  const ms = await longestTurnMs(work);
  assert.ok(ms <= turnMsMax, `an iteration took ${ms} ms`);
  assert.ok(countedMs() - startMs > 3 * turnMsMax, "the work needs several slices");
}

type DurableRun = Awaited<ReturnType<typeof DurableRun.start>>;

function start(directory: string): Promise<DurableRun> {
  return DurableRun.start(systemDisk, { directory, clock: { ...systemClock, monotonicMs: countedMs } });
}

const smallKeys = 300_000;
const keysPerCommand = 8_000;
const largeValues = 2;

/** Many of the smallest keys, and a few of the largest values. */
async function fill(run: DurableRun): Promise<void> {
  const client = run.client();
  for (let from = 0; from < smallKeys; from += keysPerCommand) {
    const words = Array.from({ length: keysPerCommand }, (_, i) => [(from + i).toString(36), "v"]);
    assert.equal(await client.call("MSET", ...words.flat()), "+OK\r\n");
  }
  const large = Buffer.alloc(limits.valueBytesMax, "large");
  for (let i = 0; i < largeValues; i++)
    assert.equal(await client.call("SET", `large ${i}`, large), "+OK\r\n");
}

test("an urgent snapshot is written in slices, and a start loads it in slices", async () => {
  const directory = join(folder.path, "saved");
  const run = await start(directory);
  await fill(run);
  await bounded(() => run.durable.save(true));
  const keys = run.engine.keyspaces[0]!.records;
  await run.close(true);
  await bounded(async () => {
    const again = await start(directory);
    assert.equal(again.engine.keyspaces[0]!.records, keys);
    await again.close(false);
  });
});

test("a start replays the largest entries in slices", async () => {
  const directory = join(folder.path, "logged");
  // The cost of a command itself is limited elsewhere. This command has nothing to do.
  const large = batchOf([["SETNX", "a:0", Buffer.alloc(8_388_608, "large")]]);
  const entries = ["a", "b", "c", "d"].map(batchOfMany);
  await writeLog(directory, [...entries, large]);
  await bounded(async () => {
    const run = await start(directory);
    assert.equal(run.engine.keyspaces[0]!.records, entries.length * manyCommands);
    await run.close(false);
  });
});
