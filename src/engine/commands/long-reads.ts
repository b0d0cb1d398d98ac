import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { firstKeyOf, parseKeyCount } from "../../protocol/commands/keys.ts";
import { isLarge } from "../executor/long/runner.ts";
import { forEachQueued } from "../executor/transaction.ts";
import type { State } from "../state/state.ts";
import { countOf, isTree } from "../storage/trees/head.ts";
import { commandsById } from "./index.ts";

/**
 * Whether a read will run in time slices because it visits all keys, or because it needs the ordered key
 * index and that is not fully built yet.
 */
function readsAllKeys({ keyspaces }: State, { id }: Command, db: number): boolean {
  const known = commandsById[id];
  if (known?.needsOrder === true) return keyspaces[db]!.order?.isComplete !== true;
  return known?.isLong === true;
}

/** Whether a read must wait, because it could see some changes of a long write but not all. */
export function waitsForLongWrite({ partlyWritten }: State, command: Command, db: number): boolean {
  if (partlyWritten === 0) return false;
  // Scripts and etcd requests may read a database other than the selected one.
  return (
    ((partlyWritten >>> db) & 1) !== 0 || command.group === "scripting" || command.isEtcdRequest === true
  );
}

/** Whether `Executor.read` would not notice an expired key, so that a read must wait for an entry with its time. */
export function mayMissExpiry({ shard }: State, { route }: Command): boolean {
  // A shard that suspends expiry ignores the TTLs of its keys, and the engine does not execute WATCH.
  return shard.suspendsExpiry || route !== "read";
}

/** Whether `Executor.readAhead` may execute a read. A search would remove the documents that it hides from their index. */
export function mayReadAhead({ route, group }: Command): boolean {
  return route === "read" && group !== "search";
}

/**
 * Predicts whether a queued read will run in time slices because it visits all keys or many elements of large
 * collections. Commands without `isLong` cannot be predicted: the job runner decides when they execute.
 */
export function isLongRead(state: State, command: Command, args: Arguments, db: number): boolean {
  const known = commandsById[command.id];
  if (known?.isLongRequest !== undefined) return known.isLongRequest(state, args, db);
  const isLong = known?.isLong;
  if (typeof isLong !== "function") return readsAllKeys(state, command, db);
  const keyspace = state.keyspaces[db]!;
  const { keyCount, lastKey } = command;
  const first = firstKeyOf(command, args);
  if (first === 0) return false;
  const last =
    keyCount === undefined
      ? lastKey + (lastKey < 0 ? args.count : 0)
      : keyCount + parseKeyCount(args, keyCount);
  const counts: number[] = [];
  for (let key = first; key <= last; key++) {
    const handle = keyspace.peek(args.bytes, args.start[key]!, args.end[key]!);
    counts.push(handle !== 0 && isTree(keyspace.arena, handle) ? countOf(keyspace.arena, handle) : 0);
  }
  return isLarge(isLong(counts, args), 0);
}

/** Whether a write may make the name of a search index refer to one that is not built. Scripts cannot be predicted. */
export function mayStartBuild({ group, name, route }: Command, args: Arguments): boolean {
  let mayStart = group === "search" || name === "swapdb";
  if (route === "transaction")
    forEachQueued(args, (queued, queuedArgs) => {
      mayStart = mayStartBuild(queued, queuedArgs);
      return !mayStart;
    });
  return mayStart;
}
