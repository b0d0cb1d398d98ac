import assert from "node:assert/strict";
import { test } from "node:test";
import { crashKinds } from "../../sim/disk/crash.ts";
import { SimDisk } from "../../sim/disk/disk.ts";
import { limits } from "../../src/base/limits.ts";
import { DurableRun } from "../support/replica/durable-run.ts";
import { until } from "../support/until.ts";

/** The calls that fail on a full volume. */
const volumes = {
  "that writes in place": {},
  "that copies on write": { copiesOnWrite: true },
  "without inodes": { isOutOfInodes: true },
} as const;

const keys = 40;

/** Another program takes all the space that is currently free. */
function fillUp(disk: SimDisk): void {
  disk.capacityBytes = disk.usedBytes;
}

/** A node with some keys, whose disk space is fully preallocated. */
async function filled(): Promise<readonly [SimDisk, DurableRun]> {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk);
  const client = run.client();
  for (let i = 0; i < keys; i++)
    assert.equal(await client.call("SET", `k${i}`, "v".repeat(1_000)), "+OK\r\n");
  // The first segment, the next one, and the ballast.
  const roomBytes = 3 * limits.logSegmentBytesMin + limits.logBallastBytes;
  await until(() => disk.usedBytes >= roomBytes, 0);
  return [disk, run];
}

async function existing(run: DurableRun): Promise<number> {
  const names = Array.from({ length: keys }, (_, i) => `k${i}`);
  return Number(/^:(\d+)/.exec(await run.client().call("EXISTS", ...names))?.[1]);
}

for (const [kind, refusals] of Object.entries(volumes)) {
  test(`on a full volume ${kind} keys can be deleted, and a node starts whenever it was killed`, async () => {
    const [disk, run] = await filled();
    Object.assign(disk, refusals);
    fillUp(disk);
    const client = run.client();
    let deleted = 0;
    const found: (readonly [deleted: number, disk: SimDisk])[] = [];
    disk.onCall = () => {
      const crash = crashKinds[found.length % crashKinds.length]!;
      found.push([deleted, disk.afterCrash(crash)]);
    };
    for (; deleted < 12; deleted++) {
      assert.equal(await client.call("DEL", `k${deleted}`), ":1\r\n");
      fillUp(disk);
    }
    disk.onCall = undefined;
    run.die();
    assert.ok(found.length >= 12);
    for (const [least, next] of found) {
      fillUp(next);
      const again = await DurableRun.start(next);
      const left = await existing(again);
      assert.ok(left === keys - least || left === keys - least - 1, `${left} keys after ${least} deletions`);
      assert.equal(await again.client().call("DEL", "k30"), ":1\r\n");
      again.die();
    }
  });

  test(`growth is refused with one error when a volume ${kind} fills up, and resumes when space is freed`, async () => {
    const [disk, run] = await filled();
    Object.assign(disk, refusals);
    disk.capacityBytes = disk.usedBytes + 1_000_000;
    const client = run.client();
    const { member } = run.durable;
    let written = 0;
    for (; member.unavailability === undefined; written++) {
      assert.ok(written < 500, "the disk is full in the end");
      assert.equal(await client.call("SET", `big${written}`, "v".repeat(100_000)), "+OK\r\n");
    }
    assert.match(member.unavailability.growth ?? "", /^MISCONF the disk is almost full/);
    assert.equal(await client.call("DEL", "k0"), ":1\r\n");
    const next = disk.crash("all-lost");
    run.die();
    fillUp(next);
    const again = await DurableRun.start(next);
    const size = await again.client().call("DBSIZE");
    assert.equal(size, `:${keys - 1 + written}\r\n`);
    next.capacityBytes = Number.POSITIVE_INFINITY;
    next.isOutOfInodes = false;
    await until(() => again.durable.member.unavailability === undefined, 20);
    assert.equal(await again.client().call("SET", "k0", "back"), "+OK\r\n");
    await again.close();
  });
}
