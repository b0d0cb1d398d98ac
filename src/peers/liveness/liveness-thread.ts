import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { activity } from "../../platform/activity.ts";
import type { Logger } from "../../platform/logger.ts";
import type { Certificates } from "../../platform/net/certificates.ts";
import type { NodeId } from "../../raft/types.ts";
import type { MemberStatus } from "../contract.ts";
import type { Hello } from "../hello.ts";
import { SharedStatus } from "./shared-status.ts";

/** How members use TLS among themselves. */
export interface MemberTls {
  readonly certificates: Certificates;
  /** Patterns for the names in members' certificates. */
  readonly memberNames: readonly string[];
  /** Whether a member without TLS is accepted. */
  readonly isOptional: boolean;
}

export interface LivenessParts {
  readonly secret: string;
  readonly heartbeatMs: number;
  readonly tls: MemberTls | undefined;
  readonly logger: Logger;
}

/** The `workerData` of the liveness thread. */
export interface WorkerSetup {
  readonly secret: string;
  readonly heartbeatMs: number;
  readonly tls: (Omit<MemberTls, "certificates"> & { readonly pem: Certificates["options"] }) | undefined;
  readonly status: SharedArrayBuffer;
  readonly activity: Int32Array;
}

/** A message from the main thread to the liveness thread. */
export type Instruction =
  | { readonly type: "connect"; readonly id: NodeId; readonly address: string; readonly hello: Hello }
  | { readonly type: "disconnect"; readonly id: NodeId }
  | { readonly type: "certificates"; readonly pem: Certificates["options"] };

/**
 * Controls the thread that tells the other members that this one is alive while a command blocks its main
 * thread (liveness-worker.ts). The thread starts with the first connection, so a standalone node has none.
 */
export class LivenessThread {
  readonly #parts: LivenessParts;
  readonly #status = new SharedStatus();
  readonly #stopFollowingCertificates: (() => void) | undefined;
  #worker: Worker | undefined;
  /** Set when the thread was closed or has failed. It is not started again. */
  #hasEnded = false;

  constructor(parts: LivenessParts) {
    const certificates = parts.tls?.certificates;
    this.#parts = parts;
    this.#stopFollowingCertificates = certificates?.onChange(() =>
      this.#send({ type: "certificates", pem: certificates.options }),
    );
  }

  /** Opens a connection to a member, replacing any earlier one. `hello` introduces this node. */
  connect(id: NodeId, address: string, hello: Hello): void {
    if (this.#worker === undefined && !this.#hasEnded) this.#start();
    this.#send({ type: "connect", id, address, hello });
  }

  disconnect(id: NodeId): void {
    this.#send({ type: "disconnect", id });
  }

  /** Publishes the member's status, which also shows that the main thread is responsive. */
  report(status: MemberStatus): void {
    this.#status.write(status);
  }

  /** Resolves when the thread has exited and its connections are closed. */
  async close(): Promise<void> {
    this.#hasEnded = true;
    this.#stopFollowingCertificates?.();
    await this.#worker?.terminate();
  }

  #send(instruction: Instruction): void {
    this.#worker?.postMessage(instruction);
  }

  #start(): void {
    const { secret, heartbeatMs, tls } = this.#parts;
    const workerData: WorkerSetup = {
      secret,
      heartbeatMs,
      tls: tls && { pem: tls.certificates.options, memberNames: tls.memberNames, isOptional: tls.isOptional },
      status: this.#status.buffer,
      activity: activity.current,
    };
    try {
      this.#worker = new Worker(join(import.meta.dirname, "liveness-worker.js"), {
        workerData,
        // Options such as --import and --input-type are meant for the embedding program, not for this thread.
        execArgv: [],
        resourceLimits: { maxYoungGenerationSizeMb: 1 },
      });
      this.#worker.on("error", (error) => this.#failed(error)).unref();
    } catch (error) {
      this.#failed(error);
    }
  }

  #failed(error: unknown): void {
    this.#hasEnded = true;
    this.#parts.logger.error(
      `the liveness thread has failed, so a long command may cause an election until this node is restarted: ${String(error)}`,
    );
  }
}
