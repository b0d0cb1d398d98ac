import type { Ownership } from "../../src/engine/state/shard/ownership.ts";
import { readConfig } from "../../src/node/config.ts";
import { type RunningNode, startNode } from "../../src/node/node.ts";
import type { Ending } from "../../src/node/storage.ts";
import type { Logger } from "../../src/platform/logger.ts";
import type { DurableReplica } from "../../src/replica/durable-replica.ts";
import type { Member } from "../../src/replica/member.ts";
import type { CrashKind } from "../disk/crash.ts";
import type { Platform, SimMachine } from "../machine/machine.ts";
import type { SimSockets } from "../network/sockets.ts";
import { simulatedHost } from "../run/node-server.ts";
import type { TimedNode } from "../run/time-observer.ts";
import type { SimWorld } from "../world/world.ts";

/** Settings by name, as on the command line. */
export type Flags = Readonly<Record<string, string | boolean>>;

export interface NodeParts {
  readonly world: SimWorld;
  readonly sockets: SimSockets;
  /** The settings of all nodes. */
  readonly flags: Flags;
  /** Called when a process listens, before it has read its log. */
  readonly started: (node: ShardNode, running: RunningNode) => void;
  /** Reports a process that does not start, or that stops for another reason than its removal. */
  readonly failed: (text: string) => void;
}

/** How a node with an empty directory enters the cluster. An in-memory node stays alone. */
export type Entry =
  | { readonly cluster: string }
  | { readonly join: string; readonly split?: number }
  | { readonly memory: true };

/** What clients and observers know of a node, whether the simulator or a supervisor starts it. */
export type NodeView = TimedNode &
  Readonly<Pick<ShardNode, "id" | "shard" | "client" | "running" | "isReady" | "ownership" | "isInCluster">>;

/** A whole production node on a simulated machine. Member `m` of shard `s` has the ID `nm.s`, and in shard 0 `nm`. */
export class ShardNode {
  readonly id: string;
  readonly shard: number;
  readonly client: string;
  readonly peer: string;
  readonly machine: SimMachine;
  /** How the node entered the cluster; undefined if it is not part of it. */
  entry: Entry | undefined;
  /** The node of the live process, once it listens. */
  running: RunningNode | undefined;
  /** Whether the live process has finished its start. */
  isReady = false;
  /** Whether the node has stopped because it is no longer a member. */
  isRemoved = false;
  readonly #parts: NodeParts;
  #onStopped: (() => void) | undefined;

  constructor(member: number, shard: number, parts: NodeParts) {
    this.id = shard === 0 ? `n${member}` : `n${member}.${shard}`;
    this.shard = shard;
    this.client = `n${member}:${7_000 + shard}`;
    this.peer = `n${member}:${17_000 + shard}`;
    this.#parts = parts;
    this.machine = parts.world.add(this.id, (platform) => this.#run(platform));
  }

  /** Whether the node is part of the cluster or is joining it. It may be down. */
  get isInCluster(): boolean {
    return this.entry !== undefined;
  }

  /** The running member; undefined while the node recovers or forks. */
  get member(): Member | undefined {
    return (this.running?.replica as DurableReplica | undefined)?.member;
  }

  get ownership(): Ownership | undefined {
    return this.running?.replica.store.shard.ownership;
  }

  /** Starts the node with an empty directory. */
  enter(entry: Entry): void {
    this.discard();
    this.entry = entry;
    this.machine.start();
  }

  /** Stops the node, and deletes its directory. */
  discard(): void {
    this.crash("process");
    this.machine.wipe();
    this.entry = undefined;
    this.isRemoved = false;
  }

  crash(kind: CrashKind): void {
    if (this.machine.isUp) this.machine.crash(kind, { isMachineOn: kind === "process" });
  }

  /** Stops the node as SIGTERM does. */
  stop(): Promise<void> {
    return new Promise((resolve) => {
      this.#onStopped = resolve;
      void this.running!.stop();
    });
  }

  /** Starts the node again, unless it is running or no longer part of the cluster. */
  restart(): void {
    if (!this.machine.isUp && this.entry !== undefined && !this.isRemoved) this.machine.start();
  }

  #run({ process, clock, disk, random }: Platform): () => void {
    const { sockets, started, failed } = this.#parts;
    const { split, ...entry } = { split: undefined, ...this.entry };
    const durable = "memory" in entry ? {} : { "peer-listen": this.peer, data: "/data" };
    const own = { id: this.id, listen: this.client, insecure: true, ...durable };
    const { config } = readConfig({ flags: { ...own, ...this.#parts.flags, ...entry }, environment: {} });
    const place = { ...config.place, ...(split !== undefined && { split }) };
    const network = { net: sockets.netOf(process), dialer: sockets.dialerOf(process) };
    const platform = { clock, disk, random, process: simulatedHost, ...network };
    startNode({ ...config, place }, this.#logger, platform)
      .then(async (running) => {
        this.running = running;
        started(this, running);
        this.isReady = await running.ready;
        const ending = await running.stopped;
        process.after(0, () => this.#stopped(ending));
      })
      .catch((error: Error) => failed(`${this.id} does not start: ${error.stack}`));
    return () => {
      this.running = undefined;
      this.isReady = false;
      sockets.left(process);
    };
  }

  #stopped(ending: Ending | undefined): void {
    this.#parts.world.trace.note(`${this.id} has stopped: ${ending?.reason}`);
    this.crash("process");
    this.isRemoved = ending?.removal !== undefined;
    if (ending === undefined && this.#onStopped !== undefined) this.#onStopped();
    else if (!this.isRemoved) this.#parts.failed(`${this.id} has stopped: ${ending?.reason}`);
  }

  get #logger(): Logger {
    const log = (text: string): void => this.#parts.world.trace.note(`${this.id}: ${text}`);
    return { error: log, info: log, debug() {} };
  }
}
