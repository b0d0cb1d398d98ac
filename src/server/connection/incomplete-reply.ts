import type { ReplyWriter } from "../../protocol/reply-writer.ts";

/** Writes the reply of a command whose asynchronous work has succeeded or failed. */
export type Answer = (failure: Error | undefined) => void;

/** A missing element. */
interface Gap {
  /** Its offset in the output buffer. */
  readonly at: number;
  readonly answer: Answer;
  failure?: Error;
}

/** A reply to EXEC in which some elements depend on asynchronous work, such as the commit of CONFIG SET. */
export class IncompleteReply {
  /** Resolves when the work of all elements has settled. */
  settled: Promise<void> = Promise.resolve();
  readonly #out: ReplyWriter;
  readonly #gaps: Gap[] = [];
  /** The reply without the missing elements, and the offset that it had in the output buffer. */
  #bytes: Buffer = Buffer.alloc(0);
  #start = 0;
  #errors = 0;

  constructor(out: ReplyWriter) {
    this.#out = out;
  }

  /** Leaves out the next element. */
  defer(work: Promise<void>, answer: Answer): void {
    const gap: Gap = { at: this.#out.length, answer };
    if (!this.#out.muted) this.#gaps.push(gap);
    const settled = work.catch((failure: Error) => {
      gap.failure = failure;
    });
    this.settled = this.settled.then(() => settled);
  }

  /** Removes the reply, which begins at offset `start`, from the output buffer. */
  detach(start: number): void {
    this.#start = start;
    this.#bytes = this.#out.cut(start);
    this.#errors = this.#out.errors;
  }

  /** Returns whether an error has been written since `detach` or the last call. */
  takeError(): boolean {
    const before = this.#errors;
    this.#errors = this.#out.errors;
    return this.#errors !== before;
  }

  /** Writes the complete reply, even if a later command of the transaction has turned replies off. */
  write(): void {
    const out = this.#out;
    const { muted } = out;
    out.muted = false;
    let from = 0;
    for (const { at, answer, failure } of this.#gaps) {
      out.raw(this.#bytes.subarray(from, at - this.#start));
      answer(failure);
      from = at - this.#start;
    }
    out.raw(this.#bytes.subarray(from));
    out.muted = muted;
  }
}
