import { limits } from "../base/limits.ts";
import { reached } from "../base/reached.ts";
import type { Engine } from "../engine/engine.ts";
import type { DataDirectory } from "../log/directory/data-directory.ts";
import type { Peers } from "../peers/contract.ts";
import type { Clock, Timer } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import { defaultConfig } from "../raft/config.ts";
import type { Snapshot } from "../raft/types.ts";
import { commandMsMaxOf } from "./apply/extension.ts";
import type { AppliedState } from "./apply/progress.ts";
import type { Condition } from "./condition.ts";
import type { ConsensusParts } from "./consensus/consensus.ts";
import type { FailureHandler, SnapshotInstaller } from "./consensus/host.ts";
import type { Persistence } from "./contract.ts";
import { bufferLimit, type DurableOptions, settingsOf } from "./durable-options.ts";
import type { Loader, Recovered } from "./loader.ts";
import { Member } from "./member.ts";
import { type Fork, isAboutToFork, takeFork } from "./members/fork.ts";
import { CatchUp } from "./snapshots/catch-up.ts";
import { DiskMaintenance } from "./snapshots/disk-maintenance.ts";
import { LogHistory } from "./snapshots/log-history.ts";
import { SnapshotPacer } from "./snapshots/pacer.ts";
import { Snapshotter } from "./snapshots/snapshotter.ts";
import { StateGuard } from "./state-check/guard.ts";
import type { EngineStore } from "./store.ts";

export interface MemberRunnerParts {
  readonly engine: Engine;
  readonly store: EngineStore;
  readonly directory: DataDirectory;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly options: DurableOptions;
  readonly condition: Condition;
  readonly loader: Loader;
  readonly persistence: Persistence;
  readonly failures: FailureHandler;
  /** Called when the member has left its shard to found a new one. `state` is what it has applied. */
  readonly onFork: (fork: Fork, state: AppliedState) => void;
}

/** Interval at which disk maintenance and the state check are polled. */
const maintenanceMs = 200;
const postponedMs = 1_000;

/** A no-op transport for a standalone node. */
const noPeers: Peers = { send() {}, listen() {}, setMembers() {} };

/** Builds the member from its recovered state and runs its background tasks: snapshots, disk maintenance and the state check. */
export class MemberRunner implements SnapshotInstaller {
  readonly member: Member;
  readonly snapshotter: Snapshotter;
  readonly history: LogHistory;
  readonly guard: StateGuard;
  readonly maintenance: DiskMaintenance;
  readonly #parts: MemberRunnerParts;
  readonly #timer: Timer;
  readonly #catchUp: CatchUp;
  #postponedUntilMs = Number.NEGATIVE_INFINITY;
  /** The engine version that was last logged, or with which the node started. */
  #loggedVersion: number;
  /** The engine version that was last compared with `engine-version-max`. */
  #holdCheckedVersion = 0;
  /** Whether the node started with a new data directory, whose log has at most the initial membership. */
  readonly #isNew: boolean;
  #repairing: Promise<void> | undefined;

