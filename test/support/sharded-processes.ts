import assert from "node:assert/strict";
import { join } from "node:path";
import { childrenOf, readProcFile } from "../../scripts/process-tree.ts";
import { type Address, formatAddress } from "../../src/base/address.ts";
import type { ShardOperation } from "../../src/protocol/shard-operation.ts";
import { type ListedShard, ShardClient } from "../../src/remote/shard-client.ts";
import { machineOf } from "../../src/shards/control/reports.ts";
import { type Ending, type Running, type RunOptions, startKvorum } from "./command-line.ts";
import { reserveSubnet } from "./subnet.ts";
import { TemporaryFolder } from "./temporary-folder.ts";
import { until } from "./until.ts";

/** The timeout of a command, such as a rebalance that moves the members of several shards one by one. */
const runMsMax = 240_000;

export interface ShardedOptions {
  readonly shards?: number;
  /** The number of machines, and of members in each shard. The default is 3. */
  readonly machines?: number;
  /** Further arguments of `kvorum start` on every machine. */
  readonly args?: readonly string[];
  /** Further arguments that contain the address of a machine. */
  readonly argsOfHost?: (host: string) => readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

const basePort = 7000;
/** The timeout for a condition. It allows for several splits on a busy machine. */
const waitMsMax = 120_000;

/**
 * A sharded cluster of real processes: one `kvorum start --shards` for each of the machines n1, n2, …. Each has
 * its own loopback address, on which its member of shard S, `n1.S`, has the client port 7000 + S.
 */
export class ShardedProcesses {
  /** The processes that `kvorum start` was run in, by machine. Their output includes that of their members. */
  readonly machines: Map<string, Running> = new Map();
  readonly #options: ShardedOptions;
  readonly #folder = new TemporaryFolder();
  readonly #net: string = reserveSubnet();
  /** The machines that found the cluster. */
  readonly founders: readonly string[];

  /** Starts nothing. See `start`. */
  constructor(options: ShardedOptions = {}) {
    this.#options = options;
    this.founders = Array.from({ length: options.machines ?? 3 }, (_, at) => `n${at + 1}`);
  }

  /** Starts a cluster, and resolves once all of its shards serve. */
  static async start(options: ShardedOptions = {}): Promise<ShardedProcesses> {
    const cluster = new ShardedProcesses(options);
    for (const id of cluster.founders) cluster.startMachine(id);
    await cluster.untilServing(options.shards ?? 1).catch(async (error: unknown) => {
      await cluster[Symbol.asyncDispose]();
      throw error;
    });
    return cluster;
  }

  /** The client address of a member, such as "n2" or "n2.1". */
  addressOf(member: string = "n1"): Address {
    const [machine, shard = 0] = member.slice(1).split(".").map(Number);
    return { host: `${this.#net}.${machine}`, port: basePort + shard };
  }

