import { closeSync, mkdirSync, openSync } from "node:fs";
import { join } from "node:path";
import type { Change } from "../../src/raft/configuration.ts";
import type { NodeId } from "../../src/raft/types.ts";
import { bundled } from "../support/bundled.ts";
import { ManagedProcess } from "../support/managed-process.ts";
import { reserveSubnet } from "../support/subnet.ts";
import type { Namespaces } from "./namespaces.ts";
import type { Answer, DiskState, NodeState, Order } from "./orders.ts";
import { Links, PeerProxy } from "./peer-proxy.ts";

const program = bundled([join(import.meta.dirname, "node-process.js")]);
const clientPort = 6379;
const peerPort = 16379;
/** The timeout after which an expected event is assumed never to happen. */
const timeoutMs = 60_000;

/** One process of a node, from start to exit. */
interface ProcessRun {
  readonly child: ManagedProcess;
  readonly serves: Promise<void>;
  readonly ended: Promise<void>;
  /** Whether the exit was intended. */
  isEnding: boolean;
  hasServed: boolean;
  /** Whether a disk fault was ever injected. */
  hadDiskFault: boolean;
}

/**
 * The nodes of a run: real processes on real disks, each either behind a proxy for peer traffic or in its own
 * network namespace.
 */
export class Fleet {
  readonly links: Links = new Links();
  readonly #directory: string;
  readonly #net: string = reserveSubnet();
  readonly #founders: readonly NodeId[];
  readonly #namespaces: Namespaces | undefined;
  readonly #processRuns: Map<NodeId, ProcessRun> = new Map();
  readonly #proxies: Map<NodeId, PeerProxy> = new Map();
  /** How each node joined the cluster. */
  readonly #places: Map<NodeId, readonly string[]> = new Map();
  /** The nodes that were removed from the cluster. They never return. */
  readonly #retired: Set<NodeId> = new Set();
  /** The nodes that exited unexpectedly, with the location of their logs. */
  readonly deaths: string[] = [];
  readonly #orders: Map<number, (answer: Answer) => void> = new Map();
  #orderNumber = 0;

  constructor(directory: string, founders: readonly NodeId[], namespaces?: Namespaces) {
    this.#directory = directory;
    this.#founders = founders;
    this.#namespaces = namespaces;
  }

  /** The address at which clients reach a node. */
  addressOf(id: NodeId): { readonly host: string; readonly port: number } {
    const host = this.#namespaces?.clientHost(id) ?? `${this.#net}.${100 + numberOf(id)}`;
    return { host, port: clientPort };
  }

