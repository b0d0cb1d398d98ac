import type { Action } from "../history/history.ts";
import type { Numbered, ReplyOutcome } from "../history/wire.ts";

/** A write that is retried until its outcome is known. */
export interface SessionWrite<Asked = Action> {
  readonly sequence: number;
  readonly action: Asked;
  /** Whether an attempt is in flight. */
  isUnderWay: boolean;
  tries: number;
}

const outstandingMax = 5;
/** After this many attempts, the client abandons the write. */
const triesMax = 30;

/** The client side of SESSION: assigns sequence numbers to writes and tracks which are outstanding. */
export class ClientSession<Asked = Action> {
  #id: string | undefined;
  #next = 1;
  #writes: SessionWrite<Asked>[] = [];

  get isOpen(): boolean {
    return this.#id !== undefined;
  }

  /** Whether no write is outstanding. */
  get isAtRest(): boolean {
    return this.#writes.length === 0;
  }

  opened(id: string): void {
    this.#id = id;
    this.#next = 1;
    this.#writes = [];
  }

  /** Adds a write. Returns undefined if too many are outstanding. */
  add(action: Asked): SessionWrite<Asked> | undefined {
    if (this.#writes.length >= outstandingMax) return undefined;
    const write = { sequence: this.#next++, action, isUnderWay: false, tries: 0 };
    this.#writes.push(write);
    return write;
  }

  /** Returns the writes that need to be sent or retried. */
  due(): SessionWrite<Asked>[] {
    return this.#writes.filter(({ isUnderWay }) => !isUnderWay);
  }

  numberOf(write: SessionWrite<Asked>): Numbered {
    const low = Math.min(...this.#writes.map(({ sequence }) => sequence));
    return { session: this.#id!, sequence: write.sequence, low };
  }

  answered(write: SessionWrite<Asked>, result: ReplyOutcome): void {
    write.isUnderWay = false;
    write.tries++;
    if (result.outcome !== "known" && result.error.startsWith("NOSESSION")) this.#forget();
    else if (result.outcome === "known" || result.error.startsWith("OUTDATED") || write.tries > triesMax)
      this.#writes = this.#writes.filter((one) => one !== write);
  }

  /**
   * Drops an expired session. Its outstanding writes stay unknown, since a retry in another session could
   * apply them twice.
   */
  #forget(): void {
    this.#id = undefined;
    this.#writes = [];
  }
}
