import { keyPositions, keySpecsOf } from "../../protocol/commands/keys.ts";
import type { Allocation } from "../storage/memory/demand.ts";
import { valueLength } from "../storage/memory/record.ts";
import { treeBytesOf } from "../types/size.ts";
import type { Execution } from "./execution.ts";
import { keysOf } from "./work.ts";
import { copiesAcrossDatabases } from "./write-memory.ts";

/** The `WriteMemory` of log entries before `introducedIn.freeMemoryBudgets`. Its results must never change. */
export class LegacyWriteMemory {
  /** The bytes that have been charged for each large value, by database and key. */
  readonly #charged = new Map<string, number>();

  /** Call this when a transaction ends. */
  clear(): void {
    if (this.#charged.size > 0) this.#charged.clear();
  }

  /** Charges for the write that `x` has just executed in `steps`. Returns false if the budget is exceeded. */
  charge(x: Execution, steps: number, allocates: Allocation): boolean {
    const { budget, limits } = x.state;
    const keys = keysOf(x.command, x.args);
    let bytes = (allocates === "result" ? 2 : 1) * steps + copiedBytes;
    // FLUSHDB and SWAPDB give the names to other values.
    if (keys === 0) this.clear();
    // Most transactions are far below the budget, and need no lookups. The target of a copy can be in any database.
    else if (
      budget.bytesLeft - bytes < limits.workingBytesMax * preciseBelowShare &&
      !copiesAcrossDatabases(x.command)
    )
      bytes = this.#bytesOfKeys(x, bytes, allocates === "result" && x.command.denyOom);
    return budget.chargeMemory(Math.ceil(bytes * slotFactor), Math.max(keys, 1));
  }

  /** Returns the bytes to charge for the keys that a command writes. `isRebuilt`: it has replaced their values. */
  #bytesOfKeys({ command, args, keyspace, db }: Execution, bytesMax: number, isRebuilt: boolean): number {
    let bytes = 0;
    for (const spec of keySpecsOf(command)) {
      if (spec.use.startsWith("RO")) continue;
      for (const at of keyPositions(spec, args, 0) ?? []) {
        const handle = keyspace.peek(args.bytes, args.start[at]!, args.end[at]!);
        const size =
          handle === 0
            ? 0
            : bytesPerKey + valueLength(keyspace.arena, handle) + treeBytesOf(keyspace, handle);
        const name = args.lengthOf(at) <= trackedKeyBytesMax ? `${db} ${args.text(at)}` : undefined;
        const before = name === undefined || isRebuilt ? 0 : (this.#charged.get(name) ?? 0);
        // The size of a stream is only sampled, so it can miss large entries and names.
        const least = command.group === "stream" ? args.to - args.from : 0;
        const after = Math.min(before + bytesMax, size);
        bytes += 2 * args.lengthOf(at) + Math.max(after - before, least);
        if (name === undefined) continue;
        if (after >= trackedBytesMin || this.#charged.size < alwaysTrackedKeys)
          this.#charged.set(name, after);
        else this.#charged.delete(name);
      }
    }
    return bytes;
  }
}

/** Bytes that a write may copy without counting steps: a small collection, or a few tree nodes. */
const copiedBytes = 4_096;
/** A record's header, its entries in the indexes, and the second notification of a write with a TTL. */
const bytesPerKey = 160;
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
