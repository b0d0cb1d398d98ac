import { firstIndexWhere } from "../../base/binary-search.ts";
import { stepsPerDuplicateCheck } from "../costs.ts";
import { EtcdFault, tooManyOperations } from "./fault.ts";
import { keyRangeOf } from "./range.ts";
import type { Operation, TransactionRequest } from "./requests.ts";
import type { WorkMeter } from "./work-meter.ts";

/** A key range [from, to) as latin1 strings. If `to` is undefined, it has no upper bound. */
interface Interval {
  readonly from: string;
  readonly to: string | undefined;
}

/** The keys that a list of operations may put or delete. */
interface Written {
  /** Keys that are put, as latin1. */
  readonly puts: Set<string>;
  /** Groups of deleted ranges. Within a group they are sorted and do not overlap. */
  readonly deleted: Interval[][];
  /** The number of delete operations. */
  deletes: number;
}

/**
 * Rejects a transaction that may put a key twice, or put and delete it, since all its writes share one
 * revision. As in etcd, this includes branches that are not taken. The same key may appear in both branches,
 * since only one is taken.
 */
export function refuseDuplicates({ success, failure }: TransactionRequest, meter: WorkMeter): void {
  for (const operations of [success, failure])
    if (operations.length > 1 || operations[0]?.kind === "transaction") written(operations, meter);
}

function written(operations: readonly Operation[], meter: WorkMeter): Written {
  const all: Written = { puts: new Set(), deleted: [], deletes: 0 };
  const own: Interval[] = [];
  for (const operation of operations) {
    if (operation.kind !== "delete") continue;
    const { from, to } = keyRangeOf(operation.request.key, operation.request.rangeEnd);
    own.push({ from: from.toString("latin1"), to: to?.toString("latin1") });
  }
  addDeletes(all, own, own.length, meter);
  for (const operation of operations) {
    if (operation.kind !== "transaction") continue;
    const success = written(operation.request.success, meter);
    const failure = written(operation.request.failure, meter);
    for (const key of failure.puts) success.puts.add(key);
    for (const key of success.puts) addPut(all, key, meter);
    addDeletes(all, [success.deleted, failure.deleted].flat(2), success.deletes + failure.deletes, meter);
  }
  for (const operation of operations)
    if (operation.kind === "put") addPut(all, operation.request.key.toString("latin1"), meter);
  return all;
}

function addDeletes(all: Written, intervals: Interval[], deletes: number, meter: WorkMeter): void {
  if (deletes === 0) return;
  meter.spend(intervals.length * stepsPerDuplicateCheck);
  const merged: Interval[] = [];
  for (const next of intervals.sort((a, b) => (a.from < b.from ? -1 : Number(a.from > b.from)))) {
    const last = merged.at(-1);
    if (last === undefined || !endsAfter(last, next.from)) merged.push(next);
    else if (last.to !== undefined && endsAfter(next, last.to))
      merged[merged.length - 1] = { from: last.from, to: next.to };
  }
  all.deleted.push(merged);
  all.deletes += deletes;
}

function addPut({ puts, deleted, deletes }: Written, key: string, meter: WorkMeter): void {
  if (!meter.isLimited && puts.size * deletes > oldPairsMax) throw tooManyOperations();
  meter.spend((1 + deleted.length) * stepsPerDuplicateCheck);
  if (puts.has(key) || deleted.some((group) => contains(group, key)))
    throw new EtcdFault("invalidArgument", "duplicate key given in txn request");
  puts.add(key);
}

function contains(group: readonly Interval[], key: string): boolean {
  const candidate = group[firstIndexWhere(group, ({ from }) => from > key) - 1];
  return candidate !== undefined && endsAfter(candidate, key);
}

function endsAfter({ to }: Interval, key: string): boolean {
  return to === undefined || key < to;
}

/**
 * Maximum of puts × deletes in one transaction. It applies only to log entries from before the work limit was
 * introduced.
 */
const oldPairsMax = 1_000_000;
