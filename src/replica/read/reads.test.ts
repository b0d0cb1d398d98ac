import assert from "node:assert/strict";
import { test } from "node:test";
import { Reader, ReadRun } from "../../../test/support/replica/read-run.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { limits } from "../../base/limits.ts";
import { observeReached } from "../../base/reached.ts";
import { DONE, LATER } from "../contract.ts";
import { noLeader, notCaughtUp, notStarted, staleOnly, tooFewAnswers } from "../errors.ts";
import { HOLD, pipelineGapMs } from "../hold.ts";
import { tickMs } from "../tick.ts";
import type { Batch } from "../write/batch.ts";

const value = '"v"';
const never = Number.NEGATIVE_INFINITY;
const stale = { readMode: "stale" } as const;
const lease = { readMode: "lease" } as const;
const quorum = { readMode: "quorum" } as const;
const repliesOf = (...readers: Reader[]): string[] => readers.map(({ replies }) => replies.join());

test("reads and barriers request one read index, and wait until it is applied", () => {
  const run = new ReadRun();
  const [reader, barrier] = [run.read("GET k").read("GET none").read("STRLEN k"), run.barrier()];
  assert.deepEqual([run.wantsTurn, run.queue.isIdle, run.queue.oldestMs], [true, false, run.clock.wallMs()]);
  run.turn();
  run.turn();
  assert.deepEqual([run.requested.length, run.wantsTurn], [1, false]);
  run.confirm(1);
  assert.deepEqual([reader.replies, barrier], [[], []]);
  run.progress.applied = { term: 1, index: 1 };
  run.turn();
  assert.deepEqual([reader.replies, barrier], [[value, "nil", "1"], [""]]);
  assert.deepEqual(
    [run.wantsTurn, run.queue.isIdle, run.queue.oldestMs],
    [false, true, Number.POSITIVE_INFINITY],
  );
  assert.deepEqual([run.timeRequests, run.writes.isFailing], [0, false]);
});

test("a read does not use an index that was requested before it arrived", () => {
  const run = new ReadRun();
  const early = run.read("GET k");
  run.turn();
  const late = run.read("GET k");
  run.requested[0]!.readIndex = 0;
  run.turn();
  assert.deepEqual([repliesOf(early, late), run.requested.length], [[value, ""], 2]);
});

test("only reads with the same consistency share a read index", () => {
  const run = new ReadRun();
  const reader = run.read("GET k");
  run.holdsLease = true;
  reader.read("GET k", lease).read("GET k", stale);
  run.holdsLease = false;
  for (const options of [{ readQuorum: 3 }, lease, quorum, { ...quorum, readQuorum: 3 }, quorum])
    run.read("GET k", options);
  run.turn();
  assert.deepEqual(
    run.requested.map(({ mode, quorum, pending }) => `${mode} ${quorum}: ${pending}`),
    ["linearizable 0: 2", "lease 0: 1", "quorum 0: 2", "quorum 3: 1"],
  );
  assert.deepEqual(reader.replies, []);
  run.confirm();
  assert.deepEqual(reader.replies, [value, value, value]);
});

test("deferred reads share a read index, unless they arrived a tick apart", () => {
  const run = new ReadRun();
  run.nextCommitMs = 50;
  const readers = [0, tickMs - 1, 1].map((ms) => {
    run.clock.advance(ms);
    const reader = run.read("GET k");
    run.turn();
    return reader;
  });
  run.nextCommitMs = 0;
  run.turn();
  assert.deepEqual(
    run.requested.map(({ pending }) => pending),
    [2, 1],
  );
  run.confirm();
  assert.deepEqual(repliesOf(...readers), [value, value, value]);
});

test("a batch that is proposed between two reads of one iteration confirms only the first", () => {
  const run = new ReadRun();
  run.nextCommitMs = 5;
  const early = run.read("GET k");
  run.writes.addTick();
  const batch = run.propose();
  const late = run.read("GET k");
  run.turn();
  batch.beginApplying(1);
  batch.endApplying("applied");
  run.turn();
  assert.deepEqual(repliesOf(early, late), [value, ""]);
});

