import { basename, dirname, join } from "node:path";
import { clearClusterFiles } from "../../log/check/restore.ts";
import { corruptionFile } from "../../log/directory/corruption-mark.ts";
import { listIfExists, openOrCreate, removeIfExists } from "../../log/file-helpers.ts";
import type { Node } from "../../node/node.ts";
import { systemClock } from "../../platform/clock.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { withDirectory } from "../data-directory.ts";

/** Exists in a data directory while it is being erased, so that the erasure continues after a crash. */
const erasingFile = "erasing";
const pollMs = 100;

/**
 * Implements --rejoin-marker, which lets a removed member join its cluster again with an empty directory. It is
 * for Kubernetes, which gives a new pod the volume of the member that had its name before a scale-down.
 *
 * A member that is removed while its pod exists must stay removed, although its container is restarted. The
 * marker file tells the two cases apart: it is deleted with the pod, and created once the node has a leader.
 */
export class Rejoin {
  readonly #marker: string;
  readonly #directory: string;
  #hasHadLeader = false;

  constructor(marker: string, directory: string) {
    this.#marker = marker;
    this.#directory = directory;
  }

  /** Completes an interrupted erasure. Call it before the node starts. */
  async prepare(): Promise<void> {
    await systemDisk.makeDirectory(dirname(this.#marker));
    this.#hasHadLeader = (await systemDisk.list(dirname(this.#marker))).includes(basename(this.#marker));
    await resumeErasure(this.#directory);
  }

  /** Creates the marker as soon as `node` has a leader. Resolves then, or when the node has stopped. */
  async mark(node: Node): Promise<void> {
    if (this.#hasHadLeader) return;
    await new Promise<void>((resolve) => {
      const timer = systemClock.every(pollMs, () => {
        this.#hasHadLeader = node.replica.status?.leaderId !== undefined;
        if (this.#hasHadLeader) finish();
      });
      const finish = (): void => {
        timer.cancel();
        resolve();
      };
      void node.stopped.then(finish);
    });
    if (this.#hasHadLeader) await touch(this.#marker);
  }

  /** Whether the node may join again: it has never been a member since the marker was last deleted. */
  get isAllowed(): boolean {
    return !this.#hasHadLeader;
  }

  /** Deletes the node's files from the data directory. The node must have stopped. */
  erase(): Promise<void> {
    return eraseNode(this.#directory);
  }
}

/** Deletes the files of a node that has stopped from its data directory. */
export function eraseNode(directory: string): Promise<void> {
  return withDirectory(directory, true, async () => {
    await touch(join(directory, erasingFile));
    await clearClusterFiles(systemDisk, directory);
    await removeIfExists(systemDisk, join(directory, "identity.json"));
    await removeIfExists(systemDisk, join(directory, corruptionFile));
    await systemDisk.syncDirectory(directory);
    await systemDisk.remove(join(directory, erasingFile));
    await systemDisk.syncDirectory(directory);
  });
}

/** Completes an erasure that a crash has interrupted, if there is one. */
export async function resumeErasure(directory: string): Promise<void> {
  if ((await listIfExists(systemDisk, directory)).includes(erasingFile)) await eraseNode(directory);
}

/** Creates an empty file durably, unless it exists. */
export async function touch(path: string): Promise<void> {
  await (await openOrCreate(systemDisk, path)).close();
  await systemDisk.syncDirectory(dirname(path));
}
