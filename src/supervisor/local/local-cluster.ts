import type { NodeConfig } from "../../node/node-config.ts";
import { systemPlatform } from "../../platform/platform.ts";
import { type Backoff, poll } from "../../platform/retry.ts";
import { homeShard } from "../../protocol/shard-map.ts";
import { clusterStatus } from "../../remote/cluster-status.ts";
import { type ListedShard, ShardClient } from "../../remote/shard-client.ts";
import type { Target } from "../../remote/target.ts";
import { ConfigError } from "../../settings/config-error.ts";
import type { MemberProcess } from "../member-process.ts";
import { MachineSupervisor } from "../supervisor.ts";
import { systemLauncher } from "../system-launcher.ts";
import type { LocalSettings } from "./local-settings.ts";
import type { ClusterPlan, PlannedNode } from "./plan.ts";

export interface LocalClusterEvents {
  readonly print: (text: string) => void;
  /** Called with each line of output of the member `id`, which is `node` or runs beside it. */
  readonly onOutput: (node: PlannedNode, id: string, line: string) => void;
  /** Called when a member of shard 0 has exited on its own. It is not restarted. */
  readonly onExit: (node: PlannedNode, how: string) => void;
}

/** A local cluster that serves. If the nodes reject the password, `leader` is "" and `shards` is empty. */
export interface ServingCluster {
  readonly nodes: readonly (PlannedNode & { readonly pid: number })[];
  readonly leader: string;
  readonly shards: readonly ListedShard[];
}

const backoff: Backoff = { minMs: 50 };
/** How long shutdown waits to learn which node is the leader. */
const leaderMsMax = 1_000;

/** The processes of `kvorum cluster`. Each node of shard 0 counts as a machine, with a supervisor. */
export class LocalCluster {
  /** Resolves when all members of shard 0 have exited. */
  readonly ended: Promise<unknown>;
  readonly #plan: ClusterPlan;
  readonly #events: LocalClusterEvents;
  readonly #target: Target;
  readonly #supervisors: readonly MachineSupervisor[];
  readonly #started: Promise<unknown>;
  #stopped: Promise<boolean> | undefined;

  /** Starts the nodes. Throws ConfigError if their settings are invalid. */
  constructor(settings: LocalSettings, events: LocalClusterEvents) {
    const { plan, password } = settings;
    this.#plan = plan;
    this.#events = events;
    this.#target = {
      addresses: plan.nodes.map(({ client }) => client),
      username: undefined,
      password,
      db: 0,
    };
    this.#supervisors = plan.nodes.map((node) => this.#supervisorOf(node, settings));
    const starts = this.#supervisors.map((supervisor) => supervisor.start());
    this.#started = Promise.allSettled(starts);
    const exits = plan.nodes.map(async (node, at) => {
      const exit = await starts[at]!.then(
        () => this.#homes[at]?.ended,
        ({ message }: Error) => ({ problem: message }),
      );
      // A retired node has no member, and its supervisor reports that.
      if (this.#stopped === undefined && exit !== undefined && !this.#supervisors[at]!.isRetiring)
        events.onExit(node, exit.problem ?? "exit code 0");
    });
    this.ended = Promise.all(exits);
  }

