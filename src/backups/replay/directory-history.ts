import { join } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { Engine } from "../../engine/engine.ts";
import { scanStoredLog } from "../../log/check/stored-log.ts";
import { readCorruptionMark } from "../../log/directory/corruption-mark.ts";
import { readHardState } from "../../log/directory/hard-state.ts";
import { type Identity, readIdentity, unfinishedWork } from "../../log/directory/identity.ts";
import { readSkipped } from "../../log/directory/skipped-commands.ts";
import { entryKinds } from "../../log/entry.ts";
import { describeFault } from "../../log/fault.ts";
import { listIfExists, withFile } from "../../log/file-helpers.ts";
import { retainedFolder } from "../../log/retention/retained-files.ts";
import { readSnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import { VALID } from "../../log/wal/record.ts";
import { MORE, RecordCursor } from "../../log/wal/record-cursor.ts";
import type { SegmentHeader } from "../../log/wal/segment-header.ts";
import { Window } from "../../log/wal/window.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import { decodeConfiguration } from "../../raft/configuration.ts";
import type { Entry } from "../../raft/types.ts";
import { firstOf, isAloneIn } from "../../replica/members/members.ts";
import { stateMetaOf } from "../../replica/snapshots/state-meta.ts";
import { EntryTimes } from "./entry-times.ts";
import { type Base, baseOf, type Extent, type History } from "./history.ts";
import { LogIndex, type RecordRun } from "./log-index.ts";

/**
 * Indexes the data directory of a stopped member without changing it. Resolves with undefined if it belongs to no
 * cluster. Rejects with KvorumError if its data is not that of its cluster.
 */
export async function readDirectoryHistory(
  disk: Disk,
  directory: string,
  shard: number,
): Promise<History | undefined> {
  const identity = await readIdentity(disk, directory);
  if (identity === undefined || identity.isUnbound) return undefined;
  await refuseInvalidData(disk, directory, identity);
  const { clusterId, nodeId } = identity;
  const damage: History["damage"] = new Map();
  const bases = (await readBases(disk, directory, damage)).filter(({ meta }) => meta.clusterId === clusterId);
  const snapshots = bases.map(({ meta }) => meta);
  const { commit = 0, commitTerm = 0 } = (await readHardState(disk, directory)) ?? {};
  const configurations = [
    firstOf(identity),
    ...snapshots.flatMap(({ configuration }) => configuration ?? []),
  ];
  const log = new LogIndex(
    [...snapshots, { index: commit, term: commitTerm }],
    configurations.every((configuration) => isAloneIn(configuration, nodeId)),
  );
  const times = new EntryTimes(bases);
  let firstWallMs: number | undefined;
  const options = { disk, directory, clusterId: Buffer.from(clusterId, "hex") };
  const { headers, faults } = await scanStoredLog(options, (record, bytes, at, place) => {
    const { index, term, kind } = record;
    const payload = record.payload(bytes, at);
    if (kind === entryKinds.configuration)
      log.isSoleVoter &&= isAloneIn(decodeConfiguration(payload), nodeId);
    const wallMs = times.next({ index, term, kind, payload });
    firstWallMs ??= wallMs;
    log.add(record, place, wallMs);
    return undefined;
  });
  for (const fault of faults) damage.set(fault.file, `the log is damaged: ${describeFault(fault)}`);
  const newest = snapshots.at(-1);
  // The member may have crashed between saving a snapshot from the leader and restarting its log.
  if (newest !== undefined && !log.continuesFrom(newest)) log.install(newest);
  if (log.runs[0]?.previousIndex === 0 && firstWallMs !== undefined)
    bases.unshift(emptyBase(identity, firstWallMs));
  const extents = log.runs.map((run, at): Extent => {
    // The next entry may have the same time, unless the log ends here.
    const isEnd = at === log.runs.length - 1 && faults.length === 0;
    // A sole voter cannot lag, so the snapshot of its shutdown shows how long it was idle.
    const stoppedMs = log.isSoleVoter && newest?.index === run.lastIndex ? newest.createdWallMs : 0;
    const coveredWallMs = isEnd ? Math.max(run.lastWallMs, stoppedMs) : run.lastWallMs - 1;
    return { ...run, coveredWallMs, read: () => readRun(disk, headers.get(run.file)!, run) };
  });
  const skipped = await readSkipped(disk, directory);
  const committedIndex = Math.max(log.committedIndex, newest?.index ?? 0);
  return { clusterId, shard, source: disk, bases, extents, skipped, committedIndex, damage };
}

/** Reads the headers of the current and the retained snapshots, oldest first. */
export async function readBases(disk: Disk, directory: string, damage: History["damage"]): Promise<Base[]> {
  const bases: Base[] = [];
  for (const folder of [join(directory, retainedFolder), join(directory, "snapshots")])
    for (const name of await listIfExists(disk, folder)) {
      if (!/^[0-9a-f]{16}\.snapshot$/.test(name)) continue;
      const file = join(folder, name);
      await readSnapshotMeta(disk, file).then(
        (meta) => bases.push(baseOf(file, meta)),
        (error: Error) => damage.set(file, error.message),
      );
    }
  return bases.sort((a, b) => a.meta.index - b.meta.index);
}

async function refuseInvalidData(disk: Disk, directory: string, identity: Identity): Promise<void> {
  const unfinished = unfinishedWork(identity);
  if (unfinished !== undefined) throw new KvorumError("ERR", `${directory} contains ${unfinished}`);
  if (identity.isVoid || (await readCorruptionMark(disk, directory)) !== undefined)
    throw new KvorumError("ERR", `the data in ${directory} differs from its cluster's: use another member`);
}

function emptyBase({ clusterId, hashKey }: Identity, createdWallMs: number): Base {
  const state = stateMetaOf(new Engine(hashKey));
  return baseOf(undefined, { ...state, clusterId, hashKey, index: 0, term: 0, createdWallMs });
}

function readRun(disk: Disk, header: SegmentHeader, run: RecordRun): Promise<Entry[]> {
  return withFile(disk, run.file, { mode: "read" }, async (file) => {
    const window = new Window(file, Math.min(limits.logReadBytes, header.fileBytes), true);
    const cursor = new RecordCursor(window, header, run.offset, run.sequence);
    const entries: Entry[] = [];
    while (entries.length < run.lastIndex - run.previousIndex) {
      const status = cursor.inspect();
      if (status === MORE && (await cursor.load())) continue;
      if (status !== VALID)
        throw new KvorumError("ERR", `${run.file} is damaged at offset ${cursor.position}`);
      const { index, term, kind } = cursor.view;
      entries.push({ index, term, kind, payload: cursor.view.payload(window.bytes, cursor.at) });
      cursor.advance();
    }
    return entries;
  });
}
