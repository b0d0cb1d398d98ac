import { basename } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import {
  type ArchiveFile,
  type ArchiveHeader,
  readArchive,
  readArchiveHeader,
} from "../../log/archive/archive-file.ts";
import { type ArchiveName, archiveName } from "../../log/archive/archive-name.ts";
import type { SkippedCommand } from "../../log/directory/skipped-commands.ts";
import { isCode } from "../../log/file-helpers.ts";
import type { FileSource } from "../../platform/disk/disk.ts";
import { isS3Code } from "../../platform/s3/errors.ts";
import type { Entry } from "../../raft/types.ts";
import type { Base, Extent } from "./history.ts";

/** What the files of one member have in common. */
interface Writer {
  readonly nodeId: string;
  /** The path or URL of their folder, ending with a separator. */
  readonly folder: string;
  readonly owner: ArchiveGroup;
}

/** An archived file. Three members write 1.5 million in a month, so it stores neither its name nor a closure. */
export class LogFile implements Extent {
  readonly writer: Writer;
  readonly previousIndex: number;
  readonly lastIndex: number;
  readonly coveredWallMs: number;

  constructor(writer: Writer, name: ArchiveName) {
    this.writer = writer;
    this.previousIndex = name.previousIndex;
    this.lastIndex = name.lastIndex;
    this.coveredWallMs = name.coveredWallMs;
  }

  get file(): string {
    const { nodeId, folder, owner } = this.writer;
    return `${folder}${archiveName({ ...this, nodeId, clusterId: owner.clusterId, group: owner.group })}`;
  }

  read(): Promise<readonly Entry[]> {
    return this.writer.owner.read(this);
  }
}

/** The backups and archived files of one Raft group. */
export class ArchiveGroup {
  readonly clusterId: string;
  readonly group: number;
  readonly logs: LogFile[] = [];
  readonly bases: Base[] = [];
  readonly skipped: SkippedCommand[] = [];
  readonly #source: FileSource;
  readonly #writers = new Map<string, Writer>();
  /** The files that `loadSkipped` has read, until their entries are needed. */
  readonly #loaded = new Map<LogFile, ArchiveFile>();

  constructor(source: FileSource, clusterId: string, group: number) {
    this.#source = source;
    this.clusterId = clusterId;
    this.group = group;
  }

  addLog(file: string, name: ArchiveName): void {
    const { nodeId } = name;
    if (!this.#writers.has(nodeId))
      this.#writers.set(nodeId, { nodeId, folder: file.slice(0, -basename(file).length), owner: this });
    this.logs.push(new LogFile(this.#writers.get(nodeId)!, name));
  }

  /**
   * Reads each member's newest readable header, because a command may have been skipped after its entry was
   * archived. `logs` must be sorted.
   */
  async loadSkipped(): Promise<void> {
    for (const writer of this.#writers.values()) {
      const newest = this.logs.filter((log) => log.writer === writer).slice(-limits.archiveRequestsMax);
      for (const log of newest.reverse()) {
        const header = await this.#load(log).catch(() => undefined);
        if (header === undefined) continue;
        this.#addSkipped(header);
        break;
      }
    }
  }

  async read(log: LogFile): Promise<readonly Entry[]> {
    const { file, previousIndex, lastIndex } = log;
    const archive =
      this.#loaded.get(log) ??
      (await readArchive(this.#source, file).catch((error: unknown) => {
        // A running member deletes a file without entries once the next file covers its time.
        const isGone = isCode(error, "ENOENT") || isS3Code(error, "NoSuchKey");
        if (!isGone || previousIndex < lastIndex) throw error;
      }));
    this.#loaded.delete(log);
    if (archive === undefined) return [];
    const { header, entries } = archive;
    for (const { meta, file: backup } of this.bases) {
      if (meta.index < previousIndex || meta.index > lastIndex) continue;
      if ((entries[meta.index - previousIndex - 1]?.term ?? header.previousTerm) !== meta.term)
        throw new KvorumError("ERR", `${backup} and ${file} disagree about entry ${meta.index}`);
    }
    this.#addSkipped(header);
    return entries;
  }

  async #load(log: LogFile): Promise<ArchiveHeader> {
    const archive = await readArchive(this.#source, log.file).catch(() => undefined);
    // The header has its own checksum, so it may be intact in a damaged file.
    if (archive === undefined) return readArchiveHeader(this.#source, log.file);
    this.#loaded.set(log, archive);
    return archive.header;
  }

  #addSkipped(header: ArchiveHeader): void {
    for (const { index, term, position } of header.skipped)
      if (!this.skipped.some((one) => one.index === index && one.term === term && one.position === position))
        this.skipped.push({ index, term, position });
  }
}
