import { join } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { Engine } from "../../engine/engine.ts";
import { SnapshotImage } from "../../engine/snapshot/image.ts";
import type { RestoreOptions } from "../../log/check/restore.ts";
import type { Backup } from "../../log/check/shard-set.ts";
import { removeIfExists } from "../../log/file-helpers.ts";
import { replaceFile } from "../../log/replace-file.ts";
import {
  readSnapshotFile,
  SnapshotFileWriter,
  type SnapshotMeta,
} from "../../log/snapshots/snapshot-file.ts";
import type { SnapshotStore } from "../../log/snapshots/snapshots.ts";
import { type Clock, yieldToEventLoop } from "../../platform/clock.ts";
import type { DiskFile, FileSource } from "../../platform/disk/disk.ts";
import { loadSnapshot } from "./recovery.ts";

/** The backup that is written into a data directory, and from which that directory is then restored. */
export const stateFile = "recovery.kvorum";

export interface State {
  readonly engine: Engine;
  readonly meta: SnapshotMeta;
}

/** Writes a state as a backup, atomically, through a temporary file. */
export async function writeState(
  { disk, directory, clock }: Pick<RestoreOptions, "disk" | "directory" | "clock">,
  { engine, meta }: State,
  name: string = stateFile,
): Promise<void> {
  const path = join(directory, name);
  const temporary = `${path}.partial`;
  const fill = async (file: DiskFile): Promise<void> => {
    const writer = new SnapshotFileWriter(file, clock);
    writer.isUnthrottled = true;
    await writer.begin(meta);
    const image = new SnapshotImage(engine);
    try {
      for (let hasMore = true; hasMore;) {
        hasMore = image.next(limits.imageRecordsPerTurn);
        for (let chunk = image.take(); chunk !== undefined; chunk = image.take()) await writer.write(chunk);
        await yieldToEventLoop(clock);
      }
    } finally {
      image.close();
    }
    await writer.end();
  };
  await removeIfExists(disk, temporary);
  await replaceFile(disk, path, { temporary, fill });
}

/** Loads a snapshot or backup into a new engine. */
export async function loadState(
  source: FileSource,
  { file, meta }: Backup,
  clock: Clock,
  onProgress: (part: number) => void = () => {},
): Promise<Engine> {
  const engine = new Engine(meta.hashKey);
  const read: SnapshotStore["read"] = async (_, onChunk) => {
    if (JSON.stringify(await readSnapshotFile(source, file, onChunk, onProgress)) !== JSON.stringify(meta))
      throw new KvorumError("ERR", `${file} was replaced during the restore: run the command again`);
  };
  await loadSnapshot(engine, { read }, meta, clock, onProgress);
  return engine;
}
