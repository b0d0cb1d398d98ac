import type { Arguments } from "../../protocol/arguments.ts";
import type { GrowthClass } from "../../protocol/commands/cost.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { keyPositions, keySpecsOf } from "../../protocol/commands/keys.ts";
import { isLargeDocument } from "../storage/keys/edits.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import type { Allocation } from "../storage/memory/demand.ts";
import { valueLength } from "../storage/memory/record.ts";
import { treeBytesOf } from "../types/size.ts";
import type { Execution } from "./execution.ts";
import { keysOf } from "./work.ts";

/**
 * Charges the running transaction for the memory of its writes: new data, and the copies that keep the old data
 * intact for a rollback. Real allocations differ between members, so it uses the lower of two deterministic
 * bounds: what a write may allocate according to its steps, and the size of the values that it has changed.
 */
export class WriteMemory {
  /** The bytes that have been charged for each large value, by database and key. */
  readonly #charged = new Map<string, number>();
  /** The names in `#charged` whose value has been a tree since it was last replaced. */
  readonly #trees = new Set<string>();
  /** The keyspace of the last measured write, and its `undoLength` after that write. */
  #keyspace: Keyspace | undefined;
  #undoLength = 0;
  /** The part of `History.undoableBytes` that has been charged. */
  #historyBytes = 0;
  /** The charges for new data, which stays after the commit, and is therefore limited like the result of a command. */
  #addedBytes = 0;

  /** Call this when a transaction ends. */
  clear(): void {
    this.#forgetKeys();
    this.#historyBytes = 0;
    this.#addedBytes = 0;
  }

