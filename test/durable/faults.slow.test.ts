import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { CrashKind } from "../../sim/disk/crash.ts";
import { SimDisk } from "../../sim/disk/disk.ts";
import { KvorumError } from "../../src/base/errors.ts";
import { stayAwake } from "../../src/platform/awake.ts";
import { DiskError } from "../../src/platform/disk/disk.ts";
import { DurableRun, type TestClient } from "../support/replica/durable-run.ts";

/**
 * Each disk call in turn fails once, and the disk then works again. However the node reacts, acknowledged
 * writes survive a crash, and refused writes are absent.
 */
const segmentBytes = 8_192;
const codes: readonly string[] = ["EIO", "ENOSPC"];
const passing: readonly string[] = ["EMFILE", "ENFILE", "ENOMEM", "EINTR", "EAGAIN"];
const crashes: readonly CrashKind[] = ["process", "all-lost", "all-kept"];

/** A node that is waiting for disk space does not keep the process alive. */
const alive = setInterval(() => {}, 1_000);
after(() => clearInterval(alive));

const count = 8;
const saves: readonly number[] = [3, 6];

/** The replies that a client got for its increments. */
class IncrementReplies {
  acknowledged = 0;
  unknown = 0;

  async increment(client: TestClient, filler: string): Promise<void> {
    const reply = await client.call("MSET", "n", String(this.acknowledged + 1), "filler", filler);
    if (reply === "+OK\r\n") this.acknowledged++;
    else if (reply.startsWith("-UNKNOWN_OUTCOME ")) this.unknown++;
    else assert.match(reply, /^-MISCONF /);
  }
}

/** Starts a node and lets it work, as far as the disk allows. */
async function live(disk: SimDisk): Promise<IncrementReplies> {
  const replies = new IncrementReplies();
  const run = await DurableRun.start(disk, { segmentBytes }).catch(refusedByDisk);
  if (run === undefined) return replies;
  const client = run.client();
  for (let i = 1; i <= count; i++) {
    await replies.increment(client, String(i).repeat(2_500));
    if (saves.includes(i)) await run.durable.save(true).catch(refusedByDisk);
  }
  await run.close().catch(refusedByDisk);
  return replies;
}

/** A disk failure must not be reported as corruption, or the operator would discard good data. */
function refusedByDisk(error: unknown): undefined {
  if (error instanceof DiskError) return undefined;
  assert.ok(error instanceof KvorumError, String(error));
  assert.doesNotMatch(error.message, /corrupt|damaged|missing|inconsistent|restore a backup/);
  return undefined;
}

async function valueAfter(disk: SimDisk): Promise<number> {
  const run = await DurableRun.start(disk, { segmentBytes });
  const reply = await run.client().call("GET", "n");
  run.die();
  return Number(/^\$\d+\r\n(\d+)/.exec(reply)?.[1] ?? 0);
}

for (const code of codes) {
  test(`a single ${code} failure at any disk call loses no acknowledged write`, async () => {
    let acknowledged = 0;
    let unknown = 0;
    for (let nth = 1; ; nth++) {
      const disk = new SimDisk({ seed: nth });
      disk.inject({ nth, code });
      const replies = await live(disk);
      if (disk.calls < nth) break;
      acknowledged += replies.acknowledged;
      unknown += replies.unknown;
      for (const kind of crashes) {
        const found = await valueAfter(disk.afterCrash(kind));
        const { acknowledged: least } = replies;
        assert.ok(
          found >= least && found <= least + replies.unknown,
          `call ${nth}, ${kind}: ${found}, not ${least}`,
        );
      }
    }
    assert.ok(acknowledged > 100 && unknown > 5, `${acknowledged} acknowledged, ${unknown} unknown`);
  });

  test(`a start with a single ${code} failure serves all data or fails, and the next start succeeds`, async () => {
    const before = new SimDisk();
    const { acknowledged } = await live(before);
    assert.equal(acknowledged, count);
    let refused = 0;
    for (let nth = 1; ; nth++) {
      const disk = before.fork();
      disk.inject({ nth, code });
      const run = await DurableRun.start(disk, { segmentBytes }).catch(refusedByDisk);
      if (disk.calls < nth) break;
      const reply = await run?.client().call("GET", "n");
      // A node that could not persist its term cannot know that there is no other leader.
      if (reply === undefined || reply.startsWith("-CLUSTERDOWN the disk of this node failed")) refused++;
      else assert.match(reply, new RegExp(`\r\n${count}\r\n$`), `call ${nth}`);
      for (const kind of crashes)
        assert.equal(await valueAfter(disk.afterCrash(kind)), count, `call ${nth}, ${kind}`);
      run?.die();
    }
    assert.ok(refused > 5, `${refused} starts were refused`);
  });
}

const awake = stayAwake();
after(() => awake.cancel());

test("a transient error at any disk call is invisible to clients", async () => {
  for (let nth = 1; ; nth++) {
    const disk = new SimDisk({ seed: nth });
    const code = passing[nth % passing.length]!;
    const struck: string[] = [];
    disk.onCall = (number, call, path) => {
      // A failed sync is fatal whatever the reason, and a node cannot start without the lock.
      if (number === nth && call !== "sync" && call !== "lock")
        disk.inject({ times: 3, code, call, path, isDone: code === "EINTR" });
      if (number === nth) struck.push(`${call} ${path}`);
    };
    const run = await DurableRun.start(disk, { segmentBytes });
    const client = run.client();
    for (let i = 1; i <= count; i++) {
      const reply = await client.call("MSET", "n", String(i), "filler", String(i).repeat(2_500));
      assert.equal(reply, "+OK\r\n", `${code}: ${struck}`);
      if (saves.includes(i)) await run.durable.save(true);
    }
    assert.equal(run.durable.lastSaveOk, true);
    await run.close();
    if (disk.calls < nth) break;
    assert.equal(await valueAfter(disk.afterCrash("all-lost")), count, `${code}: ${struck}`);
  }
});
