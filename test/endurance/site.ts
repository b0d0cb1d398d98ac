import { once } from "node:events";
import { writeFileSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import type { limits } from "../../src/base/limits.ts";
import { bundled } from "../support/bundled.ts";
import { certificate, privateKey } from "../support/certificate.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

export type LimitName = keyof typeof limits;
export type Limits = Readonly<Partial<Record<LimitName, number>>>;

export interface SiteOptions {
  /** The limits to lower. */
  readonly limits?: Limits;
  /** Further arguments of `kvorum start`. */
  readonly args?: readonly string[];
  readonly password?: string;
  /** Whether the ports also accept TLS. */
  readonly tls?: boolean;
  /** The number of shards. By default the cluster is not sharded. */
  readonly shards?: number;
  /** The number of machines, by default 2: a leader and a follower. */
  readonly machines?: number;
}

/** What a member's process needs to report its memory. */
export interface Probe {
  readonly limits: Limits;
  readonly path: string;
  /** A directory for a heap snapshot of each measurement. */
  readonly snapshots: string | undefined;
}

/** When a case is measured: before it fills, at its limit, after that, and after each half of its traffic. */
export type Phase = "fresh" | "full" | "released" | "half" | "end" | "before-reuse" | "after-reuse";

export interface Usage {
  /** The live heap, without compiled code. */
  readonly heapBytes: number;
  readonly externalBytes: number;
  readonly files: number;
}

/** The usage of one process. */
export interface Sample extends Usage {
  /** What INFO reports for data, scripts and clients. It is 0 for a supervisor. */
  readonly countedBytes: number;
}

export const ports = { redis: 7000, etcd: 2379, rest: 8079, http: 8379, sentinel: 26379 } as const;

/** Pools and caches that all traffic, or the passing of time, fills. They are small, so that they cannot hide a leak. */
export const poolLimits: Limits = {
  logCacheBytesMax: 262_144,
  logReadBytes: 262_144,
  logStagingBytes: 262_144,
  logZeroBytes: 262_144,
  bulkBlockBytes: 1_048_576,
  inputSpareBytes: 65_536,
  outputSpareBytes: 65_536,
  etcdSpareBytesMax: 65_536,
  spareReplyBytesMax: 65_536,
  spareFrameBytesMax: 65_536,
  spareBitopBytesMax: 65_536,
  httpSamplesMax: 2,
  spareSegmentsMax: 0,
};

let program: string | undefined;

/** A cluster of real processes with all ports open, whose memory can be measured. */
export class Site {
  readonly cluster: ShardedProcesses;
  readonly password: string | undefined;
  /** The machine to which clients connect. Unless there is only one, it does not lead the first shard. */
  machine = "n1";
  readonly #folder = new TemporaryFolder();
  readonly #probes = new Set<net.Socket>();
  readonly #server = net.createServer((socket) => {
    this.#probes.add(socket.on("error", () => {}).on("close", () => this.#probes.delete(socket)));
  });
  /** A connection to each member, for INFO. */
  readonly #admins: RawClient[] = [];
  /** The last measurement of each probe. */
  readonly #samples = new Map<net.Socket, [pid: number, Sample]>();
  #paused: string | undefined;

  private constructor({ limits, args = [], password, tls, machines = 2 }: SiteOptions) {
    const probe: Probe = {
      limits: { ...poolLimits, ...limits },
      path: join(this.#folder.path, "probe"),
      snapshots: process.env.KVORUM_TESTS_HEAP_SNAPSHOTS,
    };
    this.#server.listen(probe.path);
    this.password = password;
    const tlsArgs = Object.entries(tls ? { cert: certificate, key: privateKey } : {}).flatMap(
      ([name, text]) => {
        writeFileSync(join(this.#folder.path, name), text);
        return [`--tls-${name}-file`, join(this.#folder.path, name)];
      },
    );
    this.cluster = new ShardedProcesses({
      machines,
      // Measuring blocks a process, which must not cause an election.
      args: ["--election-timeout", "2000", "--write-timeout", "60000", ...tlsArgs, ...args],
      argsOfHost: (host) =>
        (["etcd", "rest", "http", "sentinel"] as const).flatMap((name) => [
          `--${name}-listen`,
          `${host}:${ports[name]}`,
        ]),
      environment: {
        ENDURANCE_PROBE: JSON.stringify(probe),
        ...(password && { KVORUM_REQUIREPASS: password }),
      },
    });
  }

  static async start(options: SiteOptions): Promise<Site> {
    const site = new Site(options);
    await site.#start(options.shards ?? 0).catch(async (error: unknown) => {
      await site[Symbol.asyncDispose]();
      throw error;
    });
    return site;
  }

  get host(): string {
    return this.cluster.addressOf(this.machine).host;
  }

  /** Returns a numeric field of INFO at the member to which clients connect. */
  async info(name: string): Promise<number> {
    return fieldOf(await this.#admins[0]!.call("INFO"), name);
  }

  /** Pauses a machine of an unsharded cluster. Until `resume`, `measure` repeats its last sample. */
  pause(machine: string): void {
    this.#paused = machine;
    this.cluster.machines.get(machine)!.pause();
  }

  resume(): void {
    this.cluster.machines.get(this.#paused!)!.resume();
    this.#paused = undefined;
  }

  /** Collects the garbage of every process, and returns their usage by process ID. */
  async measure(phase: Phase): Promise<Map<number, Sample>> {
    const counted = new Map<number, number>();
    const pausedHost = this.#paused && this.cluster.addressOf(this.#paused).host;
    const pausedPid = this.#paused && this.cluster.machines.get(this.#paused)!.pid;
    for (const admin of this.#admins.filter(({ socket }) => socket.remoteAddress !== pausedHost)) {
      const info = await admin.call("INFO", "server", "memory");
      counted.set(fieldOf(info, "process_id"), fieldOf(info, "used_memory"));
    }
    const ask = async (socket: net.Socket): Promise<[number, Sample]> => {
      const last = this.#samples.get(socket);
      if (last && last[0] === pausedPid) return last;
      socket.write(phase);
      const { pid, ...usage } = JSON.parse(String(await once(socket, "data")));
      this.#samples.set(socket, [pid, { ...usage, countedBytes: counted.get(pid) ?? 0 }]);
      return this.#samples.get(socket)!;
    };
    return new Map(await Promise.all([...this.#probes].map(ask)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const admin of this.#admins) admin.socket.destroy();
    await this.cluster[Symbol.asyncDispose]();
    this.#server.close();
    this.#folder[Symbol.dispose]();
  }

  async #start(shards: number): Promise<void> {
    const { cluster } = this;
    program ??= bundled([join(import.meta.dirname, "member-main.js")]);
    for (const id of cluster.founders) cluster.startMachine(id, shards, { program });
    await cluster.untilServing(shards || 1);
    const leader = await cluster.leaderOf(0);
    this.machine = cluster.founders.find((id) => id !== leader) ?? leader;
    for (const id of new Set([this.machine, ...cluster.founders]))
      for (let shard = 0; shard < (shards || 1); shard++) {
        const admin = await RawClient.connect(ports.redis + shard, cluster.addressOf(id).host);
        if (this.password) await admin.call("AUTH", this.password);
        this.#admins.push(admin);
      }
  }
}

function fieldOf(info: unknown, name: string): number {
  const value = new RegExp(`^${name}:(\\d+)`, "m").exec(String(info))?.[1];
  if (value === undefined) throw new Error(`INFO has no ${name}: ${String(info).slice(0, 200)}`);
  return Number(value);
}
