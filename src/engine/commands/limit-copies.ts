import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { keyPositions, keySpecsOf } from "../../protocol/commands/keys.ts";
import { callWriter } from "../executor/call-writer.ts";
import type { Execution, Handler } from "../executor/execution.ts";
import { copiesData, requestGrowth } from "../executor/write-memory.ts";
import { overCopyLimit } from "../state/scripts/growth-limit.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { countOf, isTree, kindOf, kinds } from "../storage/trees/head.ts";
import { chunkNodeBytes } from "../structures/strings/string-reader.ts";
import { bytesAdded, bytesOfTargets } from "../types/added-bytes.ts";
import { storedBytesAt, treeBytesOf } from "../types/size.ts";

/**
 * Returns a handler that applies the log entry's `GrowthLimit` if the command copies stored data. The source can be
 * much larger than it was on the member that admitted the command.
 */
export function limitCopies(command: Command, run: Handler): Handler {
  // A temporary result is often deleted by the same pipeline or transaction.
  if (command.growth === "deletion")
    return (x) => (isLimited(x) && x.state.growthLimit.copiedBytes > 0 ? runMeasured(x, run) : run(x));
  if (!copiesData(command)) return run;
  return (x) => {
    const { state } = x;
    if (!isLimited(x)) run(x);
    else if (!state.growthLimit.isExceeded || !mayOutgrowRequest(x)) runMeasured(x, run);
    else rejectGrowth(x);
  };
}

/** Rejects a command that the `GrowthLimit` does not allow, and aborts its transaction. */
export function rejectGrowth({ state, out }: Execution): void {
  if (state.isInTransaction) state.budget.error ||= overCopyLimit;
  out.error(overCopyLimit);
}

/** False for the commands of a script, which is limited as a whole. */
export function isLimited({ state, out }: Execution): boolean {
  return state.growthLimit.isOn && state.rules.copyGrowthLimits && out !== callWriter;
}

/** Whether a command may store more than was reserved for its request. */
function mayOutgrowRequest({ command, args, keyspace }: Execution): boolean {
  let hasTarget = false;
  let bytes = command.growth === "copy" ? streamBytesOf(keyspace, args) : 0;
  for (const spec of keySpecsOf(command))
    for (const at of keyPositions(spec, args, 0) ?? []) {
      if (spec.use.startsWith("OW")) hasTarget = true;
      else bytes += storedBytesAt(keyspace, args, at);
    }
  // SORT with GET also reads keys that it does not name.
  // BITOP NOT fills the gaps of a chunked string.
  const isUnbounded = command.growth === "sort" || (command.growth === "bitwise" && bytes >= chunkNodeBytes);
  return hasTarget && (isUnbounded || bytes > requestGrowth(args));
}

function runMeasured(x: Execution, run: Handler): void {
  const { state, keyspace, command } = x;
  const before = bytesOfTargets(keyspace, command, x.args);
  const count = (args: Arguments): void => {
    const streamBytes = command.growth === "copy" ? streamBytesOf(keyspace, args) : 0;
    const bytes = streamBytes > 0 ? streamBytes - before : bytesAdded(keyspace, command, args, before);
    if (Math.abs(bytes) <= requestGrowth(args)) return;
    state.growthLimit.addCopy(bytes);
    if (!state.isInTransaction) state.growthLimit.commit();
  };
  run(x);
  const { slice } = x;
  if (slice === undefined) {
    if (x.changed) count(x.args);
    return;
  }
  const args = x.args.copy();
  x.slice = (isGone) => {
    const isDone = slice(isGone);
    if (isDone) count(args);
    return isDone;
  };
}

/** Returns the size of a large stream at the first key, or else 0. It reads all blocks, since samples can miss large entries. */
function streamBytesOf(keyspace: Keyspace, { bytes, start, end }: Arguments): number {
  const { arena } = keyspace;
  const handle = keyspace.peek(bytes, start[1]!, end[1]!);
  if (handle === 0 || !isTree(arena, handle) || kindOf(arena, handle) !== kinds.stream) return 0;
  return treeBytesOf(keyspace, handle, countOf(arena, handle));
}
