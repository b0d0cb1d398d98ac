import { setTimeout as sleep } from "node:timers/promises";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { systemClock } from "../../platform/clock.ts";
import { quoted, visible } from "../../remote/escape.ts";
import type { MetadataTransfer } from "../redis/metadata-transfer.ts";
import type { RedisSource } from "../redis/redis-source.ts";
import { formatKeyCount } from "../report.ts";
import type { SourceParts } from "../source.ts";
import type { ChangeFeed } from "./change-feed.ts";
import { type FollowControl, type FollowStatus, ResyncError } from "./contract.ts";
import type { DeletionGuard } from "./deletion-guard.ts";
import { batchKeys, KeyMirror } from "./key-mirror.ts";
import { keyOf } from "./key-names.ts";
import { backoffFactor } from "./pending-keys.ts";
import type { PrimaryWatch } from "./primary-watch.ts";
import { writesDuring } from "./write-detector.ts";

/** The wait for more changes after an incomplete batch, and for writes that are in flight at the finish request. */
const idleMs = 50;
/** The minimum interval between checks for changes that have no invalidation. */
const checkMs = 1_000;
/** How long the source must receive no write before the import reports success. */
const quietMs = 1_000;
const remedy = "run the import again with the address of the current primary";

interface SessionParts extends SourceParts {
  readonly source: RedisSource;
  readonly feed: ChangeFeed;
  readonly metadata: MetadataTransfer;
  readonly control: FollowControl;
  readonly guard: DeletionGuard;
  readonly sourceWatch: PrimaryWatch;
  readonly destinationWatch: PrimaryWatch;
}

/** One attempt to copy all keys, follow their changes and finish. It fails if it may have missed a change. */
export class FollowSession {
  readonly #parts: SessionParts;
  readonly #mirror: KeyMirror;
  #destinationIds: string | undefined;
  #doubt = "";

  constructor(parts: SessionParts) {
    this.#parts = parts;
    this.#mirror = new KeyMirror(parts, parts.source, parts.feed, parts.guard);
  }

  async run(): Promise<void> {
    const { source, metadata, report, control } = this.#parts;
    await this.#checkTopology();
    const leases = await metadata.prepare(source);
    await this.#mirror.copyAll();
    await metadata.transfer(source, leases);
    // Show the problems while the operator can still fix them without downtime. The finish finds those that remain.
    this.#mirror.reportFailures();
    for (const line of [...report.lines, ...report.skipped]) control.notice(`not copied: ${visible(line)}`);
    await this.#follow();
    await this.#finish();
  }

