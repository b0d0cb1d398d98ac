import type { Disk, DiskFile } from "../../platform/disk/disk.ts";
import { syncFile, writeTo } from "../calls.ts";
import type { SnapshotFileWriter, SnapshotMeta } from "./snapshot-file.ts";
import { verifySnapshot } from "./verify-snapshot.ts";

/** What becomes of the file: the store makes it a snapshot of its directory, or removes it. */
export interface Ending {
  readonly keep: (meta: SnapshotMeta) => Promise<void>;
  readonly drop: () => Promise<void>;
}

/** A file that is to become a snapshot. */
class UnfinishedSnapshot {
  protected readonly file: DiskFile;
  protected readonly ending: Ending;
  #isOpen = true;

  constructor(file: DiskFile, ending: Ending) {
    this.file = file;
    this.ending = ending;
  }

  /** Removes the file. If that fails, the next start removes it. */
  async drop(): Promise<void> {
    await this.close().catch(() => {});
    await this.ending.drop().catch(() => {});
  }

  protected async close(): Promise<void> {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    await this.file.close();
  }
}

/** A snapshot of this member, which is being written. */
export class SnapshotWriter extends UnfinishedSnapshot {
  readonly #writer: SnapshotFileWriter;
  #meta: SnapshotMeta | undefined;

  constructor(file: DiskFile, ending: Ending, writer: SnapshotFileWriter) {
    super(file, ending);
    this.#writer = writer;
  }

  async begin(meta: SnapshotMeta): Promise<void> {
    this.#meta = meta;
    try {
      await this.#writer.begin(meta);
    } catch (error) {
      await this.drop();
      throw error;
    }
  }

  set hurries(hurries: boolean) {
    this.#writer.hurries = hurries;
  }

  write(chunk: readonly Buffer[]): Promise<void> {
    return this.#writer.write(chunk);
  }

  /** The snapshot exists when this resolves. */
  async finish(): Promise<void> {
    await this.#writer.end();
    await this.close();
    await this.ending.keep(this.#meta!);
  }
}

/** A snapshot that comes from another member, a piece at a time. */
export class ReceivedSnapshot extends UnfinishedSnapshot {
  /** Bytes that were written, from the beginning. */
  bytes = 0;
  readonly #disk: Disk;

  constructor(file: DiskFile, ending: Ending, disk: Disk) {
    super(file, ending);
    this.#disk = disk;
  }

  /** Appends bytes, which the caller may reuse when this resolves. */
  async write(...parts: readonly Buffer[]): Promise<void> {
    await writeTo(this.file, parts, this.bytes);
    for (const part of parts) this.bytes += part.length;
  }

  /** Checks the complete file. Resolves with its header; rejects with KvorumError if it is damaged. */
  async finish(): Promise<SnapshotMeta> {
    await syncFile(this.file);
    await this.close();
    return verifySnapshot(this.#disk, this.file.path);
  }

  /** Makes this the only snapshot of the directory; durable when this resolves. To be called after `finish`. */
  adopt(meta: SnapshotMeta): Promise<void> {
    return this.ending.keep(meta);
  }
}
