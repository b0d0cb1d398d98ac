import { limits } from "../../base/limits.ts";
import type { NodeConfig } from "../../node/node-config.ts";
import type { Logger } from "../../platform/logger.ts";
import { homeShard } from "../../protocol/shard-map.ts";
import { type Join, memberIdOf } from "../../shards/control/reports.ts";
import type { MemberRole } from "./member-config.ts";
import { MemberProcess } from "./member-process.ts";

export interface MachineOptions {
  /** The settings of the machine. */
  readonly config: NodeConfig;
  /** The arguments and environment with which `kvorum` reads those settings. */
  readonly args: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** The memory that the machine's members share; Infinity if there is no limit. */
  readonly containerBytes: number;
  readonly logger: Pick<Logger, "info" | "error">;
  /** Called with each line of a member's output. */
  readonly onOutput: (id: string, line: string) => void;
  /** Whether log lines are passed on as JSON. */
  readonly isRaw?: boolean;
  /** Set if the caller runs the member of shard 0 itself. Returns whether that member is ready. */
  readonly isHomeReady?: () => boolean;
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
  /** The number of members that share the machine's memory, as far as it is known before they start. */
  expected = 1;
  readonly #options: MachineOptions;
  readonly #onChange: () => void;
  #isStopping = false;

  constructor(options: MachineOptions, onChange: () => void) {
    this.#options = options;
    this.#onChange = onChange;
  }

  start(shard: number, join?: Join): void {
    if (this.#isStopping) return;
    const { config, environment, logger, onOutput, isRaw = false } = this.#options;
    const id = memberIdOf(config.id, shard);
    if (join === undefined) this.joins.delete(shard);
    else this.joins.set(shard, join);
    const member = new MemberProcess({
      ...{ id, environment, isRaw },
      args: (isFirstStart) => this.#argumentsOf(shard, isFirstStart),
      onOutput: (line) => onOutput(id, line),
      onChange: this.#onChange,
      onExit: (message, wasServing) => {
        logger.error(message);
        // In memory, the users are lost with shard 0. The other shards would then serve their keys without them.
        if (config.memory && shard === homeShard && wasServing) this.killAll();
      },
    });
    this.processes.set(shard, member);
  }

  async stop(shard: number): Promise<void> {
    await this.processes.get(shard)?.stop();
    this.processes.delete(shard);
    this.joins.delete(shard);
  }

  /** Stops all members permanently. Resolves with whether all of them have stopped cleanly. */
  async stopAll(): Promise<boolean> {
    const { config, logger } = this.#options;
    this.#isStopping = true;
    const results = [...this.processes].map(async ([shard, member]) => {
      const problem = await member.stop();
      if (problem !== undefined)
        logger.error(`${memberIdOf(config.id, shard)} did not stop cleanly (${problem})`);
      return problem === undefined;
    });
    return (await Promise.all(results)).every(Boolean);
  }

  killAll(): void {
    for (const member of this.processes.values()) member.kill();
  }

  /** Tells the running members their share of the memory, which changes with their number. */
  shareMemory(): void {
    for (const [shard, member] of this.processes) {
      const share = this.#shareOf(shard);
      if (share !== undefined) member.resize(share);
    }
  }

  /** Returns undefined if there is no limit to share. */
  #shareOf(shard: number): number | undefined {
    const { containerBytes, isHomeReady } = this.#options;
    const shards = new Set([...this.processes.keys(), shard, ...(isHomeReady ? [homeShard] : [])]);
    const share = Math.floor(containerBytes / Math.max(this.expected, shards.size));
    return Number.isFinite(share) ? Math.max(share, limits.containerBytesMin) : undefined;
  }

  #argumentsOf(shard: number, isFirstStart: boolean): string[] {
    const { args } = this.#options;
    const role: MemberRole = {
      shard,
      join: this.joins.get(shard),
      seeds: this.seeds,
      containerBytes: this.#shareOf(shard),
      isNew: this.isNew,
    };
    // A restart must not undo a change to the default user that was made since the supervisor started.
    const own = args.filter((arg) => isFirstStart || arg !== "--reset-default-user");
    return [...own, "--shard-member", JSON.stringify(role)];
  }
}
