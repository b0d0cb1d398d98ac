import { assert } from "../base/assert.ts";
import { KvorumError, kindOf } from "../base/errors.ts";
import type { Histogram } from "../base/histogram.ts";
import { limits } from "../base/limits.ts";
import { reached } from "../base/reached.ts";
import type { Engine } from "../engine/engine.ts";
import type { DataDirectory } from "../log/directory/data-directory.ts";
import type { DiskDelays } from "../log/wal/disk-speed.ts";
import type { Clock } from "../platform/clock.ts";
import { DiskError } from "../platform/disk/disk.ts";
import type { Logger } from "../platform/logger.ts";
import type { LogIndex } from "../raft/types.ts";
import type { AppliedState } from "./apply/progress.ts";
import { Condition } from "./condition.ts";
import type { FailureHandler } from "./consensus/host.ts";
import type { DiskSpace, HeldSnapshot, Persistence, StateCheckView } from "./contract.ts";
import type { DurableOptions } from "./durable-options.ts";
import { DurableReplica } from "./durable-replica.ts";
import {
  applyFailed,
  diskFailed,
  loading,
  releaseOutdated,
  unknownInTime,
  unknownOutcome,
  unknownSinceApplyFailed,
  unknownSinceOutdated,
} from "./errors.ts";
import { Loader } from "./loader.ts";
import type { Member } from "./member.ts";
import { MemberRunner, type MemberRunnerParts } from "./member-runner.ts";
import { electSoon, type Fork } from "./members/fork.ts";
import type { LogHistory } from "./snapshots/log-history.ts";
import { noChecks } from "./state-check/guard.ts";
import type { FileStats, LoadStats } from "./stats.ts";
import { EngineStore } from "./store.ts";

/**
 * Manages the life cycle of a node with a data directory. It recovers the state, builds the running `Member`,
 * reports persistence status, and decides what the node still serves after a failure. Its phases are:
 *
 *     constructor ─► start: Loader.recover ─► MemberRunner builds the Member ─► serving ─► close
 *     └──────── `replica` replies LOADING ────────┘
 */
export class DurableMember implements Persistence, FailureHandler {
  /** The interface through which the server submits commands. It is available before recovery finishes. */
  readonly replica: DurableReplica;
  fsync: "always" | "interval";
  readonly #parts: MemberRunnerParts;
  readonly #condition: Condition;
  readonly #loader: Loader;
  /** Runs the member and its background tasks. Undefined during recovery. */
  #runner: MemberRunner | undefined;
  #isShortOfSpace = false;
  #started: Promise<void> = Promise.resolve();
  /** Resolves when the move to a new shard, if one has begun, is complete. */
  #forked: Promise<void> = Promise.resolve();
  /** Aborts a `start` that is waiting for disk space. */
  #abortStart: () => void = () => {};

