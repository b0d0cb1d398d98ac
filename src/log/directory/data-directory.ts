import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { assert } from "../../base/assert.ts";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Disk, DiskLock } from "../../platform/disk/disk.ts";
import { RetryingDisk } from "../../platform/disk/retrying-disk.ts";
import { noTrash } from "../../platform/disk/trash.ts";
import type { Logger } from "../../platform/logger.ts";
import type { Random } from "../../platform/random.ts";
import type { EntryId } from "../../raft/types.ts";
import { isCode, isOutOfSpace } from "../file-helpers.ts";
import { Retention, type RetentionSettings } from "../retention/retention.ts";
import { SnapshotStore } from "../snapshots/snapshots.ts";
import { releaseSpace } from "../wal/ballast.ts";
import { Wal, type WalOptions } from "../wal/wal.ts";
import { readCorruptionMark, saveCorruptionMark } from "./corruption-mark.ts";
import { readHardState, refuseStaleHardState, type StoredHardState, saveHardState } from "./hard-state.ts";
import {
  type Binding,
  type ClusterIdentity,
  type Identity,
  isNewCopy,
  openIdentity,
  saveIdentity,
} from "./identity.ts";
import { beginLog, clearState } from "./reset-state.ts";
import { readSkipped, type SkippedCommand } from "./skipped-commands.ts";

export interface DataDirectoryParts {
  readonly disk: Disk;
  readonly directory: string;
  readonly nodeId: string;
  /**
   * Used if the directory is empty: the identity of the cluster to join, or "unbound" if it will be set later
   * with `bind`. If absent, the node bootstraps a new cluster.
   */
  readonly cluster?: ClusterIdentity | "unbound" | undefined;
  /** What to keep for point-in-time recovery. Default: nothing. */
  readonly retention?: RetentionSettings | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** The WAL options that the caller of `openLog` provides. DataDirectory fills in the rest. */
export type LogOptions = Pick<
  WalOptions,
  | "fsync"
  | "base"
  | "segmentBytes"
  | "ballastBytes"
  | "cacheBytesMax"
  | "onStable"
  | "onFailed"
  | "onSpace"
  | "onProgress"
>;

/** The data directory of a node, locked by this process. */
export class DataDirectory {
  readonly snapshots: SnapshotStore;
  readonly retention: Retention;
  /** Commands in the log that must not be executed, as set by an operator with `kvorum skip`. */
  readonly skipped: readonly SkippedCommand[];
  /**
   * The log index at which the hash of this member's data differed from that of the majority of members;
   * undefined if it never did or has been repaired.
   */
  corruptAt: number | undefined;
  #identity: Identity;
  /** The hard state that this process saved last; undefined before the first save, and during or after a failed one. */
  #hardState: StoredHardState | undefined;
  readonly #parts: DataDirectoryParts;
  readonly #lock: DiskLock;
  /**
   * Disk used for the log, term and vote. The node cannot work without them, so transient errors are retried
   * without a time limit until `beginShutdown` is called.
   */
  readonly #logDisk: RetryingDisk;

  private constructor(
    parts: DataDirectoryParts,
    logDisk: RetryingDisk,
    lock: DiskLock,
    identity: Identity,
    snapshots: SnapshotStore,
    retention: Retention,
    skipped: readonly SkippedCommand[],
  ) {
    this.skipped = skipped;
    this.#parts = parts;
    this.#logDisk = logDisk;
    this.#lock = lock;
    this.#identity = identity;
    this.snapshots = snapshots;
    this.retention = retention;
  }

  get identity(): Identity {
    return this.#identity;
  }

  /** Highest log index that contains a command excluded with `kvorum skip`; 0 if there is none. */
  get lastSkippedIndex(): number {
    return Math.max(0, ...this.skipped.map(({ index }) => index));
  }