test("an applied batch confirms only the reads that arrived before it was proposed", () => {
  const run = new ReadRun();
  run.nextCommitMs = 5;
  const early = run.read("GET k");
  run.turn();
  run.writes.addTick();
  const batch = run.propose();
  const late = run.read("GET k");
  batch.beginApplying(1);
  run.turn();
  assert.deepEqual(early.replies, []);
  batch.endApplying("applied");
  run.turn();
  assert.deepEqual([repliesOf(early, late), run.requested, run.wantsTurn], [[value, ""], [], false]);
  run.nextCommitMs = 0;
  run.queue.run();
  assert.ok(run.wantsTurn);
});

test("reads that wait for a commit share one timer", (t) => {
  const run = new ReadRun();
  const { mock } = t.mock.method(run.clock, "after");
  for (run.nextCommitMs of [0, 5, 4]) {
    run.read("GET k");
    run.turn();
  }
  run.clock.advance(5);
  assert.deepEqual([mock.calls.map((call) => call.arguments[0]), run.wantsTurn], [[5, 4], false]);
});

test("a read is answered immediately only if it is stale, has a lease or is on a sole voter", () => {
  const run = new ReadRun();
  const modes = [{ readMode: "linearizable" } as const, quorum, lease, stale];
  const immediate = (): string[] =>
    modes.map((mode) =>
      [
        run.read("GET k", mode).verdict === DONE && "read",
        run.read("EVAL_RO return 0", mode).verdict === DONE && "script",
        run.barrier(mode)[0] === "" && "barrier",
        run.reads.isLocal({ readQuorum: 0, readLagMs: 0, ...mode }) && "local",
      ]
        .filter(Boolean)
        .join(" "),
    );
  const all = "read script barrier local";
  assert.deepEqual(immediate(), ["", "", "", all]);
  run.turn();
  assert.deepEqual(
    run.requested.map(({ mode, pending }) => `${mode} ${pending}`),
    ["linearizable 5", "quorum 3", "lease 1"],
  );
  run.holdsLease = true;
  assert.deepEqual(immediate(), ["", "", "read", all]);
  run.reads.canReadLocally = true;
  assert.deepEqual(immediate(), [all, all, all, all]);
});

test("the lag of a stale read counts from the arrival of the last read that the cluster confirmed", () => {
  const run = new ReadRun();
  const verdict = (readLagMs: number) => run.read("GET k", { ...stale, readLagMs }).verdict;
  run.read("GET k", lease).read("GET k", stale);
  run.confirm();
  assert.equal(verdict(1_000), LATER);
  const arrivalMs = run.clock.wallMs();
  run.turn();
  assert.equal(run.progress.freshMs, never);
  run.clock.advance(100);
  run.confirm();
  assert.deepEqual([verdict(99), verdict(100)], [LATER, DONE]);
  assert.equal(run.read("GET k", { readLagMs: 100 }).verdict, LATER);
  // A jump of the wall clock may hide a suspension.
  Object.assign(run.clock, { movedMs: arrivalMs });
  assert.equal(verdict(100), DONE);
  Object.assign(run.clock, { movedMs: arrivalMs + 1 });
  assert.equal(verdict(100), LATER);
});

test("a failed member answers only stale reads, and its TTLs keep running", () => {
  const run = new ReadRun();
  run.store.run("PEXPIRE", "k", 100);
  run.clock.advance(40);
  run.reads.hasFailed = true;
  assert.deepEqual(repliesOf(run.read("PTTL k", stale), run.read("GET k")), ["60", `-${staleOnly}`]);
  assert.deepEqual([run.barrier(stale), run.barrier()], [[""], [staleOnly]]);
});

test("immediate reads share one reading of the clock per callback", async () => {
  const run = new ReadRun();
  run.store.run("PEXPIRE", "k", 100);
  const reader = run.read("PTTL k", stale);
  run.clock.advance(40);
  reader.read("PTTL k", stale);
  await Promise.resolve();
  assert.deepEqual(reader.read("PTTL k", stale).replies, ["100", "100", "60"]);
});

