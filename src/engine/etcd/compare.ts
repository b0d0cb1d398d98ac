import type { Steps } from "../executor/long/budget.ts";
import { KeyVersion } from "../state/history/key-version.ts";
import type { State } from "../state/state.ts";
import { keyRangeOf } from "./range.ts";
import type { RangeReader } from "./range-reader.ts";
import type { Compare } from "./requests.ts";

/** One side of a comparison: a version or a revision, or the bytes of a value or a lease ID. */
export type Operand = number | Buffer;

/**
 * Whether the comparison of a single key holds. A missing key has version 0 and revisions 0, but no value, so
 * a comparison of its value never holds.
 */
export function holdsForKey(state: State, compare: Compare): boolean {
  const { key } = compare;
  const keyspace = state.etcdKeyspace;
  present.readRecord(keyspace, keyspace.find(key, 0, key.length));
  return isTrue(compare, present);
}

/** Whether a comparison holds for every key of its range. An empty range is compared like a missing key. */
export function* holdsForRange(reader: RangeReader, compare: Compare): Steps<boolean> {
  let isAny = false;
  let areAll = true;
  const visit = (_key: unknown, version: KeyVersion): boolean => {
    reader.spend(compare.bytes.length + version.value.stepsToFormat(compare.bytes.length));
    isAny = true;
    areAll = isTrue(compare, version);
    return areAll;
  };
  yield* reader.forEach(keyRangeOf(compare.key, compare.rangeEnd), false, visit);
  return isAny ? areAll : isTrue(compare, absent);
}

export function isTrue(compare: Compare, version: KeyVersion): boolean {
  const { result, target } = compare;
  if (target === targets.value && !version.exists) return false;
  const order = orderOf(actualOf(target, version, compare.bytes.length), expectedOf(compare));
  if (result === 0) return order === 0;
  if (result === 1) return order > 0;
  if (result === 2) return order < 0;
  return order !== 0;
}

/** Returns the target (field) of a comparison. An unknown target is treated as the modified revision. */
export function targetOf({ target }: Compare): number {
  return target >= targets.version && target <= targets.lease ? target : targets.modified;
}

/** Returns the field `target` of a key, for operands of up to `operandBytes`. A value is valid until the next write. */
export function actualOf(target: number, version: KeyVersion, operandBytes: number): Operand {
  const { exists, value, lease } = version;
  if (target === targets.value) return value.comparable(operandBytes);
  if (target === targets.lease) return (exists ? lease : undefined) ?? noLease;
  if (!exists) return 0;
  if (target === targets.version) return version.version;
  return target === targets.created ? version.created : version.modified;
}

/** Returns the operand that the key's field is compared with. */
export function expectedOf({ target, number, bytes }: Compare): Operand {
  if (target === targets.value) return bytes;
  if (target === targets.lease) return bytes.length === 0 ? noLease : bytes;
  return number;
}

/** Compares two operands of the same type. The result is negative if the first is less. */
export function orderOf(a: Operand, b: Operand): number {
  return typeof a === "number" ? a - (b as number) : a.compare(b as Buffer);
}

const targets = { version: 0, created: 1, modified: 2, value: 3, lease: 4 } as const;
const noLease: Buffer = Buffer.alloc(8);
const present: KeyVersion = new KeyVersion();
/** A key that does not exist. */
export const absent: KeyVersion = new KeyVersion();