  /**
   * Opens the directory, and creates it if it is missing. Rejects with KvorumError if it is in use, belongs to another node, is
   * corrupt, or was written by a newer release.
   */
  static async open(given: DataDirectoryParts): Promise<DataDirectory> {
    const { directory, clock, logger } = given;
    const disk = new RetryingDisk(given.disk, clock, logger);
    const logDisk = new RetryingDisk(given.disk, clock, logger, Number.POSITIVE_INFINITY);
    const parts = { ...given, disk };
    await disk.makeDirectory(directory);
    const lock = await disk.lock(directory);
    if (lock.weakness !== undefined)
      parts.logger.error(
        `${directory} is not locked against nodes in other containers: ${lock.weakness}; never start two on it`,
      );
    try {
      const trash = given.disk.openTrash ? await given.disk.openTrash(directory, clock) : noTrash;
      // Retention has a disk wrapper of its own, so that it never waits for itself to free space.
      const retention = new Retention(given.retention ?? { windowMs: 0, bytesMax: 0 }, {
        disk: new RetryingDisk(given.disk, clock, logger),
        trash,
        logger,
        directory,
      });
      if (given.retention !== undefined)
        for (const user of [disk, logDisk]) user.onNoSpace(() => retention.freeSpace());
      const opened = await retryOnNoSpace(disk, directory, () =>
        openIdentity(disk, directory, parts.nodeId, parts.random, parts.cluster),
      );
      const identity = opened.isVoid ? await resetVoidState(parts, opened) : opened;
      const snapshots = await SnapshotStore.open(
        disk,
        join(directory, "snapshots"),
        parts.clock,
        parts.logger,
        trash,
        (path) => retention.retain(path),
      );
      refuseForeign(directory, identity, snapshots);
      const hardState = (await readHardState(disk, directory)) ?? "none";
      for (const { term } of snapshots.all) refuseStaleHardState(directory, hardState, term, "a snapshot");
      const skipped = await readSkipped(disk, directory);
      const result = new DataDirectory(parts, logDisk, lock, identity, snapshots, retention, skipped);
      result.corruptAt = await readCorruptionMark(disk, directory);
      return result;
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  /** Permanently assigns a node that has no cluster yet to a cluster; durable when this resolves. */
  async bind(binding: Binding): Promise<void> {
    const { isUnbound, ...own } = this.#identity;
    assert(isUnbound === true, "the node must not already be bound to a cluster");
    const identity = { ...own, ...binding };
    await saveIdentity(this.#parts.disk, this.#parts.directory, identity);
    this.#identity = identity;
  }

  /** Permanently moves the node to the Raft group of a new shard; durable when this resolves. */
  async enterGroup(group: number): Promise<void> {
    const identity = { ...this.#identity, group };
    await saveIdentity(this.#logDisk, this.#parts.directory, identity);
    this.#identity = identity;
  }

  /**
   * Marks the log and snapshots as obsolete, because their entries are not part of the cluster's current
   * history. The next startup removes them. Durable when this resolves.
   */
  async voidState(): Promise<void> {
    const identity = { ...this.#identity, isVoid: true as const };
    await saveIdentity(this.#parts.disk, this.#parts.directory, identity);
    this.#identity = identity;
  }

  /** Persists and sets `corruptAt`; undefined clears it. Durable when this resolves. */
  async markCorrupt(index: number | undefined): Promise<void> {
    await saveCorruptionMark(this.#parts.disk, this.#parts.directory, index);
    this.corruptAt = index;
  }

  /** Opens the log. Rejects with KvorumError if it is corrupt, or has entries of a later term than the hard state. */
  async openLog(options: LogOptions): Promise<Wal> {
    const { directory, clock, random, logger } = this.#parts;
    const disk = this.#logDisk;
    const hardState = (await readHardState(disk, directory)) ?? "none";
    return retryOnNoSpace(disk, directory, () =>
      Wal.open({
        ...options,
        disk,
        trash: this.snapshots.trash,
        retain: (path, resetIndex) => this.retention.retain(path, resetIndex),
        directory,
        clusterId: Buffer.from(this.identity.clusterId, "hex"),
        hardState,
        ballastBytes: options.ballastBytes ?? limits.logBallastBytes,
        clock,
        random,
        logger,
      }),
    );
  }

  /** Records where the log of a copied directory ends, unless that is known. Call this before any append. */
  async recordFork(lastIndex: number): Promise<void> {
    if (!isNewCopy(this.#identity)) return;
    const identity = { ...this.#identity, forkIndex: lastIndex };
    await saveIdentity(this.#logDisk, this.#parts.directory, identity);
    this.#identity = identity;
  }

  /** Creates an empty log that continues after entry `base`. No WAL segment may exist yet. */
  beginLog(base: EntryId): Promise<void> {
    return beginLog(this.#parts, this.identity.clusterId, base);
  }

  /**
   * Marks this directory as an outdated copy of a node's data directory, so that no node can start from it
   * again. Durable when this resolves.
   */
  async markOutdatedCopy(): Promise<void> {
    this.#identity = { ...this.#identity, isOutdatedCopy: true };
    await saveIdentity(this.#parts.disk, this.#parts.directory, this.#identity);
  }

  /** Reads the saved Raft term, vote and commit index. Defaults to term 0 and no vote. */
  async hardState(): Promise<StoredHardState> {
    const saved = this.#hardState ?? (await readHardState(this.#logDisk, this.#parts.directory));
    return saved ?? { term: 0, vote: "", commit: 0 };
  }

  /** Saves term and vote; durable when this resolves. Calls must not overlap. */
  async saveHardState(state: StoredHardState): Promise<void> {
    if (isDeepStrictEqual(state, this.#hardState)) return;
    this.#hardState = undefined;
    await saveHardState(this.#logDisk, this.#parts.directory, state);
    this.#hardState = state;
  }

  /** Puts a time limit on disk retries, and frees removed files at once. */
  beginShutdown(): void {
    void this.snapshots.trash.close();
    this.#logDisk.limitRetries();
  }

  /** A disk wrapper that retries calls after transient errors. */
  get disk(): Disk {
    return this.#parts.disk;
  }

  get path(): string {
    return this.#parts.directory;
  }

  get random(): Random {
    return this.#parts.random;
  }

  async close(): Promise<void> {
    await this.retention.settled();
    await this.snapshots.trash.close();
    await this.#lock.release();
  }
}

/** Runs a startup step. If it runs out of disk space, frees some and retries. */
async function retryOnNoSpace<T>(disk: Disk, directory: string, work: () => Promise<T>): Promise<T> {
  for (let bytes = limits.logBallastStepBytes; ; bytes *= 2) {
    try {
      return await work();
    } catch (error) {
      if (!isOutOfSpace(error) || !(await tryFreeSpace(disk, directory, bytes))) throw error;
      reached("space-freed-at-start");
    }
  }
}

/**
 * Frees disk space that startup does not need: partial snapshots first, then the WAL's reserved files
 * (ballast and spare). Resolves with true if anything was freed.
 */
async function tryFreeSpace(disk: Disk, directory: string, bytes: number): Promise<boolean> {
  for (const file of ["snapshots/new.partial", "snapshots/received.partial", "wal/ballast", "wal/spare"]) {
    const freedBytes = file.startsWith("wal/") ? bytes : Number.MAX_SAFE_INTEGER;
    try {
      if (await releaseSpace(disk, join(directory, file), freedBytes)) return true;
    } catch (error) {
      if (!isCode(error, "ENOENT")) throw error;
    }
  }
  return false;
}

/**
 * Removes an obsolete log and its snapshots, and resets the directory to that of a newly joined member, but
 * keeps term and vote. The `isVoid` flag is cleared last, so that the reset is repeated after a crash.
 */
async function resetVoidState(parts: DataDirectoryParts, { isVoid, ...own }: Identity): Promise<Identity> {
  assert(isVoid, "only a log that is marked as obsolete is removed");
  const { disk, directory } = parts;
  await clearState(disk, directory);
  await beginLog(parts, own.clusterId, { term: 0, index: 0 });
  await saveHardState(disk, directory, {
    term: 0,
    vote: "",
    ...(await readHardState(disk, directory)),
    commit: 0,
  });
  const identity = { ...own, founders: [] };
  await saveIdentity(disk, directory, identity);
  return identity;
}

/** Throws KvorumError if a snapshot belongs to another cluster. The log checks its segments itself. */
function refuseForeign(directory: string, { clusterId }: Identity, snapshots: SnapshotStore): void {
  const foreign = snapshots.all.find((meta) => meta.clusterId !== clusterId);
  if (foreign === undefined) return;
  const whose = `belongs to cluster ${foreign.clusterId}, not to ${clusterId}`;
  throw new KvorumError(
    "ERR",
    `${snapshots.pathOf(foreign)} ${whose}: remove it from ${directory}, or restore a backup`,
  );
}
