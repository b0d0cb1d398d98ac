import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import type { Address } from "../../src/base/address.ts";
import { limits } from "../../src/base/limits.ts";
import type { ClusterLinkConfig } from "../../src/node/cluster-link.ts";
import { readConfig } from "../../src/node/config.ts";
import { type RunningNode, startNode } from "../../src/node/node.ts";
import type { SplitPlan, SplitProgress } from "../../src/peers/actions/operations.ts";
import { type Logger, silentLogger } from "../../src/platform/logger.ts";
import { keySlot } from "../../src/protocol/key-slot.ts";
import type { ShardInfo } from "../../src/protocol/shard-map.ts";
import { RawClient } from "./server/raw-client.ts";
import { reserveSubnet } from "./subnet.ts";
import { TemporaryFolder } from "./temporary-folder.ts";
import { poll, until, workloadTimeoutMs } from "./until.ts";

type Flags = Readonly<Record<string, string>>;

/**
 * A sharded cluster whose nodes run in this process, with real sockets and disks. Member `m` of shard `s` has
 * the ID `nm.s`, and in shard 0 `nm`. The test takes the place of the controller, and drives each split itself.
 */
export class ShardedCluster {
  /** The running nodes by ID. */
  readonly nodes: Map<string, RunningNode> = new Map();
  readonly #folder = new TemporaryFolder();
  readonly #net: string = reserveSubnet();
  readonly #members: number;
  readonly #flags: Flags;
  #lastTicket = 0;
  #lastShard = 0;

  private constructor(members: number, flags: Flags) {
    this.#members = members;
    this.#flags = flags;
  }

  /** Starts a cluster of one shard. `flags` are settings for all nodes, by name. */
  static async start(members: number = 3, flags: Flags = {}): Promise<ShardedCluster> {
    const cluster = new ShardedCluster(members, flags);
    const ids = cluster.idsOf(0);
    const list = ids.map((id) => `${id}=${cluster.peerOf(id)}`).join(",");
    await Promise.all(ids.map(async (id) => (await cluster.startNode(id, { cluster: list })).ready));
    await until(() => [...cluster.nodes.values()].every((node) => node.shards!.map[0]!.leader !== ""));
    return cluster;
  }

  /** Starts a single node, without --cluster. */
  static async startSingle(): Promise<ShardedCluster> {
    const cluster = new ShardedCluster(1, {});
    await (await cluster.startNode("n1")).ready;
    return cluster;
  }