  directoryOf(machine: string): string {
    return join(this.#folder.path, machine);
  }

  /** Starts or restarts a machine. One that is not a founder joins. With `shards` 0 it runs as a single node. */
  startMachine(id: string, shards: number = this.#options.shards ?? 1, options: RunOptions = {}): Running {
    const { args = [], argsOfHost, environment = {} } = this.#options;
    const list = this.founders
      .map((one) => `${one}=${this.addressOf(one).host}:${basePort + 10_000}`)
      .join(",");
    const running = startKvorum(
      [
        ...[
          "start",
          "--id",
          id,
          "--data",
          this.directoryOf(id),
          "--listen",
          formatAddress(this.addressOf(id)),
        ],
        ...(this.founders.includes(id) ? ["--cluster", list] : ["--join", formatAddress(this.addressOf())]),
        ...(shards === 0 ? [] : ["--shards", String(shards)]),
        ...args,
        ...(argsOfHost?.(this.addressOf(id).host) ?? []),
      ],
      { environment, runMsMax: 0, ...options },
    );
    if (process.env.KVORUM_TESTS_LOG !== undefined) running.process.stderr!.pipe(process.stderr);
    this.machines.set(id, running);
    return running;
  }

  /** Stops a machine gracefully. */
  async stopMachine(id: string): Promise<Ending> {
    const running = this.machines.get(id)!;
    await running.stop();
    this.machines.delete(id);
    return running.ended;
  }

  /** Kills the supervisor and the members of a machine at once, as a power failure would. */
  async killMachine(id: string): Promise<void> {
    const running = this.machines.get(id)!;
    // A stopped supervisor starts no further member.
    running.pause();
    for (const pid of this.#pidsOf(id).values()) process.kill(pid, "SIGKILL");
    this.machines.delete(id);
    await running.kill();
  }

  /** Kills the process of a member. Its supervisor restarts it. */
  killMember(member: string): void {
    const shard = this.addressOf(member).port - basePort;
    process.kill(this.#pidsOf(machineOf(member, shard)).get(shard)!, "SIGKILL");
  }

  /** Waits until a shard has a leader, and returns its ID. */
  async leaderOf(shard: number): Promise<string> {
    let leader = "";
    await this.until(async () => {
      leader = (await this.list().catch(() => [])).find((one) => one.shard === shard)?.leader ?? "";
      return leader !== "";
    });
    return leader;
  }

  /** Runs `kvorum` with these arguments against the running machines, and waits for it to exit. */
  run(...args: string[]): Promise<Ending> {
    const running = this.spawn(...args);
    running.process.stdin!.end();
    return running.ended;
  }

  /** Starts `kvorum` with these arguments against the running machines. */
  spawn(...args: string[]): Running {
    return startKvorum([...args, "-c", this.#addresses.map(formatAddress).join(",")], {
      environment: this.#password === undefined ? {} : { KVORUM_PASSWORD: this.#password },
      runMsMax,
    });
  }

  /** Runs `kvorum shard split`, which must succeed. Resolves with the number of the new shard. */
  async split(...args: string[]): Promise<number> {
    const { code, stdout, stderr } = await this.run("shard", "split", "--json", ...args);
    assert.equal(code, 0, stderr);
    return (JSON.parse(stdout) as ShardOperation).newShard;
  }

  list(): Promise<ListedShard[]> {
    return this.#withClient((client) => client.list());
  }

  /** Sends a subcommand of SHARD that replies with the status of an operation. */
  control(...words: string[]): Promise<ShardOperation | undefined> {
    return this.#withClient((client) => client.control(words));
  }

  /** Waits until there are `count` shards, each with a leader, and no operation is running. */
  untilServing(count: number): Promise<void> {
    return this.until(async () => {
      const [shards, operation] = await Promise.all([this.list(), this.control("STATUS")]).catch(() => []);
      const serving = shards?.filter(({ leader, isReachable }) => leader !== "" && isReachable);
      return serving?.length === count && operation?.state !== "running";
    }, 100);
  }

  /** Polls a condition until it is true. On failure, rejects with the state of the shards and the machines' logs. */
  async until(condition: () => boolean | Promise<boolean>, intervalMs: number = 50): Promise<void> {
    try {
      await until(condition, intervalMs, waitMsMax);
    } catch (cause) {
      const state = await Promise.all([this.list().catch(String), this.control("STATUS").catch(String)]);
      const logs = [...this.machines].map(([id, running]) => `${id}:\n${running.recentOutput()}`);
      throw new Error([String(cause), JSON.stringify(state), ...logs].join("\n"), { cause });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.machines.keys()].map((id) => this.killMachine(id)));
    this.#folder[Symbol.dispose]();
  }

  get #addresses(): Address[] {
    return [...this.machines.keys()].sort().map((id) => this.addressOf(id));
  }

  get #password(): string | undefined {
    return this.#options.environment?.KVORUM_REQUIREPASS;
  }

  async #withClient<T>(work: (client: ShardClient) => Promise<T>): Promise<T> {
    const client = new ShardClient({
      addresses: this.#addresses,
      username: undefined,
      password: this.#password,
      db: 0,
    });
    try {
      return await work(client);
    } finally {
      client.close();
    }
  }

  /** Returns the process IDs of a machine's members, by shard. */
  #pidsOf(machine: string): Map<number, number> {
    const { pid } = this.machines.get(machine)!;
    const pids = new Map<number, number>();
    for (const child of childrenOf(pid)) {
      const shard = /\{"shard":(\d+)/.exec(readProcFile(`${child}/cmdline`))?.[1];
      if (shard) pids.set(Number(shard), child);
    }
    return pids;
  }
}
