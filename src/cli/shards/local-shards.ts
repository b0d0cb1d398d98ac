import { setTimeout as sleep } from "node:timers/promises";
import { formatAddress } from "../../base/address.ts";
import { readConfig } from "../../node/config.ts";
import type { Target } from "../../remote/target.ts";
import { loadConfigFile } from "../../settings/load-file.ts";
import { configFileVariable } from "../../settings/read-settings.ts";
import { type ClusterPlan, listOf, type PlannedNode } from "../cluster/cluster-plan.ts";
import { ShardClient } from "./shard-client.ts";
import type { ListedShard } from "./shard-list.ts";
import { MachineSupervisor } from "./supervisor.ts";

export interface LocalShardsOptions {
  readonly plan: ClusterPlan;
  readonly environment: NodeJS.ProcessEnv;
  /** Returns the arguments with which `kvorum` runs a member of shard 0. */
  readonly argumentsOf: (node: PlannedNode) => readonly string[];
  readonly isReady: (node: PlannedNode) => boolean;
  readonly print: (text: string) => void;
  /** Called with each line of output of the member `id`, which runs beside `node`. */
  readonly onOutput: (node: PlannedNode, id: string, line: string) => void;
}

const pollMs = 100;

/** The shards of `kvorum cluster` after the first. Each node of shard 0 counts as a machine, with a supervisor. */
export class LocalShards {
  readonly #options: LocalShardsOptions;
  readonly #supervisors: MachineSupervisor[] = [];
  readonly #started: Promise<void>;
  #stopped: Promise<boolean> | undefined;

  constructor(options: LocalShardsOptions) {
    this.#options = options;
    this.#started = this.#start().catch(({ message }: Error) =>
      options.print(`cannot run shards: ${message}`),
    );
  }

  /** Reports a change of a member of shard 0 to the controller. */
  refresh(): void {
    for (const supervisor of this.#supervisors) supervisor.refresh();
  }

  /** Resolves with the shards once the planned number of them serve, or once a split has failed or was refused. */
  async untilReady(target: Target): Promise<readonly ListedShard[]> {
    const client = new ShardClient(target);
    /** The ID of the last operation that had ended before the start; 0 if there is none. */
    let earlier: number | undefined;
    try {
      for (; this.#stopped === undefined; await sleep(pollMs)) {
        const [operation, shards] = await Promise.all([client.status(), client.list()]).catch(() => []);
        if (shards === undefined) continue;
        earlier ??= operation === undefined || operation.state === "running" ? 0 : operation.id;
        if (operation?.state === "running") continue;
        if (shards.some(({ leader, isReachable }) => leader === "" || !isReachable)) continue;
        const members = this.#supervisors.flatMap(({ members }) => [...members.processes.values()]);
        if (members.some(({ isReady, problem }) => !isReady && problem === undefined)) continue;
        if (shards.length >= this.#options.plan.shards) return shards;
        if (operation && operation.id !== earlier && operation.state !== "done") return shards;
        const refusal = this.#supervisors.find(({ refusal }) => refusal !== undefined)?.refusal;
        if (refusal === undefined) continue;
        this.#options.print(
          `the cluster has ${shards.length} of ${this.#options.plan.shards} shards: ${refusal}`,
        );
        return shards;
      }
      return [];
    } finally {
      client.close();
    }
  }

  /** Stops the members, one machine at a time. Resolves with whether all of them have stopped cleanly. */
  stop(): Promise<boolean> {
    this.#stopped ??= this.#started.then(async () => {
      let isClean = true;
      for (const supervisor of this.#supervisors) isClean = (await supervisor.stop()) && isClean;
      return isClean;
    });
    return this.#stopped;
  }

  kill(): void {
    for (const { members } of this.#supervisors) members.killAll();
  }

  async #start(): Promise<void> {
    const { plan, environment, argumentsOf, isReady, print, onOutput } = this.#options;
    const path = environment[configFileVariable];
    const file = path === undefined ? undefined : await loadConfigFile(path);
    // A step of one port per node makes the client ports of all shards consecutive.
    const sharding = { shards: String(plan.shards), "shard-port-step": String(plan.nodes.length) };
    for (const node of plan.nodes) {
      const { id, data, client, peer } = node;
      const addresses = { listen: formatAddress(client), "peer-listen": formatAddress(peer) };
      const flags = { id, data, ...addresses, cluster: listOf(plan), ...sharding };
      const supervisor = new MachineSupervisor({
        config: readConfig({ flags, environment, file }).config,
        args: [
          ...argumentsOf(node),
          ...Object.entries(sharding).flatMap(([name, value]) => [`--${name}`, value]),
        ],
        environment,
        // The environment already has each member's share.
        containerBytes: Number.POSITIVE_INFINITY,
        logger: { info: print, error: print },
        onOutput: (member, line) => onOutput(node, member, line),
        isHomeReady: () => isReady(node),
      });
      this.#supervisors.push(supervisor);
      await supervisor.start();
    }
  }
}