for (const canReadLocally of [false, true])
  test(`only linearizable reads that may see an expired key wait for its removal, with ${canReadLocally ? "one voter" : "several voters"}`, async () => {
    const run = new ReadRun();
    run.reads.canReadLocally = canReadLocally;
    run.store.run("SET", "page", "v", "PX", 100);
    run.store.run("LEASE", "SET", run.store.run("LEASE", "GRANT", 1_000), "owner", "v");
    run.clock.advance(99);
    const before = run.read("WATCH page").read("PTTL page");
    assert.equal(before.verdict, canReadLocally ? DONE : LATER);
    run.confirm();
    assert.deepEqual(before.replies, ["OK", "1"]);
    await Promise.resolve();
    run.clock.advance(1_000);
    const waiting = [
      run.read("GET page"),
      run.read("GET owner"),
      run.read("WATCH page"),
      run.read("GET page", lease),
    ];
    const others = [
      run.read("GET k"),
      run.read("GET page", stale),
      run.read("GET k").read("GET page", stale),
    ];
    for (const { verdict } of [others[0]!, run.read("GET page", { ...stale, readLagMs: 1 })])
      assert.equal(verdict, canReadLocally ? DONE : LATER);
    run.confirm();
    run.turn();
    assert.deepEqual(repliesOf(...waiting, ...others), ["", "", "", "", value, "nil", `${value},nil`]);
    assert.equal(run.timeRequests, 2);
    run.applyTime();
    assert.deepEqual(repliesOf(...waiting), ["nil", "nil", "OK", "nil"]);
  });

test("a barrier waits for the removal of expired keys", () => {
  const run = new ReadRun();
  run.store.run("PEXPIRE", "k", 100);
  run.clock.advance(100);
  const barrier = run.barrier();
  run.turn();
  assert.equal(run.timeRequests, 0);
  run.confirm();
  assert.deepEqual([barrier, run.timeRequests], [[], 1]);
  run.applyTime();
  assert.deepEqual(barrier, [""]);
});

test("a read of an expired key is not repeated until the time advances, and its timeout spares the next read", (t) => {
  const run = new ReadRun();
  run.store.run("SET", "page", "v", "PX", 100);
  run.clock.advance(100);
  run.read("GET k");
  run.confirm();
  assert.equal(run.timeRequests, 0);
  const reader = run.read("GET page").read("GET k");
  const { mock } = t.mock.method(run.store.engine.executor, "read");
  run.turn();
  run.writes.addTick();
  const batch = run.propose();
  batch.beginApplying(1);
  batch.endApplying("applied");
  run.turn();
  run.turn();
  assert.equal(mock.callCount(), 1);
  run.queue.expire(run.clock.wallMs(), false);
  run.turn();
  assert.deepEqual(reader.replies, [`-${notCaughtUp}`, value]);
});

test("no read sees a partly applied write", () => {
  const run = new ReadRun();
  run.store.engine.partlyWritten = 1;
  const readers = [run.read("GET k"), run.read("GET k", stale)];
  run.confirm();
  assert.deepEqual(repliesOf(...readers), ["", ""]);
  run.store.engine.partlyWritten = 0;
  run.turn();
  assert.deepEqual(repliesOf(...readers), [value, value]);
});

for (const [options, readIndex, error] of [
  [{}, Number.POSITIVE_INFINITY, noLeader],
  [quorum, Number.POSITIVE_INFINITY, tooFewAnswers],
  [{}, 1, notCaughtUp],
] as const)
  test(`a read times out with ${error}`, () => {
    const run = new ReadRun();
    const [reader, barrier] = [run.read("GET k", options), run.barrier(options)];
    run.confirm(readIndex);
    run.queue.expire(run.clock.wallMs() - 1, error !== noLeader);
    run.turn();
    assert.deepEqual(reader.replies, []);
    run.queue.expire(run.clock.wallMs(), false);
    run.turn();
    assert.deepEqual([reader.replies, barrier, run.queue.isIdle], [[`-${error}`], [error], true]);
    assert.equal(run.writes.isFailing, error !== tooFewAnswers);
  });

test("without a leader, a sealed read fails early, requests no index and keeps its first error", () => {
  const run = new ReadRun();
  run.nextCommitMs = 5;
  const sealed = run.read("GET k");
  run.turn();
  run.clock.advance(tickMs);
  const later = run.read("GET k");
  run.queue.expire(never, true);
  run.nextCommitMs = 0;
  run.queue.seal();
  assert.equal(run.requested.length, 1);
  run.requested[0]!.readIndex = 0;
  const open = run.read("GET k");
  run.queue.failAll("ERR stopped");
  assert.deepEqual(repliesOf(sealed, later, open), [`-${noLeader}`, "-ERR stopped", "-ERR stopped"]);
  const next = run.read("GET k");
  run.confirm();
  assert.deepEqual([next.replies, run.queue.isIdle], [[value], true]);
});

