import assert from "node:assert/strict";
import { test } from "node:test";
import { type CrashKind, crashKinds } from "../../../sim/disk/crash.ts";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { fc } from "../../../test/support/fast-check.ts";
import { LogLifecycle, type Promised } from "../../../test/support/log/lifecycle.ts";
import { hardPayloads, sparse } from "../../../test/support/log/shapes.ts";
import { testSize } from "../../../test/support/test-size.ts";
import type { DiskCall } from "../../platform/disk/disk.ts";
import { DiskError } from "../../platform/disk/disk.ts";

/**
 * A short workload that covers group commit, rollover, large records, truncation, snapshots, compaction and
 * resets.
 */
async function runUntilCrash(lifecycle: LogLifecycle): Promise<void> {
  await lifecycle.open();
  lifecycle.append(sparse(10));
  lifecycle.append(sparse(600, [3, 1]), sparse(0), sparse(40));
  await lifecycle.log.settled();
  lifecycle.append(sparse(900), Buffer.alloc(1000, "x"), sparse(448));
  lifecycle.overwrite(2, sparse(77));
  await lifecycle.log.settled();
  lifecycle.log.clock.move(1000);
  lifecycle.append(sparse(5), Buffer.alloc(6000, "larger than a segment"), sparse(5));
  await lifecycle.log.settled();
  lifecycle.snapshot();
  lifecycle.overwrite(3, sparse(9));
  await lifecycle.compact(2);
  lifecycle.append(sparse(300), sparse(300), sparse(300), sparse(300));
  await lifecycle.log.wal.close();
  await lifecycle.open();
  lifecycle.append(sparse(10));
  lifecycle.reset(5);
  lifecycle.append(sparse(20), sparse(2000), sparse(20));
  await lifecycle.log.settled();
  lifecycle.snapshot();
  lifecycle.append(sparse(200));
  await lifecycle.compact(0);
  lifecycle.append(sparse(1));
  await lifecycle.log.settled();
}

/** The disk after a crash, and what had been acknowledged by then. */
interface Crash {
  readonly what: string;
  readonly kind: CrashKind;
  readonly after: SimDisk;
  readonly promised: Promised;
}

/** Simulates every kind of crash at each disk call of a workload. */
async function crashesOf(fsync: "always" | "interval", seeds: number): Promise<Crash[]> {
  const disk = new SimDisk();
  const lifecycle = new LogLifecycle(disk, fsync);
  const crashes: Crash[] = [];
  disk.onCall = (number, call, path) => {
    for (const kind of crashKinds) {
      const isChance = kind === "subset" || kind === "torn";
      for (let seed = 1; seed <= (isChance ? seeds : 1); seed++) {
        const what = `${kind}, seed ${seed}, at call ${number}: ${call} ${path}`;
        crashes.push({ what, kind, after: disk.afterCrash(kind, { seed }), promised: lifecycle.promised() });
      }
    }
  };
  await runUntilCrash(lifecycle);
  return crashes;
}

for (const fsync of ["always", "interval"] as const) {
  test(`fsync ${fsync}: after a crash at any call, all acknowledged data is present and the log continues`, async () => {
    const crashes = await crashesOf(fsync, 3);
    assert.ok(crashes.length > 1000);
    for (const { what, kind, after, promised } of crashes) {
      const next = new LogLifecycle(after, fsync);
      next.crashed(after, kind, promised);
      await next.open().catch((error) => assert.fail(`${what}: ${error}`));
      next.append(sparse(3), sparse(700));
      await next.log.wal.close();
      await next.open();
      await next.compare(1000);
      await next.log.wal.close();
    }
  });
}

type Step =
  | { do: "append"; payloads: number[] }
  | { do: "overwrite"; count: number; payload: number }
  | { do: "settle" | "tick" | "snapshot" | "reopen" }
  | { do: "compact" | "compare" | "reset"; count: number }
  | { do: "crash"; kind: CrashKind; calls: number }
  | { do: "fail"; call: DiskCall; calls: number }
  | { do: "pass"; call: DiskCall; calls: number; code: string; afterBytes: number };

