import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { ClusterRun, flipBit } from "../../../test/support/replica/cluster-run.ts";
import { DurableRun } from "../../../test/support/replica/durable-run.ts";
import { testClock } from "../../../test/support/test-clock.ts";
import { retryOn, until } from "../../../test/support/until.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import { silentLogger } from "../../platform/logger.ts";
import type { DurableMember } from "../../replica/durable-member.ts";
import { takeBackup } from "../../server/take-backup.ts";
import { ScheduledBackups } from "./scheduled-backups.ts";

const dayMs = 86_400_000;

/** Daily backups into a simulated disk, with a clock that the test advances. Keeps two. */
class Schedule {
  readonly backups: ScheduledBackups;
  readonly errors: string[] = [];
  nowMs = Date.UTC(2030, 0, 1);
  /** The disk call that fails at present. */
  failing: keyof Disk | undefined;
  /** A disk call that waits for a promise before it executes. */
  slow: { call: keyof Disk; wait(): Promise<void> } | undefined;
  /** The delay before the next check. */
  delayMs = 0;
  readonly #disk: SimDisk;
  #check = (): void => {};
  #checked = (): void => {};

  constructor({ member: replica, history }: DurableMember, names: readonly string[] = []) {
    const files = names.map((name) => name.replace("CLUSTER", history!.clusterId));
    this.#disk = SimDisk.fromFiles(new Map(files.map((name) => [`/backups/${name}`, Buffer.alloc(1)])));
    const disk = new Proxy(this.#disk, {
      get: (target, name: keyof Disk & keyof SimDisk) => {
        if (name === this.failing) return () => Promise.reject(new Error("no access"));
        const call = target[name]?.bind(target) as (...args: unknown[]) => unknown;
        const { slow } = this;
        return name === slow?.call ? (...args: unknown[]) => slow.wait().then(() => call(...args)) : call;
      },
    });
    const clock: Clock = {
      monotonicMs: () => testClock().monotonicMs(),
      every: (intervalMs, task) => testClock().every(intervalMs, task),
      nextTurn: (task) => testClock().nextTurn(task),
      wallMs: () => this.nowMs,
      after: (delayMs, task) => {
        [this.delayMs, this.#check] = [delayMs, task];
        this.#checked();
        return { cancel() {} };
      },
    };
    const logger = { ...silentLogger, error: (line: string) => void this.errors.push(line) };
    const plan = { directory: "/backups", everyMs: dayMs, keep: 2 };
    this.backups = new ScheduledBackups(plan, {
      disk,
      clock,
      logger,
      replica,
      nodeId: "n1",
      history: () => history,
    });
  }

