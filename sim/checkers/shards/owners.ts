import type { Ownership } from "../../../src/engine/state/shard/ownership.ts";
import { slotCount } from "../../../src/protocol/key-slot.ts";
import type { LogIndex } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";

/** The slots from `first` to `last` that a shard serves, as of a log index. */
interface Served {
  readonly shard: number;
  readonly index: LogIndex;
  readonly first: number;
  readonly last: number;
  readonly revision: number;
}

/**
 * Invariant 29: no two shards serve a slot at the same time, its revision never goes back, and each slot is served
 * once the faults have ended. A shard's state is the newest that any of its members has applied, since a linearizable read or a
 * write at a lagging member waits for that state.
 */
export class Owners implements Checker {
  readonly name = "owners";
  readonly #violations: Violations = new Violations(this.name);
  /** By the number of the split that created the shard, because a canceled split's shard number is used again. */
  readonly #served: Map<number, Served> = new Map();
  /** The last state of each shard in which it served any slots, by its number. */
  readonly #lastServed: Map<number, Served> = new Map();

  /** Checks the ownership of a member that has applied this index. */
  applied(
    index: LogIndex,
    { shard, ticket, first, last, split, parent, lastMerged = -1 }: Ownership,
    revision: number,
  ): void {
    if (parent !== undefined || index <= (this.#served.get(ticket)?.index ?? -1)) return;
    const own = {
      shard,
      index,
      revision,
      first,
      last: split?.founders === undefined ? last : split.first - 1,
    };
    this.#served.delete(ticket);
    for (const other of this.#served.values())
      if (Math.max(other.first, own.first) <= Math.min(other.last, own.last))
        this.#violations.add(`Two shards serve the same slots: ${show(other)}, and ${show(own)}.`);
    this.#served.set(ticket, own);
    if (own.first <= own.last) this.#lastServed.set(shard, own);
    const source = this.#lastServed.get(lastMerged);
    if (source !== undefined && revision < source.revision)
      this.#violations.add(
        `Shard ${shard} is at revision ${revision}, but shard ${source.shard} had reached ${source.revision} before their merge.`,
      );
  }

  /** Checks that every slot is served. To be called when no split or merge is in progress. */
  settled(): void {
    let next = 0;
    const ranges = [...this.#served.values()].sort((a, b) => a.first - b.first);
    for (const { first, last } of [...ranges, { first: slotCount, last: slotCount }]) {
      if (first > next) this.#violations.add(`No shard serves the slots ${next} to ${first - 1}.`);
      next = Math.max(next, last + 1);
    }
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}

function show({ shard, first, last }: Served): string {
  return `shard ${shard} has ${first} to ${last}`;
}
