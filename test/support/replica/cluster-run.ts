import { microtasks, SimDisk } from "../../../sim/disk/disk.ts";
import { Prng } from "../../../sim/prng.ts";
import { bytesOf, valueStart } from "../../../src/engine/storage/memory/record.ts";
import { engineVersionMax } from "../../../src/engine/version.ts";
import type { PeerListener, Peers } from "../../../src/peers/contract.ts";
import type { PeerMessage } from "../../../src/peers/message.ts";
import type { Configuration } from "../../../src/raft/configuration.ts";
import { poll, until } from "../until.ts";
import { VirtualTime } from "../virtual-time.ts";
import { DurableRun, MortalClock, type RunOptions } from "./durable-run.ts";

/** Raft timing in ticks of 10 ms. Elections can be fast, since all members run in one process. */
export const quickRaft = {
  heartbeatTicks: 3,
  checkQuorumTicks: 25,
  electionTicksMin: 30,
  electionTicksMax: 60,
};

/** Raft timing for tests whose leader must keep its role through a second of silence. */
export const patientRaft: typeof quickRaft = {
  ...quickRaft,
  checkQuorumTicks: 150,
  electionTicksMin: 200,
  electionTicksMax: 300,
};

/** Flips a bit of the value of "key" in memory. */
export function flipBit({ engine }: DurableRun): void {
  const keyspace = engine.keyspaces[0]!;
  const handle = keyspace.peek(Buffer.from("key"), 0, 3);
  bytesOf(keyspace.arena, handle)[valueStart(keyspace.arena, handle)]! ^= 1;
}

/**
 * A cluster in one process, on simulated disks and virtual time, so that every run is the same. By default each
 * message takes one event loop iteration.
 */
export class ClusterRun implements AsyncDisposable {
  readonly time: VirtualTime = new VirtualTime();
  readonly nodes: Map<string, DurableRun> = new Map();
  readonly disks: Map<string, SimDisk> = new Map();
  /** Decides whether a message is dropped. */
  loses: (message: PeerMessage) => boolean = () => false;
  /**
   * Returns the delays in ms after which copies of a message arrive. If undefined, each message arrives once,
   * without delay.
   */
  delays: ((message: PeerMessage) => readonly number[]) | undefined;
  /**
   * Overrides the engine version that a member announces, which is the newest by default. Undefined means
   * that it has announced none yet.
   */
  readonly engineVersions: Map<string, number | undefined> = new Map();
  /** Further options for the members that start from now on. */
  clusterOptions: { busyScoreMin?: number; nodeSessionMs?: number; snapshotPieceBytes?: number } = {};
  readonly #listeners = new Map<string, PeerListener>();
  readonly #first: Configuration;
  #starts = 0;
  readonly #options: RunOptions;
  readonly #raft: typeof quickRaft;

  constructor(ids: readonly string[], options: RunOptions = {}, raft: typeof quickRaft = quickRaft) {
    this.#raft = raft;
    this.#first = { members: ids.map((id) => ({ id, isVoter: true, about: "" })) };
    this.#options = options;
  }

  /** Starts all members of a new cluster. */
  static async start(
    ids: readonly string[],
    options?: RunOptions,
    raft?: typeof quickRaft,
  ): Promise<ClusterRun> {
    const cluster = new ClusterRun(ids, options, raft);
    for (const id of ids) await cluster.startNode(id);
    return cluster;
  }

  /**
   * Starts a node on its existing disk, or on a new one. `first` is its initial configuration; pass an empty
   * one for a node that learns the members from the leader.
   */
  async startNode(id: string, first: Configuration = this.#first): Promise<DurableRun> {
    const turns = { ...microtasks, after: this.time.after.bind(this.time) };
    const disk = this.disks.get(id) ?? new SimDisk({ turns });
    this.disks.set(id, disk);
    const node = await DurableRun.start(disk, {
      random: new Prng(Number.parseInt(id.slice(1), 10) + 100 * this.#starts++),
      // A request that spans a restart and an election must not time out.
      writeTimeoutMs: 30_000,
      // Preallocating files of the default sizes would take longer than most tests.
      segmentBytes: 131_072,
      ballastBytes: 196_608,
      ...this.#options,
      nodeId: id,
      clock: new MortalClock(),
      identity: { clusterId: "0123456789abcdef0123456789abcdef", hashKey: [1, 2] },
      cluster: { peers: this.#peersOf(id), first, raft: this.#raft, ...this.clusterOptions },
    });
    this.nodes.set(id, node);
    return node;
  }

  /** Restarts a node with an empty initial configuration, so that it learns the members from the others. */
  async startAgain(id: string): Promise<DurableRun> {
    const node = this.nodes.get(id)!;
    await node.close();
    node.die();
    return this.startNode(id, { members: [] });
  }

  /** Kills a node. Writes that it had not synced are lost. */
  kill(id: string): void {
    this.nodes.get(id)!.die();
    this.nodes.delete(id);
    this.#listeners.delete(id);
    this.disks.set(id, this.disks.get(id)!.crash("all-lost"));
  }

  /**
   * Kills a follower, and compacts the leader's log so that the follower can catch up only through a
   * snapshot.
   */
  async leaveBehind(): Promise<{ leader: DurableRun; late: string }> {
    const id = await this.leader();
    const late = [...this.nodes.keys()].find((other) => other !== id)!;
    this.kill(late);
    const leader = this.nodes.get(id)!;
    const client = leader.client();
    for (let i = 0; i < 40; i++) await client.call("SET", `k${i}`, Buffer.alloc(16_384, i));
    await leader.durable.save(true);
    await client.call("SET", "more", "1");
    await leader.durable.save(true);
    return { leader, late };
  }

  /** Waits until a running node is the leader of the highest term, and returns its ID. */
  leader(): Promise<string> {
    return poll(() => {
      const statuses = [...this.nodes.values()].map(({ durable }) => durable.member.status);
      return statuses.find(
        ({ role, term }) => role === "leader" && statuses.every((other) => other.term <= term),
      )?.id;
    });
  }

  /** Resolves when all running nodes have applied the whole log. */
  async settled(): Promise<void> {
    const isEven = (): boolean => {
      const statuses = [...this.nodes.values()].map(({ durable }) => durable.member.status);
      const last = Math.max(...statuses.map(({ lastIndex }) => lastIndex));
      return [...this.nodes.values()].every(({ durable }) => durable.member.appliedIndex === last);
    };
    await until(isEven);
  }

  /** Whether no running node has a request in flight. */
  get isAtRest(): boolean {
    return [...this.nodes.values()].every(({ durable }) => durable.member.isAtRest);
  }

  async close(): Promise<void> {
    for (const node of this.nodes.values()) node.die();
    this.time[Symbol.dispose]();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #peersOf(from: string): Peers {
    return {
      send: (message) => {
        if (this.loses(message)) return;
        const arrive = (): void => {
          if (this.nodes.has(from)) this.#listeners.get(message.to)?.received(message);
        };
        if (this.delays === undefined) this.time.nextTurn(arrive);
        else for (const delayMs of this.delays(message)) this.time.after(delayMs, arrive);
      },
      setMembers() {},
      syncsLate: () => this.#options.fsync === "interval",
      engineVersionOf: (id) => (this.engineVersions.has(id) ? this.engineVersions.get(id) : engineVersionMax),
      listen: (listener) => this.#listeners.set(from, listener),
    };
  }
}