  /** Resolves once the cluster serves, or with undefined if it is stopped first. */
  async untilReady(): Promise<ServingCluster | undefined> {
    const leader = await this.#poll(() => {
      if (!this.#homes.every((home, at) => home?.wasReady || this.#supervisors[at]!.isRetiring))
        return undefined;
      return clusterStatus(this.#target).then(
        (status) => status.leader || undefined,
        ({ message }: Error) => (/NOAUTH|WRONGPASS|NOPERM|password/.test(message) ? "" : undefined),
      );
    });
    const shards = this.#plan.shards > 1 && leader ? await this.#untilSplit() : [];
    if (leader === undefined || shards === undefined || this.#stopped !== undefined) return undefined;
    return {
      nodes: this.#plan.nodes.flatMap((node, at) =>
        this.#homes[at] ? { ...node, pid: this.#homes[at].pid } : [],
      ),
      leader,
      shards,
    };
  }

  /** Stops the members, one machine at a time. Resolves with whether all of them have stopped cleanly. */
  stop(): Promise<boolean> {
    this.#stopped ??= this.#started.then(async () => {
      const results: boolean[] = [];
      for (const supervisor of this.#supervisors) results.push(await supervisor.stop(homeShard));
      for (const supervisor of await this.#inStopOrder()) results.push(await supervisor.stop());
      return results.every(Boolean);
    });
    return this.#stopped;
  }

  /** The configuration of each machine, and the shards of its members. */
  get machines(): { readonly config: NodeConfig; readonly shards: readonly number[] }[] {
    return this.#supervisors.map(({ config, members }) => ({
      config,
      shards: [...members.processes.keys()],
    }));
  }

  kill(): void {
    for (const { members } of this.#supervisors) members.killAll();
  }

  get #homes(): (MemberProcess | undefined)[] {
    return this.#supervisors.map(({ members }) => members.processes.get(homeShard));
  }

  #supervisorOf(node: PlannedNode, settings: LocalSettings): MachineSupervisor {
    const { plan, environment } = settings;
    const { print, onOutput } = this.#events;
    // A step of one port per node makes the client ports of all shards consecutive.
    const sharding = { shards: String(plan.shards), "shard-port-step": String(plan.nodes.length) };
    const { config, refusals, warnings, notes } = settings.read(node, sharding);
    if (refusals.length > 0) throw new ConfigError(refusals);
    if (node === plan.nodes[0]) for (const text of [...warnings, ...notes]) print(text);
    const args = settings.argumentsOf(node, sharding);
    return new MachineSupervisor({
      config,
      platform: systemPlatform,
      launcher: systemLauncher({
        config,
        args,
        environment,
        onOutput: (id, line) => onOutput(node, id, line),
      }),
      homeRestart: "never",
      containerBytes: settings.machineBytes,
      logger: { info: print, error: print },
    });
  }

  /** Puts the leader of shard 0 second to last, so that accepted commands get a reply for as long as there is a majority. */
  async #inStopOrder(): Promise<MachineSupervisor[]> {
    const leader = await poll(systemPlatform.clock, { timeoutMs: leaderMsMax, backoff }, () =>
      clusterStatus(this.#target).then(
        (status) => status.leader,
        () => "",
      ),
    );
    const serving = this.#supervisors.filter((_, at) => this.#homes[at]?.isReady);
    const leading = this.#supervisors.filter((_, at) => this.#plan.nodes[at]!.id === leader);
    const followers = serving.filter((one) => !leading.includes(one));
    const last = [...leading, ...followers.slice(1).slice(-1)];
    return [...this.#supervisors.filter((one) => !last.includes(one)), ...last];
  }

  /** Resolves with the shards once the planned number of them serve, or once a split has failed or was refused. */
  #untilSplit(): Promise<readonly ListedShard[] | undefined> {
    const client = new ShardClient(this.#target);
    /** The ID of the last operation that had ended before the start; 0 if there is none. */
    let earlier: number | undefined;
    return this.#poll(async () => {
      const [operation, shards] = await Promise.all([client.status(), client.list()]).catch(() => []);
      if (shards === undefined) return undefined;
      earlier ??= operation === undefined || operation.state === "running" ? 0 : operation.id;
      if (operation?.state === "running") return undefined;
      if (shards.some(({ leader, isReachable }) => leader === "" || !isReachable)) return undefined;
      const members = this.#supervisors.flatMap(({ members }) => [...members.processes.values()]);
      if (members.some((one) => !one.isReady && one.problem === undefined && !this.#homes.includes(one)))
        return undefined;
      if (shards.length >= this.#plan.shards) return shards;
      if (operation && operation.id !== earlier && operation.state !== "done") return shards;
      const refusal = this.#supervisors.find(({ refusal }) => refusal !== undefined)?.refusal;
      if (refusal === undefined) return undefined;
      this.#events.print(`the cluster has ${shards.length} of ${this.#plan.shards} shards: ${refusal}`);
      return shards;
    }).finally(() => client.close());
  }

  #poll<T>(attempt: () => Promise<T | undefined> | undefined): Promise<T | undefined> {
    return poll(systemPlatform.clock, { backoff, isWanted: () => this.#stopped === undefined }, attempt);
  }
}
