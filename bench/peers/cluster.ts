import { reservePort } from "../../test/support/ports.ts";
import { pinned, sharedCores, shown } from "../programs.ts";
import { Program } from "./program.ts";

/** The id, ports and data folder of one cluster member. */
export interface MemberSpec {
  /** "n1" */
  readonly id: string;
  /** The client port. */
  readonly port: number;
  readonly peerPort: number;
  /** The port on which a kvorum member serves etcd clients, if enabled. */
  readonly etcdPort: number;
  readonly folder: string;
}

/** The product-specific part of a cluster: how to start and probe its members. */
export interface ClusterKind {
  readonly name: string;
  command(spec: MemberSpec, specs: readonly MemberSpec[]): string[];
  /** Sets up anything that must exist before the members start. */
  prepare?(specs: readonly MemberSpec[]): Promise<void>;
  /** Rejects until the member on this port serves clients and has caught up. */
  serves(port: number): Promise<unknown>;
  leads(port: number): Promise<boolean>;
}

/** A cluster of servers that share their cores with the load generator. Disposal kills them all. */
export class Cluster implements AsyncDisposable {
  readonly specs: readonly MemberSpec[];
  readonly #kind: ClusterKind;
  readonly #programs: Map<MemberSpec, Program> = new Map();

  private constructor(kind: ClusterKind, specs: readonly MemberSpec[]) {
    this.#kind = kind;
    this.specs = specs;
  }

  /** Starts a new cluster and waits until all members serve clients. */
  static async start(kind: ClusterKind, size: number, dataFolder: () => string): Promise<Cluster> {
    const specs: MemberSpec[] = [];
    for (let i = 1; i <= size; i++) {
      const [port, peerPort, etcdPort] = [await reservePort(), await reservePort(), await reservePort()];
      specs.push({ id: `n${i}`, port, peerPort, etcdPort, folder: dataFolder() });
    }
    await kind.prepare?.(specs);
    const cluster = new Cluster(kind, specs);
    for (const spec of specs) cluster.start(spec);
    for (const spec of specs) await cluster.serves(spec);
    return cluster;
  }

  /** The commands that started the members. PORT stands for a port, and DATA for a folder. */
  get commands(): string[] {
    const placeless = (word: string): string =>
      this.specs.reduce(
        (text, { port, peerPort, etcdPort, folder }) =>
          text
            .replace(folder, "DATA")
            .replaceAll(new RegExp(`\\b(${port}|${peerPort}|${etcdPort})\\b`, "g"), "PORT"),
        word,
      );
    return this.specs.map((spec) =>
      shown(pinned(sharedCores, this.#kind.command(spec, this.specs).map(placeless))),
    );
  }

  get pids(): number[] {
    return [...this.#programs.values()].map(({ pid }) => pid);
  }

  pidOf(spec: MemberSpec): number {
    return this.#programs.get(spec)!.pid;
  }

  start(spec: MemberSpec): void {
    this.#programs.set(spec, new Program(sharedCores, this.#kind.command(spec, this.specs)));
  }

  async serves(spec: MemberSpec): Promise<void> {
    await this.#programs
      .get(spec)!
      .untilReady(`${this.#kind.name} ${spec.id}`, () => this.#kind.serves(spec.port));
  }

  async kill(spec: MemberSpec): Promise<void> {
    await this.#programs.get(spec)!.kill();
    this.#programs.delete(spec);
  }

  /** Returns the current leader. Rejects if there is none. */
  async leader(): Promise<MemberSpec> {
    for (const spec of this.#programs.keys()) {
      if (await this.#kind.leads(spec.port)) return spec;
    }
    throw new Error(`${this.#kind.name} has no leader`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Use SIGKILL, since nothing needs the data that a graceful shutdown would write.
    await Promise.all([...this.#programs.values()].map((program) => program.kill()));
  }
}
