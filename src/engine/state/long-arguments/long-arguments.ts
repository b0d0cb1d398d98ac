import { limits } from "../../../base/limits.ts";
import { type ApplyContext, endsAt } from "../../storage/keys/apply-context.ts";
import type { PagePool } from "../../storage/memory/pages.ts";

/**
 * A large command argument that is split across several log entries, so that other clients' entries can be
 * interleaved. The last entry carries the command's other arguments and executes it. The layout of `bytes`:
 *
 *     other arguments │ space for a record's header and key │ the argument ……………
 *     0                                                      ^from     ^from + length
 *
 * SET adopts this buffer as the key's record, because copying the value would block the server.
 *
 * The argument may also be a whole command or transaction in RESP. `from` is then 0.
 */
export class LongArgument {
  readonly id: string;
  readonly bytes: Buffer;
  readonly from: number;
  /** The number of bytes received so far. Bytes that were received are never modified. */
  length = 0;
  /** The cluster time at which the incomplete argument is discarded, unless another part arrives first. */
  deadline = 0;
  /** The size of the other arguments at the start of `bytes`, once the last entry has arrived. */
  wordBytes = 0;

  constructor(id: string, from: number, bytes: Buffer) {
    this.id = id;
    this.from = from;
    this.bytes = bytes;
  }

  /** Length of the whole argument. */
  get total(): number {
    return this.bytes.length - this.from;
  }
}

/** The large arguments of which only some parts have arrived. They are replicated state. */
export class LongArguments {
  readonly #context: ApplyContext;
  readonly #pages: PagePool;
  readonly #byId = new Map<string, LongArgument>();
  #bytes = 0;

  constructor(context: ApplyContext, pages: PagePool) {
    this.#pages = pages;
    this.#context = context;
  }

  /** Bytes allocated for all arguments, including the parts that have yet to arrive. */
  get residentBytes(): number {
    return this.#bytes;
  }

  /** The earliest deadline in cluster time; Infinity if there is none. */
  get earliestDeadline(): number {
    let earliest = Number.POSITIVE_INFINITY;
    for (const { deadline } of this.#byId.values()) earliest = Math.min(earliest, deadline);
    return earliest;
  }

  all(): readonly LongArgument[] {
    return [...this.#byId.values()];
  }

  /**
   * Adds the part of an argument that starts at `offset`. `from` is the space to reserve in front of the
   * argument, and `total` its full length. Returns false if the part is out of sequence or too long, or if a
   * new argument would exceed `bytesMax` for all arguments together.
   */
  add(
    id: string,
    from: number,
    total: number,
    offset: number,
    part: Buffer,
    bytesMax: number = limits.longArgumentsBytesMax,
  ): boolean {
    let argument = this.#byId.get(id);
    if (argument === undefined) {
      if (offset > 0 || this.#bytes + from + total > bytesMax || from + total >= 2 ** 31) return false;
      argument = new LongArgument(id, from, this.#pages.takeLarge(from + total));
      this.restore(argument);
    }
    if (argument.length !== offset || offset + part.length > argument.total) return false;
    part.copy(argument.bytes, argument.from + offset);
    argument.length += part.length;
    argument.deadline = this.#context.now + limits.longArgumentMsMax;
    endsAt(this.#context, argument.deadline);
    return true;
  }

  /** Removes and returns a complete argument. Returns undefined if parts are missing or have expired. */
  take(id: string): LongArgument | undefined {
    const argument = this.#byId.get(id);
    if (argument === undefined || argument.length < argument.total) return undefined;
    this.#remove(argument);
    return argument;
  }

  discard(id: string): void {
    const argument = this.#byId.get(id);
    if (argument !== undefined) this.#remove(argument);
  }

  /** Registers an incomplete argument, either a new one or one from a snapshot. */
  restore(argument: LongArgument): void {
    this.#byId.set(argument.id, argument);
    endsAt(this.#context, argument.deadline);
    this.#bytes += argument.bytes.length;
  }

  find(id: string): LongArgument | undefined {
    return this.#byId.get(id);
  }

  /** Postpones by `pauseMs` the deadlines that are at or before the cluster time `until`. */
  extend(until: number, pauseMs: number): void {
    for (const argument of this.#byId.values()) if (argument.deadline <= until) argument.deadline += pauseMs;
  }

  /** Drops the arguments whose next part is overdue. */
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
