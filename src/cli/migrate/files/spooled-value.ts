import type { StreamSink, ValueKind, ValueSink } from "../../../rdb/value.ts";
import { StreamWriter } from "../../../rdb/write-stream.ts";
import type { ValueWriter } from "../../../rdb/write-value.ts";
import type { Entry, Spool } from "../spool.ts";

/**
 * Keeps a value in a temporary file until it is whole: an RDB file names the number of elements before them, and a collection that is
 * read in parts may change meanwhile.
 */
export class SpooledValue implements ValueSink {
  /** What cannot be written to an RDB file, or "". */
  unknownKind = "";
  readonly #spool: Spool;
  #waiting: Entry[] = [];
  #kind: ValueKind = "string";
  #hasDeadlines = false;
  #count = 0;
  #stream: StreamWriter | undefined;

  constructor(spool: Spool) {
    this.#spool = spool;
  }

  begin(kind: ValueKind): void {
    this.#kind = kind;
  }

  item(bytes: Buffer, from: number, to: number): void {
    this.#count++;
    this.#add(0, bytes, from, to);
  }

  field(bytes: Buffer, from: number, to: number): void {
    this.#add(0, bytes, from, to);
  }

  value(bytes: Buffer, from: number, to: number, deadline: number): void {
    this.#count++;
    if (deadline !== 0) this.#hasDeadlines = true;
    this.#add(deadline, bytes, from, to);
  }

  member(bytes: Buffer, from: number, to: number, score: number): void {
    this.#count++;
    this.#add(score, bytes, from, to);
  }

  end(): void {}

  stream(): StreamSink {
    this.#stream = new StreamWriter(false);
    return this.#stream;
  }

  get isStream(): boolean {
    return this.#stream !== undefined;
  }

  unknown(what: string): void {
    this.unknownKind = what;
  }

  get isEmpty(): boolean {
    return this.#count === 0 && !this.isStream;
  }

  /** Writes to the file what has come since the last call. */
  async settle(): Promise<void> {
    if (this.#stream !== undefined) this.#waiting.push([0, this.#stream.out.take()]);
    await this.#spool.add(this.#waiting);
    this.#waiting = [];
  }

  /** Gives the whole value to another sink, which settles what it has got before it gets more. */
  give(writer: ValueWriter, settle: () => Promise<void>): Promise<void> {
    const stream = this.#stream;
    return stream === undefined
      ? this.giveElements(writer, settle)
      : this.#giveStream(stream, writer, settle);
  }

  async #giveStream(stream: StreamWriter, sink: ValueWriter, settle: () => Promise<void>): Promise<void> {
    sink.beginStream(stream);
    for await (const page of this.#spool.pages()) {
      for (const [, bytes] of page) sink.encoded(bytes);
      await settle();
    }
  }

  /** Does the same for a value that is no stream, to any sink. */
  async giveElements(sink: ValueSink, settle: () => Promise<void>): Promise<void> {
    sink.begin(this.#kind, this.#count, this.#hasDeadlines);
    let field: Buffer | undefined;
    for await (const page of this.#spool.pages()) {
      for (const [number, text] of page) {
        if (this.#kind === "zset") sink.member(text, 0, text.length, number);
        else if (this.#kind !== "hash") sink.item(text, 0, text.length);
        else if (field === undefined) field = text;
        else {
          sink.field(field, 0, field.length);
          sink.value(text, 0, text.length, number);
          field = undefined;
        }
      }
      await settle();
    }
    sink.end();
  }

  #add(number: number, bytes: Buffer, from: number, to: number): void {
    this.#waiting.push([number, Buffer.from(bytes.subarray(from, to))]);
  }
}
