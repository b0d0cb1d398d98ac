import { SimDisk } from "../../sim/disk/disk.ts";
import { SnapshotFileWriter, type SnapshotMeta } from "../../src/log/snapshots/snapshot-file.ts";
import { systemClock } from "../../src/platform/clock.ts";

/** Returns a backup without keys that has these fields in its header. */
export async function emptyBackup(
  fields: Partial<SnapshotMeta> & Pick<SnapshotMeta, "clusterId">,
): Promise<Buffer> {
  const disk = new SimDisk();
  const writer = new SnapshotFileWriter(await disk.open("/backup", { mode: "create" }), systemClock);
  const state = {
    index: 1,
    term: 1,
    revision: 0,
    timeMs: 0,
    hashKey: [1, 2],
    keys: [],
    sessions: 0,
  } as const;
  await writer.begin({ format: 8, engineVersion: 8, createdWallMs: 0, ...state, ...fields });
  await writer.end();
  return disk.peek("/backup")!;
}
