import type { ValueKind, ValueSink } from "../../../rdb/value.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { Span } from "../../storage/trees/item.ts";
import { GatheredMembers } from "../set/gathered-members.ts";
import { storeHash, storeList, storeSet, storeSortedSet } from "../shared/stored-members.ts";
import { ScoredMembers } from "../sorted-set/scored-members.ts";

/**
 * Collects a large collection that RESTORE has validated, and then stores it in time slices. It does not
 * support hashes with field TTLs.
 */
export class GatheredValue implements ValueSink {
  readonly #x: Execution;
  readonly #elements = new ScoredMembers();
  /** The values of a hash. */
  readonly #values = new GatheredMembers();
  readonly #span = new Span();
  #kind: ValueKind = "list";

  constructor(x: Execution) {
    this.#x = x;
  }

  begin(kind: ValueKind): void {
    this.#kind = kind;
  }

  item(bytes: Buffer, from: number, to: number): void {
    this.member(bytes, from, to, 0);
  }

  field(bytes: Buffer, from: number, to: number): void {
    this.member(bytes, from, to, 0);
  }

  value(bytes: Buffer, from: number, to: number): void {
    this.#values.add(this.#span.set(bytes, from, to));
  }

  member(bytes: Buffer, from: number, to: number, score: number): void {
    const hash = this.#kind === "list" ? 0 : this.#x.keyspace.hashElement(bytes, from, to);
    this.#elements.addScored(this.#span.set(bytes, from, to), score, hash);
  }

  end(): void {}

  unknown(): void {}

  /**
   * Replaces the value of the first key with the collection. `deadline` is the key's expiry time, or 0 for
   * none.
   */
  store(budget: Budget, deadline: number): Steps {
    const [x, elements] = [this.#x, this.#elements];
    if (this.#kind === "set") return storeSet(x, 1, elements, budget, deadline, false);
    if (this.#kind === "zset") return storeSortedSet(x, 1, elements, budget, deadline);
    if (this.#kind === "hash") return storeHash(x, 1, elements, this.#values, budget, deadline);
    return storeList(x, 1, elements.count, (index, into) => elements.read(index, into), budget, deadline);
  }
}
