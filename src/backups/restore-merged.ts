import { join } from "node:path";
import { mergeOffline } from "../engine/commands/shard/merge-offline.ts";
import type { Engine } from "../engine/engine.ts";
import { replaceWithBackup, requireEmptyDirectory } from "../log/check/restore.ts";
import { type RestoreShardsOptions, verifySet } from "../log/check/restore-shards.ts";
import type { Backup } from "../log/check/shard-set.ts";
import { newIdentity, saveIdentity } from "../log/directory/identity.ts";
import { removeIfExists } from "../log/file-helpers.ts";
import type { SnapshotMeta } from "../log/snapshots/snapshot-file.ts";
import { verifySnapshot } from "../log/snapshots/verify-snapshot.ts";
import { loadState, type State, stateFile, writeState } from "../replica/snapshots/state-file.ts";
import { stateMetaOf } from "../replica/snapshots/state-meta.ts";

export interface RestoreMergedOptions extends RestoreShardsOptions {
  /** Called for each function library that conflicts with another shard's, and is therefore not restored. */
  readonly onConflict: (message: string) => void;
}

/**
 * Restores the backups of all shards as one unsplit node, and resolves with the header of its snapshot. The shards
 * are merged in memory. An interrupted restore cannot be started, and can be run again.
 */
export async function restoreMerged(options: RestoreMergedOptions): Promise<SnapshotMeta> {
  const { disk, random, directory, nodeId, onProgress = () => {} } = options;
  const quarter = (index: number) => (part: number) => onProgress((index + part) / 4);
  const set = await verifySet(options, quarter(0));
  await disk.makeDirectory(directory);
  const lock = await disk.lock(directory);
  try {
    await requireEmptyDirectory(disk, directory);
    const state = await mergeAll(options, set, quarter(1));
    const mark = { isRestoring: true } as const;
    await saveIdentity(disk, directory, { ...newIdentity(nodeId, random, state.meta.hashKey), ...mark });
    await writeState(options, state);
    const file = join(directory, stateFile);
    const merged = await verifySnapshot(disk, file, quarter(2));
    const meta = await replaceWithBackup({ ...options, source: disk, file }, merged, { mark }, quarter(3));
    await removeIfExists(disk, file);
    return meta;
  } finally {
    await lock.release();
  }
}

async function mergeAll(
  options: RestoreMergedOptions,
  set: readonly Backup[],
  onProgress: (part: number) => void,
): Promise<State> {
  const loadAt = (at: number): Promise<Engine> =>
    loadState(options.source ?? options.disk, set[at]!, options.clock, (part) =>
      onProgress((at + part) / set.length),
    );
  const engine = await loadAt(0);
  for (let at = 1; at < set.length; at++) {
    const source = await loadAt(at);
    mergeLibraries(engine, source, (problem) => options.onConflict(`${set[at]!.file}: ${problem}`));
    mergeOffline(engine, source);
  }
  const { sharding: _, ...home } = set[0]!.meta;
  // The oldest backup determines how many revisions the cluster may have issued since.
  const createdWallMs = Math.min(...set.map(({ meta }) => meta.createdWallMs));
  return { engine, meta: { ...home, ...stateMetaOf(engine), createdWallMs } };
}

/** Adds the libraries that only the source has, or has in a newer version. */
function mergeLibraries(
  { functions: target }: Engine,
  { functions: source }: Engine,
  onConflict: (problem: string) => void,
): void {
  for (const library of source.sorted) {
    const { name, functions, bytes } = library;
    const [code, known] = [source.codeOf(library), target.libraries.get(name)];
    const newerMs = (source.changes.get(name)?.atMs ?? 0) - (target.changes.get(name)?.atMs ?? 0);
    if (newerMs < 0 || (known !== undefined && target.codeOf(known) === code)) continue;
    const problem =
      known !== undefined && newerMs === 0
        ? "a lower shard has another version"
        : target.refusalOf(functions, bytes, known);
    if (problem === "") target.add(name, functions, code);
    else
      onConflict(
        `the library ${name} was not restored (${problem}): load the right version with FUNCTION LOAD REPLACE`,
      );
  }
}
