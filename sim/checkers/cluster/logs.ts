import type { LogIndex, NodeId, Term } from "../../../src/raft/index.ts";
import { simLimits } from "../../limits.ts";
import type { Observation } from "./observation.ts";

/**
 * An entry that was seen in some log, with its predecessor's term, which is undefined if that was compacted.
 */
export interface SeenEntry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly hash: string;
  readonly previousTerm: Term | undefined;
  /** The first node that had the entry. */
  readonly node: NodeId;
}

/** A summary of a node's log: its indexes and terms. */
export interface NodeLog {
  readonly node: NodeId;
  readonly incarnation: string;
  readonly boot: number;
  readonly firstIndex: LogIndex;
  readonly stableIndex: LogIndex;
  /** Terms of the entries from firstIndex on. */
  readonly terms: readonly Term[];
}

/** How a node's log changed since it was last observed. */
export interface LogChange {
  /** The previous state, or undefined for a new node. */
  readonly before: NodeLog | undefined;
  /** Entries from this index to the end are new or replaced. */
  readonly from: LogIndex;
  /** Whether the node has restarted, losing its in-memory state. */
  readonly isNewBoot: boolean;
  /** Whether the node started with an empty data directory. */
  readonly isNewIncarnation: boolean;
}

/**
 * Tracks the logs of all nodes and every entry that was ever in one. An observation costs time proportional
 * to the change: by log matching, an unchanged entry implies an unchanged prefix. log-matching.ts detects
 * violations of that assumption.
 */
export class Logs {
  readonly nodes: Map<NodeId, NodeLog> = new Map();
  /** The last state of logs whose disks were lost. */
  readonly lost: NodeLog[] = [];
  readonly #entries: Map<LogIndex, SeenEntry[]> = new Map();
  #oldest: LogIndex = 1;

  observe(observation: Observation): LogChange {
    const { node, incarnation, boot, firstIndex, stableIndex } = observation;
    const before = this.nodes.get(node);
    const isNewIncarnation = before?.incarnation !== incarnation;
    if (isNewIncarnation && before !== undefined) this.lost.push(before);
    const isNewBoot = isNewIncarnation || before?.boot !== boot;
    const kept = isNewBoot ? [] : keptTerms(before!, observation);
    const from = firstIndex + kept.length;
    for (let index = from; index <= observation.lastIndex; index++) kept.push(observation.termOf(index)!);
    this.nodes.set(node, { ...{ node, incarnation, boot, firstIndex, stableIndex }, terms: kept });
    return { before, from, isNewBoot, isNewIncarnation };
  }

  /** Records an entry. Returns the entry already known with this index and term, if any. */
  remember(entry: SeenEntry): SeenEntry | undefined {
    const { index, term } = entry;
    const known = this.entry(index, term);
    if (known !== undefined) return known;
    const same = this.#entries.get(index);
    if (same === undefined) this.#entries.set(index, [entry]);
    else same.push(entry);
    this.#forget(index);
    return undefined;
  }

  entry(index: LogIndex, term: Term): SeenEntry | undefined {
    return this.#entries.get(index)?.find((entry) => entry.term === term);
  }

  /** Drops entries so old that every node has compacted them. */
  #forget(newest: LogIndex): void {
    while (this.#oldest <= newest - simLimits.entriesKept) this.#entries.delete(this.#oldest++);
  }
}

/** Returns the terms of the entries that were neither compacted nor replaced. */
function keptTerms(before: NodeLog, observation: Observation): Term[] {
  const { firstIndex, lastIndex } = observation;
  const terms = before.terms as Term[];
  if (firstIndex > before.firstIndex) terms.splice(0, firstIndex - before.firstIndex);
  else if (firstIndex < before.firstIndex) return [];
  let count = Math.min(terms.length, lastIndex - firstIndex + 1);
  while (count > 0 && terms[count - 1] !== observation.termOf(firstIndex + count - 1)) count--;
  terms.length = Math.max(0, count);
  return terms;
}

/** Whether the node's disk has the entry, in its log or in its snapshot. */
export function holdsDurably(log: NodeLog, index: LogIndex, term: Term): boolean {
  if (index < log.firstIndex) return true;
  return index <= log.stableIndex && log.terms[index - log.firstIndex] === term;
}
