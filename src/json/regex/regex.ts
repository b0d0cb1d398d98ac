import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { noteAllocation } from "../../base/memory/allocations.ts";
import type { Meter } from "../../base/meter.ts";
import type { CharacterSet } from "./character-set.ts";
import { type Assertion, parsePattern, type Tree, textStart } from "./syntax.ts";

/** Costs in steps of about 1 ns. A change needs a new engine version. */
const steps = { compile: 2000, patternByte: 800, newState: 60, character: 20, visit: 15, assertion: 30 };
/** The memory of the syntax tree per byte of the pattern, and of the automaton per state. */
const heapBytes = { patternByte: 400, state: 64 };

/**
 * A state of a Thompson NFA. It consumes a character of `set`, or continues if `holds` is true, or else branches
 * to both `next` and `other`. The final state has no `next`.
 */
interface State {
  readonly set: CharacterSet | undefined;
  readonly holds: Assertion | undefined;
  next: State | undefined;
  readonly other: State | undefined;
  /** The last round of the search that reached this state. */
  round: number;
}

/** Compiles a pattern in UTF-8. Throws a KvorumError if it is invalid, unsupported or too large. */
export function compileRegex(pattern: Buffer, from: number, to: number, meter: Meter): Regex {
  if (to - from > limits.regexBytesMax) {
    throw new KvorumError(
      "ERR",
      `the regular expression is longer than ${limits.regexBytesMax} bytes; use a shorter one`,
    );
  }
  meter.spend(steps.compile + (to - from) * steps.patternByte);
  noteAllocation((to - from) * heapBytes.patternByte);
  const tree = parsePattern(pattern.toString("utf8", from, to));
  meter.spend(tree.size * steps.newState);
  noteAllocation(tree.size * heapBytes.state);
  return new Regex(tree);
}

/** A compiled pattern. A search never backtracks: it visits each state at most once for each character. */
export class Regex {
  readonly #start: State;
  readonly #anchored: boolean;
  #round = 0;

  constructor(tree: Tree) {
    this.#start = build(tree, newState(undefined));
    this.#anchored = this.#start.holds === textStart;
  }

  /** Whether the pattern matches anywhere in a text in UTF-8. */
  test(bytes: Buffer, from: number, to: number, meter: Meter): boolean {
    let pending: State[] = [];
    let advanced: State[] = [];
    let before = -1;
    for (let at = from; ;) {
      const length = at < to ? sequenceLength(bytes[at]!, to - at) : 0;
      const code = length === 0 ? -1 : codePointAt(bytes, at, length);
      const round = ++this.#round;
      let spent = steps.character;
      if (at === from || !this.#anchored) pending.push(this.#start);
      for (let state = pending.pop(); state !== undefined; state = pending.pop()) {
        spent += steps.visit;
        if (state.round === round) continue;
        state.round = round;
        if (state.next === undefined) {
          meter.spend(spent);
          return true;
        }
        if (state.set !== undefined) {
          // Nested classes can make one round expensive, so the limit is checked for each set.
          meter.spend(state.set.steps);
          if (code >= 0 && state.set.has(code)) advanced.push(state.next);
        } else if (state.holds !== undefined) {
          spent += steps.assertion;
          if (state.holds(before, code)) pending.push(state.next);
        } else pending.push(state.next, state.other!);
      }
      meter.spend(spent);
      if (code < 0 || (this.#anchored && advanced.length === 0)) return false;
      const emptied = pending;
      pending = advanced;
      advanced = emptied;
      before = code;
      at += length;
    }
  }
}

function newState(next: State | undefined, other?: State, set?: CharacterSet, holds?: Assertion): State {
  return { set, holds, next, other, round: 0 };
}

/** Returns the first of the states that match `tree` and then continue with `next`. */
function build(tree: Tree, next: State): State {
  switch (tree.kind) {
    case "set":
      return newState(next, undefined, tree.set);
    case "assertion":
      return newState(next, undefined, undefined, tree.holds);
    case "sequence":
      return tree.parts.reduceRight((rest, part) => build(part, rest), next);
    case "choice":
      return tree.parts.map((part) => build(part, next)).reduce((others, first) => newState(first, others));
    case "repetition": {
      let { min } = tree;
      let first = next;
      if (Number.isFinite(tree.max)) {
        for (let i = min; i < tree.max; i++) first = newState(build(tree.body, first), next);
      } else {
        const loop = newState(undefined, next);
        loop.next = build(tree.body, loop);
        // The body of the loop is also the last required copy.
        first = min-- > 0 ? loop.next : loop;
      }
      for (let i = 0; i < min; i++) first = build(tree.body, first);
      return first;
    }
  }
}

/** The length of the UTF-8 sequence that begins with `lead`. A stray or truncated one counts as one byte. */
function sequenceLength(lead: number, available: number): number {
  const length = lead < 0xc0 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
  return length <= available ? length : 1;
}

function codePointAt(bytes: Buffer, at: number, length: number): number {
  if (length === 1) return bytes[at]! < 0x80 ? bytes[at]! : 0xfffd;
  let code = bytes[at]! & (0x7f >> length);
  for (let i = 1; i < length; i++) code = (code << 6) | (bytes[at + i]! & 0x3f);
  return code;
}
