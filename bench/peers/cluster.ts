import { pinned, sharedCores, shown } from "../programs.ts";
import { lastingPort, Program } from "./program.ts";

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
  command(seat: MemberSpec, seats: readonly MemberSpec[]): string[];
  /** Sets up anything that must exist before the members start. */
  prepare?(seats: readonly MemberSpec[]): Promise<void>;
  /** Rejects until the member on this port serves clients and has caught up. */
  serves(port: number): Promise<unknown>;
  leads(port: number): Promise<boolean>;
}

/** A cluster of servers that share their cores with the load generator. Disposal kills them all. */
export class Cluster implements AsyncDisposable {
  readonly seats: readonly MemberSpec[];
  readonly #kind: ClusterKind;
  readonly #programs: Map<MemberSpec, Program> = new Map();

  private constructor(kind: ClusterKind, seats: readonly MemberSpec[]) {
    this.#kind = kind;
    this.seats = seats;
  }

  /** Starts a new cluster and waits until all members serve clients. */
  static async start(kind: ClusterKind, size: number, dataFolder: () => string): Promise<Cluster> {
    const seats: MemberSpec[] = [];
    for (let i = 1; i <= size; i++) {
      const [port, peerPort, etcdPort] = [await lastingPort(), await lastingPort(), await lastingPort()];
      seats.push({ id: `n${i}`, port, peerPort, etcdPort, folder: dataFolder() });
    }
    await kind.prepare?.(seats);
    const cluster = new Cluster(kind, seats);
    for (const seat of seats) cluster.start(seat);
    for (const seat of seats) await cluster.serves(seat);
    return cluster;
  }

  /** The commands that started the members. PORT stands for a port, and DATA for a folder. */
  get commands(): string[] {
    const placeless = (word: string): string =>
      this.seats.reduce(
        (text, { port, peerPort, etcdPort, folder }) =>
          text
            .replace(folder, "DATA")
            .replaceAll(new RegExp(`\\b(${port}|${peerPort}|${etcdPort})\\b`, "g"), "PORT"),
        word,
      );
    return this.seats.map((seat) =>
      shown(pinned(sharedCores, this.#kind.command(seat, this.seats).map(placeless))),
    );
  }

  get pids(): number[] {
    return [...this.#programs.values()].map(({ pid }) => pid);
  }

  start(seat: MemberSpec): void {
    this.#programs.set(seat, new Program(sharedCores, this.#kind.command(seat, this.seats)));
  }

  async serves(seat: MemberSpec): Promise<void> {
    await this.#programs
      .get(seat)!
      .answers(`${this.#kind.name} ${seat.id}`, () => this.#kind.serves(seat.port));
  }

  async kill(seat: MemberSpec): Promise<void> {
    await this.#programs.get(seat)!.end("SIGKILL");
    this.#programs.delete(seat);
  }

  /** Returns the current leader. Rejects if there is none. */
  async leader(): Promise<MemberSpec> {
    for (const seat of this.#programs.keys()) {
      if (await this.#kind.leads(seat.port)) return seat;
    }
    throw new Error(`${this.#kind.name} has no leader`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Use SIGKILL, since nothing needs the data that a graceful shutdown would write.
    await Promise.all([...this.#programs.values()].map((program) => program.end("SIGKILL")));
  }
}
