import { join } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { Engine } from "../../engine/engine.ts";
import { phaseOf } from "../../engine/state/shard/ownership.ts";
import { replaceWithBackup } from "../../log/check/restore.ts";
import { isPartial, ownershipOf } from "../../log/check/shard-set.ts";
import { corruptionFile } from "../../log/directory/corruption-mark.ts";
import { DataDirectory } from "../../log/directory/data-directory.ts";
import { readIdentity } from "../../log/directory/identity.ts";
import { removeIfExists } from "../../log/file-helpers.ts";
import type { SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import { verifySnapshot } from "../../log/snapshots/verify-snapshot.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import { silentLogger } from "../../platform/logger.ts";
import type { Random } from "../../platform/random.ts";
import type { Member } from "../../raft/configuration.ts";
import { Applier } from "../apply/applier.ts";
import { configurationsOf, firstOf, isAloneIn } from "../members/members.ts";
import { isMissingEntries } from "./lost-log-end.ts";
import { loadNewest, replay } from "./recovery.ts";
import { type State, stateFile, writeState } from "./state-file.ts";
import { replayedMetaOf, writtenMsOf } from "./state-meta.ts";

export interface SurvivorParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly directory: string;
  /** Called with the progress of reading the directory, 0 to 1. */
  readonly onProgress?: (fraction: number) => void;
}

/** Describes the data directory of a surviving member, and the members of its old cluster. */
export interface SurvivorInfo {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly members: readonly Member[];
  /** Index and term of the last log entry. The whole log is kept, whether committed or not. */
  readonly index: number;
  readonly term: number;
  /** Wall time of the last entry, in ms since 1970; 0 if nothing was ever written. */
  readonly timeMs: number;
  readonly keys: number;
  /** Why the directory may lack writes that this member has acknowledged; absent if no loss is known. */
  readonly knownLoss?: "lostEntries" | "outdatedCopy";
  /** Present if the cluster has other shards, or may have one because a split has frozen slots. */
  readonly shard?: SurvivorShard;
}

export interface SurvivorShard {
  readonly number: number;
  readonly first: number;
  readonly last: number;
  /** The new shard of a split whose outcome is not in the survivor's log. */
  readonly pendingChild?: number;
}

/**
 * Converts a surviving member's data directory into the first node of a new cluster, with all its data. It is
 * used when a cluster has lost its majority, or a learner its master (docs/operations/troubleshooting.md, "A
 * majority is permanently lost"). The steps are:
 *
 * 1. Write the state from the snapshot and log to recovery.kvorum. A crash leaves the old member intact.
 * 2. Write the new cluster's identity, marked as recovering. From here on no node starts in the directory,
 *    and an interrupted run is repeated from recovery.kvorum.
 * 3. Restore that file like a backup.
 *
 * Members of the old cluster reject connections from the new one. As after a restore, revisions and session
 * IDs continue above any that the lost members could have assigned. A shard keeps the cluster ID, which
 * the other shards require, and excludes its old members with a new Raft group instead.
 */
export class Survivor {
  readonly info: SurvivorInfo;
  readonly #parts: SurvivorParts;
  readonly #release: () => Promise<void>;
  /** The state to write to recovery.kvorum; undefined if that file is already complete. */
  readonly #state: State | undefined;

  private constructor(
    parts: SurvivorParts,
    info: SurvivorInfo,
    release: () => Promise<void>,
    state: State | undefined,
  ) {
    this.#parts = parts;
    this.info = info;
    this.#release = release;
    this.#state = state;
  }

  /**
   * Loads the data directory as at startup. Rejects with KvorumError if it is in use, is damaged or belongs
   * to no member, or if there is nothing to recover because the node is the only voter and can start.
   */
  static async open(parts: SurvivorParts): Promise<Survivor> {
    const identity = await readIdentity(parts.disk, parts.directory);
    if (identity === undefined) throw new KvorumError("ERR", `${parts.directory} holds no node`);
    const { nodeId, isUnbound, isRecovering } = identity;
    if (isUnbound)
      throw new KvorumError("ERR", `${nodeId} belongs to no cluster yet: there is nothing to recover`);
    return isRecovering ? Survivor.#openUnfinished(parts, nodeId) : Survivor.#openMember(parts, nodeId);
  }