/** Refer to payloads by index, so that a failure is readable. */
const shapes = [...hardPayloads, Buffer.alloc(3000, "large")];
const payload = fc.nat(shapes.length - 1);
const payloads = fc.array(payload, { minLength: 1, maxLength: 5 });
const calls = fc.nat(25);
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 6, arbitrary: fc.record({ do: fc.constant("append"), payloads }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant("overwrite"), count: fc.nat(8), payload }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constantFrom("settle", "tick", "snapshot") }) },
  {
    weight: 2,
    arbitrary: fc.record({ do: fc.constantFrom("compact", "compare", "reset"), count: fc.nat(4) }),
  },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("reopen") }) },
  {
    weight: 2,
    arbitrary: fc.record({ do: fc.constant("crash"), kind: fc.constantFrom(...crashKinds), calls }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      do: fc.constant("fail"),
      call: fc.constantFrom("write", "sync", "rename", "open"),
      calls,
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant("pass"),
      call: fc.constantFrom("write", "syncDirectory", "rename", "open", "remove", "read"),
      calls,
      code: fc.constantFrom("EMFILE", "ENOMEM", "EINTR"),
      afterBytes: fc.nat(2000),
    }),
  },
) as fc.Arbitrary<Step>;

/** A series of process runs. Each ends in a crash, and the next continues from the resulting disk. */
class CrashSeries {
  readonly lifecycle: LogLifecycle;
  /** Resolves when the process dies. */
  #death: Promise<void> = new Promise(() => {});
  /** What the crashed process had acknowledged. */
  #will: { after: SimDisk; kind: CrashKind; promised: Promised } | undefined;

  constructor(seed: number, fsync: "always" | "interval") {
    this.lifecycle = new LogLifecycle(new SimDisk({ seed }), fsync);
  }

  async run(steps: readonly Step[]): Promise<void> {
    await this.#begin();
    for (const each of steps) await this.#survive(() => this.#perform(each));
    this.#die("all-lost");
    await this.#begin();
    await this.lifecycle.compare(1000);
  }

  /** Runs a task, and continues with the next process if this one crashes during it. */
  async #survive(task: () => Promise<void> | void): Promise<void> {
    await Promise.race([this.#attempt(task), this.#death]);
    if (this.#will === undefined && this.lifecycle.isFailed) this.#die("process");
    if (this.#will !== undefined) await this.#begin();
  }

  /** Runs a task. A disk failure during startup ends the process. */
  async #attempt(task: () => Promise<void> | void): Promise<void> {
    try {
      await task();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#die("process");
    }
  }

  #die(kind: CrashKind): void {
    if (this.#will !== undefined) return;
    const { lifecycle } = this;
    this.#will = { kind, promised: lifecycle.promised(), after: lifecycle.disk.crash(kind) };
  }

  async #begin(): Promise<void> {
    do {
      const will = this.#will;
      if (will !== undefined) this.lifecycle.crashed(will.after, will.kind, will.promised);
      this.#will = undefined;
      this.#death = new Promise(() => {});
      await this.#attempt(() => this.lifecycle.open());
    } while (this.#will !== undefined);
  }

  async #perform(step: Step): Promise<void> {
    const { lifecycle } = this;
    if (step.do === "append") lifecycle.append(...step.payloads.map((shape) => shapes[shape]!));
    if (step.do === "overwrite") lifecycle.overwrite(step.count, shapes[step.payload]!);
    if (step.do === "settle") await lifecycle.log.settled();
    if (step.do === "tick") lifecycle.log.clock.move(1000);
    if (step.do === "snapshot") lifecycle.snapshot();
    if (step.do === "compact") await lifecycle.compact(step.count);
    if (step.do === "compare") await lifecycle.compare(200 * step.count);
    if (step.do === "reset") lifecycle.reset(step.count + 1);
    if (step.do === "crash") this.#dieSoon(step.kind, step.calls);
    if (step.do === "fail") lifecycle.disk.inject({ call: step.call, nth: step.calls + 1, code: "EIO" });
    if (step.do === "pass") {
      const { call, code, afterBytes } = step;
      lifecycle.disk.inject({ call, nth: step.calls + 1, times: 3, code, afterBytes });
    }
    if (step.do === "reopen") {
      await lifecycle.log.wal.close();
      await lifecycle.open();
    }
  }

  #dieSoon(kind: CrashKind, calls: number): void {
    const { disk } = this.lifecycle;
    const last = disk.calls + calls + 1;
    this.#death = new Promise((resolve) => {
      disk.onCall = (number) => {
        if (number < last) return;
        this.#die(kind);
        resolve();
      };
    });
  }
}

for (const fsync of ["always", "interval"] as const) {
  test(`fsync ${fsync}: process runs with crashes and failures in any order lose no acknowledged data`, async () => {
    const steps = fc.array(step, { maxLength: 40 });
    await fc.assert(
      fc.property(fc.nat(), steps, (seed, list) => new CrashSeries(seed, fsync).run(list)),
      { numRuns: testSize(60, 400) },
    );
  });
}
