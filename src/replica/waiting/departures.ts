import type { Engine } from "../../engine/engine.ts";
import type { Clock } from "../../platform/clock.ts";
import { ReplyError } from "../../protocol/reply.ts";
import type { NodeId } from "../../raft/types.ts";
import { Call, type CallArgument, type CallTarget, encodeCall } from "../caller.ts";
import { Batch } from "../write/batch.ts";
import type { WriteQueue } from "../write/write-queue.ts";

export interface DeparturesParts {
  readonly id: NodeId;
  readonly engine: Engine;
  readonly clock: Clock;
  /** Accepts a write ahead of all later ones, even under backpressure. */
  readonly urgent: CallTarget;
  /** Absent on a node without a log. */
  readonly queue?: Pick<WriteQueue, "open" | "held">;
}

/** Maximum number of waiters that one log entry removes. Removing this many takes some tens of milliseconds. */
const removalsPerEntryMax = 10_000;

/**
 * Logs that blocked clients have disconnected, ahead of every later write of this member. The engine relies on
 * that order when it serves this member's clients without a confirmation. A batch can fail while a later one
 * succeeds, so each batch repeats the report until one copy is applied.
 */
export class Departures {
  readonly #parts: DeparturesParts;
  /** Waiters of this node that have no client and must be removed. */
  readonly #ids = new Set<number>();
  /** The calls of `doubt`: all of them, those that `#batch` reports, and those whose report is applied. */
  readonly #doubts = { raised: 0, reported: 0, applied: 0 };
  /** The last batch with a report, the waiters that it lacks, and how many more it may remove. */
  #batch: Pick<Batch, "isProposed" | "isDone"> | undefined;
  #unreported: number[] = [];
  #capacity = 0;
  /** Whether a report has failed since the last tick. */
  #hasFailed = false;

  constructor(parts: DeparturesParts) {
    this.#parts = parts;
  }

  has(id: number): boolean {
    return this.#ids.has(id);
  }

  add(id: number): void {
    this.#ids.add(id);
    if (this.#unreported.push(id) === 1) this.#parts.clock.nextTurn(() => this.report());
  }

  /** Records that a command without a client may be in flight. It has no waiter ID until it is applied. */
  doubt(): void {
    this.#doubts.raised++;
  }

  #isPending(): boolean {
    return this.#ids.size > 0 || this.#doubts.applied < this.#doubts.raised;
  }

  /** Whether all departures are applied, or in a batch that has been proposed. */
  get areProposed(): boolean {
    if (!this.#isPending()) return true;
    const { reported, raised } = this.#doubts;
    return this.#batch?.isProposed === true && this.#unreported.length === 0 && reported === raised;
  }

  /** Adds the departures that the open batch lacks. */
  report(): void {
    if (!this.#isPending()) return;
    const { id, engine, queue } = this.#parts;
    const doubts = this.#doubts;
    if (queue === undefined || queue.open !== this.#batch) {
      this.#batch = queue?.open;
      this.#unreported = [...this.#ids];
      this.#capacity = removalsPerEntryMax;
      doubts.reported = doubts.applied;
    }
    const ids = this.#unreported.splice(0).slice(0, this.#capacity);
    this.#capacity -= ids.length;
    if (ids.length > 0)
      this.#write(["KVORUM", "UNBLOCK", "GONE", ...ids], () => {
        for (const removed of ids) this.#ids.delete(removed);
      });
    const { raised } = doubts;
    if (doubts.reported === raised) return;
    doubts.reported = raised;
    this.#write(["KVORUM", "DOUBT", id, engine.revision], () => {
      doubts.applied = raised;
    });
  }

  /** Repeats a removal that has failed or was incomplete. A doubt only matters to later writes, which repeat it. */
  tick(): void {
    if (this.#hasFailed) this.#forgetEnded();
    // A batch references all its clients with their buffers, so only its outcome is kept.
    if (this.#batch instanceof Batch && this.#batch.isDone)
      this.#batch = { isProposed: this.#batch.isProposed, isDone: true };
    if (this.#ids.size > 0 && this.#batch?.isDone !== false) this.report();
  }

  /**
   * Drops the IDs of waiters that no longer exist. A report that has timed out may have been applied, and repeating it
   * would keep a slow log slow. Only `tick` calls this, because no tick runs while the engine's state is replaced.
   */
  #forgetEnded(): void {
    const { waiters } = this.#parts.engine;
    for (const id of this.#ids) if (waiters.find(id) === undefined) this.#ids.delete(id);
    this.#unreported = this.#unreported.filter((id) => this.#ids.has(id));
    this.#hasFailed = false;
  }

  #write(words: readonly CallArgument[], onApplied: () => void): void {
    new Call(this.#parts.urgent, encodeCall(words), {}, (reply) => {
      if (reply instanceof ReplyError) this.#hasFailed = true;
      else onApplied();
    }).submit();
  }
}
