import { assert } from "../base/assert.ts";
import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import type { Engine } from "../engine/engine.ts";
import type { DataDirectory } from "../log/directory/data-directory.ts";
import type { StoredHardState } from "../log/directory/hard-state.ts";
import type { Wal } from "../log/wal/wal.ts";
import type { Clock } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import { type Configuration, emptyConfiguration } from "../raft/configuration.ts";
import type { EntryId, LogIndex, PlacedConfiguration } from "../raft/types.ts";
import { Applier } from "./apply/applier.ts";
import type { AppliedState } from "./apply/progress.ts";
import { ReplayCost } from "./apply/replay-cost.ts";
import { bufferLimit, type DurableOptions } from "./durable-options.ts";
import { type Fork, takeFork, writeFork } from "./members/fork.ts";
import {
  bootstrap,
  configurationAt,
  configurationsOf,
  firstOf,
  isAloneIn,
  isVoterIn,
} from "./members/members.ts";
import { committedIndex, isMissingEntries, repairLostLogEnd } from "./snapshots/lost-log-end.ts";
import {
  type Base,
  type Loaded,
  lastTimeAfter,
  loadNewest,
  progressLogger,
  replay,
} from "./snapshots/recovery.ts";
import type { LoadStats } from "./stats.ts";

/** The result of recovery, from which a `Member` is built. */
export interface Recovered {
  /** Set if the member has just left its shard to found a new one. */
  readonly isForked?: boolean;
  readonly log: Wal;
  readonly hardState: StoredHardState;
  /** The initial cluster membership, used until the log or a snapshot contains a configuration. */
  readonly first: Configuration;
  /** The configurations in the log, in order. */
  readonly configurations: readonly PlacedConfiguration[];
  readonly state: AppliedState;
  /** The last cluster time in the state or in the log, whose end may not be applied yet; at most 0 if there is none. */
  readonly timeMs: number;
  /** Index of the snapshot that was loaded; 0 if there was none. */
  readonly snapshotIndex: LogIndex;
}

/** The callbacks through which the log reports durable writes, failures and free space. */
export type LogEvents = Pick<Parameters<DataDirectory["openLog"]>[0], "onStable" | "onFailed" | "onSpace">;

/** Loads the engine's state from the data directory: at startup, and after a snapshot has arrived from the leader. */
export class Loader {
  /** Progress of the current or last load, from 0 to 1. */
  progress = 0;
  /** The log, as soon as it is open. The owner closes it, even if recovery fails afterwards. */
  log: Wal | undefined;
  /** Set this to abort loading. The load then rejects with LOADING. */
  isAborted = false;
  readonly cost: ReplayCost = new ReplayCost();
  readonly #engine: Engine;
  readonly #directory: DataDirectory;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #options: DurableOptions;
  #startedMs: number;
  #loadedKeys = 0;

  constructor(
    engine: Engine,
    directory: DataDirectory,
    clock: Clock,
    logger: Logger,
    options: DurableOptions,
  ) {
    this.#engine = engine;
    this.#directory = directory;
    this.#clock = clock;
    this.#logger = logger;
    this.#options = options;
    this.#startedMs = clock.monotonicMs();
  }

  get stats(): LoadStats {
    const totalBytes = this.#directory.snapshots.newestBytes + (this.log?.bytes ?? 0);
    return { startedMs: this.#startedMs, totalBytes, keys: this.#loadedKeys };
  }

  /** Loads the newest intact snapshot, opens the log and replays it. Rejects with KvorumError if the directory is damaged. */
  async recover(events: LogEvents): Promise<Recovered> {
    const directory = this.#directory;
    const logger = this.#logger;
    const first = await this.#bind();
    const onProgress = this.#phase("loading the snapshot", 0, 0.5);
    const { base, damage } = await this.#loadNewest(onProgress);
    const log = await this.#openLog(base, damage, events).catch(async (error: unknown) => {
      const isRepaired =
        error instanceof KvorumError && (await repairLostLogEnd(directory, base, first, logger));
      if (!isRepaired) throw error;
      return this.#openLog(base, damage, events);
    });
    await directory.snapshots.fallBackTo(base);
    this.log = log;
    await directory.recordFork(log.lastIndex);
    await bootstrap(directory, log, first);
    const { state, fork } = await this.#replay(log, base, first);
    if (fork !== undefined) return this.fork(fork, state);
    const hardState = await directory.hardState();
    const timeMs = Math.max(this.#engine.now, await lastTimeAfter(log, state.index));
    const configurations = configurationsOf(log);
    return { log, hardState, first, configurations, state, timeMs, snapshotIndex: base.index };
  }

