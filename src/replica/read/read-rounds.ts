import type { LogIndex, ReadToken } from "../../raft/types.ts";
import type { Batch } from "../write/batch.ts";

/**
 * Tracks batches of linearizable reads that wait for a read index from the leader. The request is repeated if
 * there is no leader, or if the leader has changed.
 */
export class ReadRounds {
  readonly #ask: (token: ReadToken, mayUseLease: boolean) => void;
  readonly #asked = new Map<ReadToken, Batch>();
  #failed: Batch[] = [];
  #lastToken = 0;

  constructor(ask: (token: ReadToken, mayUseLease: boolean) => void) {
    this.#ask = ask;
  }

  begin(batch: Batch): void {
    const token = ++this.#lastToken;
    this.#asked.set(token, batch);
    this.#ask(token, batch.readMode === "lease");
  }

  confirmed(token: ReadToken, index: LogIndex): void {
    const batch = this.#asked.get(token);
    this.#asked.delete(token);
    if (batch !== undefined) batch.readIndex = index;
  }

  failed(token: ReadToken): void {
    const batch = this.#asked.get(token);
    this.#asked.delete(token);
    if (batch !== undefined) this.#failed.push(batch);
  }

  /** Repeats the failed requests of batches whose callers are still waiting. */
  repeat(): void {
    const failed = this.#failed;
    this.#failed = [];
    for (const batch of failed) if (batch.error === undefined) this.begin(batch);
  }
}