  constructor(parts: MemberRunnerParts, recovered: Recovered) {
    const { engine, store, directory, clock, logger, options, condition, persistence } = parts;
    const { log, state } = recovered;
    const { clusterId, hashKey } = directory.identity;
    this.#parts = parts;
    this.#loggedVersion = engine.version;
    this.#isNew = log.lastIndex <= 1;
    const { cost } = parts.loader;
    const pacer = new SnapshotPacer(cost, clock, this);
    const member = new Member({
      store,
      persistence,
      writeTracer: options.writeTracer,
      path: {
        engine,
        clock,
        condition,
        state,
        timeMs: recovered.timeMs,
        settings: settingsOf(options),
        consensus: this.#consensusParts(recovered),
        pacer,
        hasSubscribers: () => store.hasSubscribers(),
        onMessage: (message) =>
          message.type === "backlogReport" ? this.#catchUp.reported(message) : this.guard.received(message),
        onFrozen: () => this.#leaveIfFounder(),
      },
    });
    this.history = new LogHistory({
      engine,
      member,
      directory,
      log,
      clock,
      isArchived: options.isArchived ?? false,
    });
    const snapshotter = new Snapshotter({
      engine,
      member,
      log,
      clock,
      logger,
      cost,
      pacer,
      clusterId,
      hashKey,
      store: directory.snapshots,
      history: this.history,
      pendingBytesMax: bufferLimit(options, limits.imagePendingBytesMax),
      awaitImage: () => this.guard.check.hurry(),
    });
    const { stateCheckIntervalMs: intervalMs = 0, snapshotLogBytes } = options;
    this.member = member;
    this.snapshotter = snapshotter;
    this.guard = new StateGuard({ engine, member, snapshotter, directory, clock, logger, intervalMs });
    this.maintenance = new DiskMaintenance({
      engine,
      member,
      snapshotter,
      log,
      clock,
      logger,
      cost,
      snapshotLogBytes,
    });
    this.#catchUp = new CatchUp({
      engine,
      member,
      directory,
      cost,
    });
    this.#timer = clock.every(maintenanceMs, () => this.tick());
  }

  #consensusParts({
    log,
    hardState,
    first,
    configurations,
    state,
    isForked = false,
  }: Recovered): ConsensusParts {
    const { engine, directory, clock, logger, failures } = this.#parts;
    const { cluster } = this.#parts.options;
    const { nodeId: id, boot } = directory.identity;
    const { term, vote, lostEntries } = hardState;
    return {
      config: {
        ...defaultConfig,
        ...cluster?.raft,
        id,
        boot,
        random: (below) => directory.random.uint32() % below,
      },
      restored: {
        hardState: { ...(lostEntries && { lostEntries }), term, vote: vote === "" ? undefined : vote },
        configurations,
        commitIndex: state.index,
        appliedIndex: state.index,
        isNewCluster: isForked,
      },
      first,
      directory,
      log,
      peers: cluster?.peers ?? noPeers,
      snapshotPieceBytes: cluster?.snapshotPieceBytes ?? limits.snapshotPieceBytes,
      busyScoreMin: cluster?.busyScoreMin,
      clock,
      logger,
      commandMsMax: () => commandMsMaxOf(engine),
      installer: this,
      failures,
    };
  }

  /**
   * Starts the member. If a restart interrupted the replacement of corrupt data, resumes that too. Resolves
   * when clients can be served.
   */
  start(): Promise<void> {
    const served = this.member.start();
    this.guard.repair.resume();
    return served;
  }

  /** Aborts and postpones automatic snapshots around a fork, where they would prolong the freeze of the slots. */
  postponeSnapshots(): void {
    this.#postponedUntilMs = this.#parts.clock.monotonicMs() + postponedMs;
    if (!this.snapshotter.isShort) void this.snapshotter.abort("this node is about to join a new shard");
  }

  tick(): void {
    const { condition, persistence, engine, directory, clock } = this.#parts;
    this.#logVersion();
    if (condition.diskFailure === undefined && !this.member.consensus.isLoadingSnapshot) this.history.tick();
    if (!condition.hasFailed) this.guard.tick();
    if (condition.diskFailure !== undefined || this.snapshotter.refusal !== undefined) return;
    if (this.member.consensus.isLoadingSnapshot) return;
    this.#catchUp.tick();
    if (isAboutToFork(engine, this.member.placed.configuration, directory.identity.nodeId))
      this.postponeSnapshots();
    if (clock.monotonicMs() < this.#postponedUntilMs && !this.snapshotter.isShort) return;
    this.maintenance.tick();
    if (this.#isSaveDueAfterSkip) persistence.save(true).catch(() => {});
  }

  /**
   * Answers all accepted commands and ends the background tasks. With `takesSnapshot`, takes a final snapshot
   * if the log has newer entries, or lacks the latest key accesses.
   */
  async close(takesSnapshot: boolean): Promise<void> {
    const { snapshotter, guard } = this;
    const { persistence, engine } = this.#parts;
    this.#timer.cancel();
    await this.member.close();
    guard.check.cancel();
    await Promise.allSettled([this.#repairing, guard.repair.settled()]);
    // The data directory is unlocked next, so finish any snapshot that is being written.
    if (snapshotter.isSaving) await snapshotter.save(true).catch(() => {});
    const maySave =
      persistence.diskState === "ok" &&
      snapshotter.refusal === undefined &&
      !this.member.consensus.isLoadingSnapshot &&
      !this.#parts.condition.isDiscarded;
    const hasChanged = persistence.entriesSinceSave > 0 || engine.accesses.hasNews;
    if (!takesSnapshot || !maySave || !hasChanged) return;
    reached("saved-at-end");
    await snapshotter.save(true).catch(() => {});
    await this.history.prune();
  }

  /** Ends the member and its background tasks, if the split that was just frozen names this node. */
  #leaveIfFounder(): boolean {
    const { engine, directory, onFork } = this.#parts;
    const { member } = this;
    const fork = takeFork(engine, directory.identity);
    if (member.departure === "removed") return false;
    // A snapshot from the leader is about to replace the log. The new shard then forms without this node.
    if (fork === undefined || member.consensus.isLoadingSnapshot) return false;
    this.#timer.cancel();
    this.guard.check.cancel();
    this.snapshotter.refusal = "this node has joined a new shard";
    member.leave();
    onFork(fork, { index: member.appliedIndex, term: member.appliedTerm, placed: member.placed });
    return true;
  }

  // Implementation of SnapshotInstaller

  suspend(): void {
    this.guard.check.cancel();
    this.member.install();
  }

  async install({ index }: Snapshot): Promise<void> {
    await this.snapshotter.abort("a newer state came from the leader");
    const state = await this.#parts.loader.loadReceived(index);
    if (this.isCorrupt) {
      await this.#parts.directory.retention.clear();
      await this.guard.repair.finish(index);
    }
    this.#parts.logger.info(`loaded the leader's snapshot up to entry ${index}`);
    this.member.installed(state);
  }

  get isCorrupt(): boolean {
    return this.guard.repair.isNeeded;
  }

  sendsSnapshot(): void {
    this.guard.check.stateCopied();
  }

  repair(snapshot: Snapshot, adopt: () => Promise<void>): Promise<void> | undefined {
    const { index } = snapshot;
    const isWanted = this.isCorrupt ? index >= this.member.appliedIndex : this.#catchUp.wants(index);
    if (!isWanted || this.#parts.loader.isAborted) return undefined;
    // Stop applying now, so that the state does not pass the snapshot.
    this.suspend();
    this.#repairing = this.snapshotter
      .abort("a newer state came from the leader")
      .then(adopt)
      .then(() => this.install(snapshot));
    return this.#repairing;
  }

  /**
   * Whether a snapshot is due because none covers the last command skipped with `kvorum skip`. Members that
   * join later must receive a snapshot instead of that entry (see StoredLog.firstIndex).
   */
  get #isSaveDueAfterSkip(): boolean {
    const { directory, clock } = this.#parts;
    const index = directory.lastSkippedIndex;
    const isDue = index > (directory.snapshots.newest()?.index ?? 0) && this.member.appliedIndex >= index;
    return isDue && clock.monotonicMs() >= this.snapshotter.failedMs + limits.snapshotRetryMs;
  }

  /**
   * Logs a new engine version. Only an upgrade of existing data concerns the operator. Every new log also
   * begins at version 1, and a restarted member applies its earlier upgrades again.
   */
  #logVersion(): void {
    const { engine, logger, directory } = this.#parts;
    const { version } = engine;
    if (version !== this.#holdCheckedVersion) {
      this.#holdCheckedVersion = version;
      const hold = this.member.consensus.roster.engineVersionHoldOf(directory.identity.nodeId);
      if (version > hold)
        logger.error(
          `engine-version-max is ${hold}, but the data already has engine version ${version}, so that upgrade cannot be undone: set it to ${version} to keep that version, or remove it`,
        );
    }
    if (version <= this.#loggedVersion) return;
    const isInitial = this.#isNew && this.#loggedVersion === 1;
    this.#loggedVersion = version;
    if (isInitial || version <= this.member.recoveredVersion) {
      logger.debug(`the state in memory was upgraded to engine version ${version}`);
      return;
    }
    logger.info(
      `the data was upgraded to engine version ${version}: releases of kvorum that do not know this version can no longer read it`,
    );
  }
}
