import { assert } from "../base/assert.ts";
import { KvorumError } from "../base/errors.ts";
import type { Histogram } from "../base/histogram.ts";
import { limits } from "../base/limits.ts";
import { reached } from "../base/reached.ts";
import type { Engine } from "../engine/engine.ts";
import type { DataDirectory } from "../log/directory/data-directory.ts";
import type { StoredHardState } from "../log/directory/hard-state.ts";
import type { Binding } from "../log/directory/identity.ts";
import { isNewer } from "../log/fault.ts";
import type { Wal } from "../log/wal/wal.ts";
import type { Peers } from "../peers/contract.ts";
import type { Clock, Timer } from "../platform/clock.ts";
import { DiskError } from "../platform/disk/disk.ts";
import type { Logger } from "../platform/logger.ts";
import { type Config, defaultConfig } from "../raft/config.ts";
import { type Configuration, emptyConfiguration } from "../raft/configuration.ts";
import type { EntryId, LogIndex, PlacedConfiguration, Snapshot } from "../raft/types.ts";
import { Applier } from "./apply/applier.ts";
import type { AppliedState } from "./apply/apply-loop.ts";
import { Consensus, type ConsensusKeeper } from "./consensus/consensus.ts";
import type { HeldSnapshot, Persistence, StateCheckView } from "./contract.ts";
import { Member } from "./member.ts";
import { alone, begin, configurationAt, configurationsOf, isAloneIn, isVoterIn } from "./members/members.ts";
import { DiskUpkeep } from "./snapshots/disk-upkeep.ts";
import { committedIndex, isMissingEntries, repairLostLogEnd } from "./snapshots/lost-log-end.ts";
import { type Base, loadNewest, progressLogger, replay } from "./snapshots/recovery.ts";
import { Snapshotter } from "./snapshots/snapshotter.ts";
import { StateGuard } from "./state-check/guard.ts";
import {
  applyFailed,
  diskTrouble,
  loading,
  outdatedTrouble,
  unknownInTime,
  unknownOutcome,
  unknownSinceApplyFailed,
  unknownSinceOutdated,
} from "./trouble.ts";
import { nodeSessionMs } from "./write/numbering.ts";

export interface DurableOptions {
  readonly fsync: "always" | "interval";
  /**
   * Take a snapshot when the log since the last one has grown to so many bytes, or to the size of the data if that is larger;
   * 0: only on request.
   */
  readonly snapshotLogBytes: number;
  /** Length of the log's longest segments; chosen by the log if absent. */
  readonly segmentBytes?: number;
  /** A write that is not known to be committed after so long is answered UNKNOWN_OUTCOME; 5 s by default. */
  readonly writeTimeoutMs?: number;
  /** Voters that must hold a write before it is answered, if that is more than a majority. */
  readonly writeQuorum?: number;
  /**
   * When no leader was known for so long, commands that need one are refused at once. By default they wait for the write
   * timeout.
   */
  readonly leaderWaitMs?: number;
  /** Shortest time between two comparisons of the members' data; 0 or absent: no comparisons. */
  readonly stateCheckIntervalMs?: number;
  /** The connection to other members; without it the node is alone. */
  readonly cluster?: ClusterOptions;
}

export interface ClusterOptions {
  readonly peers: Peers;
  /**
   * Members of a new cluster: each of them writes this configuration as entry 1. An empty configuration: the node waits until a
   * leader adds it. Absent: the directory names the members, or the node is alone.
   */
  readonly first?: Configuration;
  /**
   * Called when log and snapshots were marked as void. The node has to be started again, to receive its state from the leader.
   */
  startAgain?(): void;
  /** Called when an entry cannot be applied: the node must exit with this message. Without this callback the error is thrown. */
  exit?(reason: string): void;
  /** Finds a cluster for a directory that belongs to none yet. May take any time. */
  bind?(): Promise<Binding>;
  /** Settings of Raft that differ from the defaults. */
  readonly raft?: Partial<Config>;
  /** Bytes of a snapshot in one message; see limits.snapshotPieceBytes. */
  readonly snapshotPieceBytes?: number;
  /** How long the session under which this node forwards writes lives without use; see numbering.ts. */
  readonly nodeSessionMs?: number;
}

