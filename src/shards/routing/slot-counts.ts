import { anySlot } from "./jobs/job.ts";

/** Counts commands by their slot, to find those whose order matters. */
export class SlotCounts {
  readonly #counts = new Map<number, number>();

  add(slot: number, change: 1 | -1 = 1): void {
    const count = (this.#counts.get(slot) ?? 0) + change;
    if (count === 0) this.#counts.delete(slot);
    else this.#counts.set(slot, count);
  }

  /** Whether a counted command may share a key with one on this slot. */
  overlaps(slot: number): boolean {
    const counts = this.#counts;
    return slot === anySlot ? counts.size > 0 : counts.has(slot) || counts.has(anySlot);
  }
}