  async #follow(): Promise<void> {
    const { source, feed, metadata, control } = this.#parts;
    let comparedCommands: number | undefined;
    let nextCheckMs = 0;
    let streamsMs = 0;
    while (!control.isFinishRequested) {
      if (systemClock.monotonicMs() >= nextCheckMs) {
        await this.#checkTopology();
        for (const problem of await metadata.indexes.transferChanges(source))
          control.notice(`not copied: ${visible(problem)}`);
        const startMs = systemClock.monotonicMs();
        const { streamCommands } = await feed.poll();
        if (streamCommands !== comparedCommands) {
          comparedCommands = streamCommands;
          await this.#mirror.compareStreams();
          streamsMs = systemClock.monotonicMs() - startMs;
        }
        nextCheckMs = startMs + Math.max(checkMs, streamsMs * backoffFactor);
      }
      await this.#mirror.applyDeferred();
      const startMs = systemClock.monotonicMs();
      const copied = await this.#mirror.copyBatch();
      if (!this.#reportDoubt())
        control.status(this.#status(systemClock.monotonicMs() - startMs, source.isKvorum ? 0 : streamsMs));
      if (copied < batchKeys) await sleep(idleMs);
    }
  }

  async #finish(): Promise<void> {
    const { source, feed, control } = this.#parts;
    const mirror = this.#mirror;
    control.notice("finishing");
    await sleep(idleMs);
    const isShared = [...(await feed.poll()).databases.keys()].some((db) => !source.includes(db));
    const written = isShared
      ? await this.#finishSharedSource()
      : await writesDuring(feed, source, () => Promise.all([this.#copyRemaining(), sleep(quietMs)]));
    if (written !== "")
      throw new KvorumError(
        "ERR",
        `writes to the source have not stopped (${written} changed), so the copy is incomplete: run the import again, and stop all writers before you finish it`,
      );
    await mirror.drain();
    await this.#confirmPrimaries();
    await this.#checkTopology();
    mirror.reportFailures();
  }

  /** Rejects unless the session has used the current primaries, and a failover of the destination would lose nothing. */
  async #confirmPrimaries(): Promise<void> {
    const { feed, sourceWatch, destinationWatch } = this.#parts;
    const untilMs = systemClock.monotonicMs() + limits.followRetryMsMax;
    const givesUp = (): boolean => {
      this.#reportDoubt();
      return feed.failure !== undefined || systemClock.monotonicMs() > untilMs;
    };
    const problem =
      (await sourceWatch.confirm(givesUp)) || (await destinationWatch.confirmReplicated(givesUp));
    if (feed.failure !== undefined) throw feed.failure;
    if (problem !== "") throw new KvorumError("ERR", `${problem}, so the copy may be incomplete: ${remedy}`);
  }

  /** Returns whether a primary may have been replaced, and tells the operator once. */
  #reportDoubt(): boolean {
    const { control, sourceWatch, destinationWatch } = this.#parts;
    const doubt = sourceWatch.doubt || destinationWatch.doubt;
    if (doubt !== "" && doubt !== this.#doubt)
      control.notice(`waiting, because ${doubt}; if no failover is in progress, ${remedy}`);
    this.#doubt = doubt;
    return doubt !== "";
  }

  /**
   * Other applications may continue to write to the databases that are not copied. Neither invalidations nor
   * statistics name a database, so this detects writes by comparing values. Returns "" if there were none.
   */
  async #finishSharedSource(): Promise<string> {
    const { feed, report } = this.#parts;
    await feed.sync();
    await this.#copyRemaining();
    const before = report.again + report.removed;
    await sleep(quietMs);
    await feed.sync();
    await this.#mirror.compareStreams();
    await this.#mirror.drain({ isComparing: true });
    const changed = report.again + report.removed - before;
    return changed === 0 ? "" : formatKeyCount(changed);
  }

  async #copyRemaining(): Promise<void> {
    const { source, metadata, report } = this.#parts;
    report.clearProblems();
    await this.#mirror.applyDeferred();
    this.#mirror.retryFailures();
    // The statistics cannot rule out changes: a blocked XREADGROUP creates its consumer before it is counted.
    await this.#mirror.compareStreams();
    await this.#mirror.drain();
    await metadata.refresh(source);
  }

  async #checkTopology(): Promise<void> {
    await this.#parts.feed.checkSlots();
    const ids = (await this.#parts.cluster.replicationIds()).join();
    this.#destinationIds ??= ids;
    if (ids !== this.#destinationIds)
      throw new ResyncError("the destination has restarted or changed a primary");
  }

  /** The arguments are the durations of the last batch and of the last comparison of streams. */
  #status(batchMs: number, streamsMs: number): FollowStatus {
    const { size, lagMs, postponed } = this.#parts.feed.pending;
    const largeMs = postponed.reduce((sum, { copyMs }) => sum + copyMs, 0);
    const workMs = Math.ceil(size / batchKeys) * batchMs + streamsMs + largeMs;
    return {
      pendingKeys: size,
      lagMs: Math.round(lagMs),
      finishMs: Math.round(2 * idleMs + Math.max(quietMs, workMs)),
      failedKeys: this.#mirror.failedKeys,
      deferredKeys: this.#parts.guard.deferredKeys,
      keptKeys: this.#parts.guard.kept.size,
      largeKeys: postponed.map(({ name }) => quoted(keyOf(name))),
    };
  }
}
