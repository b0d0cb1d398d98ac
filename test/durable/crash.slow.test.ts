import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { crashKinds } from "../../sim/disk/crash.ts";
import { SimDisk } from "../../sim/disk/disk.ts";
import { dump } from "../support/engine/dump.ts";
import { DurableRun } from "../support/replica/durable-run.ts";

/**
 * Records a run and simulates every kind of crash after each of its disk calls. The recovered state must be
 * the result of a prefix of the writes that includes all acknowledged ones.
 */
/** Segments are small enough that the log rotates during the run. */
const segmentBytes = 8_192;

const writes: readonly (readonly string[])[] = [
  ["SET", "a", "1"],
  ["MSET", "a", "2", "b", "2"],
  ["INCR", "n"],
  ["SET", "big", "x".repeat(3_000)],
  ["SET", "mortal", "v", "EX", "1000"],
  ["SAVE"],
  ["RENAME", "a", "b"],
  ["PERSIST", "mortal"],
  // Zeros, which a disk that lost a write would show as well.
  ["SET", "big", "\0".repeat(2_000)],
  ["DEL", "b"],
  ["INCR", "n"],
  ["SAVE"],
  ["APPEND", "a", "\0\0\0\u0001"],
  ["INCR", "n"],
  // Long values: new segments are created, and are dropped two snapshots later.
  ["SET", "big", "y".repeat(6_000)],
  ["SET", "big", "z".repeat(6_000)],
  ["SAVE"],
  ["DEL", "big"],
  ["SAVE"],
  ["INCR", "n"],
];

/** Events that must occur in a run for its crashes to cover enough. */
const reached: readonly RegExp[] = [
  /^makeDirectory \/data$/,
  /^rename \/data\/identity.json.new$/,
  /^rename \/data\/hard-state.new$/,
  /^write \/data\/wal\/spare$/,
  /^rename \/data\/wal\/spare$/,
  /^write \/data\/wal\/0{15}1.log$/,
  /^remove \/data\/wal\/0{15}1.log$/,
  /^syncDirectory \/data\/wal$/,
  /^rename \/data\/snapshots\/new.partial$/,
  /^sync \/data\/snapshots\/manifest.json.new$/,
  /^rename \/data\/snapshots\/manifest.json.new$/,
  /^remove \/data\/snapshots\/0.*.snapshot$/,
];

/** A crash point: the disk contents, and how many writes may and must have survived. */
interface Moment {
  readonly disk: SimDisk;
  readonly what: string;
  readonly acknowledged: number;
  readonly begun: number;
}

/** Executes the writes in order, and simulates every kind of crash at every disk call. */
async function record(disk: SimDisk): Promise<{ moments: Moment[]; states: string[] }> {
  const moments: Moment[] = [];
  const states: string[] = [await stateOf(disk.fork())];
  const calls = new Set<string>();
  let acknowledged = 0;
  let begun = 0;
  disk.onCall = (number, call, path) => {
    calls.add(`${call} ${path}`);
    for (const kind of crashKinds) {
      for (const seed of kind === "subset" || kind === "torn" ? [1, 2, 3] : [1]) {
        const what = `${kind} (${seed}) in call ${number}, ${call} ${path}, ${acknowledged} of ${begun} acknowledged`;
        moments.push({ disk: disk.afterCrash(kind, { seed }), what, acknowledged, begun });
      }
    }
  };
  const run = await DurableRun.start(disk, { segmentBytes });
  const client = run.client();
  for (const words of writes) {
    begun++;
    if (words[0] === "SAVE") await run.durable.save(true);
    else assert.doesNotMatch(await client.call(...words), /^-/);
    acknowledged++;
    states.push(stateIn(run));
  }
  await run.close();
  disk.onCall = undefined;
  for (const call of reached)
    assert.ok(
      [...calls].some((each) => call.test(each)),
      `${call} was reached`,
    );
  return { moments, states };
}

/** The full state: keys, values, deadlines, revisions and time. */
function stateIn({ engine }: DurableRun): string {
  return dump(engine).join("\n");
}

/** Caches recovered states by disk contents. Most crashes leave the same contents as another crash. */
const found = new Map<string, string>();

/** The state recovered from a disk. It may be cached from another crash point with the same contents. */
async function foundOn(disk: SimDisk): Promise<string> {
  const hash = createHash("sha256");
  for (const [path, bytes] of disk.snapshotFiles()) hash.update(`${path} ${bytes.length} `).update(bytes);
  const contents = hash.digest("hex");
  const state = found.get(contents) ?? (await stateOf(disk));
  found.set(contents, state);
  return state;
}

/** Starts from a disk, which modifies the disk. */
async function stateOf(disk: SimDisk): Promise<string> {
  const run = await DurableRun.start(disk, { segmentBytes });
  const state = stateIn(run);
  run.die();
  return state;
}

function checkState({ what, acknowledged, begun }: Moment, states: readonly string[], state: string): void {
  const possible = states.slice(acknowledged, begun + 1);
  assert.ok(possible.includes(state), `${what}: found ${state.slice(0, 200)}`);
}

test("after a crash at any point, recovery finds every acknowledged write", async () => {
  const { moments, states } = await record(new SimDisk({ seed: 1 }));
  assert.ok(moments.length > 500, `${moments.length} crashes were tried`);
  for (const moment of moments) checkState(moment, states, await foundOn(moment.disk));
});

test("a second crash at any point during recovery loses no acknowledged write", async () => {
  const { moments, states } = await record(new SimDisk({ seed: 2 }));
  let tried = 0;
  // Every 13th crash point, which cycles through all kinds and all calls.
  for (let i = 0; i < moments.length; i += 13) {
    const moment = moments[i]!;
    const again: Moment[] = [];
    moment.disk.onCall = (number, call, path) => {
      const kind = crashKinds[number % crashKinds.length]!;
      const what = `${moment.what}, then ${kind} in call ${number}, ${call} ${path}, of the start`;
      again.push({ ...moment, disk: moment.disk.afterCrash(kind, { seed: number }), what });
    };
    await stateOf(moment.disk);
    moment.disk.onCall = undefined;
    for (const second of again) checkState(second, states, await foundOn(second.disk));
    tried += again.length;
  }
  assert.ok(tried > 300, `${tried} crashes within a start were tried`);
});

test("state that one start has exposed survives the next start, whatever was lost in between", async () => {
  const { moments } = await record(new SimDisk({ seed: 3 }));
  for (let i = 0; i < moments.length; i += 7) {
    const { disk, what } = moments[i]!;
    const shown = await stateOf(disk);
    for (const kind of crashKinds)
      assert.equal(await foundOn(disk.afterCrash(kind)), shown, `${what}, ${kind}`);
  }
});