  /**
   * Continues an interrupted recovery. The state file is complete, but the other files may be partly
   * replaced.
   */
  static async #openUnfinished(parts: SurvivorParts, nodeId: string): Promise<Survivor> {
    const { disk, directory, onProgress } = parts;
    const lock = await disk.lock(directory);
    try {
      const meta = await verifySnapshot(disk, join(directory, stateFile), onProgress);
      return new Survivor(parts, await survivorInfoOf(parts, nodeId, meta), () => lock.release(), undefined);
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  static async #openMember(parts: SurvivorParts, nodeId: string): Promise<Survivor> {
    const directory = await DataDirectory.open({ ...parts, nodeId, logger: silentLogger });
    try {
      if (directory.corruptAt !== undefined)
        throw new KvorumError(
          "ERR",
          `the data of ${nodeId} differed from the majority's at entry ${directory.corruptAt}: recover from another member, or delete ${join(parts.directory, corruptionFile)} to accept this data`,
        );
      await removeIfExists(parts.disk, join(parts.directory, stateFile));
      const engine = new Engine(directory.identity.hashKey);
      const { meta, hasLostEntries } = await readAll(parts, directory, engine);
      const knownLoss = directory.identity.isOutdatedCopy ? "outdatedCopy" : hasLostEntries && "lostEntries";
      if (!knownLoss && isAloneIn(meta.configuration!, nodeId))
        throw new KvorumError(
          "ERR",
          `${nodeId} is the only voter already: start it, there is nothing to recover`,
        );
      const info: SurvivorInfo = {
        ...(await survivorInfoOf(parts, nodeId, meta)),
        ...(knownLoss && { knownLoss }),
      };
      return new Survivor(parts, info, () => directory.close(), { engine, meta });
    } catch (error) {
      await directory.close();
      throw error;
    }
  }

  /**
   * Makes the node the only voter of a new cluster. Resolves with the header of its snapshot when everything is on the disk.
   */
  async bootstrap(onProgress: (fraction: number) => void = () => {}): Promise<SnapshotMeta> {
    const { disk, directory } = this.#parts;
    const file = join(directory, stateFile);
    if (this.#state !== undefined) await writeState(this.#parts, this.#state);
    const state = await verifySnapshot(disk, file, (fraction) => onProgress(fraction / 2));
    const options = { ...this.#parts, file, nodeId: this.info.nodeId };
    const identity = this.info.shard && { clusterId: state.clusterId, group: newGroup(this.#parts.random) };
    const meta = await replaceWithBackup(
      options,
      state,
      { mark: { isRecovering: true }, identity },
      (fraction) => onProgress((1 + fraction) / 2),
    );
    await removeIfExists(disk, file);
    return meta;
  }

  /** Unlocks the directory. */
  close(): Promise<void> {
    return this.#release();
  }
}

/**
 * Returns a random Raft group that no split can have. Splits use the numbers below 65,536, and frames carry the
 * group modulo 65,536, so the next split of this shard gets another tag.
 */
function newGroup(random: Random): number {
  return (1 + random.uint32()) * (limits.splitsMax + 1);
}

/**
 * Applies the whole log. Entries that are not known to be committed may have been acknowledged by the lost members, so they are
 * kept too.
 */
async function readAll(
  parts: SurvivorParts,
  directory: DataDirectory,
  engine: Engine,
): Promise<{ meta: SnapshotMeta; hasLostEntries: boolean }> {
  const { clock, onProgress = () => {} } = parts;
  const { snapshots, identity } = directory;
  const loading = (fraction: number): void => onProgress(fraction / 2);
  const { base, damage } = await loadNewest(engine, snapshots, clock, silentLogger, loading);
  const options = { fsync: "always", base, onStable() {}, onFailed() {} } as const;
  const log = await directory.openLog(options).catch((error) => {
    throw damage ?? error;
  });
  try {
    const applier = new Applier(engine, clock, directory.skipped);
    await replay(log, base, log.lastIndex, applier, clock, (fraction) => onProgress((1 + fraction) / 2));
    const configuration =
      configurationsOf(log).at(-1)?.configuration ?? base.configuration ?? firstOf(identity);
    const { lastIndex: index } = log;
    const term = log.termOf(index) ?? base.term;
    const meta = replayedMetaOf(clock, identity, engine, { index, term, configuration });
    return { meta, hasLostEntries: isMissingEntries(await directory.hardState(), log, base) };
  } finally {
    await log.close();
  }
}

/** Whether the machine has members of other shards, whose split a lagging survivor may have missed entirely. */
async function hasOtherShards({ disk, directory }: SurvivorParts, clusterId: string): Promise<boolean> {
  for (const name of await disk.list(directory)) {
    if (!/^shard-\d+$/.test(name)) continue;
    const other = await readIdentity(disk, join(directory, name)).catch(() => undefined);
    if (other?.clusterId === clusterId && other.group !== undefined) return true;
  }
  return false;
}

async function survivorInfoOf(
  parts: SurvivorParts,
  nodeId: string,
  meta: SnapshotMeta,
): Promise<SurvivorInfo> {
  const { clusterId, index, term, configuration } = meta;
  const timeMs = writtenMsOf(meta);
  const keys = meta.keys.reduce((sum, count) => sum + count, 0);
  const ownership = ownershipOf(meta);
  const { shard: number, first, last, split } = ownership;
  const isFrozen = split !== undefined && phaseOf(ownership) === "frozen";
  const shard = { number, first, last, ...(isFrozen && { pendingChild: split.shard }) };
  const members = configuration?.members ?? [];
  return {
    nodeId,
    clusterId,
    members,
    index,
    term,
    timeMs,
    keys,
    ...((isFrozen || isPartial(meta) || (await hasOtherShards(parts, clusterId))) && { shard }),
  };
}
