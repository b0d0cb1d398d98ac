import { isBuiltInError, KvorumError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { readU32 } from "../../../base/numbers.ts";
import { viewOf } from "../../../base/words.ts";
import { refuseChunk } from "../../state/chunk-fault.ts";
import type { State } from "../../state/state.ts";
import { bytesOf, collectionFlag, keyStart, valueLength, valueStart } from "../../storage/memory/record.ts";
import {
  countOf,
  isTree,
  layoutOf,
  mayHaveFieldTtls,
  treeBit,
  treeShapes,
} from "../../storage/trees/head.ts";
import { Pack } from "../../storage/trees/pack.ts";
import { restoreTree } from "../../structures/collections/load.ts";
import { TreeEditor } from "../../structures/collections/tree-editor.ts";
import { parseRecord } from "../chunk.ts";
import {
  accessBytes,
  batchHeaderBytes,
  type FinalState,
  idleUnitMs,
  operationHeaderBytes,
  operations,
  spliceHeaderBytes,
} from "./batch.ts";
import { importSession, restrictSessions } from "./import-sessions.ts";

/**
 * Applies a batch of a `ShardExport` at the target of a merge. Keys keep their revisions. Returns false if the
 * batch is damaged or does not match the earlier ones, so that the copy must start again.
 */
export function importBatch(state: State, batch: Buffer): boolean {
  try {
    const revision = batch.readDoubleLE(0);
    if (!Number.isSafeInteger(revision)) return false;
    // A later write must give a key a revision that it never had in the source.
    state.revision = Math.max(state.revision, revision);
    state.context.revision = state.revision + 1;
    for (let at = batchHeaderBytes, to = 0; at < batch.length; at = to) {
      const from = at + operationHeaderBytes;
      to = from + readU32(batch, at + 1);
      const apply = handlers[batch[at]!];
      if (!(to <= batch.length)) return false;
      if (batch[at] === operations.put) put(state, batch, from, to, revision);
      else if (apply === undefined) return false;
      else apply(state, batch.subarray(from, to), revision);
    }
    return true;
  } catch (error) {
    if (error instanceof KvorumError || isBuiltInError(error, "RangeError") || error instanceof SyntaxError)
      return false;
    throw error;
  }
}

const handlers: Readonly<Record<number, (state: State, body: Buffer, revision: number) => void>> = {
  [operations.update]: update,
  [operations.delete]: remove,
  [operations.splice]: splice,
  [operations.session]: importSession,
  [operations.script]: importScript,
  [operations.finish]: finish,
};

/** Prepares a key for a change that bypasses revisions. Returns its record, or 0. */
function beginChange({ keyspaces, shard }: State, key: Buffer): number {
  const keyspace = keyspaces[0]!;
  keyspace.saver?.finishHash(keyspace.hashElement(key, 0, key.length));
  shard.deferredExpiry.resumeKey(key);
  return keyspace.locate(key, 0, key.length);
}

function remove(state: State, key: Buffer): void {
  const keyspace = state.keyspaces[0]!;
  const handle = beginChange(state, key);
  if (handle === 0) return;
  keyspace.remove(handle);
  keyspace.defragment();
}

function put(state: State, batch: Buffer, at: number, end: number, revision: number): void {
  const keyspace = state.keyspaces[0]!;
  const { metadata, location } = parseRecord(batch, at, revision);
  const { keyFrom, keyTo, valueTo } = location;
  const key = batch.subarray(keyFrom, keyTo);
  remove(state, key);
  if (metadata.flags === collectionFlag && (batch[keyTo]! & treeBit) !== 0) {
    restoreTree(keyspace, metadata, key, batch.subarray(keyTo, valueTo));
  } else {
    const handle = keyspace.restore(metadata, batch, keyFrom, keyTo, valueTo);
    for (let from = keyFrom + limits.copyBytesPerStep; from < valueTo; from += limits.copyBytesPerStep)
      keyspace.store.fill(handle, batch, keyFrom, from, valueTo);
  }
  if (end - valueTo !== accessBytes) return;
  const value = readU32(batch, valueTo + 1);
  const [idleMs, frequency] = batch[valueTo] === 1 ? [-1, value & 255] : [value * idleUnitMs, -1];
  state.accesses.brought(keyspace, keyspace.hashElement(key, 0, key.length), idleMs, frequency, state.now);
}

function update(state: State, body: Buffer, revision: number): void {
  const keyspace = state.keyspaces[0]!;
  const { arena } = keyspace;
  const { metadata, location } = parseRecord(body, 0, revision);
  const key = body.subarray(location.keyFrom, location.keyTo);
  const handle = beginTreeChange(state, key);
  const end = valueStart(arena, handle) + valueLength(arena, handle);
  const record = Buffer.from(bytesOf(arena, handle).subarray(keyStart(arena, handle), end));
  // The new header replaces the old one, except for the roots and the number of items.
  body.copy(record, key.length, location.keyTo);
  viewOf(record).setUint32(key.length + 1, countOf(arena, handle), true);
  if (mayHaveFieldTtls(arena, handle)) keyspace.expiring.leave(handle);
  keyspace.observer.discarding(handle);
  keyspace.removeRecord(handle);
  keyspace.restore(metadata, record, 0, key.length, record.length);
}

function splice(state: State, body: Buffer): void {
  const keyspace = state.keyspaces[0]!;
  const [size, rank, removed] = [readU32(body, 0), readU32(body, 4), readU32(body, 8)];
  const keyTo = spliceHeaderBytes + readU32(body, 12);
  const handle = beginTreeChange(state, body.subarray(spliceHeaderBytes, keyTo));
  const items = new Pack();
  items.open(body, viewOf(body), keyTo, body.length, 0, treeShapes[layoutOf(keyspace.arena, handle)]!);
  if (countOf(keyspace.arena, handle) !== size || rank + removed > size || !items.countItems())
    refuseChunk(0, "a change to another version of a collection");
  const editor = new TreeEditor(keyspace, handle);
  editor.remove(rank, removed);
  editor.insert(rank, items);
  editor.save();
}

function beginTreeChange(state: State, key: Buffer): number {
  const handle = beginChange(state, key);
  if (handle === 0 || !isTree(state.keyspaces[0]!.arena, handle))
    refuseChunk(0, "a change to a missing collection");
  return handle;
}

function importScript({ scripts }: State, body: Buffer): void {
  const textAt = 41;
  const text = body.toString("latin1", textAt);
  scripts.add(body.toString("latin1", 1, textAt), text, body[0] === 1 && scripts.canLoad(text.length));
}

/** Takes over what the source knows of sessions and of other shards. */
function finish(state: State, body: Buffer): void {
  const { shard } = state;
  const source: FinalState = JSON.parse(body.toString());
  restrictSessions(state, source);
  for (const [number, into] of Object.entries(source.ownership.merged ?? {}))
    shard.addTombstone(Number(number), into);
  for (const location of source.locations)
    if (!shard.isNumberUsed(location.shard) && location.first > shard.ownership.last) shard.locate(location);
  shard.updateImport({ status: "ready" });
}
