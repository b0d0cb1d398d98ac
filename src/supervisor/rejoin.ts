import { basename, dirname } from "node:path";
import { assert } from "../base/assert.ts";
import { listIfExists } from "../log/file-helpers.ts";
import type { Node } from "../node/node.ts";
import type { Disk } from "../platform/disk/disk.ts";
import type { Platform } from "../platform/platform.ts";
import { eraseNode, resumeErasure, touch } from "./erase.ts";
import { waitWhileRunning } from "./markers.ts";

export async function hasMarker(disk: Disk, marker: string): Promise<boolean> {
  return (await listIfExists(disk, dirname(marker))).includes(basename(marker));
}

/**
 * Implements --rejoin-marker, which lets a removed member join its cluster again with an empty directory. It is
 * for Kubernetes, which gives a new pod the volume of the member that had its name before a scale-down.
 *
 * A member that is removed while its pod exists must stay removed, although its container is restarted. The
 * marker file tells the two cases apart: it is deleted with the pod, and created once the node has a leader.
 */
export class Rejoin {
  readonly #platform: Platform;
  readonly #marker: string;
  readonly #directory: string;
  #hasHadLeader = false;

  constructor(platform: Platform, marker: string, directory: string) {
    this.#platform = platform;
    this.#marker = marker;
    this.#directory = directory;
  }

  /** Completes an interrupted erasure. Call it before the node starts. */
  async prepare(): Promise<void> {
    await this.#platform.disk.makeDirectory(dirname(this.#marker));
    this.#hasHadLeader = await hasMarker(this.#platform.disk, this.#marker);
    await resumeErasure(this.#platform.disk, this.#directory);
  }

  /** Creates the marker as soon as `node` has a leader. Resolves then, or when the node has stopped. */
  async mark(node: Node): Promise<void> {
    if (this.#hasHadLeader) return;
    const hasLeader = (): boolean => node.replica.availability.hasLeader;
    if (await waitWhileRunning(this.#platform.clock, node, hasLeader)) this.#hasHadLeader = true;
    if (this.#hasHadLeader) await touch(this.#platform.disk, this.#marker);
  }

  /** Whether the node may join again: it has never been a member since the marker was last deleted. */
  get isAllowed(): boolean {
    return !this.#hasHadLeader;
  }

  /** Deletes the node's files from the data directory. The node must have stopped. */
  erase(): Promise<void> {
    assert(this.isAllowed, "a member that has had a leader in this pod keeps its data");
    return eraseNode(this.#platform.disk, this.#directory);
  }
}
