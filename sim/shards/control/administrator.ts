import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";
import type { ShardOperation } from "../../../src/protocol/shard-operation.ts";
import { fieldsOf } from "../../health/stall-phase.ts";
import type { FaultCounts } from "../../world/fault-counts.ts";
import type { ClientParts } from "../clients/client.ts";
import { Connection } from "../clients/connection.ts";
import { RedisClient } from "../clients/redis-client.ts";
import type { Plan } from "../plan.ts";
import type { Host } from "./host.ts";
import type { HostedNode } from "./hosted-node.ts";

/** An operation to start, and whether to cancel it at a random point, which may be too late. */
export interface Order {
  readonly kind: "split" | "merge" | "rebalance" | "drain";
  readonly cancels: boolean;
  /** The machine to drain; by default a random one that has members. */
  readonly machine?: string;
}

type Status = Pick<
  ShardOperation,
  "id" | "shard" | "state" | "phase" | "error" | "moves" | "drained" | "kind" | "percent"
> & { readonly new_shard: number };

/** Every kind of order, in a sequence in which each has something to do. Further ones are random. */
const firstOrders: readonly Order[] = [
  { kind: "split", cancels: false },
  { kind: "split", cancels: true },
  { kind: "rebalance", cancels: true },
  { kind: "rebalance", cancels: false },
  { kind: "drain", cancels: true },
  { kind: "drain", cancels: false },
  { kind: "merge", cancels: true },
  { kind: "merge", cancels: false },
  { kind: "split", cancels: false },
];
const pollMs = 40;
const phaseOrder = ["joining", "copying", "switching", "removing", "canceling", ""];

export interface AdministratorParts extends ClientParts {
  readonly nodes: readonly HostedNode[];
  /** The hosts that are started before the first rebalance. */
  readonly spares: readonly Host[];
  readonly plan: Plan;
  /** Called just before an operation on a shard is canceled. */
  readonly onCancel: (shard: number | undefined) => void;
  readonly reached: FaultCounts;
}

/** Starts, follows and cancels operations with the SHARD command, as an operator does. */
export class Administrator extends RedisClient {
  /** The last reply, for reports. */
  lastReply = "";
  readonly #parts: AdministratorParts;
  readonly #spares: Host[];
  #executed = 0;
  #highestShard = 0;
  #lastStatus: Status | undefined;

  constructor(parts: AdministratorParts) {
    // A request through a paused member of another shard would not reach the controller.
    super("administrator", { ...parts, nodes: parts.nodes.filter(({ shard }) => shard === 0) });
    this.#parts = parts;
    this.#spares = [...parts.spares];
  }

