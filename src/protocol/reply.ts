/** A decoded server reply. Maps and sets preserve their order, and a map key may be a Buffer or an array. */
export type Reply =
  | null
  | boolean
  | number
  | bigint
  | string
  | Buffer
  | Verbatim
  | ReplyError
  | readonly Reply[]
  | ReadonlyMap<Reply, Reply>
  | ReadonlySet<Reply>;

/**
 * An error reply. The decoder returns it as a value rather than throwing it, because arrays may contain
 * errors.
 */
export class ReplyError {
  /** The error code, which is the first word of the message, such as "ERR", "WRONGTYPE" or "MOVED". */
  readonly code: string;
  /** The full error text, including the code. */
  readonly message: string;

  constructor(message: string) {
    this.code = /^[A-Z][A-Z0-9_]*(?= |$)/.exec(message)?.[0] ?? "ERR";
    this.message = message;
  }
}

/** A RESP3 verbatim string. Its format is "txt" or "mkd" (Markdown). */
export class Verbatim {
  readonly format: string;
  readonly text: string;

  constructor(format: string, text: string) {
    this.format = format;
    this.text = text;
  }

  toString(): string {
    return this.text;
  }
}