  /** Charges for the write that `x` has just executed in `steps`. Returns false if the budget is exceeded. */
  charge(x: Execution, steps: number, allocates: Allocation): boolean {
    const { budget, limits } = x.state;
    const keys = keysOf(x.command, x.args);
    const bytesMax = (allocates === "result" ? 2 : 1) * steps + (keys === 0 ? 0 : copiedBytes);
    let bytes = bytesMax * slotFactor;
    // FLUSHDB and SWAPDB give the names to other values.
    if (keys === 0) this.#forgetKeys();
    // Most transactions are far below the budget, and need no lookups.
    else if (budget.bytesLeft - bytes < limits.heldBytesMax * preciseBelowShare)
      bytes = this.#measure(x, keys, bytesMax, allocates);
    if (this.#addedBytes <= limits.workingBytesMax) return budget.chargeMemory(Math.ceil(bytes), 0);
    budget.abortForMemory();
    return false;
  }

  #forgetKeys(): void {
    if (this.#charged.size > 0) this.#charged.clear();
    if (this.#trees.size > 0) this.#trees.clear();
    this.#keyspace = undefined;
  }

  /** Call this after a command has removed or replaced values. Their trees are held until the commit, so new ones add to them. */
  #forgetWrittenKeys(x: Execution): void {
    if (this.#charged.size === 0) return;
    for (const spec of keySpecsOf(x.command)) {
      if (spec.use.startsWith("RO")) continue;
      for (const at of keyPositions(spec, x.args, 0) ?? []) this.#charged.delete(nameOf(x, at));
    }
  }

  #measure(x: Execution, keys: number, bytesMax: number, allocates: Allocation): number {
    const { command, keyspace, state } = x;
    /** The keys that the transaction has changed for the first time. */
    const newKeys =
      keyspace === this.#keyspace ? Math.min(keys, keyspace.undoLength - this.#undoLength) : keys;
    this.#keyspace = keyspace;
    this.#undoLength = keyspace.undoLength;
    const keyBytes = writtenKeyBytes(x, allocates === "none" ? newKeys : keys);
    let bytes = keyBytes + bytesPerWrite + newKeys * bytesPerChangedKey;
    if (newKeys > 0 && state.history.isKept(x.db)) {
      bytes += keyBytes + newKeys * bytesPerVersion + state.history.undoableBytes - this.#historyBytes;
      this.#historyBytes = state.history.undoableBytes;
    }
    if (allocates === "none" || copiesAcrossDatabases(command)) this.#forgetWrittenKeys(x);
    // A deleted key stays where it is until the commit.
    if (allocates === "none") return bytes;
    // The target of a copy can be in any database.
    let dataBytes = copiesAcrossDatabases(command)
      ? 2 * x.work + bytesPerRecord
      : this.#bytesOfValues(x, bytesMax, allocates, newKeys === 0);
    if (newKeys > 0) dataBytes += keyBytes;
    bytes += Math.max(0, keys - newKeys - 1) * bytesPerWrite;
    if (!addsData(command)) return bytes + dataBytes;
    // The nodes that were copied to add elements only replace others.
    const addedBytes = allocates === "elements" ? Math.min(dataBytes, requestGrowth(x.args)) : dataBytes;
    this.#addedBytes += addedBytes * slotFactor;
    return bytes + dataBytes * slotFactor;
  }

  #bytesOfValues(x: Execution, bytesMax: number, allocates: Allocation, isCopy: boolean): number {
    const { command, args } = x;
    let bytes = 0;
    for (const spec of keySpecsOf(command)) {
      if (spec.use.startsWith("RO")) continue;
      for (const at of keyPositions(spec, args, 0) ?? []) {
        // Unlike a record, a replaced tree is not freed before the commit.
        if (allocates === "result" && spec.use.startsWith("OW") && this.#trees.delete(nameOf(x, at)))
          this.#charged.delete(nameOf(x, at));
        bytes += this.#bytesOfValue(x, at, bytesMax, allocates, isCopy);
      }
    }
    return bytes;
  }

  /** Returns the bytes to charge for the value whose key is argument `at`. `isCopy`: the transaction has changed it before. */
  #bytesOfValue(x: Execution, at: number, bytesMax: number, allocates: Allocation, isCopy: boolean): number {
    const { command, args, keyspace } = x;
    const handle = keyspace.peek(args.bytes, args.start[at]!, args.end[at]!);
    const recordBytes = handle === 0 ? 0 : bytesPerRecord + valueLength(keyspace.arena, handle);
    const grows = addsData(command);
    const size = handle === 0 ? 0 : recordBytes + treeBytesOf(keyspace, handle);
    const addedBytes = grows ? args.to - args.from : 0;
    const name = nameOf(x, at);
    const growsByRequest = !grows || allocates === "request" || allocates === "elements";
    const isPaid = isCopy && growsByRequest && size < trackedBytesMin;
    const before = this.#charged.get(name) ?? (isPaid ? Math.max(0, size - addedBytes) : 0);
    // A record is copied whole. A tree or a large document is copied only where it changes.
    const wholeBytes = handle !== 0 && isLargeDocument(keyspace.arena, handle) ? 0 : recordBytes;
    let after = Math.min(Math.max(before + bytesMax, wholeBytes), size);
    // A list that shrinks at its ends frees each copied node before it copies the next.
    if (!grows && command.group === "list" && allocates === "elements")
      after = Math.min(after, Math.max(before, listEndsBytes));
    if (name !== "" && (after >= trackedBytesMin || this.#charged.size < alwaysTrackedKeys))
      this.#charged.set(name, after);
    else this.#charged.delete(name);
    if (size > recordBytes && this.#charged.has(name)) this.#trees.add(name);
    // The size of a stream is only sampled, so it can miss large entries and names.
    return Math.max(after - before, command.group === "stream" ? addedBytes : 0);
  }
}

/** Returns the name under which the value of the key at `at` is tracked, or "" if the key is too long. */
function nameOf({ args, db }: Execution, at: number): string {
  return args.lengthOf(at) <= trackedKeyBytesMax ? `${db} ${args.text(at)}` : "";
}

/** Returns an upper bound for the total length of `count` of the keys that a command writes. */
function writtenKeyBytes({ command, args }: Execution, count: number): number {
  let total = 0;
  let longest = 0;
  for (const spec of keySpecsOf(command)) {
    if (spec.use.startsWith("RO")) continue;
    for (const at of keyPositions(spec, args, 0) ?? []) {
      total += args.lengthOf(at);
      longest = Math.max(longest, args.lengthOf(at));
    }
  }
  return Math.min(total, count * longest);
}

/** Returns the memory that a command may allocate to store its arguments. */
export function requestGrowth(args: Arguments): number {
  return (args.to - args.from + smallBytes) * growthMax;
}

/** Fixed overhead added to the size of each request, so that tiny requests are not underestimated. */
const smallBytes = 64;
/**
 * Maximum ratio of allocated memory to counted request size. It covers record headers, rounding to fixed
 * record sizes, and the index entry.
 */
const growthMax = 4;

/** Whether a command can make the data grow. Redis allows some of these above maxmemory. */
export function addsData({ denyOom, growth }: Command): boolean {
  return denyOom || growingAboveMaxmemory.has(growth);
}

/** Whether a command is a write that cannot make the data grow, such as DEL or ZREM. */
export function onlyRemoves(command: Command): boolean {
  return command.isWrite && !command.script && command.prefix !== "session" && !addsData(command);
}

/** Whether a command can store a result whose size depends on the values of other keys. */
export function copiesData({ growth }: Command): boolean {
  return growth === "copy" || growth === "bitwise" || growth === "sort" || growth === "result";
}

/** Whether a command copies a whole value to a key that can be in another database. */
export function copiesAcrossDatabases({ growth }: Command): boolean {
  return growth === "copy" || growth === "move";
}

/** Returns the COUNT of an XREADGROUP (0 for no limit) and the indexes of its group and first key. It does not validate them. */
export function deliveryOptionsOf(args: Arguments): Record<"count" | "groupAt" | "firstKey", number> {
  let count = 0;
  let groupAt = 0;
  let at = 1;
  for (; at + 2 < args.count && !args.is(at, "streams"); at += args.is(at, "group") ? 3 : 1) {
    if (args.is(at, "count")) count = Math.max(0, Number(args.integer(at + 1) ?? 0));
    else if (args.is(at, "group")) groupAt = at + 1;
  }
  return { count, groupAt, firstKey: at + 1 };
}

const growingAboveMaxmemory: ReadonlySet<GrowthClass> = new Set([
  "request",
  "rename",
  "deliveries",
  "documents",
]);
/** Bytes that a write may copy without counting steps: a small collection, or a few tree nodes. */
const copiedBytes = 4_096;
/** The paths to the first and the last element of a list. */
const listEndsBytes = 12_288;
/** A record's header and deadline, and its entries in the indexes. */
const bytesPerRecord = 48;
/** A packed notification, excluding its key. */
const bytesPerWrite = 8;
/** An entry of the undo log with its spare capacity, and another notification. */
const bytesPerChangedKey = 28;
/** An entry of the history and of its indexes, excluding its key and value. */
const bytesPerVersion = 96;
/** The memory that a byte of data takes in partly filled slots and pages. */
const slotFactor = 1.25;
/** The remaining fraction of the budget below which the sizes of values are looked up. */
const preciseBelowShare = 63 / 64;
/** A smaller value is charged again for each write, which costs less than an entry in the map. */
const trackedBytesMin = 512;
/** So is the value of a longer key, because V8 does not hash the content of long strings. */
const trackedKeyBytesMax = 4_096;
/** This many keys are tracked whatever their size, for scripts that update a few counters many times. */
const alwaysTrackedKeys = 4_096;
