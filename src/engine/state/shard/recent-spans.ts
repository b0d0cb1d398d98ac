import { limits } from "../../../base/limits.ts";
import { slotCount } from "../../../protocol/key-slot.ts";
import type { Ownership } from "./ownership.ts";

/** The lowest and the highest slot that a command has used, and a description of their keys. */
interface Span {
  readonly min: number;
  readonly max: number;
  readonly keys: string;
}

type Use = Span & { readonly atMs: number };

/** Within this period, a span is stored only if no earlier one contains it. */
const periodMs = 10_000;
/** The interval of `skipsNext`. It is prime, so that it does not follow a pattern of the clients. */
const sampleInterval = 31;

/** The spans of slots that one command has used recently. */
export class RecentSpans {
  /** By `min` and `max`, the oldest first. */
  readonly #uses = new Map<number, Use>();
  /** For each slot, the highest `max` of this period's spans that contain it. */
  readonly #reach = new Uint16Array(slotCount);
  #periodStartMs = 0;
  /** The number of the shard's slots in this period. */
  #width = 0;
  #hasWideSpan = false;
  #calls = 0;

  /**
   * Whether the keys of the next call need not be hashed. Once a command that is called often has spanned more than half of
   * the shard, it prevents a split in the middle, and a sample suffices for the other slots.
   */
  skipsNext(nowMs: number): boolean {
    return (
      this.#hasWideSpan &&
      this.#isInPeriod(nowMs) &&
      ++this.#calls > limits.slotSpansMax &&
      this.#calls % sampleInterval !== 0
    );
  }

  add(span: Span, { first, last }: Ownership, atMs: number): void {
    const { min, max } = span;
    const reach = this.#reach;
    if (!this.#isInPeriod(atMs) || this.#width !== last - first + 1) {
      reach.fill(0);
      this.#hasWideSpan = false;
      this.#calls = 0;
      this.#periodStartMs = atMs;
      this.#width = last - first + 1;
    }
    if (reach[min]! >= max) return;
    for (let slot = min; slot < max && reach[slot]! < max; slot++) reach[slot] = max;
    this.#hasWideSpan ||= 2 * (max - min) > this.#width;
    const id = min * slotCount + max;
    this.#uses.delete(id);
    this.#uses.set(id, { min, max, keys: span.keys, atMs });
    if (this.#uses.size > limits.slotSpansMax) this.#uses.delete(this.#uses.keys().next().value!);
  }

  latest(matches: (min: number, max: number) => boolean): Use | undefined {
    return [...this.#uses.values()].findLast(({ min, max }) => matches(min, max));
  }

  /** The wall clock may also move backward. */
  #isInPeriod(nowMs: number): boolean {
    return Math.abs(nowMs - this.#periodStartMs) < periodMs;
  }
}