  constructor(
    engine: Engine,
    directory: DataDirectory,
    clock: Clock,
    logger: Logger,
    options: DurableOptions,
  ) {
    const store = new EngineStore(engine);
    const loader = new Loader(engine, directory, clock, logger, options);
    const condition = new Condition(clock, store);
    this.#condition = condition;
    this.replica = new DurableReplica(
      store,
      this,
      condition,
      options.writeQuorum ?? 0,
      options.cluster?.peers,
    );
    this.fsync = options.fsync;
    this.#loader = loader;
    this.#parts = {
      engine,
      store,
      directory,
      clock,
      logger,
      options,
      condition,
      loader,
      persistence: this,
      failures: this,
      onFork: (fork, state) => {
        this.#forked = this.#fork(fork, state).catch((error: unknown) => this.failed(error));
      },
    };
  }

  /** The running member and its background tasks. Only to be used after recovery. */
  get runner(): MemberRunner {
    assert(this.#runner !== undefined, "recovery has finished");
    return this.#runner;
  }

  /** The running member. Only to be used after recovery. */
  get member(): Member {
    return this.runner.member;
  }

  /** The applied part of the log; undefined during recovery. A split replaces the object. */
  get history(): LogHistory | undefined {
    return this.#runner?.history;
  }

  /** Recovers, then serves clients. Rejects with KvorumError if the directory is damaged or belongs to another node. */
  start(): Promise<void> {
    this.#started = this.#start();
    return this.#started;
  }

  async #start(): Promise<void> {
    const { clock, logger } = this.#parts;
    const startMs = clock.monotonicMs();
    const recovered = await this.#loader.recover({
      onStable: () => this.replica.member?.consensus.written(),
      onFailed: ({ code, message }) => this.#diskFailed(code, message),
      onSpace: (isEnough) => this.#spaceChanged(isEnough),
    });
    const runner = new MemberRunner(this.#parts, recovered);
    this.#runner = runner;
    this.replica.attach(runner.member);
    if (this.#isShortOfSpace) runner.maintenance.beginShort();
    const aborted = new Promise<void>((resolve) => {
      this.#abortStart = resolve;
    });
    if (this.#loader.isAborted) this.#abortStart();
    await Promise.race([runner.start(), aborted]);
    if (this.#isShortOfSpace) runner.tick();
    const seconds = ((clock.monotonicMs() - startMs) / 1000).toFixed(1);
    logger.info(
      `recovered up to entry ${runner.member.appliedIndex} (snapshot ${recovered.snapshotIndex}) in ${seconds} s`,
    );
  }

  /** Replaces the member, which has left its shard, with one of the new shard. The engine and the log are kept. */
  async #fork(fork: Fork, state: AppliedState): Promise<void> {
    const { clock, options } = this.#parts;
    const { member, snapshotter } = this.runner;
    this.#condition.reloads();
    this.replica.detach();
    await Promise.all([member.consensus.settled, snapshotter.abort(snapshotter.refusal!)]);
    const recovered = await this.#loader.fork(fork, state);
    const runner = new MemberRunner(this.#parts, { ...recovered, isForked: true });
    this.#runner = runner;
    this.replica.attach(runner.member);
    if (this.#isShortOfSpace) runner.maintenance.beginShort();
    else runner.postponeSnapshots();
    void runner.start();
    electSoon(runner.member.consensus, fork, clock);
    options.cluster?.memberReplaced?.();
  }

  /**
   * Answers all accepted commands, then stops. With `takesSnapshot`, takes a final snapshot if that speeds up
   * the next start.
   */
  async close(takesSnapshot: boolean): Promise<void> {
    const { directory } = this.#parts;
    this.#loader.isAborted = true;
    this.#abortStart();
    directory.beginShutdown();
    await this.#started.catch(() => {});
    // The member may leave for a new shard while it closes. Its successor is then closed too.
    for (let closed: MemberRunner | undefined; closed !== this.#runner; await this.#forked) {
      closed = this.#runner;
      await closed?.close(takesSnapshot);
    }
    await this.#loader.log?.close();
    await directory.close();
  }

  // Implementation of Persistence

  get loaded(): number {
    return this.#loader.progress;
  }

  get load(): LoadStats {
    return this.#loader.stats;
  }

  get files(): FileStats {
    const { log } = this.#loader;
    return {
      snapshotBytes: this.#parts.directory.snapshots.newestBytes,
      unwrittenBytes: log?.unwrittenBytes ?? 0,
      cachedBytes: log?.cachedBytes ?? 0,
      awaitsSync: log !== undefined && log.durableIndex < log.lastIndex,
    };
  }

  get diskState(): string {
    const state = this.replica.stall?.cause === "disk" ? "stalled" : "ok";
    return this.#condition.diskFailure ?? (this.#isShortOfSpace ? "ENOSPC" : state);
  }

  get stateCheck(): StateCheckView {
    return this.#runner?.guard.view ?? noChecks;
  }

  get lastSaveMs(): number {
    return this.#runner?.snapshotter.lastSaveMs ?? 0;
  }

  get lastSaveOk(): boolean {
    return this.#runner?.snapshotter.lastSaveOk ?? true;
  }

  get saves(): Persistence["saves"] {
    return this.#runner?.snapshotter.saves;
  }

  async abortSave(reason: string): Promise<void> {
    await this.#runner?.snapshotter.abort(reason);
  }

  get isSaving(): boolean {
    return this.#runner?.snapshotter.isSaving ?? false;
  }

  get entriesSinceSave(): number {
    if (this.#runner === undefined) return 0;
    return this.#runner.member.appliedIndex - (this.#parts.directory.snapshots.newest()?.index ?? 0);
  }

  get logBytes(): number {
    return this.#loader.log?.bytes ?? 0;
  }

  get retainedBytes(): number {
    return this.#parts.directory.retention.bytes;
  }

  get recoverableFromMs(): number {
    return Math.ceil(this.#parts.directory.retention.oldest?.wallMs ?? 0);
  }

  get isRetentionShort(): boolean {
    return this.history !== undefined && this.#parts.directory.retention.isShort(this.history.wallMs);
  }

  get logWriteTimes(): Histogram | undefined {
    return this.#loader.log?.writeTimes;
  }

  get diskDelays(): DiskDelays | undefined {
    return this.#loader.log?.diskDelays;
  }

  async diskSpace(): Promise<DiskSpace> {
    const { engine, directory } = this.#parts;
    const { disk, path, retention } = directory;
    const availableBytes = await retention.availableBytes();
    const shareBytes = limits.lowSpaceShare * ((await disk.totalBytes?.(path)) ?? 0);
    const neededBytes = Math.max(
      limits.lowSpaceBytesMin + 2 * engine.residentBytes,
      Math.min(shareBytes, limits.lowSpaceShareBytes),
    );
    return { availableBytes, neededBytes };
  }

  save(isUnthrottled: boolean): Promise<void> {
    return this.#runner?.snapshotter.save(isUnthrottled) ?? rejectWhileLoading();
  }

  sync(): Promise<void> {
    return this.#loader.log?.sync() ?? rejectWhileLoading();
  }

  async setFsync(fsync: Persistence["fsync"]): Promise<void> {
    let result = this.fsync;
    // During the change, report the weaker guarantee.
    this.fsync = "interval";
    try {
      await (this.#loader.log?.setFsync(fsync) ?? rejectWhileLoading());
      result = fsync;
    } finally {
      this.fsync = result;
    }
  }

  takeBackup(): Promise<HeldSnapshot> {
    return this.#runner?.snapshotter.saveAndHold() ?? rejectWhileLoading();
  }

  /**
   * Called when the log fails to preallocate its next segment, and when it succeeds again. This is an early
   * warning: no write has failed yet.
   */
  #spaceChanged(isEnough: boolean): void {
    if (this.#condition.hasFailed || this.#isShortOfSpace !== isEnough) return;
    const { logger } = this.#parts;
    reached(isEnough ? "disk-space-recovered" : "disk-almost-full");
    this.#isShortOfSpace = !isEnough;
    this.#parts.directory.retention.isLowOnSpace = !isEnough;
    if (isEnough) logger.info("the disk has free space again: writes are accepted");
    else logger.error("the disk is almost full: writes that add data are rejected until space is freed");
    this.#runner?.maintenance.spaceChanged(isEnough);
  }

  // Implementation of FailureHandler

  failed(error: unknown): void {
    const message = error instanceof Error ? error.message : String(error);
    if (kindOf(error) === "newerRelease") this.#outdated(message);
    else this.#diskFailed(error instanceof DiskError ? error.code : "EIO", message);
  }

  /**
   * Handles a leader that has lost committed entries from `index` on. This node discards its log and state,
   * because applied entries cannot be undone.
   */
  diverged(index: LogIndex): void {
    const { directory, logger, options } = this.#parts;
    const hadFailed = this.#condition.hasFailed;
    this.member.fail(loading, unknownInTime);
    if (hadFailed) return;
    this.#condition.isDiscarded = true;
    logger.error(
      `the master has lost the end of its log (from entry ${index} on): the data of this replica is discarded and copied from the master again`,
    );
    directory.voidState().then(
      () => options.cluster?.startAgain?.(),
      (error: unknown) => logger.error(`${error}: fix the disk and restart the node`),
    );
  }

  applyFailed(error: KvorumError): void {
    const exit = this.#parts.options.cluster?.exit;
    if (exit === undefined) throw error.cause;
    this.runner.snapshotter.refusal = "an entry could not be applied";
    this.member.fail(applyFailed, unknownSinceApplyFailed);
    exit(error.message);
  }

  #outdated(message: string): void {
    if (this.#condition.hasFailed) return;
    this.#parts.logger.error(`${message}; until then this node answers stale reads only`);
    this.member.fail(releaseOutdated(message), unknownSinceOutdated);
  }

  #diskFailed(code: string, message: string): void {
    if (this.#condition.hasFailed) return;
    reached("disk-failed");
    this.#condition.diskFailure = code;
    this.#parts.logger.error(`${message}: nothing is written any more; fix the disk and restart the node`);
    if (this.#runner === undefined) this.#condition.fails(diskFailed(code));
    else this.member.fail(diskFailed(code), unknownOutcome(code));
  }
}

function rejectWhileLoading(): Promise<never> {
  return Promise.reject(new KvorumError("LOADING", "kvorum is loading the dataset in memory"));
}
