import { limits } from "../../base/limits.ts";
import type { Elements } from "../collections/elements.ts";
import type { Span } from "../collections/item.ts";
import type { Execution } from "../execution.ts";
import { stepsPerElement } from "../work.ts";
import { replySpan } from "./access.ts";
import { givesUp } from "./pace.ts";

/**
 * Writes the elements of a reply, and refuses a reply that becomes too long. Counts the bytes itself: on members that only
 * apply a write, the reply is dropped as it is written, and all members must come to the same result.
 */
export class ElementReply {
  /** What a client can do instead, for the error. */
  readonly #advice: string;
  #x!: Execution;
  #start = 0;
  #bytes = 0;

  constructor(advice: string) {
    this.#advice = advice;
  }

  /** Begins a reply. The caller then writes its header, and `write` the elements. */
  begin(x: Execution): void {
    this.#x = x;
    this.#start = x.out.length;
    this.#bytes = 0;
  }

  /** Writes an element. If the reply would be too long, or no work is left, an error takes its place and the result is false. */
  write(element: Span): boolean {
    const x = this.#x;
    const bytes = element.to - element.from + bulkBytes;
    this.#bytes += bytes;
    if (this.#bytes > limits.listingBytesMax) return this.#refuse();
    x.work += stepsPerElement + bytes;
    if (givesUp(x, this.#start)) return false;
    replySpan(x, element);
    return true;
  }

  /**
   * Writes the present element and those behind it, `count` in all, if they are those of a small list or set and stand as the reply needs
   * them. Returns false, and writes nothing, if not. So few never make a reply too long.
   */
  writeAtOnce({ isTree, pack }: Elements, count: number): boolean {
    if (isTree) return false;
    const end = pack.afterShortTexts(pack.at, count);
    if (end === 0) return false;
    const x = this.#x;
    const bytes = end - pack.at - count + count * bulkBytes;
    this.#bytes += bytes;
    x.work += count * stepsPerElement + bytes;
    x.out.bulks(pack.view, pack.at, end, count);
    return true;
  }

  #refuse(): false {
    const { out, command } = this.#x;
    out.truncate(this.#start);
    out.error(tooLong(command.name, this.#advice));
    return false;
  }
}

export function tooLong(name: string, advice: string): string {
  return `TOO_LARGE ${name.toUpperCase()} would answer more than ${limits.listingBytesMax} bytes, ${advice}`;
}

/** At least as many bytes as stand around an element in a reply. */
export const bulkBytes = 16;
