import { hasChanged, type Operation, type Part, partsOf } from "../history/history.ts";
import { type Violation, Violations } from "./checker.ts";
import type { RealTime } from "./real-time.ts";
import { absent, type Tolerance } from "./register.ts";
import { describePossible, showOperation } from "./show.ts";
import { type Possible, stepOf, Timeline, union } from "./timeline.ts";

export interface Replay {
  readonly timeline: Timeline;
  /** Writes whose replies differ from the model's. */
  readonly violations: readonly Violation[];
}

/**
 * Applies every write with a known revision to a simple model, in revision order, and compares the model's
 * replies with what clients saw (invariant 8, including transactions, RENAME and FLUSHALL). A history starts
 * with an empty store.
 *
 * Revisions that no client reported may belong to writes with an unknown outcome. At such a gap, each of
 * those writes may or may not have been applied, so a key has several candidate states until a reply narrows
 * them down.
 */
export function replay(history: readonly Operation[], realTime: RealTime, tolerance: Tolerance): Replay {
  return new Model(history, realTime, tolerance).run();
}

class Model {
  readonly #timeline: Timeline;
  readonly #realTime: RealTime;
  readonly #violations: Violations = new Violations("replay");
  /** Writes that may have been applied at an unreported revision, sorted by start time. */
  readonly #unplaced: readonly Operation[];

  constructor(history: readonly Operation[], realTime: RealTime, tolerance: Tolerance) {
    this.#timeline = new Timeline(tolerance);
    this.#realTime = realTime;
    this.#unplaced = history
      .filter((one) => one.revision === undefined && hasChanged(one) !== false)
      .sort((a, b) => a.start - b.start);
  }

  run(): Replay {
    let before = 0;
    for (const operation of this.#realTime.changes) {
      const revision = operation.revision!;
      // revisions.ts reports duplicate revisions.
      if (revision === before) continue;
      if (revision > before + 1)
        this.#gap(before + 1, operation.outcome === "known" ? operation.end : Infinity);
      this.#apply(operation, revision);
      before = revision;
    }
    this.#gap(before + 1, Infinity);
    return { timeline: this.#timeline, violations: this.#violations.all };
  }

  /**
   * Handles a gap of unreported revisions. Any write without a revision that started by `end` may have been
   * applied in it.
   */
  #gap(revision: number, end: number): void {
    for (const operation of this.#unplaced) {
      if (operation.start > end) break;
      for (const { action } of partsOf(operation))
        this.#perhaps(operation, { action, reply: undefined }, revision);
    }
  }

  #perhaps(operation: Operation, part: Part, revision: number): void {
    const keys = this.#changedKeys(part);
    const before = keys.map((key) => this.#timeline.at(key, revision));
    this.#execute(operation, part, revision);
    for (const [i, key] of keys.entries()) {
      const after = this.#timeline.at(key, revision);
      this.#timeline.put(key, revision, either(before[i], after));
    }
  }

  #apply(operation: Operation, revision: number): void {
    for (const part of partsOf(operation)) {
      const { action } = part;
      const before = action.type === "flush" ? undefined : this.#timeline.at(action.key, revision);
      if (this.#execute(operation, part, revision)) continue;
      this.#violations.add(
        `${showOperation(operation)}: in the order of revisions that is not what a plain model answers. Before it, \
key ${(action as { key: string }).key} held ${describePossible(before)}.`,
      );
      this.#execute(operation, { action, reply: undefined }, revision);
    }
  }

  /**
   * Applies one part to the model. Returns false and changes nothing if no candidate state explains its
   * reply.
   */
  #execute(operation: Operation, { action, reply }: Part, revision: number): boolean {
    const timeline = this.#timeline;
    if (action.type === "flush") {
      for (const key of timeline.keys) timeline.put(key, revision, [absent]);
      return true;
    }
    const before = timeline.at(action.key, revision);
    const after = timeline.after(before, stepOf(operation, action, reply));
    if (after?.length === 0) return false;
    timeline.put(action.key, revision, after);
    if (action.type === "rename" && (reply === undefined || reply === "OK")) {
      const moved = before?.filter(({ value }) => value !== null);
      if (moved?.length !== 0) timeline.put(action.argument, revision, moved);
    }
    return true;
  }

  #changedKeys({ action }: Part): string[] {
    if (action.type === "flush") return [...this.#timeline.keys];
    return action.type === "rename" ? [action.key, action.argument] : [action.key];
  }
}

function either(before: Possible, after: Possible): Possible {
  return before === undefined || after === undefined ? undefined : union([...before, ...after]);
}
