import { simLimits } from "../../limits.ts";
import { type Held, type KeyStep, sameHeld, statesAfter, type Tolerance } from "../register.ts";
import { type Candidate, Configuration, type Move } from "./configuration.ts";
import { Memory } from "./memory.ts";
import { isBlind, mayLeadTo } from "./stacks.ts";

/** The point at which the longest partial linearization failed. */
export interface Stuck {
  /** The last steps of that linearization, with the key's state after each. */
  readonly last: readonly { readonly step: KeyStep; readonly held: Held }[];
  readonly held: Held;
  /** The number of steps with known replies in that linearization. */
  readonly count: number;
  /** The steps, one of which would have had to come next. */
  readonly next: readonly KeyStep[];
  /** Unknown outcomes that might have come next. */
  readonly optional: readonly KeyStep[];
}

export type Verdict =
  | { readonly type: "linearizable" }
  | { readonly type: "wrong"; readonly stuck: Stuck }
  /** Undecided: the search exceeded its limit of configurations or steps. */
  | { readonly type: "gaveUp"; readonly configurations: number };

export interface SearchOptions {
  readonly tolerance: Tolerance;
  /** The maximum number of cached configurations. */
  readonly configurationsMax: number;
  /** The maximum number of evaluated moves and set comparisons, which limits the running time. */
  readonly stepsMax: number;
}

const lastShown = 8;

/** A frame of the search stack: the possible moves, and a function that undoes the current one. */
interface Level {
  readonly moves: Move[];
  tried: number;
  undo: () => void;
  /**
   * Whether unknown writes need no further attempt here. They are tried last, since most need not have been
   * applied.
   */
  hasOptional: boolean;
  /** Whether this configuration is cached, so that it is not searched again. */
  isNamed: boolean;
}

/**
 * Searches for an order of one key's steps that explains every reply and respects real time: a step that
 * ended before another started comes first. The search is depth-first, as in Wing and Gong, with Lowe's cache
 * of dead-end configurations, each a set of linearized steps and a key state ("Testing for linearizability",
 * 2017).
 *
 * Three rules prune the tree without excluding any valid order:
 * - An eligible step whose replies match the current state and that never changes anything is linearized
 *   immediately. Any valid order that has it later remains valid if it is moved here.
 * - An unknown write that is overwritten before anything observes it is equivalent to one that never
 *   happened. It is therefore linearized only if a reply may observe it next, alone or after further unknown
 *   writes (stacks.ts).
 * - Among identical unknown writes, the one that started first represents all.
 */
export function search(steps: readonly KeyStep[], options: SearchOptions): Verdict {
  return new Search(steps, options).run();
}

class Search {
  readonly #at: Configuration;
  readonly #options: SearchOptions;
  readonly #levels: Level[] = [];
  readonly #memory: Memory = new Memory();
  #stuck: Stuck | undefined;
  #weighed = 0;

  constructor(steps: readonly KeyStep[], options: SearchOptions) {
    this.#at = new Configuration(steps);
    this.#options = options;
  }

  run(): Verdict {
    this.#descend();
    while (!this.#at.isComplete) {
      if (this.#isTooLarge) return { type: "gaveUp", configurations: this.#memory.size };
      if (!this.#advance()) return { type: "wrong", stuck: this.#stuck! };
    }
    return { type: "linearizable" };
  }

  get #isTooLarge(): boolean {
    const { size, bytes, comparisons } = this.#memory;
    const { configurationsMax, stepsMax } = this.#options;
    const steps = this.#weighed + comparisons;
    return size > configurationsMax || bytes > simLimits.searchBytesMax || steps > stepsMax;
  }

  /** Makes one move or backtracks one level. Returns false if the search is exhausted. */
  #advance(): boolean {
    const level = this.#levels.at(-1)!;
    if (level.tried === level.moves.length && !level.hasOptional) this.#addOptional(level);
    const move = level.moves[level.tried++];
    if (move !== undefined) {
      level.undo = this.#at.apply(move);
      this.#descend();
      return true;
    }
    this.#levels.pop();
    this.#levels.at(-1)?.undo();
    return this.#levels.length > 0;
  }

  #descend(): void {
    const next = this.#at.requiredNext();
    const idle = this.#idleMove(next);
    const moves = idle === undefined ? this.#movesFrom(next) : [idle];
    if (moves.length === 0) this.#noteStuck(next);
    // A configuration with a single move is not cached: it leads to a branching point or a dead end.
    const isNamed = moves.length > 1;
    const isOver = isNamed && !this.#memory.add(this.#at);
    const hasOptional = isOver || idle !== undefined;
    this.#levels.push({ moves: isOver ? [] : moves, tried: 0, undo: () => {}, hasOptional, isNamed });
  }

  #addOptional(level: Level): void {
    level.hasOptional = true;
    const next = this.#at.requiredNext();
    const steps = this.#at.optionalNext(next);
    const seeing = next
      .filter((step) => !isBlind(step))
      .map((step) => ({ step, without: this.#after(step) }));
    const stacking = steps.filter((step) => !isBlind(step));
    const moves = this.#movesFrom(steps).filter(({ step, held }) => {
      if (sameHeld(held, this.#at.held)) return false;
      const more = stacking.filter((other) => other !== step || step.hasTwins);
      return seeing.some((one) => this.#isSeenBy(one, held) || mayLeadTo(held, one.step, more));
    });
    if (moves.length > 0 && (level.isNamed || this.#memory.add(this.#at))) level.moves.push(...moves);
  }

  /** Whether the step may come next and has a different result than it would without the unknown write. */
  #isSeenBy({ step, without }: { step: Candidate; without: readonly Held[] }, held: Held): boolean {
    return this.#after(step, held).some((state) => !without.some((other) => sameHeld(state, other)));
  }

  #idleMove(next: readonly Candidate[]): Move | undefined {
    const { held } = this.#at;
    const step = next.find(
      (candidate) => candidate.isIdle && this.#after(candidate).some((state) => sameHeld(state, held)),
    );
    return step === undefined ? undefined : { step, held };
  }

  #movesFrom(next: readonly Candidate[]): Move[] {
    const moves: Move[] = [];
    for (const step of next) {
      if (this.#at.isOptionalLast && isBlind(step)) continue;
      for (const held of this.#after(step)) moves.push({ step, held });
    }
    return moves;
  }

  #after({ step }: Candidate, held: Held = this.#at.held): Held[] {
    this.#weighed++;
    return statesAfter(held, step, this.#options.tolerance);
  }

  #noteStuck(next: readonly Candidate[]): void {
    const { count, held } = this.#at;
    if (this.#stuck !== undefined && this.#stuck.count >= count) return;
    const last = this.#levels.slice(-lastShown).map(({ moves, tried }) => moves[tried - 1]!);
    this.#stuck = {
      last: last.map((move) => ({ step: move.step.step, held: move.held })),
      ...{ held, count },
      next: next.map(({ step }) => step),
      optional: this.#at.optionalNext(next).map(({ step }) => step),
    };
  }
}
