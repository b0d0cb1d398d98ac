import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { RdbExport } from "../../engine/snapshot/rdb/export.ts";
import type { RdbExtent } from "../../peers/actions/members.ts";
import { type Clock, type Timer, yieldToEventLoop } from "../../platform/clock.ts";
import type { Replica } from "../../replica/contract.ts";
import { confirmCurrent, refuseUnavailable } from "../take-backup.ts";

/** Reads the keys of one shard at a point in time, as the body of an RDB file. */
export interface RdbReader {
  readonly extent: RdbExtent;
  /** Resolves with up to 2 × `limits.rdbChunkBytes`, possibly none, or with undefined at the end. */
  read(): Promise<Buffer | undefined>;
  close(): void;
}

/** A shard that is ready to be exported. Its extent may differ by the time it is opened. */
export interface RdbSource {
  readonly extent: RdbExtent;
  open(): Promise<RdbReader>;
}

/** How often an export that is not being read is checked for its memory and idle time. */
const checkMs = 100;
/** With a larger backlog, an export takes longer time slices, so that it keeps up with the writes. */
const backlogBytesMax = 1_048_576; // 1 MiB

/** The running RDB exports of this member. They share one memory limit. */
export class RdbExports {
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #bytesMax: number;
  readonly #readers = new Set<RdbReader>();

  constructor(replica: Replica, clock: Clock, bytesMax: number) {
    this.#replica = replica;
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  /** Starts an export that contains every write acknowledged before this call. Rejects with KvorumError. */
  async open(): Promise<RdbReader> {
    await confirmCurrent(this.#replica);
    while (this.#replica.store.isWriting) await yieldToEventLoop(this.#clock);
    refuseUnavailable(this.#replica);
    const { store } = this.#replica;
    if (this.#readers.size >= limits.rdbExportsMax)
      throw new KvorumError(
        "BUSY",
        `${limits.rdbExportsMax} RDB transfers are in progress: try again when one has ended`,
      );
    if (store.shard.phase === "merged" || store.shard.phase === "awaitingRelease")
      throw new KvorumError("TRYAGAIN", "slots are moving to another shard: try again");
    const source = store.exportRdb(() => this.#bytesMax / this.#readers.size);
    const reader: RdbReader = new LocalReader(source, store, this.#clock, () => this.#readers.delete(reader));
    this.#readers.add(reader);
    return reader;
  }

  /** Checks that an export can start, without retaining any data. */
  async probe(): Promise<RdbSource> {
    const reader = await this.open();
    reader.close();
    return { extent: reader.extent, open: () => this.open() };
  }

  close(): void {
    for (const reader of this.#readers) reader.close();
  }
}

/** Reads an export in time slices, and releases it as soon as it fails or is abandoned. */
class LocalReader implements RdbReader {
  readonly extent: RdbExtent;
  /** The export, or the reason why it has ended. */
  #source: RdbExport | string;
  readonly #store: Replica["store"];
  readonly #clock: Clock;
  readonly #timer: Timer;
  readonly #onClosed: () => void;
  #sliceStartMs: number;

  constructor(source: RdbExport, store: Replica["store"], clock: Clock, onClosed: () => void) {
    this.extent = { first: source.ownership.first, last: source.ownership.last, version: source.version };
    this.#source = source;
    this.#store = store;
    this.#clock = clock;
    this.#onClosed = onClosed;
    this.#sliceStartMs = clock.monotonicMs();
    this.#timer = clock.every(checkMs, () => this.#check());
  }

  async read(): Promise<Buffer | undefined> {
    while (this.#isSliceOver(this.#validSource()) || this.#store.isWriting) {
      await yieldToEventLoop(this.#clock);
      this.#sliceStartMs = this.#clock.monotonicMs();
    }
    const source = this.#validSource();
    const chunks: Buffer[] = [];
    let bytes = 0;
    do {
      const chunk = source.next();
      if (chunk === undefined) break;
      chunks.push(chunk);
      bytes += chunk.length;
    } while (bytes < limits.rdbChunkBytes && !this.#isSliceOver(source));
    return chunks.length > 1 ? Buffer.concat(chunks) : chunks[0];
  }

  close(reason: string = "the RDB transfer was canceled"): void {
    if (typeof this.#source === "string") return;
    this.#source.close();
    this.#source = reason;
    this.#timer.cancel();
    this.#onClosed();
  }

  #isSliceOver({ backlogBytes }: RdbExport): boolean {
    const sliceMs = backlogBytes > backlogBytesMax ? 2 * limits.turnMsMax : limits.imageMsPerTurn;
    return this.#clock.monotonicMs() - this.#sliceStartMs >= sliceMs;
  }

  #validSource(): RdbExport {
    this.#check();
    if (typeof this.#source === "string") throw new KvorumError("ERR", this.#source);
    return this.#source;
  }

  #check(): void {
    if (typeof this.#source === "string") return;
    const isIdle = this.#clock.monotonicMs() - this.#sliceStartMs > limits.backupIdleMsMax;
    const reason = isIdle ? "the client has stopped reading the RDB file" : this.#source.failure;
    if (reason !== "") this.close(reason);
  }
}
