import assert from "node:assert/strict";
import { ReplyError } from "../../src/protocol/reply.ts";
import { SimProcess } from "../machine/process.ts";
import { SimSockets } from "../network/sockets.ts";
import { Prng } from "../prng.ts";
import { Connection } from "../shards/clients/connection.ts";
import { type Flags, type NodeParts, ShardNode } from "../shards/node.ts";
import { drawKnobs } from "../world/knobs.ts";
import { SimWorld } from "../world/world.ts";
import type { Load, Workload } from "./workloads.ts";

/** The simulated time after which a phase counts as stuck. */
const phaseMsMax = 60_000;

/** Sockets that count what members send to each other. */
class CountingSockets extends SimSockets {
  messages = 0;
  readonly #client: SimProcess;

  constructor(world: SimWorld, client: SimProcess) {
    super(world.scheduler, world.fork());
    this.#client = client;
    this.isCalm = true;
  }

  override deliver(from: SimProcess, to: SimProcess, task: () => void): void {
    if (from !== this.#client && to !== this.#client) this.messages++;
    super.deliver(from, to, task);
  }
}

/** Whole production nodes and their clients in a simulation without faults, so that every run does the same work. */
export class CalmCluster implements Disposable {
  readonly #world: SimWorld;
  readonly #client: SimProcess;
  readonly #sockets: CountingSockets;
  readonly #nodes: readonly ShardNode[];
  #syncs = 0;
  #operations = 0;

  private constructor(size: number, flags: Flags, syncMs: number) {
    // The log is written with O_DSYNC, so a write takes as long as a sync.
    const diskDelay = { minMs: 0.75 * syncMs, meanMs: syncMs };
    const random = new Prng(1);
    const world = new SimWorld(random, {
      ...drawKnobs(new Prng(1)),
      disk: { call: diskDelay, sync: diskDelay },
      clock: { turnMs: 0.01, latenessMs: 0.1 },
      skewMsMax: 0,
      driftMax: 0,
    });
    this.#world = world;
    this.#client = new SimProcess("client", world.scheduler, world.fork());
    this.#sockets = new CountingSockets(world, this.#client);
    const parts: NodeParts = { world, sockets: this.#sockets, flags, started() {}, failed: assert.fail };
    this.#nodes = Array.from({ length: size }, (_, at) => new ShardNode(at + 1, 0, parts));
  }

  /** Starts the nodes that a workload names, and waits until they are ready. */
  static async start({ nodes: kind, flags = {}, syncMs = 2 }: Workload): Promise<CalmCluster> {
    const cluster = new CalmCluster(kind === "three members" ? 3 : 1, flags, syncMs);
    const nodes = cluster.#nodes;
    const founders = nodes.map(({ id, peer }) => `${id}=${peer}`).join(",");
    cluster.#world.scheduler.after(0, () => {
      for (const node of nodes) {
        node.enter(kind === "in memory" ? { memory: true } : { cluster: founders });
        node.machine.disk.onCall = (_, call) => {
          if (call === "write" || call === "sync") cluster.#syncs++;
        };
      }
    });
    const hasLeader = (): boolean => kind === "in memory" || nodes.some(leads);
    await cluster.#until(() => nodes.every(({ isReady }) => isReady) && hasLeader());
    return cluster;
  }

  /** The totals since the start: entries in the log, and syncs and messages of all members. */
  get totals(): Readonly<Record<"entries" | "syncs" | "messages", number>> {
    const entries = this.#leader.member!.status.lastIndex;
    return { entries, syncs: this.#syncs, messages: this.#sockets.messages };
  }

  /** Opens the connections of a load. Returns a function that sends this many operations in a closed loop. */
  async connect(load: Load): Promise<(operations: number) => Promise<void>> {
    const connections = this.#connectionsOf(load);
    await this.#run(() => send(connections[0]!, load.setup ?? []));
    return (operations) => {
      const end = this.#operations + operations;
      const loop = async (connection: Connection): Promise<void> => {
        while (this.#operations < end) {
          const pipeline = Array.from({ length: load.pipeline }, () => load.operation(this.#operations++));
          await send(connection, pipeline.flat());
        }
      };
      return this.#run(() => Promise.all(connections.map(loop)));
    };
  }

  /** Returns the simulated times in ms of operations that each connection sends after a random pause of up to `pauseMsMax`. */
  async time(load: Load, operations: number, pauseMsMax: number): Promise<number[]> {
    const { scheduler } = this.#world;
    const random = new Prng(1);
    const timesMs: number[] = [];
    const loop = async (connection: Connection): Promise<void> => {
      while (timesMs.length < operations) {
        await new Promise<void>((resolve) =>
          this.#client.after(random.below(1_000 * pauseMsMax) / 1_000, resolve),
        );
        const startMs = scheduler.nowMs;
        await send(connection, load.operation(this.#operations++));
        timesMs.push(scheduler.nowMs - startMs);
      }
    };
    const connections = this.#connectionsOf(load);
    await this.#run(() => Promise.all(connections.map(loop)));
    return timesMs;
  }

  [Symbol.dispose](): void {
    for (const { process } of this.#world.machines) process?.kill();
  }

  get #leader(): ShardNode {
    return this.#nodes.find(leads)!;
  }

  #connectionsOf({ at, connections }: Load): Connection[] {
    const dialer = this.#sockets.dialerOf(this.#client);
    const nodes = this.#nodesAt(at);
    return Array.from(
      { length: connections },
      (_, i) => new Connection(dialer, nodes[i % nodes.length]!.client),
    );
  }

  #nodesAt(at: Load["at"]): readonly ShardNode[] {
    if (at === "leader") return [this.#leader];
    return at === "follower" ? [this.#nodes.find((node) => node !== this.#leader)!] : this.#nodes;
  }

  async #run(task: () => Promise<unknown>): Promise<void> {
    let outcome: PromiseSettledResult<unknown> | undefined;
    this.#client.after(0, async () => {
      [outcome] = await Promise.allSettled([task()]);
    });
    await this.#until(() => outcome !== undefined);
    if (outcome?.status === "rejected") throw outcome.reason;
  }

  async #until(isDone: () => boolean): Promise<void> {
    const { scheduler } = this.#world;
    assert.ok(await scheduler.runUntil(isDone, scheduler.nowMs + phaseMsMax), "the cluster is stuck");
  }
}

function leads({ member }: ShardNode): boolean {
  return member?.status.role === "leader";
}

/** Rejects if a command fails, since an error costs less than the operation. */
async function send(connection: Connection, commands: readonly (readonly string[])[]): Promise<void> {
  if (commands.length === 0) return;
  for (const reply of await connection.pipeline(commands)) {
    assert.ok(reply !== undefined, "the connection was closed");
    if (reply instanceof ReplyError) assert.fail(reply.message);
  }
}
