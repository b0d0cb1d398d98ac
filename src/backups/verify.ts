import { isPartial, ownershipOf, shardText } from "../log/check/shard-set.ts";
import type { SnapshotMeta } from "../log/snapshots/snapshot-file.ts";
import { verifySnapshot } from "../log/snapshots/verify-snapshot.ts";
import type { FileSource } from "../platform/disk/disk.ts";
import type { PhaseProgress } from "../remote/progress.ts";

/** Verifies a whole backup and reports the progress. `onProgress` may throw to abort. */
export async function verifyWithProgress(
  source: FileSource,
  path: string,
  progress: PhaseProgress,
  onProgress: () => void = () => {},
): Promise<SnapshotMeta> {
  await progress.begin("checking");
  try {
    return await verifySnapshot(source, path, (part) => {
      onProgress();
      progress.update(part, 1);
    });
  } finally {
    progress.stop();
  }
}

/** Describes the contents of a backup, such as "3 keys, up to entry 7, revision 4". */
export function contentsOf(meta: SnapshotMeta): string {
  const part = isPartial(meta) ? ` of ${shardText(meta)}` : "";
  return `${keysText([meta])}${part}, up to entry ${meta.index}, revision ${meta.revision}`;
}

/** Counts the keys of backups. Shortly after a split, a shard still has copies of keys that it no longer owns. */
export function keysText(metas: readonly SnapshotMeta[]): string {
  const count = metas.flatMap(({ keys }) => keys).reduce((sum, number) => sum + number, 0);
  const hasCopies = metas.some((meta) => ownershipOf(meta).sweepAt !== undefined);
  return `${hasCopies ? "at most " : ""}${count} keys`;
}
