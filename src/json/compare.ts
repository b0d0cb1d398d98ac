import type { Meter } from "../base/meter.ts";
import { stepsPerValue } from "./costs.ts";
import { MemberIndex } from "./member-index.ts";
import { countOf, endOf, isContainer, isNumber, payloadOf, typeAt } from "./node.ts";
import { numberAt } from "./numbers.ts";

/**
 * Returns a negative number, 0 or a positive number if the node `a` is less than, equal to or greater than `b`. Strings
 * are ordered by their bytes. Returns NaN for arrays, objects and values of different types, except two numbers.
 */
export function compare(a: Buffer, aAt: number, b: Buffer, bAt: number, meter: Meter): number {
  meter.spend(2 * stepsPerValue);
  if (isNumber(a, aAt) && isNumber(b, bAt)) {
    const left = numberAt(a, aAt, meter);
    const right = numberAt(b, bAt, meter);
    return left < right ? -1 : left > right ? 1 : 0;
  }
  const type = typeAt(a, aAt);
  if (type !== typeAt(b, bAt) || isContainer(a, aAt)) return Number.NaN;
  if (type !== "string") return a[aAt]! - b[bAt]!;
  const aFrom = payloadOf(a, aAt);
  const bFrom = payloadOf(b, bAt);
  const aSize = endOf(a, aAt) - aFrom;
  const bSize = endOf(b, bAt) - bFrom;
  const shorter = Math.min(aSize, bSize);
  let same = 0;
  while (same < shorter && a[aFrom + same] === b[bFrom + same]) same++;
  meter.spend(same);
  return same < shorter ? a[aFrom + same]! - b[bFrom + same]! : aSize - bSize;
}

/** Whether two nodes have the same value, whatever the order of their members. With `isStrict`, 1 differs from 1.0. */
export function isEqual(
  a: Buffer,
  aAt: number,
  b: Buffer,
  bAt: number,
  isStrict: boolean,
  meter: Meter,
): boolean {
  const type = typeAt(a, aAt);
  if (!isContainer(a, aAt) || type !== typeAt(b, bAt))
    return compare(a, aAt, b, bAt, meter) === 0 && (!isStrict || type === typeAt(b, bAt));
  meter.spend(stepsPerValue);
  if (countOf(a, aAt, meter) !== countOf(b, bAt, meter)) return false;
  const end = endOf(a, aAt);
  if (type === "array") {
    for (let i = payloadOf(a, aAt), j = payloadOf(b, bAt); i < end; i = endOf(a, i), j = endOf(b, j))
      if (!isEqual(a, i, b, j, isStrict, meter)) return false;
    return true;
  }
  const members = new MemberIndex(meter);
  members.open(b, bAt);
  for (let name = payloadOf(a, aAt); name < end; name = endOf(a, endOf(a, name))) {
    const other = members.find(a, name);
    if (other < 0 || !isEqual(a, endOf(a, name), b, other, isStrict, meter)) return false;
  }
  return true;
}
