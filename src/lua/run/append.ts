import { allocate, budget, spendBytes, stringHeaderBytes } from "../budget.ts";
import type { Container } from "../memory.ts";
import { textOfNumber } from "../numbers/format.ts";
import type { Value } from "../value.ts";
import { concat } from "./operators.ts";

/**
 * What a variable holds after `s = s .. x` has produced a long string. V8 only links the operands of a concatenation, and
 * copies them when the result is first read. A string that was never read is therefore never copied, and what
 * it was charged counts toward the string that replaces it.
 */
class Appended implements Container {
  born: number = budget.bytes;
  readonly text: string;
  /** Whether the string has not been read or appended to. */
  isUnused = true;

  constructor(text: string) {
    this.text = text;
  }

  measure(visit: (value: unknown) => void): number {
    visit(this.text);
    return 0;
  }
}

/** The content of a variable that is appended to. */
type Content = Value | Appended;

/** Evaluates the right side of `s = s .. x`. The result must only be stored in `s`. */
export function append(content: Content, added: Value, name?: string, addedName?: string): Content {
  if (content instanceof Appended && content.isUnused) {
    const { text } = content;
    const suffix = typeof added === "number" ? textOfNumber(added) : added;
    if (typeof suffix === "string" && text.length + suffix.length <= budget.rules.stringLengthMax) {
      content.isUnused = false;
      spendBytes(bytesPerLink + suffix.length);
      // The parts and their copy exist together when the string is read.
      allocate(stringHeaderBytes + text.length + suffix.length);
      allocate(-text.length);
      return new Appended(text + suffix);
    }
  }
  const result = concat(read(content), added, name, addedName);
  // The result of a metamethod may be an existing string, for which nothing was charged.
  const isNew = typeof peek(content) === "string" && typeof added !== "object";
  return isNew && typeof result === "string" && result.length > lengthMin ? new Appended(result) : result;
}

/** Returns the value of a variable that is appended to. */
export function read(content: Content): Value {
  if (!(content instanceof Appended)) return content;
  content.isUnused = false;
  return content.text;
}

/** Like `read`, for an operation that depends only on the length of a string and keeps no reference to it. */
export function peek(content: Content): Value {
  return content instanceof Appended ? content.text : content;
}

/** Creating a link and later traversing it takes as long as copying this many bytes. */
const bytesPerLink = 128;
/** A shorter string is cheap enough to be charged in full. */
const lengthMin = 256;
