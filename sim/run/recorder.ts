import type { LogIndex } from "../../src/raft/types.ts";
import {
  type Action,
  keysOf,
  type Operation,
  type Outcome,
  type ReadMode,
  type Reply,
} from "../history/history.ts";
import { type Commands, type Numbered, wireOf, wordsOf } from "../history/wire.ts";
import type { Scheduler } from "../world/scheduler.ts";
import type { ExecutedWrite } from "./observed-engine.ts";

/** An operation in flight, and what is known about it so far. */
export interface Pending {
  readonly process: string;
  readonly position: number;
  readonly action: Action | Commands;
  readonly node: string;
  readonly mode: ReadMode;
  readonly number: Numbered | undefined;
  /** For a stale read, the lag in µs that it must not exceed, if any. */
  readonly maxLag: number | undefined;
  /** See `Request.wire`. */
  readonly wire: string;
  /** The start time in µs. */
  readonly start: number;
  /** The latest cluster time that any node had applied when the operation started. */
  readonly clockStart: number;
  outcome: Outcome;
  reply: Reply;
  end: number;
  /** The store's revision after a node executed the operation. Undefined until then. */
  revision: number | undefined;
  /** Whether the operation created that revision. */
  hasChanged: boolean;
  clock: number | undefined;
  /** The highest index committed on any node when the operation reached its node. */
  committedBefore: LogIndex;
  /** The cluster time when the operation reached a leader. The estimate of any other member can step back. */
  arrival: { readonly term: number; readonly timeMs: number } | undefined;
  index: number;
  /** For a session write, the lowest sequence number declared by the attempt that was executed. */
  lowExecuted: number | undefined;
  isEnded: boolean;
}

/** Keys that the members evicted. */
interface Eviction {
  readonly revision: number;
  readonly keys: readonly string[];
  /** When the first member evicted them, in µs. */
  readonly us: number;
  /** The cluster time of the eviction. */
  readonly clock: number;
}

/** Records the requests and replies of all clients, which form the history of a run. */
export class Recorder {
  readonly #scheduler: Scheduler;
  readonly #clusterTime: () => number;
  readonly #operations: (Pending & { readonly action: Action })[] = [];
  /** Raw commands, which are not part of the history. */
  readonly others: (Pending & { readonly action: Commands })[] = [];
  /** The evictions, by revision. */
  readonly #evictions: Map<number, Eviction> = new Map();
  /** Writes that are uniquely identified by their RESP bytes. */
  readonly #byWire: Map<string, Pending> = new Map();
  /** The attempts of each session write. */
  readonly #byNumber: Map<string, Pending[]> = new Map();
  readonly counts: Record<"known" | "unknown" | "failed", number> = { known: 0, unknown: 0, failed: 0 };

  /** `clusterTime` is the latest time that any node has applied. */
  constructor(scheduler: Scheduler, clusterTime: () => number) {
    this.#scheduler = scheduler;
    this.#clusterTime = clusterTime;
  }

