import type { Dialer } from "../../../src/platform/net/net-connect.ts";
import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";
import { HealthChecker } from "../../checkers/health.ts";
import { fieldsOf } from "../../health/stall-phase.ts";
import { emptyWrite } from "../../run/greedy-client.ts";
import type { Scheduler } from "../../world/scheduler.ts";
import { Connection } from "../clients/connection.ts";
import type { HostedNode } from "./hosted-node.ts";

const sampleMs = 1_000;
/** The time after the write timeout at which a write counts as unanswered. */
const patienceMs = 3_000;

/**
 * Checks invariant 34 during operations. The effect of overlapping faults and member changes cannot be predicted,
 * so each member's status is compared with the outcome of a write at that member.
 */
export class HealthProbes {
  readonly checker: HealthChecker = new HealthChecker();
  readonly #scheduler: Scheduler;
  readonly #dialer: Dialer;
  readonly #timeoutMs: number;

  constructor(scheduler: Scheduler, dialer: Dialer, writeTimeoutMs: number) {
    this.#scheduler = scheduler;
    this.#dialer = dialer;
    this.#timeoutMs = writeTimeoutMs;
  }

  /** Samples each process of a member until the run ends. */
  async watch(node: HostedNode): Promise<void> {
    for (; ; await this.#pause()) {
      if (!node.isReady) continue;
      const connection = new Connection(this.#dialer, node.client);
      await this.#sampleAll(node, connection);
      connection.close();
    }
  }

  /** Returns when the connection breaks, or the process ends or is paused. */
  async #sampleAll(node: HostedNode, connection: Connection): Promise<void> {
    const { id, machine } = node;
    const { process, resumedMs } = machine;
    const scheduler = this.#scheduler;
    const isUndisturbed = (): boolean =>
      process!.isAlive && !process!.isPaused && machine.resumedMs === resumedMs;
    // The first of the consecutive samples in which the status has contradicted the write.
    let stuckSinceMs: number | undefined;
    let healthySinceMs: number | undefined;
    for (; ; await this.#pause()) {
      const { member } = node;
      const report = await connection.send(["KVORUM", "STATUS"]);
      if (!Array.isArray(report) || !isUndisturbed()) return;
      const status = fieldsOf(report);
      if (member !== undefined && member === node.member)
        this.checker.reportedApplied(id, id, Number(status.applied), member.appliedIndex);
      const sentMs = scheduler.nowMs;
      const timeout = scheduler.after(this.#timeoutMs + patienceMs, () => connection.close());
      const reply = await connection.send(emptyWrite.split(" "));
      timeout.isCancelled = true;
      if (!isUndisturbed()) return;
      this.checker.waited(`A write at ${id}`, scheduler.nowMs - sentMs, this.#timeoutMs);
      if (reply === undefined) return;
      const unreadiness = String(status.not_ready ?? "");
      const alarms = (status.alarms as Reply[]).map((alarm) => String(fieldsOf(alarm).summary));
      const hasFailed = reply instanceof ReplyError;
      stuckSinceMs =
        hasFailed && (unreadiness === "" || alarms.length === 0) ? (stuckSinceMs ?? sentMs) : undefined;
      healthySinceMs = !hasFailed && unreadiness !== "" ? (healthySinceMs ?? sentMs) : undefined;
      const [stuckMs, healthyMs] = [sentMs - (stuckSinceMs ?? sentMs), sentMs - (healthySinceMs ?? sentMs)];
      this.checker.sampled({ id, unreadiness, alarms, stuckMs, healthyMs });
    }
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => void this.#scheduler.after(sampleMs, resolve));
  }
}
