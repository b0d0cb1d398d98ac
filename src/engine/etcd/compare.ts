import type { Spend } from "../costs.ts";
import { forEachKey } from "../state/history/key-range.ts";
import { KeyVersion } from "../state/history/key-version.ts";
import type { State } from "../state/state.ts";
import { keyRangeOf } from "./range.ts";
import type { Compare } from "./requests.ts";

/** One side of a comparison: a version or a revision, or the bytes of a value or a lease ID. */
export type Operand = number | Buffer;

/**
 * Whether a comparison of an etcd transaction holds. A comparison on a key range must hold for every key in
 * it. A missing key has version 0 and revisions 0, but no value, so a comparison of its value never holds.
 */
export function holds(state: State, compare: Compare, spend: Spend): boolean {
  const { key, rangeEnd } = compare;
  const keyspace = state.etcdKeyspace;
  if (rangeEnd === undefined) {
    present.readRecord(keyspace, keyspace.find(key, 0, key.length));
    return isTrue(compare, present);
  }
  let isAny = false;
  let areAll = true;
  const visit = (_key: unknown, version: KeyVersion): boolean => {
    spend(compare.bytes.length);
    isAny = true;
    areAll = isTrue(compare, version);
    return areAll;
  };
  forEachKey(keyspace, keyRangeOf(key, rangeEnd), false, visit, spend);
  return isAny ? areAll : isTrue(compare, absent);
}

export function isTrue(compare: Compare, version: KeyVersion): boolean {
  const { result, target } = compare;
  if (target === targets.value && !version.exists) return false;
  const order = orderOf(actualOf(target, version), expectedOf(compare));
  if (result === 0) return order === 0;
  if (result === 1) return order > 0;
  if (result === 2) return order < 0;
  return order !== 0;
}

/** Returns the target (field) of a comparison. An unknown target is treated as the modified revision. */
export function targetOf({ target }: Compare): number {
  return target >= targets.version && target <= targets.lease ? target : targets.modified;
}

/** Returns the field `target` of a key. A value is not copied, and is valid only until the next write. */
export function actualOf(target: number, version: KeyVersion): Operand {
  const { exists, value, lease } = version;
  if (target === targets.value) return value.bytes.subarray(value.from, value.to);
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