/** How often a running member looks after its disk. */
const lookMs = 200;

/**
 * A member with a data directory. Recovers its state from snapshot and log, installs snapshots of the leader, and decides what
 * the member still does when the disk fails.
 */
export class DurableMember implements Persistence, ConsensusKeeper {
  readonly member: Member;
  readonly fsync: "always" | "interval";
  readonly guard: StateGuard;
  loaded = 0;
  readonly #engine: Engine;
  readonly #directory: DataDirectory;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #options: DurableOptions;
  #log: Wal | undefined;
  #consensus: Consensus | undefined;
  #snapshotter: Snapshotter | undefined;
  readonly #upkeep: DiskUpkeep;
  #looks: Timer | undefined;
  /** The engine version that was last logged, or with which the node started. */
  #toldVersion = 1;
  /** Lets a start end that waits for room on the disk. */
  #giveUp: () => void = () => {};
  #hasFailed = false;
  /** The code of the disk error that stopped all writing. */
  #diskFailure: string | undefined;
  #isVoid = false;
  #isOpen = true;
  #started: Promise<void> = Promise.resolve();
  #repairing: Promise<void> | undefined;

  constructor(
    engine: Engine,
    directory: DataDirectory,
    clock: Clock,
    logger: Logger,
    options: DurableOptions,
  ) {
    this.member = new Member(engine, clock, {
      id: directory.identity.nodeId,
      incarnation: directory.identity.incarnation,
      boot: directory.identity.boot,
      writeQuorum: options.writeQuorum ?? 0,
      writeTimeoutMs: options.writeTimeoutMs ?? writeTimeoutMs,
      leaderWaitMs: options.leaderWaitMs ?? Number.POSITIVE_INFINITY,
      nodeSessionMs: options.cluster?.nodeSessionMs ?? nodeSessionMs,
      onFailed: (error) => this.failed(error),
      onApplyFailed: (error) => this.#applyFailed(error),
      onMessage: (message) => this.guard.received(message),
      skipped: directory.skipped,
    });
    this.member.persistence = this;
    this.fsync = options.fsync;
    this.#engine = engine;
    this.#directory = directory;
    this.#clock = clock;
    this.#logger = logger;
    this.#options = options;
    this.guard = new StateGuard({
      engine,
      directory,
      clock,
      logger,
      member: this.member,
      id: directory.identity.nodeId,
      intervalMs: options.stateCheckIntervalMs ?? 0,
      snapshotter: () => this.#snapshotter!,
    });
    this.#upkeep = new DiskUpkeep({
      engine,
      clock,
      logger,
      member: this.member,
      persistence: this,
      snapshotLogBytes: options.snapshotLogBytes,
    });
  }

  /** Recovers, then serves clients. Rejects with KvorumError if the directory is damaged or not this node's. */
  start(): Promise<void> {
    this.#started = this.#start();
    return this.#started;
  }

  async #start(): Promise<void> {
    const { member } = this;
    const clock = this.#clock;
    const logger = this.#logger;
    const startMs = clock.monotonicMs();
    const first = await this.#bound();
    const loading = this.#phase("loading the snapshot", 0, 0.5);
    const { snapshots } = this.#directory;
    const { base, damage } = await loadNewest(this.#engine, snapshots, clock, logger, loading);
    const log = await this.#openLog(base, damage).catch(async (error: unknown) => {
      const isRepaired =
        error instanceof KvorumError && (await repairLostLogEnd(this.#directory, base, first, logger));
      if (!isRepaired) throw error;
      return this.#openLog(base, damage);
    });
    await snapshots.fallBackTo(base);
    this.#log = log;
    await begin(this.#directory, log, first);
    const state = await this.#replay(log, base, first);
    this.#toldVersion = this.#engine.version;
    const consensus = this.#consensusOf(log, state, first, await this.#directory.hardState());
    await this.#serve(log, consensus, state);
    if (this.#upkeep.isShort) this.#look();
    const seconds = ((clock.monotonicMs() - startMs) / 1000).toFixed(1);
    logger.info(`recovered up to entry ${member.appliedIndex} (snapshot ${base.index}) in ${seconds} s`);
  }

  /** Waits until the directory belongs to a cluster. Resolves with the members with which its log begins. */
  async #bound(): Promise<Configuration> {
    const { cluster } = this.#options;
    const directory = this.#directory;
    if (directory.identity.isUnbound && cluster?.bind !== undefined) {
      await directory.bind(await cluster.bind());
      this.#engine.databases.rekey(directory.identity.hashKey);
    }
    const { founders, nodeId } = directory.identity;
    if (cluster?.first !== undefined) return cluster.first;
    if (founders === undefined) return alone(nodeId);
    return { members: founders.map(({ id, about }) => ({ id, isVoter: true, about })) };
  }

  /** Applies the entries that are known to be committed. The leader will tell about the rest. */
  async #replay(log: Wal, base: Base, first: Configuration): Promise<AppliedState> {
    const configurations = configurationsOf(log);
    const inForce = configurations.at(-1)?.configuration ?? base.configuration ?? first;
    const hardState = await this.#directory.hardState();
    const { nodeId } = this.#directory.identity;
    const isAlone = isAloneIn(inForce, nodeId);
    if (isAlone && isMissingEntries(hardState, log, base)) throw onlyVoterLostEntries(nodeId);
    if (this.fsync === "interval" && !isAlone && isVoterIn(inForce, nodeId)) throw votesRestOnDisks();
    const index = isAlone ? log.lastIndex : committedIndex(hardState, log, base);
    const replaying = this.#phase("replaying the log", 0.6, 1);
    const applier = new Applier(this.#engine, this.#clock, this.#directory.skipped);
    await replay(log, base, index, applier, this.#clock, replaying);
    // Log this without entries behind the snapshot, too: all of them may have been lost.
    if (this.fsync === "interval" && log.lastIndex > 0) {
      this.#logger.info(
        `fsync interval: if the machine stopped, up to a second of writes behind entry ${log.lastIndex} may be lost`,
      );
    }
    const placed = configurationAt(configurations, index) ?? placedOf(base, first);
    return { index, term: log.termOf(index) ?? base.term, placed };
  }

  #consensusOf(
    log: Wal,
    { index }: AppliedState,
    first: Configuration,
    hardState: StoredHardState,
  ): Consensus {
    const { nodeId, boot } = this.#directory.identity;
    const { cluster } = this.#options;
    const { term, vote, lostEntries } = hardState;
    const { random } = this.#directory;
    const consensus = new Consensus({
      config: {
        ...defaultConfig,
        ...cluster?.raft,
        id: nodeId,
        boot,
        random: (below) => random.uint32() % below,
      },
      restored: {
        hardState: { ...(lostEntries && { lostEntries }), term, vote: vote === "" ? undefined : vote },
        configurations: configurationsOf(log),
        commitIndex: index,
        appliedIndex: index,
      },
      first,
      directory: this.#directory,
      log,
      peers: cluster?.peers ?? noPeers,
      snapshotPieceBytes: cluster?.snapshotPieceBytes ?? limits.snapshotPieceBytes,
      clock: this.#clock,
      logger: this.#logger,
      host: this.member,
      keeper: this,
    });
    this.#consensus = consensus;
    return consensus;
  }

  /** Puts the snapshot that was just received from the leader in the place of the member's state. */
  async install({ index }: Snapshot): Promise<void> {
    this.guard.check.cancel();
    this.member.install();
    const state = await this.#loadNewest();
    assert(state.index === index, "the installed snapshot is loaded");
    if (this.isCorrupt) await this.guard.repair.finish(index);
    this.member.installed(state);
  }

  get isCorrupt(): boolean {
    return this.guard.repair.isNeeded;
  }

  sendsSnapshot(): void {
    this.guard.check.stateCopied();
  }

  repair(snapshot: Snapshot, adopt: () => Promise<void>): Promise<void> | undefined {
    if (!this.isCorrupt || !this.#isOpen || snapshot.index < this.member.appliedIndex) return undefined;
    this.#repairing = this.#snapshotter!.giveUp()
      .then(adopt)
      .then(() => this.install(snapshot));
    return this.#repairing;
  }

  get stateCheck(): StateCheckView {
    return this.guard.view;
  }

  async #loadNewest(): Promise<AppliedState> {
    await this.#snapshotter?.giveUp();
    this.#engine.reset();
    const { snapshots } = this.#directory;
    const loading = this.#phase("loading the leader's snapshot", 0, 1);
    const { base, damage } = await loadNewest(this.#engine, snapshots, this.#clock, this.#logger, loading);
    // An older snapshot does not help: the log goes on at this one.
    if (damage !== undefined) throw damage;
    return { ...base, placed: placedOf(base, emptyConfiguration) };
  }

  /** Consensus has stopped after a failure of the disk, or at an entry of a newer engine version. */
  failed(error: unknown): void {
    const message = error instanceof Error ? error.message : String(error);
    if (isNewer(message)) this.#outdated(message);
    else this.#failed(error instanceof DiskError ? error.code : "EIO", message);
  }

  /**
   * The master has lost entries that are applied here (from `index` on). Applied entries cannot be undone, so log and state are
   * both thrown away.
   */
  diverged(index: LogIndex): void {
    this.member.fail(loading, unknownInTime);
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#isVoid = true;
    this.#logger.error(
      `the master has lost the end of its log (from entry ${index} on): the data of this replica is thrown away and copied from the master again`,
    );
    this.#directory.voidState().then(
      () => this.#options.cluster?.startAgain?.(),
      (error: unknown) => this.#logger.error(`${error}: mend the disk and restart the node`),
    );
  }

  /**
   * Opens the log, which has to go on at the loaded snapshot. If it does not since a newer snapshot is damaged, rejects with
   * that damage.
   */
  async #openLog(base: EntryId, damage: Error | undefined): Promise<Wal> {
    const checking = this.#phase("checking the log", 0.5, 0.6);
    try {
      return await this.#directory.openLog({
        fsync: this.fsync,
        base,
        ...(this.#options.segmentBytes === undefined ? {} : { segmentBytes: this.#options.segmentBytes }),
        onStable: () => this.#consensus?.written(),
        onFailed: ({ code, message }) => this.#failed(code, message),
        onSpace: (isEnough) => {
          if (!this.#hasFailed) this.#upkeep.spaceChanged(isEnough);
        },
        onProgress: (done, total) => checking(done / total),
      });
    } catch (error) {
      throw damage !== undefined && this.#isOpen ? damage : error;
    }
  }

  /**
   * Answers all commands that were taken, then stops. `saves`: takes a last snapshot first if that makes the next start
   * quicker.
   */
  async close(saves: boolean): Promise<void> {
    this.#isOpen = false;
    this.#giveUp();
    this.#directory.hurry();
    await this.#started.catch(() => {});
    this.#looks?.cancel();
    await this.member.close();
    this.guard.check.cancel();
    if (this.isCorrupt) await Promise.allSettled([this.#repairing, this.guard.repair.settled()]);
    // The directory is unlocked only when no snapshot is being written in it any more.
    if (this.isSaving) await this.save(true).catch(() => {});
    if (this.diskState === "ok" && saves && !this.#isVoid && this.#maySave && this.entriesSinceSave > 0) {
      reached("saved-at-end");
      await this.#snapshotter?.save(true).catch(() => {});
    }
    await this.#log?.close();
    await this.#directory.close();
  }

  get diskState(): string {
    return this.#diskFailure ?? (this.#upkeep.isShort ? "ENOSPC" : "ok");
  }

  get lastSaveMs(): number {
    return this.#snapshotter?.lastSaveMs ?? 0;
  }

  get lastSaveOk(): boolean {
    return this.#snapshotter?.lastSaveOk ?? true;
  }

  get isSaving(): boolean {
    return this.#snapshotter?.isSaving ?? false;
  }

  get entriesSinceSave(): number {
    return this.member.appliedIndex - (this.#directory.snapshots.newest()?.index ?? 0);
  }

  get logBytes(): number {
    return this.#log?.bytes ?? 0;
  }

  get logWriteTimes(): Histogram | undefined {
    return this.#log?.writeTimes;
  }

  save(hurries: boolean): Promise<void> {
    return this.#snapshotter!.save(hurries);
  }

  sync(): Promise<void> {
    return this.#log!.sync();
  }

  takeBackup(): Promise<HeldSnapshot> {
    return this.#snapshotter!.saveAndHold();
  }

  /**
   * One part of a start, which covers `from` to `to` of the whole progress. Returns a function to be called with the progress
   * of the part; it throws if the node was closed meanwhile.
   */
  #phase(what: string, from: number, to: number): (part: number) => void {
    const tell = progressLogger(this.#logger, this.#clock, what);
    return (part) => {
      this.loaded = from + (to - from) * part;
      tell(part);
      if (!this.#isOpen) throw new KvorumError("LOADING", "the start was given up");
    };
  }

  #serve(log: Wal, consensus: Consensus, state: AppliedState): Promise<void> {
    const { clusterId, hashKey } = this.#directory.identity;
    this.#snapshotter = new Snapshotter({
      engine: this.#engine,
      member: this.member,
      log,
      store: this.#directory.snapshots,
      clock: this.#clock,
      logger: this.#logger,
      clusterId,
      hashKey,
      awaitImage: () => this.guard.check.hurry(),
    });
    this.#upkeep.begin(log, this.#snapshotter);
    this.#looks = this.#clock.every(lookMs, () => this.#look());
    const givenUp = new Promise<void>((resolve) => {
      this.#giveUp = resolve;
    });
    if (!this.#isOpen) this.#giveUp();
    const served = this.member.serve(consensus, log, state);
    this.guard.repair.resume();
    return Promise.race([served, givenUp]);
  }

  #look(): void {
    this.#tellVersion();
    if (!this.#hasFailed) this.guard.tick();
    if (this.#diskFailure !== undefined || !this.#maySave) return;
    this.#upkeep.look();
    this.#saveAfterSkip();
  }

  get #maySave(): boolean {
    return this.#snapshotter?.refusal === undefined;
  }

  /** Takes a snapshot as soon as a command was skipped, for members that join later: see StoredLog.firstIndex. */
  #saveAfterSkip(): void {
    const { lastSkippedIndex: index, snapshots } = this.#directory;
    const isDue = index > (snapshots.newest()?.index ?? 0) && this.member.appliedIndex >= index;
    const mayRetry = this.#clock.monotonicMs() >= this.#snapshotter!.failedMs + limits.snapshotRetryMs;
    if (isDue && mayRetry) this.save(true).catch(() => {});
  }

  #applyFailed(error: KvorumError): void {
    const exit = this.#options.cluster?.exit;
    if (exit === undefined) throw error.cause;
    this.#hasFailed = true;
    this.#snapshotter!.refusal = "an entry could not be applied";
    this.member.fail(applyFailed, unknownSinceApplyFailed);
    exit(error.message);
  }

  #tellVersion(): void {
    const { version } = this.#engine;
    if (version <= this.#toldVersion) return;
    this.#toldVersion = version;
    this.#logger.info(
      `the data was upgraded to engine version ${version}: releases of kvorum that do not know this version can no longer read it`,
    );
  }

  #outdated(message: string): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#logger.error(`${message}; until then this node answers stale reads only`);
    this.member.fail(outdatedTrouble(message), unknownSinceOutdated);
  }

  #failed(code: string, message: string): void {
    if (this.#hasFailed) return;
    reached("disk-failed");
    this.#hasFailed = true;
    this.#diskFailure = code;
    this.#logger.error(`${message}: nothing is written any more; mend the disk and restart the node`);
    this.member.fail(diskTrouble(code), unknownOutcome(code));
  }
}

function onlyVoterLostEntries(nodeId: string): KvorumError {
  return new KvorumError(
    "ERR",
    `${nodeId} is the only voter and has lost the end of its log: restore a backup, or run "kvorum recover" to continue without the lost writes`,
  );
}

function votesRestOnDisks(): KvorumError {
  return new KvorumError(
    "ERR",
    "fsync interval is not safe for a voter among several, which could forget its vote in a crash: start it with --fsync always",
  );
}

const writeTimeoutMs = 5000;

/** The connection to other members for a node that has none. */
const noPeers: Peers = { send() {}, listen() {}, setMembers() {} };

function placedOf(
  { configuration, configurationIndex = 0 }: Base,
  first: Configuration,
): PlacedConfiguration {
  return { index: configurationIndex, configuration: configuration ?? first };
}