  protected async work(): Promise<void> {
    const order = firstOrders[this.#executed] ?? this.random.pick(firstOrders);
    const { aims } = this.#parts.plan.faults;
    const isAimedAt = aims.some((aim) => aim.includes(order.kind) && aim.endsWith("undo") === order.cancels);
    // The other operations need the first split.
    if (aims.length === 0 || this.#executed === 0 || isAimedAt) await this.execute(order);
    if (++this.#executed >= this.#parts.plan.operations) this.leave();
  }

  /** Resolves with the final status of an operation. Repeats the request until one has started. */
  async execute(order: Order): Promise<Status> {
    const { random } = this;
    const { world, reached } = this.#parts;
    if (order.kind === "merge" && (await this.#countShards()) === 1) await this.execute(firstOrders[0]!);
    const before = await this.#until((status) => status?.state !== "running");
    if ((order.kind === "rebalance" || order.kind === "drain") && this.#spares.length > 0) {
      const spares = this.#spares.splice(0);
      for (const { machine } of spares) machine.start();
      while (spares.some(({ machine }) => !machine.disk.peek("/data/machine.json"))) await this.pause(pollMs);
    }
    do {
      const words = this.#wordsOf(order, await this.#countShards());
      await this.#send(words);
      world.trace.note(`SHARD ${words.join(" ")}: ${this.lastReply}`);
      await this.pause(pollMs);
    } while ((await this.#until(() => true))?.id === before?.id);
    if (order.cancels) {
      const phases = ["joining", "copying", "switching", "removing"].slice(random.below(3));
      const seen = await this.#until(
        (status) => status?.state !== "running" || (status.shard >= 0 && phases.includes(status.phase)),
      );
      // A merge of so few keys is brief.
      if (order.kind !== "merge") await this.pause(random.below(random.pick([20, 500])));
      this.#parts.onCancel(seen?.shard);
      await this.#send(["CANCEL"]);
      world.trace.note(`SHARD CANCEL: ${this.lastReply}`);
    }
    const status = (await this.#until(
      (one) => one !== undefined && one.id !== before?.id && one.state !== "running",
    ))!;
    const { kind, state, moves, drained } = status;
    if (kind !== "rebalance" || state !== "done" || moves > 0)
      reached.count(`${drained ? "drain" : kind} ${state}`);
    return status;
  }

  /** Resolves once each member has reported that it is ready and has no alarm other than `expected`. */
  async untilHealthy(expected: string | undefined): Promise<void> {
    const { nodes, sockets } = this.#parts;
    for (const { id, client } of nodes.filter(({ isInCluster }) => isInCluster))
      for (; ; await this.pause(pollMs)) {
        const connection = new Connection(sockets.dialerOf(this.process), client);
        const { not_ready = "", alarms } = fieldsOf(await connection.send(["KVORUM", "STATUS"]));
        connection.close();
        this.lastReply = `${id}: ${not_ready} ${alarms}`;
        if (not_ready === "" && (alarms as Reply[]).every((alarm) => fieldsOf(alarm).summary === expected))
          break;
      }
  }

  async #countShards(): Promise<number> {
    for (; ; await this.pause(pollMs)) {
      const reply = await this.#send(["LIST"]);
      if (Array.isArray(reply)) return reply.length;
    }
  }

  #wordsOf({ kind, machine }: Order, shards: number): string[] {
    const { nodes, plan } = this.#parts;
    // Shard numbers are not reused, and a delayed request may start one more split.
    const hasNumber = nodes.some(({ shard }) => shard === this.#highestShard + 2);
    if (kind === "split" && shards < plan.shards && hasNumber) return ["SPLIT", "FORCE"];
    if (kind === "merge" && shards > 1) return ["MERGE"];
    const used = nodes.filter(({ identity }) => identity !== undefined);
    const drained = kind === "drain" ? (machine ?? this.random.pick(used).host.id) : undefined;
    return ["REBALANCE", ...(drained ? ["DRAIN", drained] : [])];
  }

  /** Polls the status, which is undefined before the first operation. */
  async #until(isWanted: (status: Status | undefined) => boolean): Promise<Status | undefined> {
    for (; ; await this.pause(pollMs)) {
      const reply = await this.#send(["STATUS"]);
      if (reply !== null && !Array.isArray(reply)) continue;
      const status = reply === null ? undefined : (fieldsOf(reply) as unknown as Status);
      if (this.#lastStatus !== undefined && !follows(status, this.#lastStatus))
        this.#parts.failed(
          `The status went back from ${JSON.stringify(this.#lastStatus)} to ${JSON.stringify(status)}.`,
        );
      this.#lastStatus = status;
      this.#highestShard = Math.max(this.#highestShard, status?.new_shard ?? 0);
      if (isWanted(status)) return status;
    }
  }

  async #send(words: readonly string[]): Promise<Reply | undefined> {
    const reply = await this.connected("", (connection) => this.call(connection, "", ["SHARD", ...words]));
    this.lastReply = reply instanceof ReplyError ? reply.message : String(reply);
    return reply;
  }
}

/** Whether a status may be reported after another. */
function follows(next: Status | undefined, last: Status): boolean {
  if (next?.id !== last.id) return next !== undefined && next.id > last.id;
  if (next.percent < last.percent || (last.state !== "running" && next.state !== last.state)) return false;
  if (next.moves !== last.moves) return next.moves > last.moves;
  return phaseOrder.indexOf(next.phase) >= phaseOrder.indexOf(last.phase);
}