  begin(
    what: Pick<Pending, "process" | "position" | "action" | "node" | "mode" | "maxLag" | "number" | "wire">,
  ): Pending {
    const start = Math.floor(this.#scheduler.nowMs * 1000);
    const pending: Pending = {
      ...what,
      ...{ start, end: start, clockStart: this.#clusterTime() },
      ...{
        outcome: "unknown",
        reply: null,
        revision: undefined,
        hasChanged: false,
        clock: undefined,
        committedBefore: 0,
        arrival: undefined,
        index: 0,
        lowExecuted: undefined,
        isEnded: false,
      },
    };
    if (isOfHistory(pending)) this.#operations.push(pending);
    else this.others.push(pending as (typeof this.others)[number]);
    if (pending.number !== undefined) this.#remember(nameOf(pending.number), pending);
    else this.#name(pending);
    return pending;
  }

  end(pending: Pending, outcome: Outcome, reply: Reply): void {
    if (pending.isEnded) return;
    pending.isEnded = true;
    pending.outcome = outcome;
    pending.reply = reply;
    pending.end = Math.ceil(this.#scheduler.nowMs * 1000);
    this.counts[outcome]++;
  }

  /** Returns the unnumbered write with these RESP bytes, if they identify it uniquely. */
  unnumbered(wire: string): Pending | undefined {
    return this.#byWire.get(wire);
  }

  /** Records that a session write was executed, as opposed to returning a stored reply. */
  executedWrite({ session, sequence, low, revision, hasChanged, time }: ExecutedWrite): void {
    for (const attempt of this.#byNumber.get(`${session}/${sequence}`) ?? []) {
      attempt.revision = revision;
      attempt.lowExecuted = low;
      attempt.hasChanged = hasChanged;
      attempt.clock ??= time;
    }
  }

  /**
   * Records an eviction. In the history it is a delete by a separate client at the moment when the first
   * member applied it, since no client can have observed it earlier.
   */
  evicted(revision: number, keys: readonly string[], clock: number): void {
    if (!this.#evictions.has(revision))
      this.#evictions.set(revision, { revision, keys, clock, us: this.#scheduler.nowMs * 1000 });
  }

  get history(): Operation[] {
    const operations = this.#operations.map((pending) => this.#operationOf(pending));
    const keys = new Set(operations.flatMap((operation) => [...keysOf(operation)]));
    return [...operations, ...[...this.#evictions.values()].flatMap((one) => operationsOf(one, keys))];
  }

  /**
   * Linearizable operations that ran at an earlier cluster time than had already been applied when they
   * started.
   */
  get beforeTheirTime(): Operation[] {
    return this.#operations
      .filter(({ mode, number, outcome, clock, clockStart }) => {
        const isJudged = mode === "linearizable" && number === undefined && outcome === "known";
        return isJudged && clock !== undefined && clock < clockStart;
      })
      .map((pending) => this.#operationOf(pending));
  }

  #name(pending: Pending): void {
    const { action, wire } = pending;
    if (action.type === "commands" || !isUnique(action)) return;
    this.#byWire.set(wire, pending);
    if (action.type !== "exec") return;
    for (const part of action.argument) if (isUnique(part)) this.#byWire.set(wireOf(wordsOf(part)), pending);
  }

  #remember(name: string, pending: Pending): void {
    const attempts = this.#byNumber.get(name);
    if (attempts === undefined) this.#byNumber.set(name, [pending]);
    else {
      pending.revision = attempts[0]!.revision;
      pending.hasChanged = attempts[0]!.hasChanged;
      pending.lowExecuted = attempts[0]!.lowExecuted;
      attempts.push(pending);
    }
  }

  #operationOf(pending: Pending & { readonly action: Action }): Operation {
    const { process, position, action, reply, start, end, mode, node } = pending;
    const { number, revision, hasChanged, clock, clockStart, maxLag } = pending;
    const outcome = number === undefined && isVain(pending) ? "failed" : pending.outcome;
    const showsRevision = hasChanged || (action.type !== "flush" && outcome === "known");
    const isPlaced = revision !== undefined && revision > 0 && outcome !== "failed" && showsRevision;
    return {
      ...{ process, position, action, outcome, reply, start, end, mode, node },
      ...(isPlaced && { revision }),
      ...(maxLag !== undefined && { maxLag }),
      ...(number !== undefined && numberOf(pending, number)),
      clock: clock === undefined ? [clockStart, clockStart] : [clock, clock],
    };
  }
}

/**
 * Whether an operation got no reply and had no effect. Since the run is over, it never will. This is not
 * valid for session writes, where another attempt may have got the reply.
 */
function isVain({ action, outcome, revision, hasChanged }: Pending & { readonly action: Action }): boolean {
  return outcome === "unknown" && !hasChanged && (revision !== undefined || isUnique(action));
}

/** Converts an eviction to an operation, omitting keys that no other operation names. */
function operationsOf({ revision, keys, us, clock }: Eviction, known: ReadonlySet<string>): Operation[] {
  const argument = keys.filter((key) => known.has(key)).map((key) => ({ type: "del", key }) as const);
  if (argument.length === 0) return [];
  return [
    {
      ...{ process: "eviction", position: revision, action: { type: "exec", argument } },
      ...{ outcome: "known", reply: argument.map(() => 1), revision, mode: "linearizable" },
      ...{ start: Math.floor(us), end: Math.ceil(us), clock: [clock, clock] },
    },
  ];
}

function isOfHistory(pending: Pending): pending is Pending & { readonly action: Action } {
  return pending.action.type !== "commands";
}

/**
 * Returns the session fields of an attempt. `low` is included only if it matches that of the executed
 * attempt.
 */
function numberOf({ lowExecuted }: Pending, { session, sequence, low }: Numbered): Partial<Numbered> {
  return { session, sequence, ...((lowExecuted ?? low) === low && { low }) };
}

function nameOf({ session, sequence }: Numbered): string {
  return `${session}/${sequence}`;
}

/** Whether an action's bytes identify it uniquely, which holds because workloads write each value once. */
function isUnique(action: Action): boolean {
  if (action.type === "exec") return action.argument.some(isUnique);
  return ["set", "cas", "append", "incr", "expire", "del"].includes(action.type);
}
