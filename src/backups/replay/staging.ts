import { join } from "node:path";
import { type RestoreOptions, requireEmptyDirectory } from "../../log/check/restore.ts";
import { ownershipOf } from "../../log/check/shard-set.ts";
import { newIdentity, saveIdentity } from "../../log/directory/identity.ts";
import { removeIfExists } from "../../log/file-helpers.ts";
import { type State, writeState } from "../../replica/snapshots/state-file.ts";

/**
 * Writes replayed states as temporary backups into the new data directory, and passes their paths to `restore`.
 * Empties `states` to free their memory. No node can start from the directory until `restore` has succeeded.
 */
export async function withStagedBackups<T>(
  options: Omit<RestoreOptions, "file">,
  states: State[],
  restore: (files: readonly string[]) => Promise<T>,
): Promise<T> {
  const { disk, directory, nodeId, random } = options;
  const shards = states.map(({ meta }) => `shard-${ownershipOf(meta).shard}`);
  const files: string[] = [];
  await disk.makeDirectory(directory);
  try {
    const lock = await disk.lock(directory);
    try {
      await requireEmptyDirectory(disk, directory, shards);
      await saveIdentity(disk, directory, {
        ...newIdentity(nodeId, random, states[0]!.meta.hashKey),
        isRestoring: true,
      });
      for (const shard of shards) {
        const name = `replayed.${shard}.kvorum`;
        files.push(join(directory, name));
        await writeState(options, states.shift()!, name);
      }
    } finally {
      await lock.release();
    }
    return await restore(files);
  } finally {
    for (const file of files.flatMap((one) => [one, `${one}.partial`])) await removeIfExists(disk, file);
  }
}
