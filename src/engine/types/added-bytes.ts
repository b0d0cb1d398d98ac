import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { keyPositions, keySpecsOf } from "../../protocol/commands/keys.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { keyLength, valueLength } from "../storage/memory/record.ts";
import { slotBytes } from "../storage/memory/size-classes.ts";
import { treeBytesOf } from "./size.ts";

/** Returns the size of the keys that a command writes, for `bytesAdded`. It is the same on all members. */
export function bytesOfTargets(keyspace: Keyspace, command: Command, args: Arguments): number {
  if (storesStreamArguments(command)) return 0;
  if (command.firstKey === 1 && command.lastKey === 1 && keySpecsOf(command).length === 1)
    return bytesOf(keyspace, handleAt(keyspace, args, 1));
  // A command may name a key twice.
  const handles = new Set<number>();
  // XREADGROUP adds pending entries to keys that it declares as read-only.
  for (const spec of keySpecsOf(command))
    if (!spec.use.startsWith("RO") || command.group === "stream")
      for (const at of keyPositions(spec, args, 0) ?? []) handles.add(handleAt(keyspace, args, at));
  let bytes = 0;
  for (const handle of handles) bytes += bytesOf(keyspace, handle);
  return bytes;
}

/** Returns the net growth caused by a write that has just succeeded. `before` is its earlier `bytesOfTargets`. */
export function bytesAdded(keyspace: Keyspace, command: Command, args: Arguments, before: number): number {
  if (storesStreamArguments(command)) return command.denyOom ? args.to - args.from : 0;
  // The target of MOVE, and of COPY with the option DB, is in another database.
  if (command.growth === "move") return 0;
  if (command.growth === "copy" && args.count > 4) return bytesOf(keyspace, handleAt(keyspace, args, 1));
  return bytesOfTargets(keyspace, command, args) - before;
}

/** Whether a write to a stream is measured by its arguments, because the size of a stream is only sampled. */
function storesStreamArguments({ group, growth }: Command): boolean {
  return group === "stream" && growth !== "deliveries";
}

function handleAt(keyspace: Keyspace, { bytes, start, end }: Arguments, index: number): number {
  return keyspace.peek(bytes, start[index]!, end[index]!);
}

/** Returns the size of a key with its value, or 0 for the handle 0. */
export function bytesOf(keyspace: Keyspace, handle: number, streamSamples?: number): number {
  if (handle === 0) return 0;
  const { arena } = keyspace;
  return (
    slotBytes(bytesPerKey + keyLength(arena, handle) + valueLength(arena, handle)) +
    treeBytesOf(keyspace, handle, streamSamples)
  );
}

/** A record's header and its entry in the index. */
const bytesPerKey = 32;
