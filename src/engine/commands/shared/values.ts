import type { Execution } from "../../executor/execution.ts";
import { fitsRecord } from "../../state/long-arguments/joined-command.ts";
import { markRaw, valueLength } from "../../storage/memory/record.ts";

/** Sets the key in argument `key` to the string in argument `value`, and returns the record handle. */
export function putArgument(x: Execution, key: number, value: number, deadline: number): number {
  const { args } = x;
  return putBytes(x, key, args.bytes, args.start[value]!, args.end[value]!, deadline);
}

/** Sets the key in argument `key` to bytes [from, to) of `value`, and returns the record handle. */
export function putBytes(
  x: Execution,
  key: number,
  value: Buffer,
  from: number,
  to: number,
  deadline: number,
): number {
  const { args } = x;
  x.changed = true;
  const { adoptedBuffer } = x.state;
  if (
    adoptedBuffer !== undefined &&
    adoptedBuffer.bytes === value &&
    adoptedBuffer.from === from &&
    to === value.length &&
    fitsRecord(adoptedBuffer, args.lengthOf(key))
  ) {
    const handle = x.keyspace.putAdopted(args.bytes, args.start[key]!, args.end[key]!, value, from, deadline);
    // The record has taken over the buffer of a large argument instead of copying it. If a snapshot in
    // progress is still reading that buffer, mark the record so that it is not overwritten in place.
    if (x.state.image?.reads(adoptedBuffer) === true) x.keyspace.arena.lend(handle);
    return handle;
  }
  // Charge for the copy only if the value is not part of the request, whose bytes the executor already
  // counts.
  if (value !== args.bytes) x.work += to - from;
  return x.keyspace.put(args.bytes, args.start[key]!, args.end[key]!, value, from, to, deadline);
}

/**
 * Zero-pads the first key's value to at least `size` bytes, for a command that then edits it in place.
 * `handle` is the key's record, or 0 if it does not exist. Returns the record's handle, which may have
 * changed.
 */
export function growValue(x: Execution, handle: number, size: number): number {
  const { args, keyspace } = x;
  x.changed = true;
  if (handle === 0) {
    x.work += size;
    const created = keyspace.putZeros(args.bytes, args.start[1]!, args.end[1]!, size);
    markRaw(keyspace.arena, created);
    return created;
  }
  const before = valueLength(keyspace.arena, handle);
  const after = Math.max(before, size);
  const mustCopy = keyspace.copiesForUndo(handle);
  const moved = keyspace.resize(handle, after);
  const isCopied = x.state.rules.layoutIndependentSteps ? mustCopy : moved !== handle;
  x.work += isCopied ? after : after - before;
  return moved;
}

export function removeRecord(x: Execution, handle: number): void {
  x.keyspace.remove(handle);
  x.changed = true;
}
