import assert from "node:assert/strict";
import { after, test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { Prng } from "../../sim/prng.ts";
import { limits } from "../../src/base/limits.ts";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { DataDirectory } from "../../src/log/directory/data-directory.ts";
import { entryKinds } from "../../src/log/entry.ts";
import type { Timer } from "../../src/platform/clock.ts";
import { silentLogger } from "../../src/platform/logger.ts";
import { DurableRun, MortalClock } from "../support/replica/durable-run.ts";
import { repeatWhile, until } from "../support/until.ts";

// Unlike a node, a member without a server has no socket that keeps the process alive while it waits for a timer.
const keepsAlive = setInterval(() => {}, 1000);
after(() => clearInterval(keepsAlive));

/** A clock whose monotonic time can be advanced, and whose periodic tasks can be run immediately. */
class JumpClock extends MortalClock {
  aheadMs = 0;
  readonly #tasks: (() => void)[] = [];

  override monotonicMs(): number {
    return super.monotonicMs() + this.aheadMs;
  }

  override every(intervalMs: number, task: () => void): Timer {
    this.#tasks.push(task);
    return super.every(intervalMs, task);
  }

  look(): void {
    for (const task of this.#tasks) task();
  }
}

/** One durable voter without a server: what it replies, when, and what it persists. */

test("a write is answered when the disk has it, and not before", async () => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk);
  const client = run.client();
  let answered = "";
  disk.onCall = (_number, call, path) => {
    // The entry is now being written, so a crash at this point may lose it.
    if (call === "write" && path.endsWith(".log")) assert.equal(answered, "");
  };
  answered = await client.call("SET", "a", "1");
  assert.equal(answered, "+OK\r\n");
  const after = await DurableRun.start(disk.crash("all-lost"));
  run.die();
  assert.equal(await after.client().call("GET", "a"), "$1\r\n1\r\n");
  await after.close();
});

test("no client sees a write before it is durable", async () => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk);
  const [writer, reader] = [run.client(), run.client()];
  await writer.call("SET", "a", "old");
  const writing = writer.call("SET", "a", "new");
  assert.equal(await reader.call("GET", "a"), "$3\r\nold\r\n");
  await writing;
  assert.equal(await reader.call("GET", "a"), "$3\r\nnew\r\n");
  await run.close();
});

test("all writes that arrive while the disk is busy are batched into the next entry", async () => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk);
  const clients = Array.from({ length: 50 }, () => run.client());
  const before = run.durable.member.appliedIndex;
  await Promise.all(clients.map((client, i) => client.call("SET", `k${i}`, "v")));
  const entries = run.durable.member.appliedIndex - before;
  assert.ok(entries <= 2, `${entries} entries for 50 writes of one turn`);
  await run.close();
});

test("a key expires at its deadline, and a restart does not bring it back", async () => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk);
  const client = run.client();
  await client.call("SET", "mortal", "v", "PX", "30");
  await client.call("SET", "other", "v");
  await until(async () => (await client.call("EXISTS", "mortal")) !== ":1\r\n", 0);
  const after = await DurableRun.start(disk.crash("all-lost"));
  run.die();
  assert.equal(await after.client().call("EXISTS", "mortal"), ":0\r\n");
  assert.equal(await after.client().call("DBSIZE"), ":1\r\n");
  await after.close();
});

test("a wall clock jump in either direction neither revives a key nor expires it early", async () => {
  const disk = new SimDisk();
  const clock = new MortalClock();
  const run = await DurableRun.start(disk, { clock });
  const client = run.client();
  await client.call("SET", "long", "v", "EX", "1000");
  await client.call("SET", "short", "v", "PX", "40");
  clock.jump(86_400_000);
  assert.equal(await client.call("EXISTS", "long"), ":1\r\n");
  clock.jump(-2 * 86_400_000);
  await until(async () => (await client.call("EXISTS", "short")) !== ":1\r\n", 0);
  assert.match(await client.call("TTL", "long"), /^:(999|1000)\r\n$/);
  await run.close();
});

