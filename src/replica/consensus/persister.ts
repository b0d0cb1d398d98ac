import { reached } from "../../base/reached.ts";
import type { Wal } from "../../log/wal/wal.ts";
import type { Write } from "../../raft/ready.ts";
import type { HardState, Snapshot } from "../../raft/types.ts";

export interface PersisterParts {
  readonly log: Wal;
  /** Resolves when term and vote are durable. */
  readonly saveHardState: (state: HardState) => Promise<void>;
  /** Replaces log and engine by a received snapshot. Resolves when that is durable and loaded. */
  readonly install: (snapshot: Snapshot) => Promise<void>;
  /** Called when this write and all before it are durable. */
  readonly onPersisted: (write: Write) => void;
  readonly onFailed: (error: unknown) => void;
}

interface Pending {
  readonly write: Write;
  /** Sequence of the last record of its entries; Infinity until they are appended. */
  sequence: number;
}

/**
 * Makes the writes of the Raft core durable, and reports them in their order (raft/README.md, duties 1 and 2).
 *
 *     begin ──► hard state ──► snapshot ──► entries ──► persisted
 *
 * While a hard state or a snapshot is being saved, which is rare, later writes wait. Entries go to the log without waiting for
 * those before them. So the log never has an entry of a higher term than the hard state; a node that finds one at its start
 * knows that it has lost its vote (log/README.md). After a failure nothing is reported any more.
 */
export class Persister {
  readonly #parts: PersisterParts;
  readonly #pending: Pending[] = [];
  /** Number of writes in `#pending` that were begun. */
  #begun = 0;
  #isPreparing = false;
  #hasFailed = false;

  constructor(parts: PersisterParts) {
    this.#parts = parts;
  }

  begin(write: Write): void {
    this.#pending.push({ write, sequence: Number.POSITIVE_INFINITY });
    this.#advance();
  }

  /** Must be called when the log has written records. */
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
      else void this.#prepare(pending);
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
    for (const entry of entries) log.append(entry);
    pending.sequence = log.appendedSequence;
    // A log that has failed takes no records and has reported that itself. The write never becomes durable.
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
