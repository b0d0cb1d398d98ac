import { firstIndexWhere } from "../../base/binary-search.ts";
import { stepsPerCompareBound, stepsPerComparedNumber, stepsPerComparedValue } from "../costs.ts";
import type { Steps } from "../executor/long/budget.ts";
import { absent, actualOf, expectedOf, isTrue, type Operand, orderOf, targetOf } from "./compare.ts";
import { keyRangeOf } from "./range.ts";
import type { RangeReader } from "./range-reader.ts";
import type { Compare, TransactionRequest } from "./requests.ts";

/**
 * Evaluates all range comparisons of a transaction and its nested transactions in one pass over the keys. They all see the state
 * before the first write. The bounds of the ranges cut the keys into segments, and each segment is read once:
 *
 *     segment     0    1    2    3
 *     compare A   ├─────────┤
 *     compare B        ├──────────────┤
 */
export function* evaluateRanges(
  reader: RangeReader,
  request: TransactionRequest,
): Steps<Map<Compare, boolean>> {
  const { spend } = reader;
  const results = new Map<Compare, boolean>();
  const columns = new Map<number, Column>();
  const bounds: Bound[] = [];
  let operandBytes = 0;
  for (const compare of rangeCompares(request, [])) {
    const { from, to } = keyRangeOf(compare.key, compare.rangeEnd);
    results.set(compare, isTrue(compare, absent));
    if (to !== undefined && from.compare(to) >= 0) continue;
    const target = targetOf(compare);
    if (!columns.has(target)) columns.set(target, new Column());
    if (!isOrdering(compare)) columns.get(target)!.lookFor(expectedOf(compare));
    operandBytes = Math.max(operandBytes, compare.bytes.length);
    bounds.push({ key: from, compare }, { key: to, compare });
  }
  spend(bounds.length * stepsPerCompareBound);
  bounds.sort((a, b) => (a.key && b.key ? a.key.compare(b.key) : Number(!a.key) - Number(!b.key)));

  /** Maps each comparison whose range is currently open to its first segment. */
  const open = new Map<Compare, number>();
  for (const [segment, { key, compare }] of bounds.entries()) {
    const first = open.get(compare);
    if (first === undefined) open.set(compare, segment);
    else {
      open.delete(compare);
      const result = columns.get(targetOf(compare))!.evaluate(compare, first);
      if (result !== undefined) results.set(compare, result);
    }
    if (open.size === 0 || key === undefined) continue;
    const range = { from: key, to: bounds[segment + 1]!.key };
    yield* reader.forEach(range, false, (_, version) => {
      spend(version.value.stepsToFormat(operandBytes));
      for (const [target, column] of columns) {
        const actual = actualOf(target, version, operandBytes);
        spend(typeof actual === "number" ? stepsPerComparedNumber : stepsPerComparedValue + actual.length);
        column.add(segment, actual);
      }
      return true;
    });
  }
  return results;
}

/** The start or end of a comparison's range. An undefined `key` means the end of the keyspace. */
interface Bound {
  readonly key: Buffer | undefined;
  readonly compare: Compare;
}

function rangeCompares(request: TransactionRequest, found: Compare[]): Compare[] {
  for (const compare of request.compares) if (compare.rangeEnd !== undefined) found.push(compare);
  for (const operations of [request.success, request.failure])
    for (const operation of operations)
      if (operation.kind === "transaction") rangeCompares(operation.request, found);
  return found;
}

/** Whether the comparison can be decided from a range's minimum and maximum: true for all but "not equal". */
function isOrdering({ result }: Compare): boolean {
  return result >= 0 && result <= 2;
}

/**
 * Summarizes one compared field (such as the version) over the keys read so far: its minimum, its maximum,
 * and where given operands last occurred.
 */
class Column {
  readonly #minimum = new Extreme(1);
  readonly #maximum = new Extreme(-1);
  /** Maps each operand of a "not equal" comparison to the last segment that contains it, or -1. */
  readonly #lastSeen = new Map<number | string, number>();
  readonly #lengths = new Set<number>();

  lookFor(operand: Operand): void {
    this.#lastSeen.set(nameOf(operand), -1);
    if (typeof operand !== "number") this.#lengths.add(operand.length);
  }

  add(segment: number, actual: Operand): void {
    this.#minimum.add(segment, actual);
    this.#maximum.add(segment, actual);
    if (typeof actual !== "number" && !this.#lengths.has(actual.length)) return;
    const name = nameOf(actual);
    if (this.#lastSeen.has(name)) this.#lastSeen.set(name, segment);
  }

  /**
   * Whether a comparison holds for all keys from segment `first` onward. Undefined if there are no such keys.
   */
  evaluate(compare: Compare, first: number): boolean | undefined {
    const minimum = this.#minimum.since(first);
    if (minimum === undefined) return undefined;
    const wanted = expectedOf(compare);
    if (!isOrdering(compare)) return this.#lastSeen.get(nameOf(wanted))! < first;
    const [low, high] = [orderOf(minimum, wanted), orderOf(this.#maximum.since(first)!, wanted)];
    return compare.result === 1 ? low > 0 : compare.result === 2 ? high < 0 : low === 0 && high === 0;
  }
}

/**
 * A monotonic stack that finds the minimum (sign 1) or maximum (sign -1) operand from any earlier segment up
 * to the current one.
 */
class Extreme {
  readonly #sign: number;
  readonly #segments: number[] = [];
  readonly #operands: Operand[] = [];

  constructor(sign: 1 | -1) {
    this.#sign = sign;
  }

  add(segment: number, operand: Operand): void {
    while (this.#operands.length > 0 && this.#sign * orderOf(operand, this.#operands.at(-1)!) < 0) {
      this.#segments.pop();
      this.#operands.pop();
    }
    if (this.#segments.at(-1) === segment) return;
    this.#segments.push(segment);
    this.#operands.push(operand);
  }

  since(first: number): Operand | undefined {
    return this.#operands[firstIndexWhere(this.#segments, (segment) => segment >= first)];
  }
}

function nameOf(operand: Operand): number | string {
  return typeof operand === "number" ? operand : operand.toString("latin1");
}
