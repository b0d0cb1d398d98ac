const [LF, CR, MINUS, ZERO] = [10, 13, 45, 48];
const [BULK, ARRAY, MAP] = [36, 42, 37];

/** Finds the end of a number of RESP replies without decoding them, so that the load generator is not the bottleneck. */
export class ReplyCounter {
  /** Replies and elements whose first line is still to come. */
  #valuesLeft: number;
  /** The rest of a bulk string, including its CRLF. */
  #bytesLeft = 0;
  /** The first byte of the current line, or 0 between lines. */
  #type = 0;
  #length = 0;

  constructor(replies: number) {
    this.#valuesLeft = replies;
  }

  /** Returns whether all replies are complete. Throws on an error or nil, which means that the load is wrong. */
  push(chunk: Buffer): boolean {
    for (let at = 0; at < chunk.length;) {
      if (this.#bytesLeft > 0) {
        const skipped = Math.min(this.#bytesLeft, chunk.length - at);
        this.#bytesLeft -= skipped;
        at += skipped;
        continue;
      }
      const byte = chunk[at++]!;
      if (byte === MINUS && [0, BULK, ARRAY].includes(this.#type))
        throw new Error(`unexpected error or nil reply: ${chunk.toString("latin1", at - 1, at + 200)}`);
      if (this.#type === 0) this.#type = byte;
      else if (byte === LF) this.#endLine();
      else if (byte !== CR) this.#length = this.#length * 10 + byte - ZERO;
    }
    return this.#valuesLeft === 0 && this.#bytesLeft === 0;
  }

  #endLine(): void {
    if (this.#type === BULK) this.#bytesLeft = this.#length + 2;
    else if (this.#type === ARRAY) this.#valuesLeft += this.#length;
    else if (this.#type === MAP) this.#valuesLeft += 2 * this.#length;
    this.#valuesLeft--;
    this.#type = 0;
    this.#length = 0;
  }
}
