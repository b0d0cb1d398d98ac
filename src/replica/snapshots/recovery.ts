import { KvorumError, newerReleaseError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { Engine } from "../../engine/engine.ts";
import { batchHeaderBytes, readBatchTime } from "../../engine/executor/batch.ts";
import { finishLoading, loadSteps } from "../../engine/snapshot/chunk.ts";
import { entryKinds } from "../../log/entry.ts";
import type { SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import type { SnapshotStore } from "../../log/snapshots/snapshots.ts";
import { countProblem } from "../../log/snapshots/verify-snapshot.ts";
import type { Wal } from "../../log/wal/wal.ts";
import { activity } from "../../platform/activity.ts";
import { type Clock, yieldToEventLoop } from "../../platform/clock.ts";
import { DiskError } from "../../platform/disk/disk.ts";
import type { Logger } from "../../platform/logger.ts";
import type { Entry, EntryId, EntryKind } from "../../raft/types.ts";
import type { Applier } from "../apply/applier.ts";
import { ApplyError } from "../apply/apply-error.ts";
import { beginState } from "./state-meta.ts";

/**
 * The last entry that a snapshot contains, and the configuration as of that entry. Index 0 means that there
 * is no snapshot.
 */
export type Base = EntryId & Pick<SnapshotMeta, "configuration" | "configurationIndex">;
/** The snapshot that was loaded. `damage` is the error from a newer snapshot that failed to load. */
export interface Loaded {
  readonly base: Base;
  readonly damage?: Error;
}

/**
 * Loads the newest snapshot into an empty engine. If it is damaged, falls back to the previous one, or to
 * none, because the log still has all entries since then.
 */
export async function loadNewest(
  engine: Engine,
  store: SnapshotStore,
  clock: Clock,
  logger: Logger,
  onProgress: (fraction: number) => void,
): Promise<Loaded> {
  let damage: Error | undefined;
  for (const meta of store.all) {
    try {
      await loadSnapshot(engine, store, meta, clock, onProgress);
      return { base: meta, ...(damage && { damage }) };
    } catch (error) {
      if (!isSnapshotDamage(error)) throw error;
      reached("snapshot-damaged");
      logger.error(`${error.message}; loading the snapshot before it and more of the log instead`);
      damage ??= error;
      engine.reset();
    }
  }
  return { base: { term: 0, index: 0 }, ...(damage && { damage }) };
}

/** Whether an error means that the snapshot is damaged or unreadable. */
function isSnapshotDamage(error: unknown): error is Error {
  if (error instanceof DiskError) return true;
  return error instanceof KvorumError && error.code === "ERR" && error.kind !== "newerRelease";
}

/** Loads a snapshot into an empty engine. */
export async function loadSnapshot(
  engine: Engine,
  store: Pick<SnapshotStore, "read">,
  meta: SnapshotMeta,
  clock: Clock,
  onProgress: (fraction: number) => void,
): Promise<void> {
  beginState(engine, meta);
  const slices = new TimeSlices(clock);
  await store.read(
    meta,
    async (chunk) => {
      for (const _ of loadSteps(engine, chunk)) if (slices.isOver) await slices.next();
      if (slices.isOver) await slices.next();
    },
    onProgress,
  );
  for (const _ of finishLoading(engine)) if (slices.isOver) await slices.next();
  checkCounts(engine, meta);
}

/**
 * Throws if the loaded key or session counts differ from the snapshot header. The file is known to be intact,
 * so this catches a bug in kvorum before the state spreads to other members.
 */
function checkCounts({ keyspaces, sessions }: Engine, meta: SnapshotMeta): void {
  const keys = keyspaces.map((keyspace) => keyspace.records);
  const problem = countProblem({ keys, sessions: sessions.size }, meta);
  if (problem !== "") throw new KvorumError("ERR", `snapshot up to entry ${meta.index}: ${problem}`);
}

/** Splits long work across event loop iterations, so that clients get LOADING replies in between. */
class TimeSlices {
  readonly #clock: Clock;
  #untilMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#begin();
  }

  get isOver(): boolean {
    return this.#clock.monotonicMs() >= this.#untilMs;
  }

  async next(): Promise<void> {
    await yieldToEventLoop(this.#clock);
    this.#begin();
  }

  #begin(): void {
    this.#untilMs = this.#clock.monotonicMs() + limits.applyMsPerTurn;
  }
}

/**
 * Applies the entries after `base` up to `to`, or until `isLast` returns true after one of them. Resolves with
 * the index of the last one. Rejects with KvorumError if an entry cannot be applied.
 */
export async function replay(
  log: Wal,
  base: EntryId,
  to: number,
  applier: Applier,
  clock: Clock,
  onProgress: (fraction: number) => void,
  isLast: () => boolean = () => false,
): Promise<number> {
  let next = base.index + 1;
  applier.beginTurn();
  while (next <= to) {
    for (const entry of await log.read(next, limits.replayBytes)) {
      if (entry.index > to) break;
      for (const _ of replaySteps(entry, applier)) await nextTurn(applier, clock);
      if (isLast()) return entry.index;
      next = entry.index + 1;
      if (applier.isTurnOver) await nextTurn(applier, clock);
    }
    onProgress((next - base.index - 1) / Math.max(1, to - base.index));
  }
  return to;
}

/** Applies an entry, and yields whenever a time slice ends. Throws KvorumError if it cannot be applied. */
export function* replaySteps(entry: Entry, applier: Applier): Generator<void> {
  refuseUnknown(entry);
  try {
    let isDone = activity.during(() => applier.beginEntry(entry));
    for (; !isDone; isDone = activity.during(() => applier.resume())) yield;
  } catch (error) {
    throw error instanceof ApplyError ? error.inEntry(entry) : error;
  }
}

async function nextTurn(applier: Applier, clock: Clock): Promise<void> {
  await yieldToEventLoop(clock);
  applier.beginTurn();
}

/**
 * Throws for an entry of a kind that only a later release can apply. Skipping it would make the state differ
 * from that of other members.
 */
function refuseUnknown({ kind, index }: Entry): void {
  if (!unknownKinds.includes(kind)) return;
  throw newerReleaseError(`entry ${index} (of kind ${kind}, which this one does not know)`);
}

const unknownKinds: readonly EntryKind[] = [entryKinds.system];

/** Resolves with the cluster time of the last entry after `index` that has one, or with 0. */
export async function lastTimeAfter(log: Wal, index: number): Promise<number> {
  for (let at = log.lastIndex; at > index; at--) {
    const [entry] = await log.read(at, 0);
    const timeMs = entry && clusterTimeOf(entry);
    if (timeMs !== undefined) return timeMs;
  }
  return 0;
}

/** Returns the cluster time of an entry, or undefined if entries of its kind have none. */
export function clusterTimeOf({ kind, payload }: Entry): number | undefined {
  return timedKinds.includes(kind) && payload.length >= batchHeaderBytes ? readBatchTime(payload) : undefined;
}

const timedKinds: readonly EntryKind[] = [
  entryKinds.commands,
  entryKinds.time,
  entryKinds.session,
  entryKinds.wallTime,
];

/** Returns a callback that logs the progress of a long load every few seconds. */
export function progressLogger(logger: Logger, clock: Clock, what: string): (fraction: number) => void {
  let loggedMs = clock.monotonicMs();
  return (fraction) => {
    if (clock.monotonicMs() - loggedMs < logIntervalMs) return;
    loggedMs = clock.monotonicMs();
    logger.info(`${what}: ${Math.floor(fraction * 100)} %`);
  };
}

const logIntervalMs = 2000;
