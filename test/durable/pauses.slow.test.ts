import assert from "node:assert/strict";
import { join } from "node:path";
import { after, test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { systemDisk } from "../../src/platform/disk/disk-system.ts";
import { longestTurnMs } from "../support/longest-turn.ts";
import { DurableRun } from "../support/replica/durable-run.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { batchOf, batchOfMany, manyCommands, writeLog } from "./write-log.ts";

/**
 * Neither a snapshot nor a start blocks the event loop, whatever the data. Uses the real disk. This limit shows
 * on any machine that the work is sliced. The `pause` benchmark measures the actual delays.
 */
const turnMsMax = 200;
/** The best attempt counts, because other load on the machine varies. */
const tries = 8;

const folder = new TemporaryFolder();
after(() => folder[Symbol.dispose]());

/** Repeats `work`, a few times at most, until no event loop iteration was too long. */
async function bounded(work: () => Promise<unknown>): Promise<void> {
  const longest: string[] = [];
  for (let i = 0; i < tries; i++) {
    const ms = await longestTurnMs(work);
    if (ms <= turnMsMax) return;
    longest.push(ms.toFixed(1));
  }
  assert.fail(`the longest turns took ${longest.join(", ")} ms`);
}

function start(directory: string): Promise<DurableRun> {
  return DurableRun.start(systemDisk, { directory });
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
