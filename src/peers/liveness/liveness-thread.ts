import type { Worker } from "node:worker_threads";
import { activity } from "../../platform/activity.ts";
import type { Clock, Timer } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";
import type { Certificates, MemberCertificates } from "../../platform/net/certificates.ts";
import type { MemberTlsMode } from "../../platform/net/member-dialer.ts";
import type { NodeId } from "../../raft/types.ts";
import type { MemberStatus } from "../contract.ts";
import type { Hello } from "../hello.ts";
import { IdleDetector } from "./idle-detector.ts";
import { SharedStatus } from "./shared-status.ts";
import { startWorker } from "./start-worker.ts";

/** How members use TLS among themselves. */
export interface MemberTls {
  readonly certificates: Certificates;
  /** Patterns for the names in members' certificates. */
  readonly memberNames: readonly string[];
  /** The current value of `tls-cluster`. It may change, and applies to new connections. */
  readonly mode: MemberTlsMode;
}

export interface LivenessParts {
  readonly heartbeatMs: number;
  readonly tls: MemberTls | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The `workerData` of the liveness thread. */
export interface WorkerSetup {
  readonly heartbeatMs: number;
  readonly tls: (Pick<MemberTls, "memberNames"> & { readonly pem: MemberCertificates }) | undefined;
  readonly status: SharedArrayBuffer;
  readonly activity: Int32Array;
}

/** A message from the main thread to the liveness thread. */
export type Instruction =
  | {
      readonly type: "connect";
      readonly id: NodeId;
      readonly address: string;
      readonly ip: string;
      readonly hello: Hello;
      readonly secret: string;
      readonly tlsMode: MemberTlsMode;
    }
  | { readonly type: "disconnect"; readonly id: NodeId }
  | { readonly type: "idle"; readonly isIdle: boolean }
  | { readonly type: "certificates"; readonly pem: MemberCertificates };

/** Returns a plain object that can be sent to another thread. */
function pemOf({ options, fallback }: Certificates): MemberCertificates {
  return { options, fallback };
}

/** The delay before a failed thread is restarted. It doubles with each consecutive failure, up to the maximum. */
const restartMsMin = 100;
const restartMsMax = 30_000;

/**
 * Controls the thread that tells the other members that this one is alive while a command blocks its main
 * thread (liveness-worker.ts). The thread starts with the first connection, so a standalone node has none.
 * If it fails, it is restarted with exponential backoff.
 */
export class LivenessThread {
  readonly #parts: LivenessParts;
  readonly #status = new SharedStatus();
  readonly #idle = new IdleDetector(() => this.#sendIdle());
  readonly #stopFollowingCertificates: (() => void) | undefined;
  #worker: Worker | undefined;
  /**
   * The "connect" instruction for each member, kept so that a restarted thread can open the same connections.
   */
  readonly #connections = new Map<NodeId, Instruction>();
  /** The pending restart of a failed thread. */
  #restart: Timer | undefined;
  #restartMs = restartMsMin;
  #isClosed = false;

  constructor(parts: LivenessParts) {
    const certificates = parts.tls?.certificates;
    this.#parts = parts;
    this.#stopFollowingCertificates = certificates?.onChange(() =>
      this.#send({ type: "certificates", pem: pemOf(certificates) }),
    );
  }

  /**
   * Opens a connection to a member, replacing any earlier one. `hello` introduces this node, and `secret` is
   * a cluster secret that the member has. `ip` is where the main thread has reached `address`. The thread resolves no
   * name itself, because a slow lookup would delay its exit.
   */
  connect(id: NodeId, address: string, ip: string, hello: Hello, secret: string): void {
    const tlsMode = this.#parts.tls?.mode ?? "no";
    const instruction: Instruction = { type: "connect", id, address, ip, hello, secret, tlsMode };
    this.#connections.set(id, instruction);
    if (this.#worker !== undefined) this.#send(instruction);
    else if (this.#restart === undefined && !this.#isClosed) this.#start();
  }

  disconnect(id: NodeId): void {
    this.#connections.delete(id);
    this.#send({ type: "disconnect", id });
  }

  /** Publishes the member's status, which also shows that the main thread is responsive. */
  report(status: MemberStatus): void {
    this.#status.write(status);
    if (this.#worker !== undefined && !this.#isClosed) this.#idle.check(this.#parts.clock.monotonicMs());
  }

  /** Resolves when the thread has exited and its connections are closed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#restart?.cancel();
    this.#idle.close();
    this.#stopFollowingCertificates?.();
    await this.#worker?.terminate();
  }

  #send(instruction: Instruction): void {
    this.#worker?.postMessage(instruction);
  }

  #sendIdle(): void {
    this.#send({ type: "idle", isIdle: this.#idle.isIdle });
  }

  #start(): void {
    const { heartbeatMs, tls, clock } = this.#parts;
    const startMs = clock.monotonicMs();
    this.#restart = undefined;
    const workerData: WorkerSetup = {
      heartbeatMs,
      tls: tls && { pem: pemOf(tls.certificates), memberNames: tls.memberNames },
      status: this.#status.buffer,
      activity: activity.current,
    };
    try {
      this.#worker = startWorker({
        workerData,
        // Options such as --import and --input-type are meant for the embedding program, not for this thread.
        execArgv: [],
        resourceLimits: { maxYoungGenerationSizeMb: 1 },
      });
    } catch (error) {
      this.#restartLater(String(error), startMs);
      return;
    }
    let failure: string | undefined;
    this.#worker.on("error", (error) => {
      failure = String(error);
    });
    this.#worker.on("exit", (code) => this.#restartLater(failure ?? `exit code ${code}`, startMs));
    this.#worker.unref();
    for (const instruction of this.#connections.values()) this.#send(instruction);
    if (this.#idle.isIdle) this.#sendIdle();
  }

  /** Schedules a replacement for the thread that was started at `startMs` and has ended. */
  #restartLater(reason: string, startMs: number): void {
    const { clock, logger } = this.#parts;
    this.#worker = undefined;
    if (this.#isClosed) return;
    // A thread that ran for a long time is not in a crash loop.
    if (clock.monotonicMs() - startMs > restartMsMax) this.#restartMs = restartMsMin;
    logger.error(
      `the liveness thread has failed and will be restarted in ${this.#restartMs} ms; until then, a long command may cause an election: ${reason}`,
    );
    this.#restart = clock.after(this.#restartMs, () => this.#start());
    this.#restartMs = Math.min(2 * this.#restartMs, restartMsMax);
  }
}
