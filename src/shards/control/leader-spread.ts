import { limits } from "../../base/limits.ts";
import type { ShardInfo } from "../../protocol/shard-map.ts";
import type { ShardParts } from "../parts.ts";
import type { Machines } from "./machines.ts";
import { nextTransfer } from "./placement.ts";
import { memberIdOf } from "./reports.ts";

/** How long a member gets no further transfer after one has failed. */
const retryMs = 10_000;

/** Spreads the leaders of the shards evenly over the machines, one transfer at a time. */
export class LeaderSpread {
  readonly #parts: ShardParts;
  readonly #machines: Machines;
  /** By shard, its last known term and when this node first saw it. */
  readonly #terms = new Map<number, { readonly term: number; readonly sinceMs: number }>();
  /** By member ID, when the last transfer to it has failed. */
  readonly #failedMs = new Map<string, number>();

  constructor(parts: ShardParts, machines: Machines) {
    this.#parts = parts;
    this.#machines = machines;
  }

  async step(): Promise<void> {
    const { directory, server } = this.#parts;
    if (directory.map.length < 2 || this.#next() === undefined) return;
    // The transfer is chosen again, because the map may have been stale.
    await directory.refresh();
    const transfer = this.#next();
    if (transfer === undefined) return;
    const id = memberIdOf(transfer.to, transfer.shard);
    try {
      await directory.ask(transfer.shard, "transfer", { id });
      server.parts.logger.info(
        `moved the leadership of shard ${transfer.shard} to ${id}, to spread the leaders`,
      );
    } catch (error) {
      this.#failedMs.set(id, server.clock.monotonicMs());
      throw error;
    }
    this.#terms.delete(transfer.shard);
    await directory.refresh(transfer.shard);
    // Once the map shows the outcome of this transfer, the next one need not wait.
    const info = directory.map.find(({ leader }) => leader === id);
    if (info !== undefined)
      this.#terms.set(info.shard, { term: info.term, sinceMs: Number.NEGATIVE_INFINITY });
  }

  /** Returns the next transfer. There is none until all reachable shards have had the same leader for a while. */
  #next(): ReturnType<typeof nextTransfer> {
    const nowMs = this.#parts.server.clock.monotonicMs();
    const shards = this.#parts.directory.map.filter(
      ({ isReachable, leader }) => isReachable && leader !== "",
    );
    for (const { shard, term } of shards)
      if (this.#terms.get(shard)?.term !== term) this.#terms.set(shard, { term, sinceMs: nowMs });
    if (shards.some(({ shard }) => nowMs - this.#terms.get(shard)!.sinceMs < limits.leadersStableMs))
      return undefined;
    return nextTransfer(shards, (machine, info) => this.#mayLead(machine, info, nowMs));
  }

  #mayLead(machine: string, { shard }: ShardInfo, nowMs: number): boolean {
    const member = this.#machines.memberOn(machine, shard);
    const failedMs = this.#failedMs.get(memberIdOf(machine, shard)) ?? Number.NEGATIVE_INFINITY;
    return member?.state === "ready" && member.problem === undefined && nowMs - failedMs > retryMs;
  }
}
