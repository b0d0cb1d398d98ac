import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import {
  type ArchiveFile,
  type ArchiveHeader,
  encodeArchive,
  readArchiveHeader,
} from "../../log/archive/archive-file.ts";
import {
  type ArchiveName,
  type ArchiveWriter,
  archiveFolder,
  archiveName,
  archivePrefix,
  parseArchiveName,
} from "../../log/archive/archive-name.ts";
import { withFile } from "../../log/file-helpers.ts";
import type { Logger } from "../../platform/logger.ts";
import { type BackupDestination, backupDestinationOf, namesIn } from "./backup-destination.ts";
import type { BackupParts, BackupPlan } from "./scheduled-backups.ts";

/** The first files of a listing, ordered by their first entry. */
interface FilePage {
  readonly files: readonly ArchiveName[];
  /** The name after which the listing continues; undefined at its end. */
  readonly next: string | undefined;
}

/** How many entries a search first looks back. Their files fit into one page of an S3 listing. */
const searchEntries = 500;
/** The factor by which that distance grows after each miss. */
const searchGrowth = 16;

/** The files of the log archive. Each operation concerns one writer, and holds one page of names in memory. */
export class ArchiveStore {
  readonly #logger: Logger;
  readonly #log: BackupDestination;
  /** The newest file. If it has no entries, the next file makes it redundant. */
  #previous: ArchiveName | undefined;
  #isClosed = false;

  constructor({ directory, access }: BackupPlan, parts: BackupParts) {
    this.#logger = parts.logger;
    this.#log = backupDestinationOf(`${directory.replace(/\/$/, "")}/${archiveFolder}`, access, parts);
  }

  /** How long an idle member pauses between its accesses. */
  get idlePauseMs(): number {
    return this.#log.isBucket ? limits.archiveIdlePauseMs : 0;
  }

  /** Resolves with the header of the last file, which is expected shortly before `appliedIndex`. */
  async resume(writer: ArchiveWriter, appliedIndex: number): Promise<ArchiveHeader | undefined> {
    const last = await this.#findLast(writer, appliedIndex);
    this.#previous = last;
    if (last === undefined) return undefined;
    return readArchiveHeader(this.#log, archiveName(last)).catch((error: unknown) => {
      if (!(error instanceof KvorumError) || error.kind !== "damaged") throw error;
      this.#logger.error(`${error.message}; the log archive continues from a backup`);
      return undefined;
    });
  }

  async list(writer: ArchiveWriter, after: string): Promise<FilePage> {
    const { names, hasMore } = await this.#log.list(archivePrefix(writer), after);
    return {
      files: names.flatMap((name) => parseArchiveName(name) ?? []),
      next: hasMore ? names.at(-1) : undefined,
    };
  }

  /** Resolves with the index up to which a writer's files have all entries after `from`. Stops looking at `to`. */
  async coveredIndex(writer: ArchiveWriter, from: number, to: number): Promise<number> {
    let index = from;
    for (const lookBack of [searchEntries, limits.archiveFileEntriesMax]) {
      if (index > from || index >= to) break;
      const after = archivePrefix(writer, Math.max(0, from - lookBack));
      for await (const name of namesIn(this.#log, archivePrefix(writer), after)) {
        const file = parseArchiveName(name);
        if (file === undefined) continue;
        if (file.previousIndex > index || index >= to) break;
        index = Math.max(index, file.lastIndex);
      }
    }
    return index;
  }

  /** Writes a file. With `checksPrevious`, resolves with false unless the previous file still exists. */
  async append(file: ArchiveFile, checksPrevious: boolean): Promise<boolean> {
    const { header } = file;
    await this.#log.put(archiveName(header), encodeArchive(file));
    const previous = this.#previous;
    this.#previous = header;
    if (previous === undefined || archiveName(previous) === archiveName(header)) return false;
    // Checking after the write also detects a destination that was replaced just before it.
    const isIntact = !checksPrevious || (await this.#canOpen(archiveName(previous)));
    // If the deletion fails, `prune` repeats it later and reports the error.
    if (previous.previousIndex === previous.lastIndex && previous.lastIndex === header.previousIndex)
      await this.#log.remove(archiveName(previous)).catch(() => {});
    return isIntact;
  }

  /** Deletes the files, including partial ones, that end before the index of the oldest backup. */
  async prune(writer: ArchiveWriter, oldestIndex: () => Promise<number>): Promise<void> {
    let index: number | undefined;
    for await (const name of namesIn(this.#log, archivePrefix(writer))) {
      const file = parseArchiveName(name.replace(/\.partial$/, ""));
      if (file?.nodeId !== writer.nodeId) continue;
      // The files are listed first, so that the backups of a volume that was just mounted are known.
      index ??= await oldestIndex();
      if (this.#isClosed || file.previousIndex >= index) return;
      if (file.lastIndex < index) await this.#log.remove(name);
    }
  }

  /** Aborts the requests in flight. */
  close(): void {
    this.#isClosed = true;
    this.#log.close();
  }

  /** S3 lists only in ascending order, so this searches backward in growing steps, and then bisects. */
  async #findLast(writer: ArchiveWriter, appliedIndex: number): Promise<ArchiveName | undefined> {
    let found: ArchiveName | undefined;
    let seen = "";
    // No file begins at or after `high`, unless the data directory is older than the archive.
    let high = appliedIndex;
    for (let step = searchEntries; ; step *= searchGrowth) {
      const low = found?.previousIndex ?? 0;
      const isNear = high - low <= searchEntries || !this.#log.isBucket;
      const probe = Math.max(high - step, Math.floor((low + high) / 2));
      const page = await this.#log.list(archivePrefix(writer), isNear ? seen : archivePrefix(writer, probe));
      const last = parseArchiveName(page.last ?? "");
      if (last !== undefined) return last;
      const file = page.names.map(parseArchiveName).findLast((one) => one !== undefined);
      if (file === undefined && !isNear) high = probe;
      else {
        found = file ?? found;
        if (!page.hasMore) return found;
        seen = page.names.at(-1)!;
      }
    }
  }

  #canOpen(name: string): Promise<boolean> {
    return withFile(this.#log, name, undefined, async () => true).catch(() => false);
  }
}
