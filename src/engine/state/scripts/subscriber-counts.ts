import { Glob } from "../../../base/glob.ts";
import { limits } from "../../../base/limits.ts";
import { copyToKeep } from "../../../base/memory/allocations.ts";
import { Span } from "../../storage/trees/item.ts";
import { RowKey, readNumber } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import { PatternIndex } from "./pattern-index.ts";

/**
 * The kind of a subscription. For example:
 *
 *     channel   SUBSCRIBE news    receives PUBLISH news hello
 *     pattern   PSUBSCRIBE n*     receives PUBLISH news hello
 *     shard     SSUBSCRIBE news   receives SPUBLISH news hello, which the others do not
 */
export type TopicKind = "channel" | "pattern" | "shard";
/** The position of a kind is its number in log entries, snapshots and peer messages. */
export const topicKinds: readonly TopicKind[] = ["channel", "pattern", "shard"];

export interface CountedPattern {
  readonly glob: Glob;
  readonly topic: { readonly count: number };
}

/** The numbers of Pub/Sub subscribers in the cluster. Names are latin1 text. */
export interface SubscriberCounts {
  readonly patterns: Pick<PatternIndex<CountedPattern>, "lookups" | "forEachCandidate">;
  countOf(kind: TopicKind, name: string): number;
  /** The topics that have subscribers. The counts may change during the iteration. */
  names(kind: TopicKind): Iterable<string>;
}

export type CountChange = readonly [kind: TopicKind, name: string, count: number];

/** The current counts as one member knows them. src/pubsub implements this. */
export interface LiveCounts extends SubscriberCounts {
  readonly isEmpty: boolean;
  /** Whether the replicated counts will equal these once the updates in flight are applied. */
  readonly isReplicated: boolean;
  /** Returns a limited number of differences, possibly none. Call `settle` when they are applied or have failed. */
  takeUpdate(): readonly CountChange[];
  settle(update: readonly CountChange[]): void;
  /** Called when the live or the replicated count of a topic has changed. */
  changed(kind: TopicKind, name: string): void;
}

/**
 * The subscriber counts that logged scripts see. A script can store a count, so they are replicated state. A member
 * updates them before it proposes a script, and never within a transaction. Each member has its own view, so that
 * the delayed update of another cannot replace a newer count.
 */
export class ReplicatedCounts {
  /** The view for the scripts of the current log entry. Undefined if its proposer knows of no subscribers. */
  selected: CountView | undefined;
  /** Local: the counts for scripts that only this member runs. Undefined without a server. */
  live: LiveCounts | undefined;
  /** Local: false on a node without a log, whose scripts all use `live`. */
  hasLog = true;
  /** Local: the number of the view that this member updates. */
  ownNumber = 0;
  readonly #tables: Tables;
  #views: CountView[] = [];

  constructor(store: Tables) {
    this.#tables = store;
  }

  /** This member's view. It is a new object after a snapshot was loaded. */
  get own(): CountView {
    return this.view(this.ownNumber);
  }

  view(number: number): CountView {
    this.#views[number] ??= new CountView(this.#tables, number, (kind, name) => {
      if (number === this.ownNumber) this.live?.changed(kind, name);
    });
    return this.#views[number];
  }

  /** Called before a snapshot replaces the rows. */
  reset(): void {
    this.#views = [];
    this.selected = undefined;
  }
}

/** One member's counts. Each is a system table row, with the key u8 view, u8 kind, name, and a u48 value. */
export class CountView implements SubscriberCounts {
  readonly #number: number;
  readonly #onChange: LiveCounts["changed"];
  readonly #tables: Tables;
  readonly #rows: Rows;
  #patterns: PatternIndex<CountedPattern> | undefined;

  constructor(store: Tables, number: number, onChange: LiveCounts["changed"]) {
    this.#number = number;
    this.#onChange = onChange;
    this.#tables = store;
    this.#rows = new Rows(store);
  }

  get patterns(): PatternIndex<CountedPattern> {
    if (this.#patterns === undefined) {
      this.#patterns = new PatternIndex();
      for (const name of this.names("pattern")) this.#index(name, this.countOf("pattern", name));
    }
    return this.#patterns;
  }

  countOf(kind: TopicKind, name: string): number {
    if (name.length > limits.countedChannelBytesMax) return 0;
    const exists = this.#rows.seek(tables.subscribers, this.#keyOf(kind, name));
    return exists ? readNumber(this.#rows.readValue(found), 0) : 0;
  }

  *names(kind: TopicKind): Iterable<string> {
    for (let name = this.#nameFrom(kind, ""); name !== undefined; name = this.#nameFrom(kind, `${name}\0`))
      yield name;
  }

  set(kind: TopicKind, name: string, count: number): void {
    if (count === 0) this.#tables.delete(tables.subscribers, this.#keyOf(kind, name));
    else this.#tables.set(tables.subscribers, this.#keyOf(kind, name), value.clear().number(count));
    if (kind === "pattern") this.#index(name, count);
    this.#onChange(kind, name);
  }

  #keyOf(kind: TopicKind, name: string): RowKey {
    row.clear().byte(this.#number).byte(topicKinds.indexOf(kind));
    return row.rest(Buffer.from(name, "latin1"), 0, name.length);
  }

  /** Returns the first name that is not less than `start`. */
  #nameFrom(kind: TopicKind, start: string): string | undefined {
    this.#rows.seek(tables.subscribers, this.#keyOf(kind, start));
    if (!this.#rows.isAt(tables.subscribers)) return undefined;
    const { bytes, from, to } = this.#rows.readKey(found);
    const isMatch = bytes[from] === this.#number && topicKinds[bytes[from + 1]!] === kind;
    return isMatch ? bytes.toString("latin1", from + 2, to) : undefined;
  }

  #index(pattern: string, count: number): void {
    if (count === 0) this.#patterns?.delete(pattern);
    else this.#patterns?.set(pattern, { glob: new Glob(copyToKeep(pattern)), topic: { count } });
  }
}

const row: RowKey = new RowKey();
const value: RowKey = new RowKey();
const found: Span = new Span();
