import type { NodeStatus } from "../../raft/raw-node.ts";
import type { Ports } from "../ports.ts";
import { Endpoints } from "./endpoints.ts";
import { NodeRun, type NodeRunParts } from "./node-run.ts";

/** A member of an embedded cluster. Its addresses stay the same when it restarts. */
export interface Member extends Endpoints {
  /** False after the member was killed or shut down, until it is restarted. */
  readonly isRunning: boolean;
}

/** Runs a member of an embedded cluster. Its operations execute one at a time, in the order of the calls. */
export class ClusterMember extends Endpoints implements Member {
  readonly #parts: NodeRunParts;
  #run: NodeRun | undefined;
  #lastOperation: Promise<unknown> = Promise.resolve();

  constructor(parts: NodeRunParts, ports: Ports) {
    super(parts.config, ports);
    this.#parts = parts;
  }

  get isRunning(): boolean {
    return this.run !== undefined;
  }

  /** The current run; undefined if the member is not running. */
  get run(): NodeRun | undefined {
    return this.#run?.isRunning ? this.#run : undefined;
  }

  /** Why the last run has ended, unless it was shut down gracefully. */
  get stopReason(): string | undefined {
    return this.#run?.ending?.reason;
  }

  /** The Raft status; undefined if the member is not running or is loading its data. */
  get status(): NodeStatus | undefined {
    return this.run?.node.replica.status;
  }

  /** Kills the member if it is running, and starts it. Resolves when it listens. */
  start(): Promise<NodeRun> {
    return this.#enqueue(async () => {
      await this.#run?.kill();
      this.#run = await NodeRun.start(this.#parts);
      return this.#run;
    });
  }

  kill(): Promise<void> {
    return this.#enqueue(async () => this.#run?.kill());
  }

  shutDown(): Promise<void> {
    return this.#enqueue(async () => this.#run?.stop());
  }

  #enqueue<T>(operation: () => Promise<T>): Promise<T> {
    const result = this.#lastOperation.then(operation);
    this.#lastOperation = result.catch(() => {});
    return result;
  }
}
