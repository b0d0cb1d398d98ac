import { stepsPerElement } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import { abortIfOutOfWork } from "../../executor/work.ts";
import { orMoreMemory } from "../../replicated-limits.ts";
import { Span } from "../../storage/trees/item.ts";
import type { Pack } from "../../storage/trees/pack.ts";
import type { Elements } from "../../structures/collections/elements.ts";
import { replySpan } from "./reply.ts";

/**
 * Writes the elements of a reply, and replaces the reply with an error if it becomes too long. All cluster
 * members must reach the same result for a write, but those not connected to its client discard the output.
 * So this class counts the bytes itself instead of using the writer's length.
 */
export class ElementReply {
  /** Hint appended to the "reply too long" error, such as "use HSCAN". */
  readonly #advice: string;
  #x!: Execution;
  #start = 0;
  #bytes = 0;

  constructor(advice: string) {
    this.#advice = advice;
  }

  /** Begins a reply. The caller writes the header next, and then the elements with `write`. */
  begin(x: Execution): void {
    this.#x = x;
    this.#start = x.out.length;
    this.#bytes = 0;
  }

  /**
   * Writes an element. If the reply would be too long, or the transaction or script has exceeded its work
   * limit, replaces the reply with an error and returns false.
   */
  write(element: Span): boolean {
    const x = this.#x;
    const bytes = element.to - element.from + bulkBytes;
    this.#bytes += bytes;
    if (this.#bytes > x.state.limits.listingBytesMax) return this.#refuse();
    x.work += stepsPerElement + bytes;
    if (abortIfOutOfWork(x, this.#start)) return false;
    replySpan(x, element);
    return true;
  }

  /**
   * Writes `count` elements of a list or a set, starting at the current one. Like `write`, it may replace the
   * reply with an error.
   */
  writeMany(elements: Elements, count: number): void {
    for (let left = count; left > 0 && elements.isAtElement;) {
      const { pack } = elements;
      const countInPack = Math.min(left, pack.count - pack.slot);
      left -= countInPack;
      if (this.#copyFromPack(pack, countInPack)) continue;
      for (let i = 0; i < countInPack; i++, pack.forward()) {
        pack.readKey(pack.at, present);
        if (!this.write(present)) return;
      }
    }
  }

  /**
   * Fast path that copies `count` short elements straight from a pack (a compact collection or a tree leaf).
   * Returns false, and writes nothing, if they are not short or would exceed a limit. The slow path then
   * finds the exact element that exceeds it: all cluster members must stop at the same one, but their leaf
   * boundaries differ.
   */
  #copyFromPack(pack: Pack, count: number): boolean {
    const end = pack.prefixBytes === 0 ? pack.afterShortTexts(pack.at, count) : 0;
    if (end === 0) return false;
    const x = this.#x;
    const bytes = end - pack.at - count + count * bulkBytes;
    const work = x.work + count * stepsPerElement + bytes;
    if (this.#bytes + bytes > x.state.limits.listingBytesMax || work > x.workLeft) return false;
    this.#bytes += bytes;
    x.work = work;
    x.out.bulks(pack.view, pack.at, end, count);
    pack.at = end;
    pack.slot += count;
    return true;
  }

  #refuse(): false {
    this.#x.out.truncate(this.#start);
    refuseLength(this.#x, this.#advice);
    return false;
  }
}

const present = new Span();

export function tooLong(x: Execution, advice: string): string {
  return `TOO_LARGE ${x.command.name.toUpperCase()} would answer more than ${x.state.limits.listingBytesMax} bytes, ${advice}${orMoreMemory(x.state.limits, "listingBytesMax")}`;
}

/** The maximum bytes of RESP framing around one element of a reply. */
export const bulkBytes = 16;

/**
 * Checks whether the reply that begins at offset `start` is too long, or the transaction or script has
 * exceeded its work limit. If so, replaces the reply with an error and returns true.
 */
export function isTooLong(x: Execution, start: number, advice: string): boolean {
  if (x.out.bulkBytes <= x.state.limits.listingBytesMax) return abortIfOutOfWork(x, start);
  x.out.truncate(start);
  refuseLength(x, advice);
  return true;
}

export function refuseLength(x: Execution, advice: string): void {
  x.out.error(tooLong(x, advice));
}
