import type { Prng } from "../../prng.ts";

/** A command on a document. `settle` must be called with its outcome, unless that is unknown. */
export interface DocumentWrite {
  readonly words: readonly string[];
  settle(isApplied: boolean): void;
}

interface Half {
  readonly count: number;
  readonly log: readonly number[];
}

const half: Half = { count: 0, log: [] };

/**
 * Generates one client's writes to a JSON document, and checks what it reads. Each write changes both halves of
 * the document through one path, so they must always be equal. The writes commute, because one with an unknown
 * outcome may be applied late.
 */
export class DocumentChecker {
  readonly key: string;
  /** What was found. It is a violation unless keys were evicted or flushed. */
  readonly problems: string[] = [];
  #exists = false;
  /** The acknowledged increments, and those that may have been applied. */
  readonly #count = { min: 0, max: 0 };
  readonly #requiredEntries: Set<number> = new Set();
  readonly #possibleEntries: Set<number> = new Set();
  #lastEntry = 0;

  constructor(key: string) {
    this.key = key;
  }

  nextWrite(random: Prng): DocumentWrite {
    const { key } = this;
    if (!this.#exists) {
      const words = ["JSON.SET", key, "$", JSON.stringify({ left: half, right: half }), "NX"];
      return { words, settle: (isApplied) => (this.#exists = isApplied) };
    }
    if (random.chance(0.4)) {
      this.#count.max++;
      const words = ["JSON.NUMINCRBY", key, "$..count", "1"];
      return { words, settle: (isApplied) => (isApplied ? this.#count.min++ : this.#count.max--) };
    }
    if (random.chance(0.5)) {
      const entry = ++this.#lastEntry;
      this.#possibleEntries.add(entry);
      return {
        words: ["JSON.ARRAPPEND", key, "$.*.log", String(entry)],
        settle: (isApplied) =>
          isApplied ? this.#requiredEntries.add(entry) : this.#possibleEntries.delete(entry),
      };
    }
    // Adds, resizes or removes a member, which moves the rest of the document.
    const patch = JSON.stringify({ note: random.chance(0.3) ? null : "-".repeat(random.below(400)) });
    return { words: ["JSON.MERGE", key, "$[?(@.count >= 0)]", patch], settle: () => {} };
  }

  /** Checks the reply to a linearizable JSON.GET that began after all writes so far had ended. */
  saw(text: string | null): void {
    const problem = text === null ? this.#exists && "is missing" : this.#problemOf(JSON.parse(text));
    if (problem) this.problems.push(`The document ${this.key} ${problem}.`);
    this.#exists = text !== null;
  }

  #problemOf({ left, right }: { left: Half; right: Half }): string | undefined {
    if (JSON.stringify(left) !== JSON.stringify(right)) return "has two different halves";
    const { min, max } = this.#count;
    if (!(left.count >= min && left.count <= max)) return `counts ${left.count} instead of ${min} to ${max}`;
    const entries = new Set(left.log);
    if (entries.size < left.log.length) return "has an entry twice";
    const lost = [...this.#requiredEntries].find((entry) => !entries.has(entry));
    if (lost !== undefined) return `has lost entry ${lost}`;
    const rejected = left.log.find((entry) => !this.#possibleEntries.has(entry));
    return rejected === undefined ? undefined : `has entry ${rejected}, which was rejected`;
  }
}