  /** Turns the directory into that of a new shard's member. `state` ends with the entry that froze its slots. */
  async fork(fork: Fork, state: AppliedState): Promise<Recovered> {
    const directory = this.#directory;
    const log = this.log!;
    const { hardState, placed } = await writeFork(directory, log, fork, state, this.#engine.now);
    this.#options.cluster?.peers.groupChanged?.();
    this.#logger.info(`this node is a member of the new shard ${fork.shard} from entry ${placed.index} on`);
    const snapshotIndex = directory.snapshots.newest()?.index ?? 0;
    return {
      log,
      hardState,
      first: emptyConfiguration,
      configurations: [placed],
      state,
      timeMs: this.#engine.now,
      snapshotIndex,
    };
  }

  /** Replaces the engine's state with the snapshot that has just been received, which ends at `index`. */
  async loadReceived(index: LogIndex): Promise<AppliedState> {
    this.#engine.reset();
    this.#startedMs = this.#clock.monotonicMs();
    this.progress = 0;
    const onProgress = this.#phase("loading the leader's snapshot", 0, 1);
    const { base, damage } = await this.#loadNewest(onProgress);
    // The received snapshot is damaged. An older one cannot replace it, because the log now starts after the
    // received one.
    if (damage !== undefined) throw damage;
    assert(base.index === index, "the installed snapshot is loaded");
    return { index, term: base.term, placed: placedOf(base, emptyConfiguration) };
  }

  async #loadNewest(onProgress: (fraction: number) => void): Promise<Loaded> {
    const clock = this.#clock;
    const startMs = clock.monotonicMs();
    const loaded = await loadNewest(this.#engine, this.#directory.snapshots, clock, this.#logger, onProgress);
    this.cost.loaded(loaded.base.index, clock.monotonicMs() - startMs);
    this.#loadedKeys = this.#engine.keyspaces.reduce((sum, { records }) => sum + records, 0);
    return loaded;
  }

  /** Waits until the data directory is assigned to a cluster. Resolves with the initial configuration. */
  async #bind(): Promise<Configuration> {
    const { cluster } = this.#options;
    const directory = this.#directory;
    if (directory.identity.isUnbound && cluster?.bind !== undefined) {
      await directory.bind(await cluster.bind());
      this.#engine.databases.rekey(directory.identity.hashKey);
    }
    return cluster?.first ?? firstOf(directory.identity);
  }

  /**
   * Opens the log, which must continue from the snapshot `base`. If that fails and a newer snapshot was
   * skipped as damaged, rejects with that snapshot's error, `damage`.
   */
  async #openLog(base: EntryId, damage: Error | undefined, events: LogEvents): Promise<Wal> {
    const { fsync, segmentBytes, ballastBytes } = this.#options;
    const onProgress = this.#phase("checking the log", 0.5, 0.6);
    try {
      return await this.#directory.openLog({
        ...events,
        fsync,
        base,
        cacheBytesMax: bufferLimit(this.#options, limits.logCacheBytesMax),
        ...(segmentBytes !== undefined && { segmentBytes }),
        ...(ballastBytes !== undefined && { ballastBytes }),
        onProgress: (done, total) => onProgress(done / total),
      });
    } catch (error) {
      throw damage !== undefined && !this.isAborted ? damage : error;
    }
  }

  /**
   * Applies the entries known to be committed. Later ones wait for the leader's commit index. Stops early at
   * an entry that makes this node a founder of a new shard.
   */
  async #replay(
    log: Wal,
    base: Base,
    first: Configuration,
  ): Promise<{ state: AppliedState; fork: Fork | undefined }> {
    const configurations = configurationsOf(log);
    const inForce = configurations.at(-1)?.configuration ?? base.configuration ?? first;
    const hardState = await this.#directory.hardState();
    const { nodeId } = this.#directory.identity;
    const isAlone = isAloneIn(inForce, nodeId);
    const syncsLate = this.#options.fsync === "interval";
    if (isAlone && isMissingEntries(hardState, log, base)) throw onlyVoterLostEntries(nodeId);
    if (syncsLate && !isAlone && isVoterIn(inForce, nodeId)) throw voterMustSync();
    const committed = isAlone ? log.lastIndex : committedIndex(hardState, log, base);
    const onProgress = this.#phase("replaying the log", 0.6, 1);
    const applier = new Applier(this.#engine, this.#clock, this.#directory.skipped);
    let fork: Fork | undefined;
    const startMs = this.#clock.monotonicMs();
    const index = await replay(log, base, committed, applier, this.#clock, onProgress, () => {
      fork = takeFork(this.#engine, this.#directory.identity);
      return fork !== undefined;
    });
    this.cost.replayed(index, this.#clock.monotonicMs() - startMs);
    // Warn even if no entries follow the snapshot, because a crash may have lost all of them.
    if (syncsLate && log.lastIndex > 0) {
      this.#logger.info(
        `fsync interval: if the machine stopped, up to a second of writes after entry ${log.lastIndex} may be lost`,
      );
    }
    const placed = configurationAt(configurations, index) ?? placedOf(base, first);
    return { state: { index, term: log.termOf(index) ?? base.term, placed }, fork };
  }

  /**
   * Returns the progress callback for the phase that spans the fractions `from` to `to` of the whole load.
   * The callback throws once loading is aborted.
   */
  #phase(phaseName: string, from: number, to: number): (fraction: number) => void {
    const report = progressLogger(this.#logger, this.#clock, phaseName);
    return (fraction) => {
      this.progress = from + (to - from) * fraction;
      report(fraction);
      if (this.isAborted) throw new KvorumError("LOADING", "startup was aborted");
    };
  }
}

function placedOf(
  { configuration, configurationIndex = 0 }: Base,
  first: Configuration,
): PlacedConfiguration {
  return { index: configurationIndex, configuration: configuration ?? first };
}

function onlyVoterLostEntries(nodeId: string): KvorumError {
  return new KvorumError(
    "ERR",
    `${nodeId} is the only voter and has lost the end of its log: restore a backup, or run "kvorum recover" to continue without the lost writes`,
  );
}

function voterMustSync(): KvorumError {
  return new KvorumError(
    "ERR",
    "fsync interval is not safe for a voter among several, which could forget its vote in a crash: start it with --fsync always",
  );
}