  /** Runs the next check after `elapsedMs`. Resolves with the status and the dates of the files. */
  async check(elapsedMs: number): Promise<string> {
    this.nowMs += elapsedMs;
    await new Promise<void>((resolve) => {
      this.#checked = resolve;
      this.#check();
    });
    const dates = [...(await this.#disk.list("/backups"))].sort().map((name) => name.slice(3, 13));
    return [this.backups.isOk ? "ok" : "err", ...dates].join(" ");
  }
}

const nameAt = (date: string): string => `n1-${date}T00-00-00.000Z-CLUSTER-0.kvorum`;

test("a partitioned member writes and deletes no backup until it has caught up", async (t) => {
  const cluster = await ClusterRun.start(["n1", "n2", "n3"], { writeTimeoutMs: 300 });
  t.after(() => cluster.close());
  const id = await cluster.leader();
  const schedule = new Schedule(cluster.nodes.get(id)!.durable, ["2029-12-29", "2029-12-30"].map(nameAt));
  cluster.loses = ({ from, to }) => from === id || to === id;
  assert.equal(await schedule.check(0), "err 2029-12-29 2029-12-30");
  assert.match(schedule.errors[0]!, /cannot confirm that its data is current \(no leader is known\)/);
  assert.equal(schedule.delayMs, 5_000);
  cluster.loses = () => false;
  const outcome = await retryOn(/^err 2029-12-29 2029-12-30$/, () => schedule.check(5_000));
  assert.equal(outcome, "ok 2029-12-30 2030-01-01");
});

test("a member whose disk has failed writes no backup", async (t) => {
  const cluster = await ClusterRun.start(["n1", "n2", "n3"]);
  t.after(() => cluster.close());
  const { durable } = cluster.nodes.get("n1")!;
  durable.failed(new Error("EIO"));
  const schedule = new Schedule(durable, [nameAt("2029-12-30")]);
  assert.equal(await schedule.check(0), "err 2029-12-30");
  assert.match(schedule.errors[0]!, /the disk of this node failed/);
});

test("the status recovers with the next retry, also if no backup is due", async (t) => {
  const run = await DurableRun.start(new SimDisk());
  t.after(() => run.close());
  const schedule = new Schedule(run.durable, ["2029-12-29", "2029-12-30"].map(nameAt));
  for (const [call, failed, recovered] of [
    ["rename", "err 2029-12-29 2029-12-30", "ok 2029-12-30 2030-01-01"],
    ["remove", "err 2029-12-30 2030-01-01", "ok 2030-01-01 2030-01-02"],
  ] as const) {
    schedule.failing = call;
    assert.equal(await schedule.check(0), failed, call);
    assert.ok(schedule.delayMs < 10_000, `${schedule.delayMs} ms`);
    schedule.failing = undefined;
    assert.equal(await schedule.check(5_000), recovered, call);
    schedule.failing = "list";
    assert.equal(await schedule.check(60_000), recovered.replace("ok", "err"));
    schedule.failing = undefined;
    assert.equal(await schedule.check(5_000), recovered);
    schedule.nowMs += dayMs;
  }
});

test("backups dated in the future and partial files do not displace good backups", async (t) => {
  const run = await DurableRun.start(new SimDisk());
  t.after(() => run.close());
  const files = [...["2029-12-30", "2040-01-01"].map(nameAt), `${nameAt("2029-12-31")}.partial`];
  const schedule = new Schedule(run.durable, files);
  assert.equal(await schedule.check(0), "ok 2029-12-30 2030-01-01 2040-01-01");
  assert.equal(await schedule.check(60_000), "ok 2029-12-30 2030-01-01 2040-01-01");
});

test("a member whose data differs deletes no backup, and writes one only with STALE", async (t) => {
  const cluster = await ClusterRun.start(["n1", "n2"], { stateCheckIntervalMs: 1 });
  t.after(() => cluster.close());
  const node = cluster.nodes.get(await cluster.leader())!;
  const { member } = node.durable;
  await node.client().call("SET", "key", "good");
  const schedule = new Schedule(node.durable, ["2029-12-29", "2029-12-30"].map(nameAt));
  const diverge = (): Promise<void> => {
    flipBit(node);
    return until(() => node.durable.stateCheck.alarm === "mismatch");
  };
  schedule.slow = { call: "rename", wait: diverge };
  assert.equal(await schedule.check(0), "err 2029-12-29 2029-12-30 2030-01-01");
  schedule.slow = undefined;
  assert.equal(await schedule.check(dayMs), "err 2029-12-29 2029-12-30 2030-01-01");
  await assert.rejects(takeBackup(member), /differs from another member's/);
  await (await takeBackup(member, true)).release();
});

test("the first check runs at startup, and an attempt that hangs is reported", async (t) => {
  const run = await DurableRun.start(new SimDisk());
  t.after(() => run.close());
  const schedule = new Schedule(run.durable, [nameAt("2029-12-31")]);
  assert.equal(schedule.delayMs, 1_000);
  const statuses: boolean[] = [];
  const hang = async (): Promise<void> => {
    statuses.push(schedule.backups.isOk);
    schedule.nowMs += dayMs + 1;
    statuses.push(schedule.backups.isOk);
  };
  schedule.slow = { call: "rename", wait: hang };
  assert.equal(await schedule.check(0), "ok 2029-12-31 2030-01-01");
  assert.deepEqual(statuses, [true, false]);
});
