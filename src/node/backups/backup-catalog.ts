import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { ownershipOf } from "../../log/check/shard-set.ts";
import { backupName, parseBackupName } from "../../log/snapshots/backup-name.ts";
import { readSnapshotMeta, type SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import { decodeMemberMetadata } from "../../peers/member-metadata.ts";
import { TransientError } from "../../platform/s3/errors.ts";
import type { Configuration } from "../../raft/configuration.ts";
import { type BackupDestination, namesIn } from "./backup-destination.ts";
import type { BackupParts, BackupPlan } from "./scheduled-backups.ts";

interface OwnBackup {
  readonly name: string;
  readonly atMs: number;
}

/** A backup from which the archived log can be replayed. */
export interface ArchiveBase {
  readonly index: number;
  readonly atMs: number;
}

/**
 * The backups that this member has written for its current cluster and Raft group. A restored copy, an emptied
 * volume and a recovered shard reuse the node ID, so that alone does not identify them.
 */
export class BackupCatalog {
  /** Oldest first. */
  all: readonly OwnBackup[] = [];
  readonly #plan: BackupPlan;
  readonly #parts: BackupParts;
  readonly #destination: BackupDestination;
  /** The headers that are known, by file name; undefined for a damaged one. */
  readonly #metas = new Map<string, SnapshotMeta | undefined>();
  /** Why the last listing could not determine the owner of a backup, if that happened. */
  #ownerError: unknown;
  /** The time of the oldest backup that should exist. */
  #expectedFromMs = Number.POSITIVE_INFINITY;
  #changes = 0;

  constructor(plan: BackupPlan, parts: BackupParts, destination: BackupDestination) {
    this.#plan = plan;
    this.#parts = parts;
    this.#destination = destination;
  }

  /** Ignores backups dated far in the future, which were created while the clock was wrong. */
  get newest(): OwnBackup | undefined {
    return this.all.findLast(({ atMs }) => atMs - this.#parts.clock.wallMs() < this.#plan.everyMs);
  }

  /** The time back to which the backups always reach, once there are `keep` of them. */
  get windowStartMs(): number {
    return this.#parts.clock.wallMs() - (this.#plan.keep - 1) * this.#plan.everyMs;
  }

  /** Whether the backups do not reach back to `windowStartMs` because some were deleted early. */
  get isWindowShort(): boolean {
    return (
      (this.all[0]?.atMs ?? Number.POSITIVE_INFINITY) > Math.max(this.#expectedFromMs, this.windowStartMs)
    );
  }

  /** Whether a name identifies this member, its cluster and its Raft group. */
  isOwnName(name: string): boolean {
    const parsed = parseBackupName(name);
    return parsed !== undefined && name === backupName(this.#parts.nodeId, parsed.ms, this.#parts.history()!);
  }

  /** Updates `all` from the destination. */
  async refresh(): Promise<void> {
    const changes = this.#changes;
    const found: OwnBackup[] = [];
    let ownerError: unknown;
    for await (const name of namesIn(this.#destination, `${this.#parts.nodeId}-`)) {
      const parsed = parseBackupName(name);
      if (parsed?.nodeId !== this.#parts.nodeId) continue;
      try {
        const isOwn = parsed.owner === undefined ? await this.#hasOwnHeader(name) : this.isOwnName(name);
        if (isOwn) found.push({ name, atMs: parsed.ms });
      } catch (error) {
        if (error instanceof TransientError) throw error;
        // A file of another user, or one in cold storage, must not prevent new backups.
        ownerError = error;
      }
    }
    if (changes !== this.#changes) return this.refresh();
    this.#ownerError = ownerError;
    this.#update(found);
  }

  /** Records a backup that was just written. */
  add(backup: OwnBackup, meta: SnapshotMeta): void {
    this.#changes++;
    this.#metas.set(backup.name, meta);
    this.#update([...this.all.filter(({ name }) => name !== backup.name), backup]);
  }

  /** Deletes a backup. `isEarly` means that an unscheduled one has displaced it. */
  async remove({ name, atMs }: OwnBackup, isEarly: boolean): Promise<void> {
    await this.#destination.remove(name);
    this.#changes++;
    this.#metas.delete(name);
    if (!isEarly && atMs === this.#expectedFromMs) this.#expectedFromMs = Number.POSITIVE_INFINITY;
    this.#update(this.all.filter((other) => other.name !== name));
  }

  /** Resolves with the header of a backup, or with undefined if that is damaged. */
  async metaOf(name: string): Promise<SnapshotMeta | undefined> {
    if (this.#metas.has(name)) return this.#metas.get(name);
    const meta = await readSnapshotMeta(this.#destination, name).catch((error: unknown): undefined => {
      if (!(error instanceof KvorumError) || error.kind !== "damaged") throw error;
      this.#parts.logger.error(`${error.message}; delete it from ${this.#plan.directory}`);
    });
    this.#metas.set(name, meta);
    return meta;
  }

  /** Resolves with the usable backups in log order. Rejects if an unreadable file may be one of them. */
  async bases(): Promise<ArchiveBase[]> {
    if (this.#ownerError !== undefined) throw this.#ownerError;
    const bases: ArchiveBase[] = [];
    for (const { name, atMs } of this.all) {
      const meta = await this.metaOf(name);
      if (meta !== undefined) bases.push({ index: meta.index, atMs });
    }
    return bases.sort((a, b) => a.index - b.index);
  }

  /** Lists the other members that may archive the same log in this destination. */
  async otherWriters(): Promise<string[]> {
    const ids = new Set<string>();
    for await (const name of namesIn(this.#destination, "")) {
      const parsed = parseBackupName(name);
      if (parsed === undefined || parsed.nodeId === this.#parts.nodeId) continue;
      if (parsed.owner === undefined || name === backupName(parsed.nodeId, parsed.ms, this.#parts.history()!))
        ids.add(parsed.nodeId);
    }
    return [...ids];
  }

  #update(all: OwnBackup[]): void {
    this.all = all.sort((a, b) => a.atMs - b.atMs);
    this.#expectedFromMs = Math.min(this.#expectedFromMs, all[0]?.atMs ?? Number.POSITIVE_INFINITY);
  }

  /** Identifies a backup of an earlier release, whose name has no owner. */
  async #hasOwnHeader(name: string): Promise<boolean> {
    const { nodeId, replica, history } = this.#parts;
    const meta = await this.metaOf(name);
    const { clusterId, group } = history()!;
    if (meta?.clusterId !== clusterId) return false;
    if (group <= limits.splitsMax) return ownershipOf(meta).ticket === group;
    // The group that `kvorum recover` assigns is in no header, but all its members have new incarnations.
    const incarnationIn = (configuration: Configuration | undefined): string | undefined =>
      decodeMemberMetadata(configuration?.members.find(({ id }) => id === nodeId)?.about ?? "")?.incarnation;
    const incarnation = incarnationIn(meta.configuration);
    return incarnation !== undefined && incarnation === incarnationIn(replica.status?.configuration);
  }
}