test("backdating only makes a timeout earlier", () => {
  const run = new ReadRun();
  const reader = run.read("GET k");
  for (const sinceMs of [5, 7]) run.queue.backdate(reader, sinceMs);
  run.queue.backdate(new Reader(run), 3);
  assert.equal(run.queue.oldestMs, 5);
});

test("a full queue holds reads, and regains all its capacity however they end", () => {
  const run = new ReadRun(1_000);
  const counts = [
    () => {},
    (reader: Reader) => reader.write(),
    (reader: Reader) => Object.assign(reader, { isGone: true }),
    () => run.queue.failAll("ERR stopped"),
    () => {},
  ].map((end) => {
    const reader = new Reader(run);
    let count = 0;
    while (count < 100 && reader.read("GET k").verdict !== HOLD) count++;
    end(reader);
    run.confirm();
    return count;
  });
  assert.deepEqual(counts, Array(5).fill(12));
});

test("the reads of a closed connection are dropped, except for those with an effect", () => {
  const run = new ReadRun();
  const reader = run.read("GET k").read("PUBLISH news text");
  reader.isGone = true;
  run.confirm();
  assert.deepEqual([reader.replies, reader.out.hits, reader.performed, run.queue.isIdle], [[], 0, 1, true]);
});

test("the queue knows which clients have reads, and which have long ones", () => {
  const run = new ReadRun();
  const { queue } = run;
  const long = run.read("KEYS *");
  assert.deepEqual([queue.has(long), queue.hasLongRead(long)], [true, true]);
  const readers = [run.read("GET k").read("KEYS *").read("GET k"), run.read("GET k"), new Reader(run)];
  assert.deepEqual(
    readers.map((one) => queue.hasLongRead(one)),
    [true, false, false],
  );
  assert.deepEqual(
    [...readers, undefined].map((one) => queue.countOthersThan(one)),
    [2, 2, 3, 3],
  );
});

test("a time-sliced read delays only the later reads of its client", () => {
  const run = new ReadRun();
  using _ = lowerLimits({ keysPerSlice: 10 });
  run.store.run("MSET", ...Array(1_000).keys());
  const readers = [run.read("KEYS k*").read("GET k"), run.read("KEYS k*", stale), run.read("GET k")];
  run.confirm();
  assert.deepEqual(repliesOf(...readers), ["", "", value]);
  run.clock.run(() => false);
  assert.ok(run.wantsTurn);
  run.turn();
  assert.deepEqual(repliesOf(...readers), [`["k"],${value}`, '["k"]', value]);
});

test("clients take turns when a time slice ends, which is checked after 64 fast reads or one slow read", () => {
  const run = new ReadRun();
  const readers = [new Reader(run), run.read("LRANGE list 0 1").read("LRANGE list 0 1")];
  for (let i = 0; i < 100; i++) readers[0]!.read("EXISTS k");
  run.clock.msPerLook = limits.applyMsPerTurn;
  for (const expected of [
    [0, 1, true],
    [64, 1, true],
    [64, 2, true],
    [100, 2, false],
  ]) {
    run.confirm();
    assert.deepEqual([...readers.map(({ replies }) => replies.length), run.wantsTurn], expected);
  }
});

test("a read joins the open batch of its client, unless it is long or follows a queued read", () => {
  const run = new ReadRun();
  const writer = new Reader(run).write().read("GET k");
  assert.deepEqual([run.writes.open.count, run.queue.isIdle], [2, true]);
  {
    using _ = lowerLimits({ batchBytesMax: 1 });
    assert.equal(writer.read("GET k").verdict, HOLD);
  }
  writer.read("KEYS *").read("GET k");
  assert.equal(run.writes.open.count, 2);
});

