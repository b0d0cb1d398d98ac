import { hasChanged, type Operation } from "../history/history.ts";
import type { Violation } from "./checker.ts";
import { type Evidence, evidenceOf } from "./evidence.ts";
import { checkExpiry } from "./expiry.ts";
import { checkLinearizability } from "./linearizability/index.ts";
import { checkPipeline } from "./pipeline.ts";
import { checkReads } from "./reads.ts";
import type { Tolerance } from "./register.ts";
import { checkRevisions } from "./revisions.ts";
import { checkSessions } from "./sessions.ts";
import { checkStaleReads } from "./stale-reads.ts";

/** The result of one checker for a history. */
export interface Judgement {
  readonly name: string;
  /** The guarantee that holds if there are no violations. */
  readonly promise: string;
  /** Describes the part of the history that could not be checked. Empty if everything was. */
  readonly left: string;
  readonly violations: readonly Violation[];
  /** The number of keys for which the search gave up, if it is allowed to. */
  readonly undecided?: number;
}

export interface JudgeOptions {
  readonly tolerance: Tolerance;
  /**
   * Limits of the linearizability search, and whether it may give up because the replay checks the same
   * property.
   */
  readonly configurationsMax: number;
  readonly stepsMax: number;
  readonly mayGiveUp: boolean;
}

/** Runs all history checkers in sequence. */
export function* checkHistory(
  recorded: readonly Operation[],
  options: Partial<JudgeOptions> = {},
): Generator<Judgement> {
  const { tolerance } = options;
  const { violations, keysLeft, keysUndecided } = checkLinearizability(recorded, options);
  yield {
    name: "linearizability",
    promise: "each key has an order that explains every reply",
    left: [
      ...(keysLeft === 0 ? [] : [`${keysLeft} keys of RENAME left to replay`]),
      ...(keysUndecided === 0 ? [] : [`${keysUndecided} keys undecided`]),
    ].join(", "),
    violations,
    undecided: keysUndecided,
  };
  yield judged("sessions", "a repeated write is one write", checkSessions(recorded));
  const evidence = evidenceOf(recorded, tolerance);
  if (evidence.realTime.changes.length > 0) yield* byRevision(evidence);
  else
    yield { ...judged("replay", replayPromise, []), left: "nothing to judge: no write tells its revision" };
}

const replayPromise = "in the order of revisions, a plain model answers the same";

/** Runs the checkers that need the order of writes, which revisions provide. */
function* byRevision(evidence: Evidence): Generator<Judgement> {
  const untold = evidence.history.filter(
    (one) => one.revision === undefined && hasChanged(one) !== false,
  ).length;
  const left = untold === 0 ? "" : `${untold} writes without a revision may have happened or not`;
  yield {
    ...judged("replay", replayPromise, evidence.misreplayed),
    left,
  };
  yield judged("revisions", "each write has its own, in the order of time", checkRevisions(evidence));
  yield judged("reads", "a read sees every write that was acknowledged before it", [
    ...checkReads(evidence, "linearizable"),
    ...checkReads(evidence, "quorum"),
  ]);
  yield judged("stale reads", "a connection's reads of one node never go back", checkStaleReads(evidence));
  yield judged("pipeline", "a connection's commands happen in the order sent", checkPipeline(evidence));
  yield judged("expiry", "no key is seen after its deadline, or gone before", checkExpiry(evidence));
}

function judged(name: string, promise: string, violations: readonly Violation[]): Judgement {
  return { name, promise, left: "", violations };
}
