import { join } from "node:path";
import { limits } from "../base/limits.ts";
import { type RestoreOptions, requireEmptyDirectory } from "../log/check/restore.ts";
import { newIdentity, saveIdentity } from "../log/directory/identity.ts";
import { removeIfExists, withFile, writeTo } from "../log/file-helpers.ts";
import type { DiskFile, FileSource, ReadableFile } from "../platform/disk/disk.ts";
import { type State, writeState } from "../replica/snapshots/state-file.ts";

type StagingOptions = Omit<RestoreOptions, "file">;

/** Writes replayed states as temporary backups for `restore`. Empties `states` to free their memory. */
export function withStagedBackups<T>(
  options: StagingOptions,
  states: State[],
  restore: (files: readonly string[]) => Promise<T>,
): Promise<T> {
  return withStagedFiles(
    options,
    states.length,
    (name) => writeState(options, states.shift()!, name),
    restore,
  );
}

/** Downloads backups for `restore`, which reads each twice. Its source opens the local copy of each URL. */
export function withDownloads<T>(
  options: StagingOptions,
  remote: FileSource,
  urls: readonly string[],
  restore: (source: FileSource) => Promise<T>,
): Promise<T> {
  const { disk, directory, onProgress = () => {} } = options;
  const download = (name: string, at: number): Promise<void> =>
    withFile(remote, urls[at]!, { mode: "read" } as const, (from) =>
      withFile(disk, join(directory, name), { mode: "create" }, (to) =>
        copy(from, to, (part) => onProgress((at + part) / urls.length)),
      ),
    );
  return withStagedFiles(options, urls.length, download, (files) =>
    restore({
      async open(url, mode) {
        const file = await disk.open(files[urls.indexOf(url)]!, mode);
        return { path: url, size: () => file.size(), read: file.read.bind(file), close: () => file.close() };
      },
    }),
  );
}

async function copy(from: ReadableFile, to: DiskFile, onProgress: (part: number) => void): Promise<void> {
  const buffer = Buffer.allocUnsafeSlow(limits.snapshotReadBytes);
  const size = await from.size();
  for (let at = 0; at < size; at += buffer.length) {
    onProgress(at / size);
    await writeTo(to, [buffer.subarray(0, await from.read(buffer, 0, buffer.length, at))], at);
  }
}

const prefix = "staged-";

/** Writes temporary files into the new data directory. No node can start from it until `restore` has succeeded. */
async function withStagedFiles<T>(
  { disk, directory, nodeId, random }: StagingOptions,
  count: number,
  write: (name: string, at: number) => Promise<void>,
  restore: (files: readonly string[]) => Promise<T>,
): Promise<T> {
  const files: string[] = [];
  await disk.makeDirectory(directory);
  try {
    const lock = await disk.lock(directory);
    try {
      // The shards of an unfinished restore are checked by `restore`.
      const leftovers = await disk.list(directory);
      await requireEmptyDirectory(disk, directory, leftovers);
      await saveIdentity(disk, directory, { ...newIdentity(nodeId, random), isRestoring: true });
      for (const name of leftovers) if (name.startsWith(prefix)) await disk.remove(join(directory, name));
      for (let at = 0; at < count; at++) {
        const name = `${prefix}${at}.kvorum`;
        files.push(join(directory, name));
        await write(name, at);
      }
    } finally {
      await lock.release();
    }
    return await restore(files);
  } finally {
    for (const file of files) await removeIfExists(disk, file);
  }
}
