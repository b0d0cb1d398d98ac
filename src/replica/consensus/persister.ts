import { reached } from "../../base/reached.ts";
import type { Wal } from "../../log/wal/wal.ts";
import type { Write } from "../../raft/ready.ts";
import type { HardState, Snapshot } from "../../raft/types.ts";

export interface PersisterParts {
  readonly log: Wal;
  /** Resolves when term and vote are durable. */
  readonly saveHardState: (state: HardState) => Promise<void>;
  /**
   * Replaces the log and the engine's state with a received snapshot. Resolves when it is durable and loaded.
   */
  readonly install: (snapshot: Snapshot) => Promise<void>;
  /** Called when this write and all before it are durable. */
  readonly onPersisted: (write: Write) => void;
  readonly onFailed: (error: unknown) => void;
}

interface Pending {
  readonly write: Write;
  /** Log sequence number of the write's last record; Infinity until its entries are appended. */
  sequence: number;
}

/**
 * Persists the writes of the Raft core and reports their completion in order (raft/README.md, duties 1 and
 * 2). Each write goes through these steps:
 *
 *     begin ──► hard state ──► snapshot ──► entries ──► persisted
 *
 * Entries are appended without waiting for earlier entries. But while a hard state or a snapshot is being
 * saved, which is rare, later writes wait. So the log never has a higher term than the hard state, and a node
 * that finds one at startup knows that it has lost its vote (log/README.md). Nothing is reported after a
 * failure.
 */
export class Persister {
  /** Resolves when the hard state or snapshot that is being saved, if any, is no longer in progress. */
  prepared: Promise<void> = Promise.resolve();
  readonly #parts: PersisterParts;
  readonly #pending: Pending[] = [];
  /** Number of writes in `#pending` that have been started. */
  #begun = 0;
  #isPreparing = false;
  #hasFailed = false;

  constructor(parts: PersisterParts) {
    this.#parts = parts;
  }

  get isIdle(): boolean {
    return this.#pending.length === 0;
  }

  begin(write: Write): void {
    this.#pending.push({ write, sequence: Number.POSITIVE_INFINITY });
    this.#advance();
  }

  /** Reports the writes that are now durable. Must be called after the log has written records. */
  written(): void {
    this.#report();
  }

  fail(): void {
    this.#hasFailed = true;
  }

  #advance(): void {
    while (!this.#isPreparing && !this.#hasFailed && this.#begun < this.#pending.length) {
      const pending = this.#pending[this.#begun++]!;
      const { hardState, snapshot } = pending.write;
      if (hardState === undefined && snapshot === undefined) this.#append(pending);
      else this.prepared = this.#prepare(pending);
    }
  }

  async #prepare(pending: Pending): Promise<void> {
    const { hardState, snapshot } = pending.write;
    this.#isPreparing = true;
    try {
      if (hardState !== undefined) await this.#parts.saveHardState(hardState);
      if (snapshot !== undefined && !this.#hasFailed) await this.#parts.install(snapshot);
    } catch (error) {
      this.#failed(error);
    }
    if (this.#hasFailed) return;
    this.#isPreparing = false;
    this.#append(pending);
    this.#advance();
  }

  #append(pending: Pending): void {
    const { log } = this.#parts;
    const { entries } = pending.write;
    const before = log.appendedSequence;
    log.appendAll(entries);
    pending.sequence = log.appendedSequence;
    // A failed log accepts no records and has already reported the failure. This write never becomes durable.
    if (pending.sequence < before + entries.length) this.#hasFailed = true;
    if (entries.length === 0) this.#report();
  }

  #failed(error: unknown): void {
    if (this.#hasFailed) return;
    reached("hard-state-failed");
    this.#hasFailed = true;
    this.#parts.onFailed(error);
  }

  #report(): void {
    const { log, onPersisted } = this.#parts;
    while (this.#pending.length > 0 && !this.#hasFailed) {
      const { write, sequence } = this.#pending[0]!;
      if (sequence > log.writtenSequence) return;
      this.#pending.shift();
      this.#begun--;
      onPersisted(write);
    }
  }
}
