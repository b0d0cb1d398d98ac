import { once } from "node:events";
import { type FSWatcher, watch } from "node:fs";
import { type FileHandle, link, open, rmdir, unlink } from "node:fs/promises";
import { dirname } from "node:path";
import { realTimeoutSignal } from "../real-time.ts";

/** An inotify event arrives in the next event loop iteration, unless the kernel's queue has overflowed. */
const eventMsMax = 1_000;

/**
 * Removes a file and its directory, which must contain nothing else. Resolves with a writable handle if the file has
 * no other hard link, and no process has opened or mapped it under this name or one from before a rename. Linux only.
 *
 * Node.js has no file leases, and /proc hides the processes of other users and containers. However, an open file
 * keeps its directory alive, and inotify reports a directory's removal only when the last reference is gone. The
 * handle is opened through a hard link outside the directory, so it is no such reference.
 *
 * Each call verifies this behavior with a reader of its own: the event must not arrive until that reader is closed.
 */
export async function unlinkUnshared(path: string): Promise<FileHandle | undefined> {
  const directory = dirname(path);
  const alias = `${directory}.link`;
  const watchers: FSWatcher[] = [];
  const reader = await open(path, "r");
  let file: FileHandle | undefined;
  let isUnshared = false;
  try {
    await link(path, alias);
    file = await open(alias, "r+");
    await unlink(alias);
    await unlink(path);
    if ((await file.stat()).nlink > 0) return undefined;
    let isReleased = false;
    const fileWatcher = watch(`/proc/self/fd/${file.fd}`);
    watchers.push(fileWatcher);
    watchers.push(
      watch(directory, () => {
        isReleased = true;
      }),
    );
    await rmdir(directory);
    await receiveEvents(file, fileWatcher);
    if (isReleased) return undefined;
    await reader.close();
    await receiveEvents(file, fileWatcher);
    isUnshared = isReleased;
    return isUnshared ? file : undefined;
  } finally {
    for (const watcher of watchers) watcher.close();
    await Promise.all([reader.close(), isUnshared || file?.close()]);
  }
}

/** Waits for all earlier events by causing another one. The watchers of a thread share one queue. */
async function receiveEvents(file: FileHandle, watcher: FSWatcher): Promise<void> {
  await Promise.all([once(watcher, "change", { signal: realTimeoutSignal(eventMsMax) }), file.chmod(0o600)]);
}
