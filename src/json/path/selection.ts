import { Meter } from "../../base/meter.ts";
import { compare, isEqual } from "../compare.ts";
import { stepsPerSelector, stepsPerSkip, stepsPerValue } from "../costs.ts";
import { IntList } from "../int-list.ts";
import { countOf, endOf, findMember, isContainer, payloadOf, skip, typeAt } from "../node.ts";
import { compileRegex, type Regex } from "../regex/regex.ts";
import type { Comparison, Filter, Segment, Selector, Term } from "./path.ts";

/** Evaluates paths. The object is reusable. */
export class Selection {
  /**
   * The offsets of the selected values, in the order of the path. A value can occur several times, and within another.
   * During the evaluation, the list is a stack that also holds the input of the current segment and the operands of filters.
   */
  readonly matches: IntList = new IntList();
  #bytes: Buffer = none;
  #root = 0;
  #meter: Meter = new Meter();
  readonly #regexes = new Map<string, Regex>();
  /** The steps that compiling `#regexes` took, as a measure of their memory. */
  #compileSteps = 0;

  /** Forgets the last document, and counts later work with `meter`. */
  reset(meter: Meter): void {
    this.matches.clear();
    this.#bytes = none;
    this.#meter = meter;
    if (this.#regexes.size > 0) this.#forgetRegexes();
  }

  /** Replaces `matches` with the values that `segments` select in the document at `root`. */
  select(bytes: Buffer, root: number, segments: readonly Segment[]): IntList {
    this.#bytes = bytes;
    this.#root = root;
    this.matches.length = 0;
    this.#pushMatches(root, segments);
    return this.matches;
  }

  #pushMatches(start: number, segments: readonly Segment[]): void {
    const { matches } = this;
    const first = matches.length;
    matches.push(start);
    for (let i = 0; i < segments.length && matches.length > first; i++) {
      const end = matches.length;
      for (let input = first; input < end; input++) this.#applySegment(matches.at(input), segments[i]!);
      matches.remove(first, end);
    }
  }

  /** Descends without recursion, because filters can nest segments and the call may be deep in a script. */
  #applySegment(start: number, { isRecursive, selectors }: Segment): void {
    const bytes = this.#bytes;
    const end = isRecursive ? endOf(bytes, start) : start + 1;
    for (let at = start; at < end;) {
      this.#meter.spend(2 * stepsPerSkip);
      if (isContainer(bytes, at)) {
        for (const selector of selectors) this.#applySelector(at, selector);
        at = payloadOf(bytes, at);
      } else at = endOf(bytes, at);
    }
  }

  #applySelector(at: number, selector: Selector): void {
    const bytes = this.#bytes;
    const meter = this.#meter;
    const isObject = typeAt(bytes, at) === "object";
    meter.spend(stepsPerSelector);
    if (selector.kind === "name") {
      const value = isObject ? findMember(bytes, at, selector.name, meter) : -1;
      if (value >= 0) this.#push(value);
    } else if (selector.kind === "all" || selector.kind === "filter") {
      for (
        let child = payloadOf(bytes, at), end = endOf(bytes, at);
        child < end;
        child = endOf(bytes, child)
      ) {
        if (isObject) child = endOf(bytes, child);
        if (selector.kind === "all" || this.#satisfies(selector.filter, child)) this.#push(child);
      }
    } else if (!isObject) {
      const count = countOf(bytes, at, meter);
      if (selector.kind === "slice")
        this.#pushElements(at, clamp(selector.start, count), clamp(selector.end, count), selector.step);
      else if (selector.index >= -count && selector.index < count) {
        const index = clamp(selector.index, count);
        this.#pushElements(at, index, index + 1, 1);
      }
    }
  }

  #pushElements(array: number, start: number, end: number, step: number): void {
    let element = payloadOf(this.#bytes, array);
    for (let index = start; index < end; index += step) {
      element = skip(this.#bytes, element, index === start ? start : step, this.#meter);
      this.#push(element);
    }
  }

  #push(at: number): void {
    this.#meter.spend(stepsPerSelector);
    this.#meter.checkMatches(this.matches.length);
    this.matches.push(at);
  }

  /** Whether a filter accepts the value at `at`. A comparison holds if it does for any values of its two operands. */
  #satisfies(filter: Filter, at: number): boolean {
    this.#meter.spend(stepsPerValue);
    if ("operands" in filter) {
      const decisive = filter.kind === "||";
      for (const operand of filter.operands) if (this.#satisfies(operand, at) === decisive) return decisive;
      return !decisive;
    }
    const { matches } = this;
    const first = matches.length;
    let holds = false;
    if (filter.kind === "exists") {
      this.#pushTerm(filter.term, at);
      holds = matches.length > first;
    } else {
      const left = this.#pushTerm(filter.left, at);
      const middle = matches.length;
      const right = this.#pushTerm(filter.right, at);
      for (let i = first; i < middle && !holds; i++)
        for (let j = middle; j < matches.length && !holds; j++)
          holds = this.#compares(filter.kind, left, matches.at(i), right, matches.at(j));
    }
    matches.length = first;
    return holds !== (filter.kind === "!=");
  }

  /** Pushes the values of an operand, and returns their buffer. */
  #pushTerm(term: Term, at: number): Buffer {
    if (term.kind === "literal") {
      this.matches.push(term.at);
      return term.bytes;
    }
    this.#pushMatches(term.kind === "@" ? at : this.#root, term.segments);
    return this.#bytes;
  }

  /** Treats != like ==. The caller negates the result, so that != holds for a missing member. */
  #compares(operator: Comparison, a: Buffer, aAt: number, b: Buffer, bAt: number): boolean {
    const meter = this.#meter;
    if (operator === "==" || operator === "!=") return isEqual(a, aAt, b, bAt, false, meter);
    if (operator === "=~") {
      meter.spend(stepsPerValue);
      if (typeAt(a, aAt) !== "string" || typeAt(b, bAt) !== "string") return false;
      return this.#regexOf(b, bAt).test(a, payloadOf(a, aAt), endOf(a, aAt), meter);
    }
    const order = compare(a, aAt, b, bAt, meter);
    return operator === "<"
      ? order < 0
      : operator === "<="
        ? order <= 0
        : operator === ">"
          ? order > 0
          : order >= 0;
  }

  #regexOf(bytes: Buffer, at: number): Regex {
    const from = payloadOf(bytes, at);
    const to = endOf(bytes, at);
    this.#meter.spend(4 * stepsPerValue + 2 * (to - from));
    const pattern = bytes.toString("latin1", from, to);
    let regex = this.#regexes.get(pattern);
    if (regex === undefined) {
      if (this.#compileSteps > cachedStepsMax) this.#forgetRegexes();
      const { steps } = this.#meter;
      regex = compileRegex(bytes, from, to, this.#meter);
      this.#compileSteps += this.#meter.steps - steps;
      this.#regexes.set(pattern, regex);
    }
    return regex;
  }

  #forgetRegexes(): void {
    this.#regexes.clear();
    this.#compileSteps = 0;
  }
}

/** Converts an index that may count from the end to a position from 0 to `count`. */
export function clamp(index: number, count: number): number {
  return index < 0 ? Math.max(0, count + index) : Math.min(index, count);
}

/** Bounds the compiled patterns that one command retains to a few MiB. A document can supply any number of them. */
const cachedStepsMax = 5_000_000;
const none: Buffer = Buffer.alloc(0);
