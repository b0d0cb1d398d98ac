import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import type { CrashKind } from "../../../sim/disk/crash.ts";
import type { SimDisk } from "../../../sim/disk/disk.ts";
import { entryKinds } from "../../../src/log/entry.ts";
import type { WalOptions } from "../../../src/log/wal/wal.ts";
import { RetryingDisk } from "../../../src/platform/disk/retrying-disk.ts";
import { silentLogger } from "../../../src/platform/logger.ts";
import type { Entry, EntryId } from "../../../src/raft/types.ts";
import { allEntries, entry, HandClock, LogModel, TestLog } from "./harness.ts";

/** What the log has guaranteed at one moment, and the next process may rely on after a crash. */
export interface Promised {
  /** All records ever passed to the log: entries and base records. */
  readonly records: readonly Entry[];
  /**
   * The number of records that must survive a process crash. `durable` is the number that must survive a
   * machine crash.
   */
  readonly acknowledged: number;
  readonly durable: number;
  /** The last entry of the newest durable snapshot. */
  readonly base: EntryId;
}

/**
 * Follows a log across process restarts, and keeps an array of all records passed to it. After a crash, the
 * log must equal the result of some prefix of those records, and that prefix must include every acknowledged
 * record.
 */
export class LogLifecycle {
  disk: SimDisk;
  readonly fsync: "always" | "interval";
  #log: TestLog | undefined;
  #records: Entry[] = [];
  #acknowledged = 0;
  #durable = 0;
  #base: EntryId = { term: 0, index: 0 };
  #model = new LogModel(1);
  /** For each entry of the model, the number of records up to and including it. */
  #places: number[] = [];
  /** The number of records applied to the model. */
  #learned = 0;
  #term = 1;

  constructor(disk: SimDisk, fsync: "always" | "interval") {
    this.disk = disk;
    this.fsync = fsync;
  }

  get log(): TestLog {
    return this.#log!;
  }

  get isFailed(): boolean {
    return this.log.failures.length > 0;
  }

