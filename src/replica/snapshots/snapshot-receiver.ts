import { assert } from "../../base/assert.ts";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { DataDirectory } from "../../log/directory/data-directory.ts";
import type { SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import type { ReceivedSnapshot } from "../../log/snapshots/unfinished-snapshot.ts";
import type { Peers } from "../../peers/contract.ts";
import type { SnapshotPiece } from "../../peers/message.ts";
import type { Logger } from "../../platform/logger.ts";
import type { InstallSnapshot } from "../../raft/message.ts";
import type { Snapshot } from "../../raft/types.ts";

export interface SnapshotReceiverParts {
  readonly directory: DataDirectory;
  readonly peers: Peers;
  readonly logger: Logger;
}

/** A snapshot that is being received. */
interface IncomingTransfer {
  /** The header of the first chunk that arrived, which identifies the transfer. */
  readonly first: Pick<SnapshotPiece, "from" | "to" | "transfer" | "install" | "totalBytes">;
  /** Number of bytes written or queued, from the start of the file. */
  accepted: number;
  /**
   * Number of bytes acknowledged to the sender. The last ones are acknowledged only after the file is
   * verified.
   */
  confirmed: number;
  /** Accepted chunks that are waiting to be written to disk. */
  queue: Buffer[];
  file: ReceivedSnapshot | undefined;
  meta: SnapshotMeta | undefined;
  /** Whether the transfer failed and its file was deleted. Chunks still in flight get a failure reply. */
  hasFailed: boolean;
}

/**
 * Receives snapshots from a leader, one at a time, and verifies them. The Raft core is notified of a complete
 * one and may decide to install it. `adopt` then makes it the newest snapshot of this node.
 *
 *     chunks ──► queue ──► received.partial ──verify──► onComplete ──► adopt
 */
export class SnapshotReceiver {
  readonly #parts: SnapshotReceiverParts;
  readonly #onComplete: (install: InstallSnapshot) => void;
  #arrival: IncomingTransfer | undefined;
  /**
   * Whether a disk operation is running for the current transfer. Chunks of other transfers are dropped
   * meanwhile, and their sender retransmits them.
   */
  #isBusy = false;
  #isHeld = false;
  #isClosed = false;

  constructor(parts: SnapshotReceiverParts, onComplete: (install: InstallSnapshot) => void) {
    this.#parts = parts;
    this.#onComplete = onComplete;
  }

  /**
   * Handles a snapshot chunk. It is dropped if its term is lower than this node's `term`, because its sender
   * is no longer the leader.
   */
  received(chunk: SnapshotPiece, term: number): void {
    const isCurrent = this.#arrival !== undefined && isSameTransfer(this.#arrival.first, chunk);
    const mayBegin = !this.#isBusy && !(this.#arrival !== undefined && isEarlier(chunk, this.#arrival.first));
    if (this.#isHeld || this.#isClosed || chunk.install.term < term || !(isCurrent || mayBegin)) {
      reached("snapshot-piece-skipped");
      return;
    }
    const previous = isCurrent ? undefined : this.#arrival;
    if (!isCurrent) this.#arrival = newIncomingTransfer(chunk);
    const arrival = this.#arrival!;
    if (arrival.hasFailed) {
      this.#reply(arrival);
      return;
    }
    const isFull = arrival.accepted - arrival.confirmed > limits.snapshotWindowBytes;
    if (chunk.offset === arrival.accepted && arrival.meta === undefined && !isFull) {
      arrival.queue.push(chunk.bytes);
      arrival.accepted += chunk.bytes.length;
    } else {
      reached("snapshot-piece-out-of-order");
      // The chunk is not accepted, so report the current offset. This also keeps the sender from timing out
      // while a large file is verified.
      this.#reply(arrival);
    }
    if (!this.#isBusy) void this.#store(arrival, previous);
  }

  /** Whether a transfer has begun, and has neither completed nor failed. */
  get isReceiving(): boolean {
    return this.#arrival?.hasFailed === false && this.#arrival.meta === undefined;
  }

  /** The size of the current transfer, and the part that has arrived. */
  get progress(): { readonly totalBytes: number; readonly receivedBytes: number } {
    return { totalBytes: this.#arrival?.first.totalBytes ?? 0, receivedBytes: this.#arrival?.accepted ?? 0 };
  }

  /** Drops all further chunks until the complete snapshot has been adopted. */
  hold(): void {
    this.#isHeld = true;
  }

  /** Makes the fully received snapshot the newest one in the data directory. */
  async adopt({ index, term }: Snapshot): Promise<void> {
    const { meta, file } = this.#arrival!;
    assert(meta?.index === index && meta.term === term, "the snapshot to be installed has arrived");
    this.#arrival = undefined;
    await file!.adopt(meta);
    this.#isHeld = false;
  }

  /** Deletes the file of a transfer that is incomplete or was not needed. Does nothing while the file is in use. */
  discard(): void {
    const arrival = this.#arrival;
    if (arrival === undefined || this.#isBusy || this.#isHeld || this.#isClosed) return;
    this.#arrival = undefined;
    if (arrival.file === undefined) return;
    // The next transfer uses the same file name.
    this.#isBusy = true;
    void arrival.file.drop().then(() => {
      this.#isBusy = false;
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Writes the queued chunks to disk. `previous` is an unfinished transfer that this one replaces. */
  async #store(arrival: IncomingTransfer, previous: IncomingTransfer | undefined): Promise<void> {
    this.#isBusy = true;
    try {
      if (previous !== undefined) reached("snapshot-of-another-transfer");
      await previous?.file?.drop();
      arrival.file ??= await this.#parts.directory.snapshots.receive();
      while (arrival.queue.length > 0 && !this.#isClosed) await this.#writeQueue(arrival, arrival.file);
    } catch (error) {
      await this.#failed(arrival, error);
    }
    this.#isBusy = false;
  }

  async #writeQueue(arrival: IncomingTransfer, file: ReceivedSnapshot): Promise<void> {
    const { install, totalBytes } = arrival.first;
    await file.write(...arrival.queue.splice(0, limits.logGroupPartsMax));
    if (file.bytes >= totalBytes) {
      const meta = await file.finish();
      this.#check(meta, install);
      arrival.meta = meta;
    }
    arrival.confirmed = file.bytes;
    this.#reply(arrival);
    if (arrival.meta !== undefined && !this.#isClosed) this.#onComplete(install);
  }

  /** Throws if the file is not the snapshot that the leader announced. */
  #check(meta: SnapshotMeta, { snapshot }: InstallSnapshot): void {
    const { clusterId } = this.#parts.directory.identity;
    if (meta.clusterId !== clusterId) throw new KvorumError("ERR", `it belongs to cluster ${meta.clusterId}`);
    if (meta.index !== snapshot.index || meta.term !== snapshot.term)
      throw new KvorumError("ERR", `it ends at entry ${meta.index} instead of ${snapshot.index}`);
  }

  #reply({ first: { from, to, transfer }, confirmed: received, hasFailed }: IncomingTransfer): void {
    if (this.#isClosed) return;
    this.#parts.peers.send({ type: "snapshotProgress", from: to, to: from, transfer, received, hasFailed });
  }

  async #failed(arrival: IncomingTransfer, error: unknown): Promise<void> {
    reached("snapshot-not-taken");
    const reason = error instanceof Error ? error.message : String(error);
    this.#parts.logger.error(`receiving a snapshot from ${arrival.first.from} failed: ${reason}`);
    await arrival.file?.drop();
    arrival.file = undefined;
    arrival.queue = [];
    arrival.hasFailed = true;
    this.#reply(arrival);
  }
}

function newIncomingTransfer({ bytes: _, ...first }: SnapshotPiece): IncomingTransfer {
  return { first, accepted: 0, confirmed: 0, queue: [], file: undefined, meta: undefined, hasFailed: false };
}

/** Whether two chunks belong to the same transfer. Transfer IDs are unique within a leader's term. */
function isSameTransfer(a: IncomingTransfer["first"], b: IncomingTransfer["first"]): boolean {
  return a.install.term === b.install.term && a.transfer === b.transfer;
}

function isEarlier(a: IncomingTransfer["first"], b: IncomingTransfer["first"]): boolean {
  return a.install.term === b.install.term ? a.transfer < b.transfer : a.install.term < b.install.term;
}
