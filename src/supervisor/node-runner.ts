import { KvorumError } from "../base/errors.ts";
import { readIdentity } from "../log/directory/identity.ts";
import type { Removal } from "../node/membership.ts";
import { type RunningNode, startNode } from "../node/node.ts";
import type { NodeConfig } from "../node/node-config.ts";
import { DiskError } from "../platform/disk/disk.ts";
import type { Logger } from "../platform/logger.ts";
import type { Platform } from "../platform/platform.ts";
import { type Backoff, retry } from "../platform/retry.ts";
import { homeShard } from "../protocol/shard-map.ts";
import type { RuntimeAccess } from "../server/access/port-access.ts";
import { MachineFiles } from "./machine-files.ts";
import { unmarkWhenAdopted, unmarkWhenPromoted } from "./markers.ts";
import { removedExitCodes } from "./member-config.ts";
import { Rejoin } from "./rejoin.ts";
import { RemovedError } from "./removed-error.ts";

export interface NodeRunnerOptions {
  readonly config: NodeConfig;
  readonly platform: Platform;
  readonly logger: Logger;
  /** Set if a supervisor has started the process: the member's shard, and the machine's data directory. */
  readonly member?: { readonly shard: number; readonly machineData: string } | undefined;
  /** The exit code after a removal, if there is no supervisor. */
  readonly removedExitCode?: number;
  readonly resetsDefaultUser?: boolean;
  readonly rejoinMarker?: string | undefined;
  /** Gets the access settings of a member of shard 0, once it is ready and after each change. */
  readonly onAccess?: (access: RuntimeAccess) => void;
}

const failedExitCode = 1;
const markerBackoff: Backoff = { minMs: 100, maxMs: 60_000 };

/** Runs the node of this process, and replaces it when it has to start again. */
export class NodeRunner {
  /** Set by `start`. */
  node!: RunningNode;
  readonly #options: NodeRunnerOptions;
  readonly #isHome: boolean;
  readonly #rejoin: Rejoin | undefined;
  #isStopping = false;

  constructor(options: NodeRunnerOptions) {
    const { config, platform, member, rejoinMarker } = options;
    this.#options = options;
    this.#isHome = (member?.shard ?? homeShard) === homeShard;
    // Without an address to join, the empty directory would become a cluster of its own.
    const canJoin = config.place.listed.size > 1 || config.place.join !== undefined;
    if (this.#isHome && rejoinMarker && canJoin)
      this.#rejoin = new Rejoin(platform, rejoinMarker, config.data);
  }

  /** Resolves when the node listens. */
  async start(): Promise<void> {
    await this.#rejectEmptyDirectory();
    await this.#rejoin?.prepare();
    await this.#startNode(this.#isHome && this.#options.resetsDefaultUser === true);
  }

  /** Resolves after a requested shutdown. Rejects with RemovedError or KvorumError if the node stops on its own. */
  async untilStopped(): Promise<void> {
    const { config, logger } = this.#options;
    for (let ending = await this.node.stopped; ending !== undefined; ending = await this.node.stopped) {
      if (ending.removal === "confirmed" && this.#rejoin?.isAllowed) {
        logger.info(
          `${config.data} belongs to a member that was removed: erasing it to join the cluster again`,
        );
        await this.#rejoin.erase();
      } else if (ending.removal !== undefined)
        throw new RemovedError(ending.reason, await this.#exitCodeAfter(ending.removal));
      else if (!ending.startsAgain) throw new KvorumError("ERR", ending.reason);
      if (this.#isStopping) break;
      await this.#startNode(false);
      if (this.#isStopping) await this.node.stop();
      await this.node.ready;
    }
  }

  stop(): Promise<void> {
    this.#isStopping = true;
    return this.node.stop();
  }

  /** Only a split creates a shard, so a member with neither data nor a peer to join must not found a cluster. */
  async #rejectEmptyDirectory(): Promise<void> {
    const { config, platform, member } = this.#options;
    if (member === undefined || this.#isHome || config.memory || config.place.join !== undefined) return;
    const { cluster } = await new MachineFiles(platform.disk, member.machineData)
      .read(member.shard)
      .catch((error: unknown) => {
        if (error instanceof DiskError) throw error;
        // The node explains a damaged file.
        return { cluster: "" };
      });
    if (cluster === undefined)
      throw new RemovedError(`${config.data} has no data of shard ${member.shard}`, removedExitCodes.erase);
  }

  async #startNode(resetsDefaultUser: boolean): Promise<void> {
    const { config, platform, logger, member, onAccess } = this.#options;
    const needsKey = member !== undefined && config.place.secret === "" && config.place.join !== undefined;
    const clusterKey = needsKey
      ? await new MachineFiles(platform.disk, member.machineData).readClusterKey()
      : undefined;
    const place = { ...config.place, clusterKey };
    const node = await startNode({ ...config, place, resetsDefaultUser }, logger, platform).catch(
      async (error: Error) => {
        if (!(await this.#isOutdatedCopy())) throw error;
        throw new RemovedError(error.message, await this.#exitCodeAfter("unconfirmed"));
      },
    );
    this.node = node;
    this.#rejoin?.mark(node).catch((error: unknown) => logger.error(`--rejoin-marker: ${String(error)}`));
    if (member === undefined || config.memory) return;
    if (this.#isHome && onAccess)
      node.ready.then(
        (isReady) => isReady && node.watchAccess(onAccess),
        () => {},
      );
    const unmark = (): Promise<void> =>
      this.#isHome
        ? unmarkWhenPromoted(platform, node, config.data, config.id)
        : unmarkWhenAdopted(platform, node, member.machineData, member.shard);
    const retriesAfter = (error: unknown): boolean => {
      logger.error(`cannot remove the marker of a new member: ${String(error)}`);
      return error instanceof DiskError;
    };
    retry(platform.clock, { backoff: markerBackoff, retriesAfter }, unmark).catch(() => {});
  }

  /** Returns the exit code of a removed node, which tells a supervisor what to do with its data. */
  async #exitCodeAfter(removal: Removal): Promise<number> {
    const { config, platform, member, removedExitCode = failedExitCode } = this.#options;
    if (member === undefined) return removedExitCode;
    if (this.#isHome && !(await new MachineFiles(platform.disk, config.data).isHomeProvisional()))
      return removedExitCodes.keep;
    // After a failure the member is restarted, and asks for a confirmation again.
    return removal === "confirmed" ? removedExitCodes.erase : failedExitCode;
  }

  /** Whether the data directory is marked as an outdated copy of a member's directory. */
  async #isOutdatedCopy(): Promise<boolean> {
    const { config, platform } = this.#options;
    if (config.memory) return false;
    const identity = await readIdentity(platform.disk, config.data).catch(() => undefined);
    return identity?.isOutdatedCopy === true;
  }
}
