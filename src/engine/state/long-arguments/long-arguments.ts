import { limits } from "../../../base/limits.ts";
import { type ApplyContext, endsAt } from "../../storage/keys/apply-context.ts";

/**
 * An argument that comes in parts, each in a log entry of its own, so that the entries of other clients stand between them. The
 * last entry brings the other words of the command, which is then carried out.
 *
 *     bytes    words of the command │ room for a record's header and key │ the argument ……………
 *              0                                                          ^from     ^from + length
 *
 * SET makes a record of this memory, so that nobody waits for a copy of the value.
 */
export class LongArgument {
  readonly id: string;
  readonly bytes: Buffer;
  readonly from: number;
  /** Bytes that have come. They never change. */
  length = 0;
  /** Cluster time at which the parts are dropped, if no other one comes. */
  deadline = 0;
  /** Bytes of the words in front, once the last entry has brought them. */
  wordBytes = 0;

  constructor(id: string, from: number, total: number) {
    this.id = id;
    this.from = from;
    this.bytes = Buffer.allocUnsafeSlow(from + total);
  }

  /** Length of the whole argument. */
  get total(): number {
    return this.bytes.length - this.from;
  }
}

/** The arguments of which parts have come. They are state, the same on all members. */
export class LongArguments {
  readonly #context: ApplyContext;
  readonly #byId = new Map<string, LongArgument>();
  #bytes = 0;

  constructor(context: ApplyContext) {
    this.#context = context;
  }

  /** Memory for all of them, also for parts that have still to come. */
  get residentBytes(): number {
    return this.#bytes;
  }

  /** The earliest deadline in cluster time; Infinity where there is none. */
  get earliestDeadline(): number {
    let earliest = Number.POSITIVE_INFINITY;
    for (const { deadline } of this.#byId.values()) earliest = Math.min(earliest, deadline);
    return earliest;
  }

  all(): readonly LongArgument[] {
    return [...this.#byId.values()];
  }

  /**
   * Takes the next part of an argument. `from` and `total` are those of LongArgument. Returns false if a part before it is
   * missing, or if there is no room for another argument.
   */
  add(id: string, from: number, total: number, offset: number, part: Buffer): boolean {
    let argument = this.#byId.get(id);
    if (argument === undefined) {
      if (offset > 0 || this.#bytes + from + total > limits.longArgumentsBytesMax) return false;
      argument = new LongArgument(id, from, total);
      this.restore(argument);
    }
    if (argument.length !== offset || offset + part.length > argument.total) return false;
    part.copy(argument.bytes, argument.from + offset);
    argument.length += part.length;
    argument.deadline = this.#context.now + limits.longArgumentMsMax;
    endsAt(this.#context, argument.deadline);
    return true;
  }

  /** Takes out an argument that is whole. Undefined: parts are missing, or have expired. */
  take(id: string): LongArgument | undefined {
    const argument = this.#byId.get(id);
    if (argument === undefined || argument.length < argument.total) return undefined;
    this.#remove(argument);
    return argument;
  }

  /** Adds an argument from a snapshot. */
  restore(argument: LongArgument): void {
    this.#byId.set(argument.id, argument);
    endsAt(this.#context, argument.deadline);
    this.#bytes += argument.bytes.length;
  }

  find(id: string): LongArgument | undefined {
    return this.#byId.get(id);
  }

  /** Drops arguments of which no more parts come. */
  expire(): void {
    for (const argument of this.#byId.values())
      if (argument.deadline <= this.#context.now) this.#remove(argument);
  }

  clear(): void {
    this.#byId.clear();
    this.#bytes = 0;
  }

  #remove(argument: LongArgument): void {
    this.#byId.delete(argument.id);
    this.#bytes -= argument.bytes.length;
  }
}
