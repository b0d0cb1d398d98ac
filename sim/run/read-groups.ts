import { ReadGroup } from "../../src/replica/read/read-group.ts";

/** Counts the read groups of all nodes until it is disposed. Few shared groups mean that a run is nearly idle. */
export class ReadGroupCounter implements Disposable {
  readonly counts: Record<"all" | "shared", number> = { all: 0, shared: 0 };
  readonly #seal = ReadGroup.prototype.seal;

  constructor() {
    const { counts } = this;
    const seal = this.#seal;
    ReadGroup.prototype.seal = function (...args) {
      // A group is empty if its reads have joined a write.
      if (this.pending > 0) counts.all++;
      if (this.pending > 1) counts.shared++;
      seal.apply(this, args);
    };
  }

  [Symbol.dispose](): void {
    ReadGroup.prototype.seal = this.#seal;
  }
}
