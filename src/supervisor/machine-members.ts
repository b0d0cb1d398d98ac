import { limits } from "../base/limits.ts";
import type { NodeConfig } from "../node/node-config.ts";
import type { Assignments, Join, MachineMemory } from "../peers/actions/machines.ts";
import type { Logger } from "../platform/logger.ts";
import type { Platform } from "../platform/platform.ts";
import { homeShard } from "../protocol/shard-map.ts";
import type { RuntimeAccess } from "../server/access/port-access.ts";
import { memberShareOf } from "../server/memory/container.ts";
import { memberIdOf } from "../shards/control/reports.ts";
import type { ClientRelay } from "./client-relay.ts";
import type { Launcher } from "./launcher.ts";
import type { MemberRole } from "./member-config.ts";
import { MemberProcess, type RestartPolicy } from "./member-process.ts";

export interface MachineOptions {
  /** The settings of the machine. */
  readonly config: NodeConfig;
  readonly platform: Platform;
  readonly launcher: Launcher;
  /** The memory that the machine's members share; Infinity if there is no limit. */
  readonly containerBytes: number;
  readonly logger: Pick<Logger, "info" | "error">;
  /** The policy for the member of shard 0. The other members are always restarted. */
  readonly homeRestart: RestartPolicy;
  /** The path of --rejoin-marker. While that file is missing, a retired machine joins shard 0 again at its start. */
  readonly rejoinMarker?: string | undefined;
  /** Serves the client port after the member of shard 0 has moved. Without it, the port stays closed. */
  readonly relay?: ClientRelay;
  /** Called when a member has become ready or has exited. */
  readonly onChange?: () => void;
}

/** The processes of one machine's members. */
export class MachineMembers {
  /** By shard. */
  readonly processes: Map<number, MemberProcess> = new Map();
  /** By shard, how each process that began with an empty directory was told to join. */
  readonly joins: Map<number, Join> = new Map();
  /** Peer addresses of members of shard 0. */
  seeds: readonly string[] = [];
  /** Whether the machine had no data when the supervisor started. */
  isNew = false;
  /** Whether shard 0 has removed its member, and the controller has not attributed that to a drain. */
  isExpelled = false;
  /** Whether an operator has removed the machine after a drain, while the supervisor was running. */
  isReleased = false;
  /** The number of members that share the machine's memory, as far as it is known before they start. */
  expected = 1;
  /** The target of a merge gets its later share at once, since it must hold the data of both shards. */
  merging: Assignments["merging"];
  readonly #options: MachineOptions;
  readonly #onChange: () => void;
  readonly #onAccess: (access: RuntimeAccess) => void;
  #isStopping = false;

  constructor(options: MachineOptions, onChange: () => void, onAccess: (access: RuntimeAccess) => void) {
    this.#options = options;
    this.#onChange = onChange;
    this.#onAccess = onAccess;
  }

  start(shard: number, join?: Join): void {
    if (this.#isStopping) return;
    const { config, platform, launcher, logger, homeRestart } = this.#options;
    const id = memberIdOf(config.id, shard);
    if (join === undefined) this.joins.delete(shard);
    else this.joins.set(shard, join);
    const member = new MemberProcess({
      clock: platform.clock,
      restart: shard === homeShard ? homeRestart : "always",
      launch: (isFirstStart, onReady) =>
        launcher({ id, role: this.#roleOf(shard), isFirstStart, onReady, onAccess: this.#onAccess }),
      onChange: this.#onChange,
      onRestart: (how, delayMs, wasServing) => {
        logger.error(`${id} exited (${how}): restarting it in ${delayMs} ms`);
        // In memory, the users are lost with shard 0. The other shards would then serve their keys without them.
        if (config.memory && shard === homeShard && wasServing) this.killAll();
      },
    });
    this.processes.set(shard, member);
  }

  async stop(shard: number): Promise<void> {
    await this.processes.get(shard)?.stop();
    this.processes.delete(shard);
    this.expected = 1;
    this.joins.delete(shard);
  }

  /** Permanently stops all members, except that of the shard `kept`. Resolves with whether all of them have stopped cleanly. */
  async stopAll(kept?: number): Promise<boolean> {
    const { config, logger } = this.#options;
    this.#isStopping = true;
    const results = [...this.processes].map(async ([shard, member]) => {
      const problem = shard === kept ? undefined : await member.stop();
      if (problem !== undefined)
        logger.error(`${memberIdOf(config.id, shard)} did not stop cleanly (${problem})`);
      return problem === undefined;
    });
    return (await Promise.all(results)).every(Boolean);
  }

  killAll(): void {
    for (const member of this.processes.values()) member.kill();
  }

  get memory(): MachineMemory {
    const { containerBytes, platform } = this.#options;
    const isContainer = Number.isFinite(containerBytes);
    return {
      bytes: isContainer ? containerBytes : platform.process.systemBytes,
      isContainer,
      shares: Math.max(this.expected, this.processes.size),
    };
  }

  /**
   * Tells the running members their share of the memory, which changes with their number. During a split only their
   * garbage must fit into it, because the parent still has all its keys and a lower maxmemory would reject its writes.
   */
  shareMemory(isSplitting: boolean): void {
    const { bytes, isContainer, shares } = this.memory;
    if (!isContainer) return;
    const collectorBytes = memberShareOf(bytes - limits.supervisorBytes, shares);
    for (const [shard, member] of this.processes)
      member.resize({ containerBytes: isSplitting ? undefined : this.#shareOf(shard), collectorBytes });
  }

  /** Returns undefined if there is no limit to share. */
  #shareOf(shard: number): number | undefined {
    const { bytes, isContainer } = this.memory;
    const shards = new Set([...this.processes.keys(), shard]);
    const grows = this.merging?.into === shard && shards.has(this.merging.shard);
    const shares = grows ? shards.size - 1 : Math.max(this.expected, shards.size);
    return isContainer ? memberShareOf(bytes, shares) : undefined;
  }

  #roleOf(shard: number): MemberRole {
    return {
      shard,
      join: this.joins.get(shard),
      seeds: this.seeds,
      containerBytes: this.#shareOf(shard),
      isNew: this.isNew,
    };
  }
}