  get alive(): NodeId[] {
    return [...this.#processRuns].filter(([, run]) => run.child.isAlive).map(([id]) => id);
  }

  /** The nodes that have neither exited nor been paused. */
  get awake(): NodeId[] {
    return this.alive.filter((id) => !this.#processRuns.get(id)!.child.isPaused);
  }

  /** The advertised peer address of a node. */
  peerOf(id: NodeId): string {
    return `${this.#namespaces?.peerHost(id) ?? this.#proxyHost(id)}:${peerPort}`;
  }

  /** Returns an id that no node has used. */
  newId(): NodeId {
    return `n${this.#places.size + 1}`;
  }

  /**
   * Starts a node and resolves when its process is running. On its first start the node bootstraps the
   * cluster with the others, unless the options name a member to join. Does nothing if the node is already
   * running.
   */
  async start(id: NodeId, ...joins: readonly string[]): Promise<void> {
    if (this.alive.includes(id) || this.#retired.has(id)) return;
    const data = join(this.#directory, id);
    mkdirSync(this.#directory, { recursive: true });
    const log = openSync(`${data}.log`, "a");
    const place = this.#places.get(id) ?? (joins.length > 0 ? joins : ["--cluster", this.#list()]);
    this.#places.set(id, place);
    const child = new ManagedProcess(
      [
        ...(this.#namespaces?.launcher(id) ?? []),
        ...[process.execPath, program],
        ...["--id", id, "--data", data, ...this.#addresses(id)],
        // Small enough for many snapshots in a run.
        ...["--loglevel", "debug", "--snapshot-log-size", "256kb", ...place],
      ],
      { stdio: ["ignore", log, log, "ipc"] },
    );
    closeSync(log);
    child.process.on("message", (answer: Answer) => this.#orders.get(answer.number)?.(answer));
    const ended = child.exited.then((status) => this.#ended(id, run, status));
    const serves = new Promise<void>((resolve) => {
      child.process.on("message", (answer: Answer) => answer.number === 0 && resolve());
    });
    const run: ProcessRun = {
      ...{ child, serves, ended },
      ...{ isEnding: false, hasServed: false, hadDiskFault: false },
    };
    void serves.then(() => {
      run.hasServed = true;
    });
    this.#processRuns.set(id, run);
    if (this.#namespaces === undefined) await this.#proxyOf(id).open();
  }

  /**
   * Resolves when the node is serving or is being stopped on purpose. Rejects if it exits unexpectedly or
   * times out.
   */
  async serving(id: NodeId): Promise<void> {
    const { serves, ended } = this.#processRuns.get(id)!;
    await within(timeoutMs, Promise.race([serves, ended]), `${id} does not serve: see ${id}.log`);
  }

  async kill(id: NodeId): Promise<void> {
    await this.#end(id, "SIGKILL");
  }

  /** Stops the node gracefully. */
  async stop(id: NodeId): Promise<void> {
    await this.#end(id, "SIGTERM");
  }

  /** Marks the node as about to be removed from the cluster, after which it exits by itself. */
  retire(id: NodeId): void {
    this.#retired.add(id);
    this.#processRuns.get(id)!.isEnding = true;
  }

  pause(id: NodeId): void {
    this.#processRuns.get(id)!.child.pause();
  }

  resume(id: NodeId): void {
    this.#processRuns.get(id)!.child.resume();
  }

  /** Blocks traffic between these nodes and all others, in the given directions. */
  cut(ids: readonly NodeId[], directions: "both" | "out" | "in" = "both"): void {
    for (const id of ids)
      for (const other of this.#processRuns.keys()) {
        if (ids.includes(other)) continue;
        if (directions !== "in") this.links.set(id, other, "cut");
        if (directions !== "out") this.links.set(other, id, "cut");
      }
  }

  /** Takes down the link between the node and all others. Requires a network namespace. */
  unplug(id: NodeId): void {
    this.#namespaces!.unplug(id);
  }

  plug(id: NodeId): void {
    this.#namespaces!.plug(id);
  }

  async disk(id: NodeId, state: DiskState): Promise<void> {
    this.#processRuns.get(id)!.hadDiskFault = true;
    await this.#wound(id, { type: "disk", state });
  }

  async jumpClock(id: NodeId, jumpMs: number): Promise<void> {
    await this.#wound(id, { type: "clock", jumpMs });
  }

  /** Rejects if the node is not the leader or the change fails. */
  async change(leader: NodeId, change: Change): Promise<void> {
    await this.#order(leader, { type: "change", change });
  }

  async transfer(leader: NodeId, to: NodeId): Promise<void> {
    await this.#order(leader, { type: "transfer", to });
  }

  /** Undefined if the node does not reply in time or is still starting. */
  async state(id: NodeId, hashes: boolean = false): Promise<NodeState | undefined> {
    try {
      return await this.#order(id, { type: "state", hashes }, 5_000);
    } catch {
      return undefined;
    }
  }

  /** Returns the reports of all nodes that are running and not paused. */
  async states(hashes: boolean = false): Promise<Map<NodeId, NodeState>> {
    const all = await Promise.all(this.awake.map(async (id) => [id, await this.state(id, hashes)] as const));
    return new Map(all.flatMap(([id, state]) => (state === undefined ? [] : [[id, state]])));
  }

  /** Resolves with the leader as soon as there is one. */
  async leader(): Promise<NodeId> {
    return this.agree("nobody leads", () => true);
  }

  /**
   * Resolves with the leader as soon as the condition holds there. Rejects with the given message on timeout.
   */
  async agree(
    otherwise: string,
    holds: (state: NodeState, id: NodeId) => boolean | Promise<boolean>,
  ): Promise<NodeId> {
    const until = performance.now() + timeoutMs;
    while (performance.now() < until) {
      const leaders = [...(await this.states())].filter(([, { role }]) => role === "leader");
      const [id, state] = leaders.sort(([, a], [, b]) => b.term - a.term)[0] ?? [];
      if (id !== undefined && (await holds(state!, id))) return id;
      await pause(50);
    }
    throw new Error(otherwise);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const id of this.alive) await this.kill(id);
  }

  async #end(id: NodeId, signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    const run = this.#processRuns.get(id)!;
    run.isEnding = true;
    await (signal === "SIGTERM" ? run.child.stop(timeoutMs) : run.child.kill());
  }

  #ended(id: NodeId, run: ProcessRun, how: number | NodeJS.Signals): void {
    this.#proxies.get(id)?.close();
    // A node whose disk fails during startup reports that and exits. A node that is already serving keeps
    // running and replies to what it can.
    const isExcused = run.hadDiskFault && !run.hasServed;
    if (!run.isEnding && !isExcused) this.deaths.push(`${id} has ended by itself (${how}): see ${id}.log`);
  }

  /**
   * If the node has exited meanwhile, there is nothing to break or repair. A paused node receives the order
   * later.
   */
  async #wound(id: NodeId, order: Order): Promise<void> {
    if (this.alive.includes(id)) await this.#order(id, order).catch(() => {});
  }

  async #order(id: NodeId, order: Order, waitMs: number = timeoutMs): Promise<NodeState | undefined> {
    const run = this.#processRuns.get(id)!;
    if (!run.child.isAlive) throw new Error(`${id} is not running`);
    const number = ++this.#orderNumber;
    const answered = new Promise<Answer>((resolve) => this.#orders.set(number, resolve));
    run.child.process.send({ ...order, number }, () => {});
    const end = run.ended.then((): Answer => ({ number, error: `${id} has ended` }));
    try {
      const answer = await within(waitMs, Promise.race([answered, end]), `${id} does not answer`);
      if ("error" in answer) throw new Error(answer.error);
      return answer.state;
    } finally {
      this.#orders.delete(number);
    }
  }

  #proxyOf(id: NodeId): PeerProxy {
    let proxy = this.#proxies.get(id);
    if (proxy === undefined) {
      const [from, to] = [this.#proxyHost(id), this.addressOf(id).host].map((host) => ({
        host,
        port: peerPort,
      }));
      proxy = new PeerProxy(id, this.links, from!, to!);
      this.#proxies.set(id, proxy);
    }
    return proxy;
  }

  /** Where the node listens: behind its proxy, or on its two namespace interfaces, which are not loopback. */
  #addresses(id: NodeId): string[] {
    const { host } = this.addressOf(id);
    const listen = ["--listen", `${host}:${clientPort}`];
    if (this.#namespaces !== undefined) return [...listen, "--peer-listen", this.peerOf(id), "--insecure"];
    const announce = ["--announce", `${this.#proxyHost(id)}:${clientPort}`];
    return [...listen, "--peer-listen", `${host}:${peerPort}`, ...announce];
  }

  #proxyHost(id: NodeId): string {
    return `${this.#net}.${numberOf(id)}`;
  }

  #list(): string {
    return this.#founders.map((id) => `${id}=${this.peerOf(id)}`).join(",");
  }
}

function numberOf(id: NodeId): number {
  return Number(id.slice(1));
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Rejects with the given message on timeout. */
async function within<T>(ms: number, promise: Promise<T>, text: string): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(text)), ms);
  });
  try {
    return await Promise.race([promise, late]);
  } finally {
    clearTimeout(timer);
  }
}