test("a failed write returns UNKNOWN_OUTCOME to its callers and MISCONF afterwards, and reads continue", async () => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk);
  const [one, two] = [run.client(), run.client()];
  await one.call("SET", "a", "1");
  disk.inject({ call: "write", code: "EIO" });
  assert.match(await one.call("SET", "a", "2"), /^-UNKNOWN_OUTCOME the disk failed \(EIO\)/);
  assert.match(run.durable.member.unavailability?.everyWrite ?? "", /^MISCONF the disk failed \(EIO\)/);
  assert.match(await two.call("EXEC", "0", "0", "*2\r\n$3\r\nDEL\r\n$1\r\na\r\n"), /^-MISCONF/);
  assert.equal(await two.call("GET", "a"), "$1\r\n1\r\n");
  assert.equal(run.durable.diskState, "EIO");
  await run.close();
});

test("after a failed write nothing is written any more, also where the disk works again", async () => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk);
  const client = run.client();
  disk.inject({ call: "write", code: "EIO" });
  await client.call("SET", "a", "1");
  let calls = 0;
  disk.onCall = (_number, call) => {
    if (call === "write" || call === "sync") calls++;
  };
  await client.call("GET", "a");
  await run.close();
  assert.equal(calls, 0);
});

test("each start raises term and boot number", async () => {
  const disk = new SimDisk();
  let term = 0;
  for (let start = 1; start <= 3; start++) {
    const run = await DurableRun.start(disk);
    await run.client().call("INCR", "starts");
    // This is a lower bound: an election is repeated if the machine delays it.
    assert.ok(run.durable.member.appliedTerm > term);
    term = run.durable.member.appliedTerm;
    await run.close();
  }
  const run = await DurableRun.start(disk);
  assert.equal(await run.client().call("GET", "starts"), "$1\r\n3\r\n");
  await run.close();
});

test("a disk without space for the next segment refuses growth, lets data shrink, and recovers without a restart", async () => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk);
  const client = run.client();
  await client.call("SET", "a", "1");
  const files = [...disk.snapshotFiles().values()].reduce((sum, bytes) => sum + bytes.length, 0);
  disk.capacityBytes = files;
  const value = Buffer.alloc(1_000_000, "v");
  const { member } = run.durable;
  for (let i = 0; member.unavailability === undefined; i++) {
    assert.ok(i < 200, "the disk is full in the end");
    await client.call("SET", "big", value);
  }
  assert.match(member.unavailability.growth ?? "", /^MISCONF the disk is almost full/);
  assert.equal(member.unavailability.everyWrite, undefined);
  assert.equal(await client.call("DEL", "big"), ":1\r\n");
  assert.equal(run.durable.diskState, "ENOSPC");
  disk.capacityBytes = Number.POSITIVE_INFINITY;
  await until(() => member.unavailability === undefined, 0);
  assert.equal(run.durable.diskState, "ok");
  assert.equal(await client.call("SET", "a", "2"), "+OK\r\n");
  await run.close();
});

test("a snapshot and the log after it restore the state, and the log before it is dropped", async () => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk, { segmentBytes: 16_384 });
  const client = run.client();
  for (let i = 0; i < 200; i++) await client.call("SET", `k${i % 20}`, "v".repeat(200 + i));
  await run.durable.save(true);
  await client.call("SET", "behind", "1");
  await run.durable.save(true);
  const { logBytes } = run.durable;
  assert.ok(logBytes < 30_000, `${logBytes} bytes of log`);
  await client.call("SET", "last", "1");
  const before = stateHash(run.engine);
  const after = await DurableRun.start(disk.crash("all-lost"));
  run.die();
  assert.equal(await after.client().call("MGET", "behind", "last"), "*2\r\n$1\r\n1\r\n$1\r\n1\r\n");
  assert.equal(stateHash(after.engine), before);
  await after.close();
});

