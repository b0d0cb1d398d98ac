import type { Address } from "../../base/address.ts";
import { systemClock } from "../../platform/clock.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import { MemoryDisk } from "../../platform/disk/disk-memory.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import type { Logger } from "../../platform/logger.ts";
import { catchUp } from "../../replica/caller.ts";
import { type RunningNode, startNode } from "../node.ts";
import type { NodeConfig } from "../node-config.ts";
import type { Ending } from "../storage.ts";
import { Resources } from "./resources.ts";

export interface NodeRunParts {
  readonly config: NodeConfig;
  readonly logger: Logger;
  /** The disk for the data directory. */
  readonly dataDisk: Disk;
  /** Returns whether the node may connect to a peer address. By default it may connect to all. */
  readonly isReachable?: (address: Address) => boolean;
}

/** The interval at which the state of a starting node or cluster is checked. */
export const pollMs = 5;

/** Returns the disk for a node's data directory, which is in memory unless the setting `data` is given. */
export function dataDiskFor({ sources }: NodeConfig): Disk {
  return sources.data === "default" ? new MemoryDisk(systemClock) : systemDisk;
}

/** One run of an embedded node, from its start until its sockets and timers are released. */
export class NodeRun {
  readonly node: RunningNode;
  readonly resources: Resources;
  /** Like `Node.stopped`, but it also waits for the release of the resources. */
  readonly stopped: Promise<Ending | undefined>;
  /** Why the node has stopped; undefined while it runs and after a graceful shutdown. */
  ending: Ending | undefined;
  #isRunning = true;

  private constructor(node: RunningNode, resources: Resources) {
    this.node = node;
    this.resources = resources;
    this.stopped = node.stopped.then(async (ending) => {
      this.#isRunning = false;
      this.ending = ending;
      await resources.release();
      return ending;
    });
    // `loaded` reports a failed start, and may be called later.
    node.ready.catch(() => {});
  }

  /** Resolves when the node listens. */
  static async start({ config, logger, dataDisk, isReachable }: NodeRunParts): Promise<NodeRun> {
    const resources = new Resources(isReachable);
    try {
      return new NodeRun(await startNode(config, logger, resources.platform, { dataDisk }), resources);
    } catch (error) {
      await resources.release();
      throw error;
    }
  }

  /** False from the moment at which the node is asked to stop, or has stopped on its own. */
  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** Resolves when the node has loaded its data or is stopped. Rejects if the data cannot be loaded. */
  async loaded(): Promise<void> {
    try {
      await this.node.ready;
    } catch (error) {
      await this.stopped;
      throw error;
    }
  }

  /**
   * Checks that the node has a leader, has applied all committed writes, and accepts the commands of the
   * newest engine version.
   */
  async isCurrent(): Promise<boolean> {
    const { node } = this;
    const { hasLeader } = node.replica.availability;
    if (!this.#isRunning || !hasLeader || node.awaitsEngineVersion()) return false;
    return (await catchUp(node.replica)) === "";
  }

  /** Shuts the node down gracefully, like SIGTERM. */
  stop(): Promise<void> {
    return this.#end(this.node.stop());
  }

  /** Ends the node like SIGKILL. Its connections close before it can send anything more. */
  kill(): Promise<void> {
    this.resources.disconnect();
    return this.#end(this.node.abort());
  }

  async #end(stopping: Promise<void>): Promise<void> {
    this.#isRunning = false;
    try {
      await stopping;
    } finally {
      await this.resources.release();
    }
  }
}