  idsOf(shard: number): string[] {
    return Array.from({ length: this.#members }, (_, i) =>
      shard === 0 ? `n${i + 1}` : `n${i + 1}.${shard}`,
    );
  }

  addressOf(id: string): Address {
    const [machine, shard = 0] = id.slice(1).split(".").map(Number);
    return { host: `${this.#net}.${machine}`, port: 7000 + shard };
  }

  peerOf(id: string): string {
    const { host, port } = this.addressOf(id);
    return `${host}:${port + 10_000}`;
  }

  directoryOf(id: string): string {
    return join(this.#folder.path, id);
  }

  /** Starts or restarts a node. `role` has the settings that only a supervisor can pass. */
  async startNode(
    id: string,
    flags: Flags = {},
    role: Pick<ClusterLinkConfig, "split" | "shardSeeds"> = {},
  ): Promise<RunningNode> {
    const { host, port } = this.addressOf(id);
    const own = { id, listen: `${host}:${port}`, data: this.directoryOf(id) };
    const { config } = readConfig({ flags: { ...own, ...this.#flags, ...flags }, environment: {} });
    const place = { ...config.place, ...role };
    const node = await startNode({ ...config, place }, loggerOf(id));
    this.nodes.set(id, node);
    return node;
  }

  /** Stops a node without a leadership transfer or a snapshot. */
  async kill(id: string): Promise<void> {
    const node = this.nodes.get(id);
    this.nodes.delete(id);
    await node?.abort();
  }

  /** The map of shards, as a running node sees it after asking all of them. */
  async map(id: string = [...this.nodes.keys()][0]!): Promise<readonly ShardInfo[]> {
    const shards = this.nodes.get(id)!.shards!;
    await shards.refresh();
    return shards.map;
  }

  leaderOf(shard: number): Promise<string> {
    return poll(() => this.idsOf(shard).find((id) => this.nodes.get(id)?.replica.leads));
  }

  /** Starts the learners for a split of `parent`, by default in the middle of its slots. */
  async planSplit(parent: number, first?: number): Promise<SplitPlan> {
    const info = (await this.map()).find(({ shard }) => shard === parent)!;
    const [ticket, shard] = [++this.#lastTicket, ++this.#lastShard];
    const members = this.idsOf(shard);
    const join = this.peerOf(await this.leaderOf(parent));
    for (const id of members) await this.startNode(id, { join }, { split: ticket });
    return { ticket, shard, first: first ?? Math.ceil((info.first + info.last) / 2), members };
  }

  /** Drives a split until the parent has released the slots or canceled it. */
  runSplit(parent: number, plan: SplitPlan): Promise<SplitProgress> {
    return poll(
      async () => {
        const shards = this.nodes.get(await this.leaderOf(parent))?.shards;
        const progress = (await shards?.ask(parent, "split", plan).catch(() => undefined)) as
          | SplitProgress
          | undefined;
        return (progress?.phase === "released" || progress?.phase === "canceled") && progress;
      },
      20,
      workloadTimeoutMs,
    );
  }

  /** Splits a shard, and resolves with the new one's number once all of its members serve. */
  async split(parent: number = 0, first?: number): Promise<number> {
    const plan = await this.#release(parent, first);
    await until(async () => {
      const maps = await Promise.all([...this.nodes.keys()].map((id) => this.map(id)));
      return maps.every((map) => map.some(({ shard, leader }) => shard === plan.shard && leader !== ""));
    }, 20);
    return plan.shard;
  }

  /** Runs a split, and repeats it like the controller if its freeze times out, which a busy disk can cause. */
  async #release(parent: number, first: number | undefined): Promise<SplitPlan> {
    for (let attempts = 1; ; attempts++) {
      const plan = await this.planSplit(parent, first);
      const progress = await this.runSplit(parent, plan);
      if (progress.phase !== "canceled") return plan;
      assert.equal(progress.reason, "the new shard did not elect a leader in time");
      assert.ok(attempts < limits.splitAttemptsMax, progress.reason);
      console.error(`split ${plan.ticket} is repeated: ${progress.reason}`);
      for (const id of plan.members) {
        await this.kill(id);
        rmSync(this.directoryOf(id), { recursive: true, force: true });
      }
      await until(async () => {
        const { members } = this.nodes.get(await this.leaderOf(parent))!.replica.status!.configuration;
        return !members.some(({ id }) => plan.members.includes(id));
      });
      this.#lastShard--;
    }
  }

  client(id: string): Promise<RawClient> {
    const { host, port } = this.addressOf(id);
    return RawClient.connect(port, host);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.nodes.keys()].map((id) => this.kill(id)));
    this.#folder[Symbol.dispose]();
  }
}

/** Returns `count` keys that begin with `prefix` and whose slots are in [first, last]. */
export function keysInSlots(first: number, last: number, count: number = 1, prefix: string = "k"): string[] {
  const keys: string[] = [];
  for (let i = 0; keys.length < count; i++) {
    const slot = keySlot(Buffer.from(`${prefix}${i}`));
    if (slot >= first && slot <= last) keys.push(`${prefix}${i}`);
  }
  return keys;
}

/** Nodes log only if KVORUM_TESTS_LOG is set. */
function loggerOf(id: string): Logger {
  if (process.env.KVORUM_TESTS_LOG === undefined) return silentLogger;
  const log = (text: string): void => console.error(`${performance.now().toFixed(0)} ${id} ${text}`);
  return { error: log, info: log, debug() {} };
}
