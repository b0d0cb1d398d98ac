import {
  ArchiveDamage,
  type ArchiveFile,
  type ArchiveHeader,
  encodeArchive,
  readArchiveHeader,
} from "../log/archive/archive-file.ts";
import {
  type ArchiveName,
  archiveFolder,
  archiveName,
  parseArchiveName,
} from "../log/archive/archive-name.ts";
import { readSnapshotMeta, type SnapshotMeta } from "../log/snapshots/snapshot-file.ts";
import type { Logger } from "../platform/logger.ts";
import { type BackupDestination, backupDestinationOf } from "./backup-destination.ts";
import type { BackupParts, BackupPlan } from "./scheduled-backups.ts";

/** One member's files in the log archive, and the headers of its backups. Files of other members are left alone. */
export class ArchiveStore {
  readonly #nodeId: string;
  readonly #logger: Logger;
  readonly #backups: BackupDestination;
  readonly #log: BackupDestination;
  readonly #metas = new Map<string, SnapshotMeta>();
  /** The newest file, if it has no entries. The next file makes it redundant. */
  #idle: ArchiveName | undefined;
  #isClosed = false;

  constructor({ directory, access }: BackupPlan, parts: BackupParts) {
    this.#logger = parts.logger;
    this.#nodeId = parts.nodeId;
    this.#backups = backupDestinationOf(directory, access, parts);
    this.#log = backupDestinationOf(`${directory.replace(/\/$/, "")}/${archiveFolder}`, access, parts);
  }

  /** Removes unfinished files, and resolves with the header of the newest file of a Raft group. */
  async resume(clusterId: string, group: number): Promise<ArchiveHeader | undefined> {
    const names = await this.#log.names();
    for (const name of names)
      if (name.endsWith(".partial") && this.#parse(name.slice(0, -".partial".length)))
        await this.#log.remove(name);
    const newest = names
      .flatMap((name) => this.#parse(name) ?? [])
      .filter((file) => file.clusterId === clusterId && file.group === group)
      .sort((a, b) => a.coveredWallMs - b.coveredWallMs || a.lastIndex - b.lastIndex)
      .at(-1);
    if (newest === undefined) return undefined;
    if (newest.lastIndex === newest.previousIndex) this.#idle = newest;
    return readArchiveHeader(this.#log, archiveName(newest)).catch((error: unknown) => {
      if (!(error instanceof ArchiveDamage)) throw error;
      this.#logger.error(`${error.message}; the log archive continues from a backup`);
      return undefined;
    });
  }

  async append(file: ArchiveFile): Promise<void> {
    const { header, entries } = file;
    const name = archiveName(header);
    await this.#log.put(name, encodeArchive(file));
    const idle = this.#idle;
    this.#idle = entries.length === 0 ? header : undefined;
    // If the deletion fails, `prune` repeats it later and reports the error.
    if (idle?.lastIndex === header.previousIndex && archiveName(idle) !== name)
      await this.#log.remove(archiveName(idle)).catch(() => {});
  }

  async metaOf(backup: string): Promise<SnapshotMeta> {
    const meta = this.#metas.get(backup) ?? (await readSnapshotMeta(this.#backups, backup));
    this.#metas.set(backup, meta);
    return meta;
  }

  /** Deletes the files that end before all of this member's backups of their cluster. */
  async prune(backupNames: () => readonly string[]): Promise<void> {
    // The files are listed first, so that the backup from which any of them starts is known.
    const names = await this.#log.names();
    const backups = new Set(backupNames());
    if (backups.size === 0) return;
    for (const known of this.#metas.keys()) if (!backups.has(known)) this.#metas.delete(known);
    const oldest = new Map<string, number>();
    for (const backup of backups) {
      const { clusterId, index } = await this.metaOf(backup);
      oldest.set(clusterId, Math.min(index, oldest.get(clusterId) ?? index));
    }
    for (const name of names) {
      if (this.#isClosed) return;
      const file = this.#parse(name);
      if (file !== undefined && file.lastIndex < (oldest.get(file.clusterId) ?? Number.POSITIVE_INFINITY))
        await this.#log.remove(name);
    }
  }

  /** Aborts the requests in flight. */
  close(): void {
    this.#isClosed = true;
    this.#backups.close();
    this.#log.close();
  }

  #parse(name: string): ArchiveName | undefined {
    const file = parseArchiveName(name);
    return file?.nodeId === this.#nodeId ? file : undefined;
  }
}
