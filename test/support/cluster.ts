import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Address } from "../../src/base/address.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { type Ending, type Running, startKvorum } from "./command-line.ts";
import { RawClient } from "./server/raw-client.ts";
import { reserveSubnet } from "./subnet.ts";
import { TemporaryFolder } from "./temporary-folder.ts";
import { poll, until } from "./until.ts";

/**
 * The time after which a node is killed. It allows for the longest tests, which replay long command sequences
 * or kill leaders repeatedly.
 */
const runMsMax = 900_000;
const clientPort = 6379;
/** How long a member may be unavailable, which includes loading its data. */
const recoveryTimeoutMs = 120_000;
const peerPort = 16379;

/**
 * A cluster of real processes, each with its own address in 127.0.0.0/8 and its own data directory. Dispose
 * of it to kill them all.
 */
export class Cluster {
  readonly #folder = new TemporaryFolder();
  readonly #net: string = reserveSubnet();
  readonly #nodes = new Map<string, Running>();
  readonly #listed: readonly string[];
  /**
   * The executable for nodes that are started from now on, such as an old release. Undefined selects this
   * checkout.
   */
  program: string | undefined;
  /** Options of Node.js itself, for nodes that are started from now on. */
  nodeOptions: readonly string[] = [];
  /** The offset that `move` has added to the last byte of every node's address. */
  #moved = 0;

  constructor(ids: readonly string[]) {
    this.#listed = ids;
  }

  /** Starts a new cluster and waits until all members serve clients and know the leader. */
  static async start(...ids: readonly string[]): Promise<Cluster> {
    const cluster = await Cluster.startWith([], ...ids);
    // A successful write does not show this, since it needs only a majority.
    for (const id of ids) await cluster.logs(id, /(leads|follows \S+) in term/);
    return cluster;
  }

  /** Starts a new cluster with more options, and waits until all members serve clients. */
  static async startWith(options: readonly string[], ...ids: readonly string[]): Promise<Cluster> {
    const cluster = new Cluster(ids);
    for (const id of ids) cluster.start(id, "--cluster", cluster.list, ...options);
    try {
      for (const id of ids) await cluster.serving(id);
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  hostOf(id: string): string {
    return `${this.#net}.${Number(id.slice(1)) + this.#moved}`;
  }

  /** Gives all nodes new addresses, which take effect when they are next started. */
  move(): void {
    this.#moved += 50;
  }

  clientsOf(id: string): string {
    return `${this.hostOf(id)}:${clientPort}`;
  }

  addressOf(id: string): Address {
    return { host: this.hostOf(id), port: clientPort };
  }

  peersOf(id: string): string {
    return `${this.hostOf(id)}:${peerPort}`;
  }

  directoryOf(id: string): string {
    return join(this.#folder.path, id);
  }

  get list(): string {
    return this.#listed.map((id) => `${id}=${this.peersOf(id)}`).join(",");
  }

  /** Starts a node. Without `options` it is one of the cluster's initial members. */
  start(id: string, ...options: readonly string[]): Running {
    const place = options.length > 0 ? options : ["--cluster", this.list];
    const own = ["--id", id, "--listen", this.clientsOf(id), "--data", this.directoryOf(id)];
    const release = this.program === undefined ? {} : { program: this.program };
    const running = startKvorum(["start", ...own, "--loglevel", "debug", ...place], {
      runMsMax,
      nodeOptions: this.nodeOptions,
      ...release,
    });
    this.#nodes.set(id, running);
    return running;
  }

  async serving(id: string): Promise<void> {
    await this.#nodes.get(id)!.sees(/serves on/);
  }

  /** Resolves with a node's log as soon as it matches `pattern`. */
  logs(id: string, pattern: RegExp): Promise<string> {
    return this.#nodes.get(id)!.sees(pattern, "stderr");
  }

  /**
   * Like `logs`, for whichever running node matches first. Use it when the test cannot know which node is the
   * leader.
   */
  someoneLogs(pattern: RegExp): Promise<string> {
    const alive = [...this.#nodes.values()].filter((node) => node.isAlive);
    return Promise.any(alive.map((node) => node.sees(pattern, "stderr")));
  }

  /** Resolves when the node's process has exited. */
  ended(id: string): Promise<Ending> {
    return this.#nodes.get(id)!.ended;
  }

  /** Suspends a node, to simulate a hung machine: it stops responding, but its connections stay open. */
  pause(id: string): void {
    this.#nodes.get(id)!.pause();
  }

  resume(id: string): void {
    this.#nodes.get(id)!.resume();
  }

  kill(id: string): Promise<void> {
    return this.#nodes.get(id)!.kill();
  }

  stop(id: string): Promise<number | string> {
    return this.#nodes.get(id)!.stop();
  }

  loseDisk(id: string): void {
    rmSync(this.directoryOf(id), { recursive: true });
  }

  copyDisk(from: string, to: string): void {
    cpSync(this.directoryOf(from), this.directoryOf(to), { recursive: true });
  }

  client(id: string): Promise<RawClient> {
    return RawClient.connect(clientPort, this.hostOf(id));
  }

  /** Sends a command, and retries while the cluster is unavailable, such as during an election. */
  async call(id: string, ...words: readonly string[]): Promise<Reply> {
    await this.serving(id);
    using client = await this.client(id);
    let reply: Reply = null;
    await until(
      async () => {
        reply = await client.call(...words);
        return !/^-(CLUSTERDOWN|LOADING|NOREPLICAS)/.test(String(reply));
      },
      20,
      recoveryTimeoutMs,
    );
    return reply;
  }

  /**
   * Resolves with the leader's ID as reported by node `id`. Waits until there is a leader other than
   * `before`.
   */
  async leader(id: string, before?: string): Promise<string> {
    await this.serving(id);
    using client = await this.client(id);
    return await poll(
      async () => {
        client.send("WHO_IS_LEADER\n");
        const [word, address] = (await client.line()).split(" ");
        const leader = [...this.#nodes.keys()].find((one) => this.clientsOf(one) === address);
        return word === "LEADER" && leader !== before && leader;
      },
      10,
      recoveryTimeoutMs,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const id of this.#nodes.keys()) await this.kill(id);
    this.#folder[Symbol.dispose]();
  }
}
