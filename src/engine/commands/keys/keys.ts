import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { placeAt, spanOf } from "../../state/waiters/waiter.ts";
import { valueTypeOf } from "../../types/index.ts";
import { sameArguments } from "../shared/arguments.ts";
import { noSuchKey } from "../shared/errors.ts";
import { findKey, readKey } from "../shared/lookup.ts";
import { inspectKey } from "../shared/peek.ts";
import { removeRecord } from "../shared/values.ts";
import { renameRecord } from "./copy.ts";

const renames = {
  since: 1,
  allocates: "value",
  event: ["generic", "rename_to"],
  removalEvent: ["generic", "rename_from"],
} as const;

/** Commands on whole keys, whatever the type of their values. */
export const keyCommands: EngineCommands = {
  del: { run: del, since: 1, allocates: "none", event: ["generic", "del"] },
  unlink: { run: del, since: 1, allocates: "none", event: ["generic", "del"] },
  exists: { run: exists, since: 1, allocates: "none", event: "none" },
  touch: { run: touch, since: 1, allocates: "none", event: "none" },
  type: { run: type, since: 1, allocates: "none", event: "none" },
  rename: { run: rename, ...renames },
  renamenx: { run: renamenx, ...renames },
};

function del(x: Execution): void {
  const { count } = x.args;
  const { deadlines } = x.keyspace;
  const isBulk = count > bulkKeysMin;
  if (isBulk) deadlines.beginRemovals(count - 1);
  const { returns } = x.state;
  let removed = 0;
  for (let i = 1; i < count; i++) {
    if (returns.isTracking) returns.deleted(x.db, spanOf(x, i));
    const handle = findKey(x, i);
    if (handle === 0) continue;
    removeRecord(x, handle);
    removed++;
  }
  if (isBulk) deadlines.endRemovals();
  x.out.integer(removed);
}

/** With at least this many keys, DEL removes their expiry times in bulk. */
const bulkKeysMin = 64;

function exists(x: Execution): void {
  countKeys(x, inspectKey);
}

/** TOUCH counts as an access even after CLIENT NO-TOUCH. */
function touch(x: Execution): void {
  const { accesses } = x.state;
  const { isMuted } = accesses;
  accesses.isMuted = false;
  countKeys(x, accesses.kinds[x.db] === undefined ? readAndRecord : readKey);
  accesses.isMuted = isMuted;
}

/** Looks up a key and records the access, which `readKey` does only under an LRU or LFU policy. */
function readAndRecord(x: Execution, index: number): number {
  const handle = readKey(x, index);
  if (handle !== 0) x.state.accesses.used(x.keyspace, x.keyspace.hashOf(handle), x.now);
  return handle;
}

/** Replies with the number of keys that exist. A key that is given twice counts twice. */
function countKeys(x: Execution, find: typeof readKey): void {
  const { count } = x.args;
  let found = 0;
  for (let i = 1; i < count; i++) if (find(x, i) !== 0) found++;
  x.out.integer(found);
}

function type(x: Execution): void {
  const handle = inspectKey(x, 1);
  x.out.simple(handle === 0 ? "none" : valueTypeOf(x.keyspace.arena, handle).name);
}

function rename(x: Execution): void {
  const source = findKey(x, 1);
  if (source === 0) {
    x.out.error(noSuchKey);
    return;
  }
  if (!sameArguments(x, 1, 2)) {
    const { returns } = x.state;
    if (returns.isTracking) returns.discarded(x.db, spanOf(x, 2), placeAt(x, 1));
    renameRecord(x, source, 2);
  }
  x.out.ok();
}

function renamenx(x: Execution): void {
  const source = findKey(x, 1);
  if (source === 0) {
    x.out.error(noSuchKey);
    return;
  }
  const free = findKey(x, 2) === 0;
  if (free) renameRecord(x, source, 2);
  x.out.integer(free ? 1 : 0);
}
