import type { LogIndex, ReadToken } from "../../raft/types.ts";
import type { ReadGroup } from "./read-group.ts";

/**
 * Tracks groups of linearizable reads that wait for a read index from the leader. The request is repeated if
 * there is no leader, or if the leader has changed.
 */
export class ReadRounds {
  readonly #ask: (token: ReadToken, mayUseLease: boolean) => void;
  readonly #asked = new Map<ReadToken, ReadGroup>();
  #failed: ReadGroup[] = [];
  #lastToken = 0;

  constructor(ask: (token: ReadToken, mayUseLease: boolean) => void) {
    this.#ask = ask;
  }

  begin(group: ReadGroup): void {
    const token = ++this.#lastToken;
    this.#asked.set(token, group);
    this.#ask(token, group.mode === "lease");
  }

  confirmed(token: ReadToken, index: LogIndex): void {
    const group = this.#asked.get(token);
    this.#asked.delete(token);
    if (group !== undefined) group.readIndex = index;
  }

  failed(token: ReadToken): void {
    const group = this.#asked.get(token);
    this.#asked.delete(token);
    if (group !== undefined) this.#failed.push(group);
  }

  /** Repeats the failed requests of groups whose callers are still waiting. */
  repeat(): void {
    const failed = this.#failed;
    this.#failed = [];
    for (const group of failed) if (group.needsIndex) this.begin(group);
  }
}
