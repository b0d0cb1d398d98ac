import type { SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import { verifySnapshot } from "../../log/snapshots/verify-snapshot.ts";
import type { FileSource } from "../../platform/disk/disk.ts";
import { progressBar } from "../print/progress.ts";

/** Verifies a whole backup and shows a progress bar. `onProgress` may throw to abort. */
export async function verifyWithProgress(
  source: FileSource,
  path: string,
  onProgress: () => void = () => {},
): Promise<SnapshotMeta> {
  const bar = await progressBar("checking");
  try {
    return await verifySnapshot(source, path, (part) => {
      onProgress();
      bar.update(part, 1);
    });
  } finally {
    bar.stop();
  }
}

/** Describes the contents of a backup, such as "3 keys, up to entry 7, revision 4". */
export function contentsOf({ keys, index, revision }: SnapshotMeta): string {
  const count = keys.reduce((sum, number) => sum + number, 0);
  return `${count} keys, up to entry ${index}, revision ${revision}`;
}