test("if the newest snapshot is damaged, the previous one and more of the log are loaded", async () => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk, { segmentBytes: 16_384 });
  const client = run.client();
  for (let i = 0; i < 100; i++) await client.call("SET", `k${i}`, "v".repeat(200));
  await run.durable.save(true);
  for (let i = 50; i < 150; i++) await client.call("SET", `k${i}`, "w".repeat(200));
  await run.durable.save(true);
  await client.call("DEL", "k0");
  const before = stateHash(run.engine);
  const spoiled = disk.crash("all-lost");
  run.die();
  const newest = [...spoiled.snapshotFiles().keys()]
    .filter((path) => path.endsWith(".snapshot"))
    .sort()
    .at(-1)!;
  spoiled.flipBit(newest, 40_000);
  const after = await DurableRun.start(spoiled);
  assert.equal(stateHash(after.engine), before);
  await after.close();
});

test("writes continue during a snapshot, and are not in it", async () => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk);
  const client = run.client();
  for (let i = 0; i < 5_000; i += 500) {
    await client.call(
      "MSET",
      ...Array.from({ length: 500 }, (_, k) => [`k${i + k}`, "v".repeat(100)]).flat(),
    );
  }
  const index = run.durable.member.appliedIndex;
  let isSaved = false;
  const saving = run.durable.save(false).then(() => {
    isSaved = true;
  });
  let writes = 0;
  for (; !isSaved; writes++) await client.call("SET", `k${(writes * 37) % 5_000}`, `new ${writes}`);
  await saving;
  assert.ok(writes > 1, `${writes} writes meanwhile`);
  assert.equal(run.durable.entriesSinceSave, run.durable.member.appliedIndex - index);
  const before = stateHash(run.engine);
  const after = await DurableRun.start(disk.crash("all-lost"));
  run.die();
  assert.equal(stateHash(after.engine), before);
  await after.close();
});

test("a snapshot of another cluster is refused", async () => {
  const [disk, other] = [new SimDisk(), new SimDisk()];
  for (const [each, seed] of [
    [disk, 1],
    [other, 2],
  ] as const) {
    const run = await DurableRun.start(each, { random: new Prng(seed) });
    await run.client().call("SET", "a", "1");
    await run.durable.save(true);
    await run.close();
  }
  const files = disk.snapshotFiles();
  for (const [path, bytes] of other.snapshotFiles()) if (path.includes("/snapshots/")) files.set(path, bytes);
  await assert.rejects(DurableRun.start(SimDisk.fromFiles(files)), /belongs to cluster .* restore a backup/);
});

test("a node that stops without a snapshot releases its directory when the running snapshot is done", async () => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk);
  await run.client().call("SET", "a", "1");
  let isSaved = false;
  const saving = run.durable.save(false).then(() => {
    isSaved = true;
  });
  await run.close(false);
  assert.ok(isSaved, "nothing is written after the close");
  await saving;
  const after = await DurableRun.start(disk);
  assert.equal(await after.client().call("GET", "a"), "$1\r\n1\r\n");
  await after.close();
});

test("entries that only a later version understands are rejected, not skipped", async () => {
  for (const kind of [entryKinds.system]) {
    const disk = new SimDisk();
    const run = await DurableRun.start(disk);
    await run.client().call("SET", "a", "1");
    await run.close();
    const node = await DataDirectory.open({
      disk,
      directory: "/data",
      nodeId: "n1",
      clock: new MortalClock(),
      random: new Prng(1),
      logger: silentLogger,
    });
    const base = { term: 0, index: 0 };
    const log = await node.openLog({ fsync: "always", base, onStable() {}, onFailed() {} });
    const term = (await node.hardState()).term + 1;
    await node.saveHardState({ term, vote: "n1", commit: 0 });
    log.append({ term, index: log.lastIndex + 1, kind, payload: Buffer.from("later") });
    await log.close();
    await node.close();
    await assert.rejects(
      DurableRun.start(disk),
      /^KvorumError: a newer kvorum wrote entry \d+ .*start that one$/,
    );
  }
});

