import { join } from "node:path";
import { limits } from "../../base/limits.ts";
import type { Engine } from "../../engine/engine.ts";
import { SnapshotImage } from "../../engine/snapshot/image.ts";
import type { RestoreOptions } from "../../log/check/restore.ts";
import { removeIfExists, withFile } from "../../log/file-helpers.ts";
import { SnapshotFileWriter, type SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import { yieldToEventLoop } from "../../platform/clock.ts";

/** The backup that is written into a data directory, and from which that directory is then restored. */
export const stateFile = "recovery.kvorum";

export interface State {
  readonly engine: Engine;
  readonly meta: SnapshotMeta;
}

/** Writes recovery.kvorum atomically, through a temporary file. */
export async function writeState(
  { disk, directory, clock }: Pick<RestoreOptions, "disk" | "directory" | "clock">,
  { engine, meta }: State,
): Promise<void> {
  const path = join(directory, stateFile);
  const partial = `${path}.partial`;
  await removeIfExists(disk, partial);
  await withFile(disk, partial, { mode: "create" }, async (file) => {
    const writer = new SnapshotFileWriter(file, clock);
    writer.isUnthrottled = true;
    await writer.begin(meta);
    const image = new SnapshotImage(engine);
    try {
      for (let hasMore = true; hasMore; ) {
        hasMore = image.next(limits.imageRecordsPerTurn);
        for (let chunk = image.take(); chunk !== undefined; chunk = image.take()) await writer.write(chunk);
        await yieldToEventLoop(clock);
      }
    } finally {
      image.close();
    }
    await writer.end();
  });
  await disk.rename(partial, path);
  await disk.syncDirectory(directory);
}
