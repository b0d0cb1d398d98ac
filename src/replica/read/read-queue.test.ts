import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { HandClock } from "../../../test/support/log/harness.ts";
import { Caller, newWriteQueue, words } from "../../../test/support/replica/write-queue.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { ReadGroup } from "./read-group.ts";
import { ReadQueue, type ReadQueueParts } from "./read-queue.ts";

test("a read does not time out before an earlier read of its client", () => {
  const clock = new HandClock();
  const writes = newWriteQueue(clock);
  const host = { turnSoon() {}, commitWaitMs: () => 0, needsIndex() {}, needsTime() {} };
  const parts = { clock, writes, host, time: { estimate: () => 0, readTimeOf: Number }, bytesMax: 1e6 };
  const reads = new ReadQueue(parts as unknown as ReadQueueParts);
  const [client, held] = [new Caller(), new Caller()];
  const read = (origin: Caller, line: string): void => {
    const args = words(line);
    const options = { readMode: "linearizable", readQuorum: 0, readLagMs: 0, writeQuorum: 0 } as const;
    const consistency = { mode: "linearizable", quorum: 0, isCurrent: false } as const;
    reads.add({ command: commandOf(args), args, db: 0, origin, ...options }, consistency);
  };
  const heldMs = clock.monotonicMs();
  clock.move(1_000);
  read(client, "GET first");
  reads.seal();
  // The second read shares its group with that of a client which has waited longer than the first read.
  read(client, "GET second");
  read(held, "GET other");
  reads.backdate(held, heldMs);
  clock.move(1_000);
  reads.moveToBatch(client);
  reads.expire(heldMs, false);
  assert.equal(client.answers, 0);
  reads.expire(heldMs + 1_000, false);
  assert.equal(client.answers, 2);
});

test("a read asks for its index, without a tick, when the commit that it waits for does not come", () => {
  const clock = new HandClock();
  let untilMs = clock.monotonicMs() + 20;
  let requests = 0;
  const host = {
    turnSoon: () => clock.after(0, () => reads.seal()),
    commitWaitMs: () => Math.max(0, untilMs - clock.monotonicMs()),
    needsIndex: () => requests++,
  };
  const parts = {
    clock,
    writes: newWriteQueue(clock),
    host,
    time: { estimate: () => 0, readTimeOf: Number },
  };
  const reads: ReadQueue = new ReadQueue(parts as unknown as ReadQueueParts);
  const wait = (ms: number): void => {
    for (let i = 0; i < ms; i++) clock.move(1);
  };
  reads.barrier({ mode: "linearizable", quorum: 0, isCurrent: false }, () => {});
  wait(10);
  // One batch is committed, and the read now waits for the next.
  untilMs += 10;
  wait(19);
  assert.equal(requests, 0);
  wait(2);
  assert.equal(requests, 1);
});

test("answered reads are not retained while commits follow each other without a gap", async (t) => {
  const host = { turnSoon() {}, commitWaitMs: () => 20 };
  const state = {
    writes: { open: { entry: "applied" } },
    progress: { applied: { index: 1 } },
    engine: { now: 0 },
  };
  const parts = { clock: new HandClock(), host, time: { estimate: () => 0, readTimeOf: Number }, ...state };
  const reads = new ReadQueue(parts as unknown as ReadQueueParts);
  const { mock } = t.mock.method(ReadGroup.prototype, "seal");
  reads.barrier({ mode: "linearizable", quorum: 0, isCurrent: false }, () => {});
  reads.seal();
  reads.run();
  const group = new WeakRef(mock.calls[0]!.this as ReadGroup);
  mock.resetCalls();
  await setImmediate();
  setFlagsFromString("--expose-gc");
  runInNewContext("gc")();
  assert.equal(group.deref(), undefined);
  assert.ok(reads.isIdle);
});