test("if a snapshot is unreadable, the previous state and more of the log are loaded", async () => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk, { segmentBytes: 16_384 });
  for (let i = 1; i <= 2; i++) {
    for (let k = 0; k < 100; k++) await run.client().call("SET", `k${k}`, `${i}`.repeat(300));
    await run.durable.save(true);
    const left = disk.afterCrash("all-lost");
    const before = stateHash(run.engine);
    // The header of each is read first, and then all of the newest.
    left.inject({ call: "read", path: ".snapshot", nth: i + 1, code: "EIO" });
    const after = await DurableRun.start(left, { segmentBytes: 16_384 });
    assert.equal(stateHash(after.engine), before, `snapshot ${i}`);
    await after.close();
    const next = await DurableRun.start(left.crash("all-lost"), { segmentBytes: 16_384 });
    assert.equal(stateHash(next.engine), before, `the next start after snapshot ${i}`);
    await next.close();
  }
  await run.close();
});

test("if the log does not reach back far enough, a damaged snapshot prevents the start and is kept", async () => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk, { segmentBytes: 16_384 });
  for (let i = 1; i <= 3; i++) {
    for (let k = 0; k < 100; k++) await run.client().call("SET", `k${k}`, `${i}`.repeat(300));
    await run.durable.save(true);
  }
  await run.close();
  const snapshots = [...disk.snapshotFiles().keys()].filter((path) => path.endsWith(".snapshot"));
  for (const path of snapshots) disk.flipBit(path, 8 * 10_000);
  await assert.rejects(DurableRun.start(disk), /^KvorumError: snapshot .* is damaged at byte/);
  assert.deepEqual(
    [...disk.snapshotFiles().keys()].filter((path) => path.endsWith(".snapshot")),
    snapshots,
  );
});

test("an unreadable log is not corruption: the start fails with the I/O error and changes nothing", async () => {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk);
  await run.client().call("SET", "a", "1");
  await run.close();
  const spoiled = disk.fork();
  spoiled.inject({ call: "read", path: ".log", code: "EIO", times: Number.POSITIVE_INFINITY });
  await assert.rejects(DurableRun.start(spoiled), {
    name: "DiskError",
    message: /^read \/data\/wal\/0+1.log: EIO$/,
  });
  const after = await DurableRun.start(disk);
  assert.equal(await after.client().call("GET", "a"), "$1\r\n1\r\n");
  await after.close();
});

test("a failed snapshot is retried only after a delay", async () => {
  const disk = new SimDisk();
  const clock = new JumpClock();
  const run = await DurableRun.start(disk, { clock, snapshotLogBytes: 1 });
  const client = run.client();
  let retries = 0;
  disk.onCall = (_number, call, path) => {
    // A regular snapshot may follow the successful retry at once.
    if (call === "open" && path.endsWith("new.partial") && !run.durable.lastSaveOk) retries++;
  };
  disk.inject({ call: "open", path: "new.partial", code: "ENOSPC" });
  const value = "v".repeat(1_000_000);
  let writes = 0;
  await repeatWhile(
    () => run.durable.lastSaveOk,
    async () => {
      await client.call("SET", `k${writes++ % 2}`, value);
      clock.look();
    },
  );
  for (let i = 0; i < 5; i++) clock.look();
  await client.call("SET", "k0", value);
  assert.equal(retries, 0);
  clock.aheadMs += limits.snapshotRetryMs;
  clock.look();
  await repeatWhile(
    () => !run.durable.lastSaveOk,
    () => client.call("SET", "k0", "v"),
  );
  assert.equal(retries, 1);
  await run.close();
});

test("a write that a background task submits during the shutdown fails, and the shutdown ends", async () => {
  const run = await DurableRun.start(new SimDisk());
  await run.durable.replica.close();
  const reply = run.client().call("SET", "late", "1");
  await run.close();
  assert.match(await reply, /^-CLUSTERDOWN this member is stopping/);
});