test("a read waits until the earlier writes of its client are answered", () => {
  const run = new ReadRun();
  const writer = new Reader(run).write();
  run.propose();
  const readers = [writer.read("GET k"), run.read("GET k")];
  run.confirm();
  assert.deepEqual(repliesOf(...readers), ["", value]);
  run.writes.failAll("ERR failed", "");
  run.turn();
  assert.deepEqual(writer.replies, ["-ERR failed", value]);
});

test("a write takes the unanswered reads of its client into its batch", () => {
  const run = new ReadRun();
  run.read("GET k").read("GET k").write();
  run.turn();
  assert.deepEqual([run.writes.open.count, run.requested, run.queue.isIdle], [3, [], true]);
  // The emptied group is still open, so it must stay in the queue.
  run.read("GET k").write();
  run.queue.run();
  const reader = run.read("GET k").read("GET k");
  reader.onAnswered = () => reader.write();
  run.confirm();
  assert.deepEqual([reader.replies, run.writes.open.count, run.queue.isIdle], [[value], 7, true]);
});

/** Applies the first item of a batch. */
function applyFirst(batch: Batch, buffered?: string): void {
  if (buffered !== undefined) {
    batch.bufferReplies();
    batch.buffered.push(Buffer.from(buffered));
  }
  batch.next = 1;
}

const movedReads: readonly [string, (batch: Batch, reader: Reader) => unknown, string[]][] = [
  ["fails", () => {}, [`-${notStarted}`]],
  ["gets its buffered reply", (batch) => applyFirst(batch, ":7\r\n"), ["7"]],
  ["is not answered twice", (batch) => applyFirst(batch), []],
  ["waits for a batch that is being applied", (batch) => batch.beginApplying(1), []],
  ["is not answered after its batch has failed", (batch) => batch.end("failed"), []],
  ["is not answered after a disconnect", (_, reader) => Object.assign(reader, { isGone: true }), []],
];
for (const [outcome, change, expected] of movedReads)
  test(`at its own timeout, a read that has moved into a batch ${outcome}`, () => {
    const run = new ReadRun();
    const [reader, arrivalMs] = [run.read("GET k"), run.clock.wallMs()];
    run.clock.advance(pipelineGapMs + 1);
    reader.write();
    change(run.propose(), reader);
    run.queue.expire(arrivalMs - 1, false);
    assert.deepEqual(reader.replies, []);
    for (const _ of [1, 2]) run.queue.expire(arrivalMs, false);
    assert.deepEqual(reader.replies, expected);
  });

test("a moved read times out after the earlier writes of its client, and a recent one with its batch", () => {
  const run = new ReadRun();
  const client = new Reader(run).write();
  const first = run.propose();
  client.read("GET old");
  run.turn();
  run.clock.advance(1);
  client.read("GET recent");
  run.clock.advance(pipelineGapMs);
  client.write();
  run.queue.expire(run.clock.wallMs(), false);
  first.error = "ERR first";
  run.writes.answer(() => true);
  run.queue.expire(run.clock.wallMs(), false);
  run.writes.failAll("", "ERR second");
  assert.deepEqual(client.replies, ["-ERR first", `-${notStarted}`, "-ERR second", "-ERR second"]);
});

test("the queue keeps no reference to a large request that it has executed or moved", (t) => {
  using _ = lowerLimits({ wholeArgumentBytesMax: 100 });
  const run = new ReadRun();
  const { mock } = t.mock.method(run.writes, "addRead");
  const line = `GET ${"large".repeat(100)}`;
  run.read(line).write();
  const [args] = mock.calls[0]!.arguments;
  assert.equal(args.bytes.includes("large"), false);
  run.read(line);
  run.confirm();
  assert.equal(args.bytes.includes("large"), false);
});

test("the simulator's coverage points are reported only when they are reached", (t) => {
  const points: string[] = [];
  observeReached((point) => points.push(point));
  t.after(() => observeReached(undefined));
  const run = new ReadRun();
  run.store.run("PEXPIRE", "k", 1);
  run.clock.advance(1);
  const reader = run.read("GET k");
  run.turn();
  assert.equal(points.length, 0);
  run.confirm(1);
  run.progress.applied = { term: 1, index: 1 };
  run.turn();
  reader.write();
  assert.deepEqual(points, ["read-waits-for-entries", "deadline-passed", "reads-join-a-write"]);
});
