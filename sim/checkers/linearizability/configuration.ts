import { showsChange } from "../../history/history.ts";
import { absent, type Held, type KeyStep } from "../register.ts";

/** A step that is appended to the linearization, and the resulting state of the key. */
export interface Move {
  readonly step: Candidate;
  readonly held: Held;
}

/** A step, with its index among the required or among the optional steps. */
export interface Candidate {
  readonly index: number;
  readonly isOptional: boolean;
  /** Whether its replies show that it changes nothing, wherever it is linearized. */
  readonly isIdle: boolean;
  readonly step: KeyStep;
  readonly start: number;
  /** The end time, or Infinity for an optional step. */
  readonly end: number;
  /** An id shared by interchangeable optional steps, or -1 if the step has no equivalent. */
  readonly twins: number;
  readonly hasTwins: boolean;
  /** The step's bit in a set of optional steps. */
  readonly bit: bigint;
}

/**
 * A search state: the steps that are already linearized, and the key's state after them.
 *
 *     required  1 1 1 1 1 0 1 0 0 0 …      by start time; all before `base` are linearized
 *                         base
 *     optional  0 0 1 0                     unknown outcomes: linearized, or never applied
 */
export class Configuration {
  held: Held = absent;
  /** The number of linearized required steps. */
  count = 0;
  /** Whether the last linearized step is optional. */
  isOptionalLast = false;
  readonly required: readonly Candidate[];
  readonly optional: readonly Candidate[];
  readonly #isIn: Uint8Array;
  #base = 0;
  /** The set of linearized optional steps, one bit each. */
  #optionals = 0n;

  constructor(steps: readonly KeyStep[]) {
    const candidates = steps.map(candidateOf).sort((a, b) => a.start - b.start || a.end - b.end);
    this.required = numbered(candidates.filter(({ isOptional }) => !isOptional));
    this.optional = withTwins(numbered(candidates.filter(({ isOptional }) => isOptional)));
    this.#isIn = new Uint8Array(this.required.length);
  }

  get isComplete(): boolean {
    return this.count === this.required.length;
  }

  /**
   * Returns the required steps that may come next: those that started before any other pending step ended.
   */
  requiredNext(): Candidate[] {
    const next: Candidate[] = [];
    let end = Infinity;
    for (let i = this.#base; i < this.required.length; i++) {
      if (this.#isIn[i] === 1) continue;
      const candidate = this.required[i]!;
      if (candidate.start > end) break;
      end = Math.min(end, candidate.end);
      next.push(candidate);
    }
    return next;
  }

  /** Returns the optional steps that may come next. Of interchangeable steps, only the first is included. */
  optionalNext(next: readonly Candidate[]): Candidate[] {
    const end = next.reduce((least, candidate) => Math.min(least, candidate.end), Infinity);
    const result: Candidate[] = [];
    const seen = new Set<number>();
    for (const candidate of this.optional) {
      if (candidate.start > end) break;
      if ((this.#optionals & candidate.bit) !== 0n || seen.has(candidate.twins)) continue;
      if (candidate.twins >= 0) seen.add(candidate.twins);
      result.push(candidate);
    }
    return result;
  }

  /** Linearizes a step and returns a function that undoes this. */
  apply({ step, held }: Move): () => void {
    const before = { held: this.held, base: this.#base, isOptionalLast: this.isOptionalLast };
    this.held = held;
    this.isOptionalLast = step.isOptional;
    if (step.isOptional) this.#optionals |= step.bit;
    else this.#enter(step.index);
    return () => {
      if (step.isOptional) this.#optionals &= ~step.bit;
      else this.#leave(step.index, before.base);
      this.held = before.held;
      this.isOptionalLast = before.isOptionalLast;
    };
  }

  #enter(index: number): void {
    this.#isIn[index] = 1;
    this.count++;
    while (this.#isIn[this.#base] === 1) this.#base++;
  }

  #leave(index: number, base: number): void {
    this.#isIn[index] = 0;
    this.count--;
    this.#base = base;
  }

  get optionals(): bigint {
    return this.#optionals;
  }

  /** Returns a cache key that identifies this configuration, ignoring its optional steps. */
  name(): string {
    const beyond: number[] = [];
    for (let i = this.#base, left = this.count - this.#base; left > 0; i++) {
      if (this.#isIn[i] === 0) continue;
      beyond.push(i - this.#base);
      left--;
    }
    const { value, earliest, latest } = this.held;
    const held = value === null ? "" : `${earliest},${latest}=${value}`;
    return `${this.#base}:${beyond}:${held}`;
  }
}

const alone = { twins: -1, hasTwins: false, bit: 0n };

function candidateOf(step: KeyStep): Candidate {
  const { start, end, outcome } = step.operation;
  const isOptional = outcome === "unknown";
  const isIdle = step.parts.every((part) => {
    return part.reply !== undefined && part.action.type !== "flush" && !showsChange(part);
  });
  return { index: 0, isOptional, isIdle, step, start, end: isOptional ? Infinity : end, ...alone };
}

function numbered(candidates: readonly Candidate[]): Candidate[] {
  return candidates.map((candidate, index) => ({ ...candidate, index }));
}

/**
 * Groups interchangeable steps. If ten INCRs have unknown outcomes, only the number that were applied
 * matters.
 */
function withTwins(candidates: readonly Candidate[]): Candidate[] {
  const texts = candidates.map(({ step }) => JSON.stringify(step.parts.map(({ action }) => action)));
  const first = new Map<string, number>();
  const twice = new Set<string>();
  for (const [i, text] of texts.entries()) {
    if (first.has(text)) twice.add(text);
    else first.set(text, i);
  }
  return candidates.map((candidate, i) => {
    const bit = 1n << BigInt(i);
    // Steps with a TTL are not interchangeable, because their effect depends on their time.
    if (!twice.has(texts[i]!) || /"ttl"|"expire"/.test(texts[i]!)) return { ...candidate, bit };
    return { ...candidate, bit, twins: first.get(texts[i]!)!, hasTwins: true };
  });
}
