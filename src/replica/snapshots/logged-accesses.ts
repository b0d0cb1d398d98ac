import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { Engine } from "../../engine/engine.ts";
import { BatchReader } from "../../engine/executor/batch.ts";
import { forEachQueued } from "../../engine/executor/transaction.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Wal } from "../../log/wal/wal.ts";
import { type Clock, yieldToEventLoop } from "../../platform/clock.ts";
import { DiskError } from "../../platform/disk/disk.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { numberedArguments } from "../../protocol/commands/families/session.ts";
import { keyPositions, keySpecsOf } from "../../protocol/commands/keys.ts";
import { commandNamed, execCommand } from "../../protocol/commands/table.ts";
import type { Entry, LogIndex } from "../../raft/types.ts";

type Log = Pick<Wal, "firstIndex" | "read">;

const accessReport = commandNamed("kvorum|used")!;

/**
 * Rebuilds the LRU or LFU statistics after loading a snapshot whose engine version cannot store them, as in a rolling
 * upgrade. The source is the log up to the snapshot's index, `to`, which reaches back to the previous snapshot: its
 * writes name their keys, and its access reports name the keys that were read. All other keys count as older.
 */
export async function loadLoggedAccesses(
  engine: Engine,
  log: Log,
  to: LogIndex,
  clock: Clock,
  onProgress: (fraction: number) => void,
): Promise<void> {
  const { accesses, keyspaces, rules } = engine;
  if (accesses.kind === undefined || rules.savedAccesses) return;
  const reader = new BatchReader();
  const record = recorderOf(engine, reader);
  const { firstIndex } = log;
  let hasBegun = false;
  for (let next = firstIndex; next <= to; ) {
    const entries = await readIfIntact(log, next);
    if (entries.length === 0) return;
    for (const { index, kind, payload } of entries) {
      if (index > to || kind !== entryKinds.commands) continue;
      reader.begin(payload);
      if (!hasBegun) {
        for (const { uses } of keyspaces) uses.forgetUses();
        accesses.begin(accesses.kind, reader.timeMs);
        hasBegun = true;
      }
      while (reader.next()) record(reader.command, reader.args, reader.db);
    }
    next += entries.length;
    onProgress(Math.min(1, (next - firstIndex) / (to + 1 - firstIndex)));
    await yieldToEventLoop(clock);
  }
}

/** Returns a function that records the accesses of a logged command, at the time of the reader's entry. */
function recorderOf(
  { accesses, keyspaces }: Engine,
  reader: BatchReader,
): (command: Command, args: Arguments, db: number) => true {
  return function record(command, args, db) {
    const { bytes, start, end } = args;
    const keyspace = keyspaces[db];
    if (command === accessReport) accesses.heard(keyspaces, bytes.subarray(start[2], end[2]), reader.timeMs);
    else if (command === execCommand) forEachQueued(args, record);
    else if (command.numbered !== undefined) record(command.numbered, numberedArguments(args), db);
    else if (keyspace !== undefined) {
      for (const spec of keySpecsOf(command))
        for (const at of keyPositions(spec, args, 0) ?? []) {
          if (at >= args.count) continue;
          const hash = keyspace.hashElement(bytes, start[at]!, end[at]!);
          if (keyspace.uses.useOf(hash) === 0) accesses.created(keyspace, hash, reader.timeMs);
          else accesses.used(keyspace, hash, reader.timeMs);
        }
    }
    return true;
  };
}

/** Resolves with no entries if they are unreadable. The log reports that, and the node can start without them. */
function readIfIntact(log: Log, from: LogIndex): Promise<Entry[]> {
  return log.read(from, limits.logReadBytes).catch((error: unknown) => {
    if (error instanceof DiskError || error instanceof KvorumError) return [];
    throw error;
  });
}
