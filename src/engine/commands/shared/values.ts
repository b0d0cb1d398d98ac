import type { Execution } from "../../executor/execution.ts";
import { fitsRecord } from "../../state/long-arguments/joined-command.ts";
import { markRaw, valueLength } from "../../storage/memory/record.ts";

/** Sets the key that one argument names to the value that another one holds. */
export function putArgument(x: Execution, key: number, value: number, deadline: number): number {
  const { args } = x;
  return putBytes(x, key, args.bytes, args.start[value]!, args.end[value]!, deadline);
}

/** Sets the key that an argument names to bytes [from, to). */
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
    // A snapshot may still read the parts.
    if (x.state.image?.reads(adoptedBuffer) === true) x.keyspace.arena.lend(handle);
    return handle;
  }
  // requestWork has counted the bytes of the request already.
  if (value !== args.bytes) x.work += to - from;
  return x.keyspace.put(args.bytes, args.start[key]!, args.end[key]!, value, from, to, deadline);
}

/**
 * Makes the value of the first key at least `size` bytes long, padded with zeros, for a command that then
 * changes its bytes. `handle` is the key's record, 0 if it is absent. Returns the record with the value.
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
  const moved = keyspace.resize(handle, after);
  x.work += moved === handle ? after - before : after;
  return moved;
}

export function removeRecord(x: Execution, handle: number): void {
  x.keyspace.remove(handle);
  x.changed = true;
}