  /** Returns what the log has guaranteed so far. */
  promised(): Promised {
    if (this.#log !== undefined) this.#note(this.#log);
    const { fsync } = this;
    return {
      records: [...this.#records],
      acknowledged: this.#acknowledged,
      durable: fsync === "always" ? this.#acknowledged : this.#durable,
      base: this.#base,
    };
  }

  /** Opens the log as a new process would, and checks that it holds everything that was guaranteed. */
  async open(options: Partial<WalOptions> = {}): Promise<void> {
    this.#log = undefined;
    const disk = new RetryingDisk(this.disk, new HastyClock(), silentLogger);
    const log = await TestLog.open(disk, {
      fsync: this.fsync,
      base: this.#base,
      segmentBytes: 2560,
      ...options,
    });
    const found = await survivors(log, this.promised());
    this.#begin(found);
    this.#log = log;
  }

  /** Records a crash. The test continues on the disk `after`, which must still hold what was `promised`. */
  crashed(after: SimDisk, kind: CrashKind, promised: Promised): void {
    this.disk = after;
    this.#log = undefined;
    this.#records = [...promised.records];
    this.#base = promised.base;
    this.#durable = promised.durable;
    this.#acknowledged = kind === "process" ? promised.acknowledged : promised.durable;
  }

  append(...payloads: readonly Buffer[]): void {
    for (const payload of payloads) this.#push(entry(this.#model.lastIndex + 1, this.#term, payload));
  }

  /** Replaces the last `count` entries with one entry of a new term, as a new leader would. */
  overwrite(count: number, payload: Buffer): void {
    this.#term++;
    const index = Math.max(this.#base.index + 1, this.#model.firstIndex!, this.#model.lastIndex + 1 - count);
    this.#push(entry(index, this.#term, payload));
  }

  /** Simulates a snapshot of all stable entries. */
  snapshot(): void {
    const { wal } = this.log;
    this.#base = { index: wal.stableIndex, term: wal.termOf(wal.stableIndex)! };
  }

  /** Installs a snapshot that is ahead of the log. */
  reset(ahead: number): void {
    if (this.isFailed) return;
    this.#term++;
    const base = { term: this.#term, index: this.#model.lastIndex + ahead };
    this.#base = base;
    this.#take({ ...base, kind: entryKinds.base, payload: Buffer.alloc(0) });
    this.log.wal.reset(base);
  }

  /** Drops the entries that the snapshot covers, except for the last `kept`. */
  compact(kept: number): Promise<void> {
    return this.log.wal.compact(this.#base.index - kept);
  }

  /** Asserts that the log matches the model. */
  async compare(bytesMax: number): Promise<void> {
    const { wal } = this.log;
    const model = this.#model;
    assert.equal(wal.lastIndex, model.lastIndex);
    assert.equal(wal.lastTerm, model.entries.at(-1)?.term ?? wal.termOf(wal.lastIndex) ?? 0);
    const first = wal.firstIndex;
    assert.ok(first >= model.firstIndex! && first <= this.#base.index + 1, "no entry is missing");
    const expected = model.entries.slice(first - model.firstIndex!);
    assert.deepEqual(await allEntries(wal, bytesMax), expected);
    for (const { index, term } of expected) assert.equal(wal.termOf(index), term);
  }

  #push(next: Entry): void {
    // A failed log accepts no more entries.
    if (this.isFailed) return;
    // Record the entry first: a crash may happen inside `append`, after the entry is written.
    this.#take(next);
    this.log.wal.append(next);
  }

  #take(record: Entry): void {
    // Record the stable index before this record can overwrite entries.
    this.#note(this.log);
    this.#records.push(record);
    this.#learn(record);
  }

  #learn(record: Entry): void {
    this.#model.apply(record);
    this.#places.length = Math.max(0, this.#model.entries.length - 1);
    if (this.#model.entries.length > 0) this.#places.push(this.#learned + 1);
    this.#learned++;
  }

  #note({ wal }: TestLog): void {
    const placeOf = (index: number): number => this.#places[index - this.#model.firstIndex!] ?? 0;
    this.#acknowledged = Math.max(this.#acknowledged, placeOf(wal.stableIndex));
    this.#durable = Math.max(this.#durable, placeOf(wal.durableIndex));
  }

  #begin(found: Entry[]): void {
    this.#records = [];
    this.#model = new LogModel(1);
    this.#places = [];
    this.#learned = 0;
    for (const record of found) {
      this.#records.push(record);
      this.#learn(record);
      this.#term = Math.max(this.#term, record.term);
    }
    this.#acknowledged = found.length;
    this.#durable = found.length;
  }
}

/** A clock whose timers fire immediately. */
class HastyClock extends HandClock {
  override after(_: number, task: () => void): { cancel(): void } {
    queueMicrotask(task);
    return { cancel() {} };
  }
}

/** Returns the prefix of records that produces the log's contents after a crash. Fails if there is none. */
async function survivors(log: TestLog, promised: Promised): Promise<Entry[]> {
  const { records, acknowledged, base } = promised;
  const found = await allEntries(log.wal);
  const { firstIndex, lastIndex } = log.wal;
  const model = new LogModel(1);
  let match: Entry[] | undefined;
  for (let count = 0; count <= records.length; count++) {
    if (count > 0) model.apply(records[count - 1]!);
    if (count < acknowledged) continue;
    const expected = atBase(model, base);
    const isSame =
      expected.lastIndex === lastIndex &&
      firstIndex >= expected.firstIndex! &&
      isDeepStrictEqual(found, expected.entries.slice(firstIndex - expected.firstIndex!));
    if (isSame) match = [...records.slice(0, count), ...baseRecord(expected, model, base)];
  }
  assert.ok(
    match !== undefined,
    `${acknowledged} to ${records.length} records make what is there: ${firstIndex} to ${lastIndex}`,
  );
  assert.ok(firstIndex <= base.index + 1, "the log continues from the snapshot");
  return match;
}

/**
 * Returns the expected log after recovery. A log that conflicts with the snapshot `base` restarts empty after
 * it.
 */
function atBase(model: LogModel, base: EntryId): LogModel {
  const place = base.index - model.firstIndex!;
  const term = place < 0 ? base.term : model.entries[place]?.term;
  return term === base.term ? model : new LogModel(base.index + 1);
}

function baseRecord(expected: LogModel, model: LogModel, base: EntryId): Entry[] {
  return expected === model ? [] : [{ ...base, kind: entryKinds.base, payload: Buffer.alloc(0) }];
}
