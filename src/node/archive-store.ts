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
import { withFile } from "../log/file-helpers.ts";
import { readSnapshotMeta, type SnapshotMeta } from "../log/snapshots/snapshot-file.ts";
import type { Logger } from "../platform/logger.ts";
import { type BackupDestination, backupDestinationOf } from "./backup-destination.ts";
import type { BackupParts, BackupPlan } from "./scheduled-backups.ts";

/** One member's files in the log archive, and the headers of its backups. Files of other members are left alone. */
export class ArchiveStore {
  /** The number of files of all members at the last call of `list`. */
  listedFiles = 0;
  readonly #nodeId: string;
  readonly #logger: Logger;
  readonly #backups: BackupDestination;
  readonly #log: BackupDestination;
  readonly #metas = new Map<string, SnapshotMeta>();
  /** The newest file, if it has no entries. The next file makes it redundant. */
  #idle: ArchiveName | undefined;
  /** The name of the file that was written last. */
  #previous: string | undefined;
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
    const newest = this.#filesOf(names, clusterId, group)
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

  /** Lists the files of a Raft group, ordered by their first entry. */
  async list(clusterId: string, group: number): Promise<ArchiveName[]> {
    const names = await this.#log.names();
    this.listedFiles = names.length;
    return this.#filesOf(names, clusterId, group).sort((a, b) => a.previousIndex - b.previousIndex);
  }

  /** Writes a file, and resolves with whether the previously written one is known to still exist. */
  async append(file: ArchiveFile): Promise<boolean> {
    const { header, entries } = file;
    const name = archiveName(header);
    await this.#log.put(name, encodeArchive(file));
    // Checking after the write also detects a destination that was replaced just before it.
    const previous = this.#previous;
    const hasPrevious = previous !== undefined && previous !== name && (await this.#canOpen(previous));
    this.#previous = name;
    const idle = this.#idle;
    this.#idle = entries.length === 0 ? header : undefined;
    // If the deletion fails, `prune` repeats it later and reports the error.
    if (idle?.lastIndex === header.previousIndex && archiveName(idle) !== name)
      await this.#log.remove(archiveName(idle)).catch(() => {});
    return hasPrevious;
  }

  async metaOf(backup: string): Promise<SnapshotMeta> {
    const meta = this.#metas.get(backup) ?? (await readSnapshotMeta(this.#backups, backup));
    this.#metas.set(backup, meta);
    return meta;
  }

  /** Deletes the files that end before all of this member's backups of their cluster. */
  async prune(backupNames: () => Promise<readonly string[]>): Promise<void> {
    // The files are listed first, so that the backup from which any of them starts is known.
    const names = await this.#log.names();
    const backups = new Set(await backupNames());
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

  #canOpen(name: string): Promise<boolean> {
    return withFile(this.#log, name, undefined, async () => true).catch(() => false);
  }

  #filesOf(names: readonly string[], clusterId: string, group: number): ArchiveName[] {
    return names
      .flatMap((name) => this.#parse(name) ?? [])
      .filter((file) => file.clusterId === clusterId && file.group === group);
  }

  #parse(name: string): ArchiveName | undefined {
    const file = parseArchiveName(name);
    return file?.nodeId === this.#nodeId ? file : undefined;
  }
}
