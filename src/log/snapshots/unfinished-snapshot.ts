import type { Disk, DiskFile } from "../../platform/disk/disk.ts";
import { syncFile, writeTo } from "../file-helpers.ts";
import type { SnapshotFileWriter, SnapshotMeta } from "./snapshot-file.ts";
import { verifySnapshot } from "./verify-snapshot.ts";

/**
 * Callbacks that finalize a temporary snapshot file: `keep` commits it to the snapshot store, and `drop`
 * removes it.
 */
export interface SnapshotFinalizer {
  readonly keep: (meta: SnapshotMeta) => Promise<void>;
  readonly drop: () => Promise<void>;
}

/** A temporary file that becomes a snapshot once it is complete. */
class UnfinishedSnapshot {
  protected readonly file: DiskFile;
  protected readonly ending: SnapshotFinalizer;
  #isOpen = true;

  constructor(file: DiskFile, ending: SnapshotFinalizer) {
    this.file = file;
    this.ending = ending;
  }

  /** Discards the temporary file. If removal fails, the next startup removes it. */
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

/** Writes a snapshot of this member's own state. */
export class SnapshotWriter extends UnfinishedSnapshot {
  readonly #writer: SnapshotFileWriter;
  #meta: SnapshotMeta | undefined;

  constructor(file: DiskFile, ending: SnapshotFinalizer, writer: SnapshotFileWriter) {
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

  set isUnthrottled(value: boolean) {
    this.#writer.isUnthrottled = value;
  }

  write(chunk: readonly Buffer[]): Promise<void> {
    return this.#writer.write(chunk);
  }

  /** Completes and commits the snapshot; durable when this resolves. */
  async finish(): Promise<void> {
    await this.#writer.end();
    await this.close();
    await this.ending.keep(this.#meta!);
  }
}

/** A snapshot being received from another member in chunks. */
export class ReceivedSnapshot extends UnfinishedSnapshot {
  /** Number of bytes written so far. */
  bytes = 0;
  readonly #disk: Disk;

  constructor(file: DiskFile, ending: SnapshotFinalizer, disk: Disk) {
    super(file, ending);
    this.#disk = disk;
  }

  /** Appends bytes, which the caller may reuse when this resolves. */
  async write(...parts: readonly Buffer[]): Promise<void> {
    await writeTo(this.file, parts, this.bytes);
    for (const part of parts) this.bytes += part.length;
  }

  /**
   * Syncs and verifies the received file. Resolves with its header; rejects with KvorumError if it is
   * corrupt.
   */
  async finish(): Promise<SnapshotMeta> {
    await syncFile(this.file);
    await this.close();
    return verifySnapshot(this.#disk, this.file.path);
  }

  /** Commits this snapshot and removes all others; durable when this resolves. Call `finish` first. */
  adopt(meta: SnapshotMeta): Promise<void> {
    return this.ending.keep(meta);
  }
}
