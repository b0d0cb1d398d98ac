import { u48Max } from "../../../base/numbers.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { readText } from "../../../protocol/text-bytes.ts";
import type { ReplicatedLimits } from "../../replicated-limits.ts";
import type { ApplyContext } from "../../storage/keys/apply-context.ts";
import { pagesAmple } from "../../storage/memory/demand.ts";
import type { PagePool } from "../../storage/memory/pages.ts";
import { kinds } from "../../storage/trees/head.ts";
import type { Span } from "../../storage/trees/item.ts";
import type { Returns } from "../returns/returns.ts";
import type { Tables } from "../tables/tables.ts";
import { BlockingCall } from "./blocking-call.ts";
import { type Callers, noCallers } from "./callers.ts";
import { HeldReplies } from "./held-replies.ts";
import { Presence } from "./presence.ts";
import { RecentWaiters } from "./recent-waiters.ts";
import { StoredWaiters } from "./stored-waiters.ts";
import {
  type AwaitedKey,
  awaitedKey,
  groupClaimers,
  groupOf,
  isServed,
  keyOf,
  placeAt,
  type QueuedWaiter,
  type Waiter,
} from "./waiter.ts";
import {
  assertTransition,
  confirmed,
  queued,
  type Reserved,
  reserved,
  type Served,
  type Shares,
  served,
  type WaiterState,
} from "./waiter-state.ts";

/** The parts of the running command that `Waiters.begin` needs. `Execution` satisfies this interface. */
interface BlockingCommand {
  readonly state: { readonly limits: ReplicatedLimits };
  readonly args: Arguments;
  readonly out: ReplyWriter;
  readonly db: number;
  readonly now: number;
  changed: boolean;
}

/** A key whose waiters are to be retried. */
export interface ReadyKey extends AwaitedKey {
  /** If set, the first reservation for this consumer group ("" for none) may have become servable. */
  readonly reservationsOf?: string;
}

/** What a command waits for: keys at [firstKey, endKey) of its arguments that hold a value of this kind. */
export interface Wanted {
  readonly kind: number;
  readonly firstKey: number;
  readonly endKey: number;
  /** The timeout in ms; 0 for none. */
  readonly timeoutMs: number;
  /** The arguments to retry the command with, if they differ from the original ones. */
  readonly args?: Arguments;
  /** For `groupClaimers`: the min-idle-time, and the cluster time at which an entry will have reached it. */
  readonly minIdle?: number;
  readonly retryAt?: number;
  /** Whether a key has data, which the command may take only through an offer. */
  readonly needsOffer?: boolean;
}

/** The result of a blocked command that was executed before its client was confirmed. */
interface HeldResult {
  readonly revision: number;
  /** The argument indexes of the keys that served it. */
  readonly keys: readonly number[];
  readonly reply: Buffer;
  /** See `Blocking.checkpoint`. */
  readonly checkpoint: Buffer | undefined;
  /** The expiry time that the key of a pop had; 0 for none. */
  readonly deadline: number;
}

/**
 * The blocked commands, such as BLPOP, in the order in which they blocked. They are replicated state, so
 * every member gives an element to the same client. The newest are objects, and the others are rows of the
 * system tables. Members may differ in where that boundary is, so no result depends on it.
 *
 * `begin` registers a blocked command. A write such as LPUSH calls `changed` to mark its key as ready, and
 * executor/blocked/serving.ts then retries that key's waiters.
 */
export class Waiters {
  count = 0;
  readonly call: BlockingCall = new BlockingCall();
  /** Delivers the replies of waiters to this member's clients. Not replicated. */
  callers: Callers = noCallers;
  readonly presence: Presence = new Presence();
  readonly held: HeldReplies;

  readonly #returns: Returns;
  readonly #context: ApplyContext;
  readonly #pages: PagePool;
  readonly #stored: StoredWaiters;
  /** The waiters with higher IDs than all stored ones that have no offer. */
  readonly #recent = new RecentWaiters();
  /**
   * The waiters that `flush` wrote as rows during the running transaction, as DEBUG RELOAD does. An undo
   * removes those rows, so `reload` puts the waiters back into `#recent`.
   */
  #flushedInTransaction: readonly Waiter[] | undefined;
  #ready: ReadyKey[] = [];

  constructor(store: Tables, context: ApplyContext, pages: PagePool, returns: Returns) {
    this.#pages = pages;
    this.#context = context;
    this.#stored = new StoredWaiters(store);
    this.held = new HeldReplies(store);
    this.#returns = returns;
  }

  /** Cluster time at which the next waiter times out or is retried, or a record of `Returns` expires; Infinity for never. */
  get earliest(): number {
    return Math.min(this.#stored.earliest, this.#recent.earliest, this.#returns.earliest);
  }

  /**
   * Blocks a command that found no data, or replies with an error if a limit is exceeded. Returns false,
   * without a reply, if the command may not block; the handler must then reply immediately.
   */
  begin(x: BlockingCommand, wanted: Wanted): boolean {
    const { kind, firstKey, endKey, timeoutMs, args = x.args } = wanted;
    const { caller } = this.call;
    if (caller === undefined) return false;
    const { limits } = x.state;
    if (args.to - args.from > limits.waiterBytesMax) {
      x.out.error(`TOO_LARGE a command that waits may have ${limits.waiterBytesMax} bytes`);
      return true;
    }
    // A command that has found data must succeed even if another client has exhausted the limit.
    if (this.count >= limits.waitersMax * (wanted.needsOffer ? 2 : 1)) {
      x.out.error(`BUSY ${limits.waitersMax} commands wait already, and no more may: try again later`);
      return true;
    }
    const { member, session, sequence } = caller;
    const until = caller.deadline || (timeoutMs === 0 ? 0 : x.now + timeoutMs);
    const id = this.#context.revision;
    const deadline = until > u48Max ? 0 : until;
    const minIdle = kind === groupClaimers ? Math.min(wanted.minIdle!, u48Max) : 0;
    const waiter = {
      id,
      db: x.db,
      kind,
      deadline,
      member,
      session,
      sequence,
      args,
      firstKey,
      endKey,
      minIdle,
      retryAt: 0,
      term: caller.term,
      proposer: caller.seen === undefined ? 0 : this.presence.proposer,
      state: queued,
    };
    if (!this.#recent.accepts(waiter)) this.flush();
    const isRecent = this.#recent.accepts(waiter);
    if (isRecent) {
      waiter.args = this.#recent.copyOf(args);
      this.#recent.add(waiter);
    } else this.#stored.add(waiter);
    this.count++;
    if (wanted.needsOffer) {
      this.presence.arrived(id);
      this.#markKeysReady(waiter);
    } else if (kind === groupClaimers) this.retryBy(waiter, wanted.retryAt!);
    // The waiter's ID is this command's revision, so the command must advance the revision.
    x.changed = true;
    this.call.block(id);
    x.out.observer?.onBlock(isRecent && args === x.args ? waiter.args : undefined);
    this.flushIfShortOfPages();
    return true;
  }

  /** Writes all waiters to the system tables. Must be called before those are saved or hashed. */
  flush(): void {
    if (this.#recent.count === 0) return;
    const waiters = this.#recent.all();
    for (const waiter of waiters) this.#stored.add(waiter);
    this.#recent.clear();
    if (this.#context.isUndoable) this.#flushedInTransaction = waiters;
  }

  /**
   * Calls `flush` if free memory pages are running low. No command reserves pages for these rows, so they
   * must be written while some are left.
   */
  flushIfShortOfPages(): void {
    if (this.#pages.leastLeft < pagesAmple(this.#pages)) this.flush();
  }

  /** Commits the running transaction. */
  commit(): void {
    this.#flushedInTransaction = undefined;
  }

  /** Removes a waiter that was served or has timed out. */
  remove(waiter: Waiter): void {
    this.#unlink(waiter);
    this.count--;
  }

  #unlink(waiter: Waiter): void {
    if (!this.#recent.remove(waiter.id)) this.#stored.remove(waiter);
    if (isServed(waiter)) this.#dropReply(waiter);
    else if (waiter.state.name === "reserved") this.#markReservationsReady(waiter, waiter.state);
    // Only the first claimer (blocked XREADGROUP CLAIM) of a group is sure to have a retry time, so retry the
    // next one to give it its own.
    if (waiter.kind === groupClaimers) this.#markKeysReady(waiter);
  }

  /**
   * Ensures that a blocked XREADGROUP CLAIM is retried at the cluster time `time` or earlier, unless it times
   * out first.
   */
  retryBy(waiter: Waiter, time: number): void {
    if (time < (waiter.retryAt || waiter.deadline || u48Max)) this.#stored.setRetry(waiter, time);
  }

  /** Marks the keys of a blocked XREADGROUP CLAIM as ready, because its retry time has come. */
  retry(waiter: Waiter): void {
    this.#stored.setRetry(waiter, 0);
    this.#markKeysReady(waiter);
  }

  #markKeysReady(waiter: Waiter): void {
    for (let key = waiter.firstKey; key < waiter.endKey; key++) this.#ready.push(keyOf(waiter, key));
  }

  // Held replies

  /** Stores the reply of a waiter, and asks its member to confirm the client. */
  hold(waiter: Waiter, { revision, keys, reply, checkpoint, deadline }: HeldResult): void {
    this.held.add(waiter.id, reply, checkpoint);
    if (isPop(waiter)) this.#returns.addHeld(placeAt(waiter, keys[0]!), revision, deadline);
    this.#offer(waiter, served(revision, keys));
  }

  #dropReply(waiter: Waiter<Served>): void {
    const { keys, revision } = waiter.state;
    this.held.remove(waiter.id);
    if (isPop(waiter)) this.#returns.sources.remove(placeAt(waiter, keys[0]!), revision);
  }

  // Offers

  get hasReservations(): boolean {
    return this.#stored.hasReservations;
  }

  /** The number of a key's elements that are offered to the waiters of a consumer group ("" for none). */
  reserved(key: AwaitedKey, group: string): number {
    return this.hasReservations ? this.#stored.reserved(key, group) : 0;
  }

  /** Reserves elements for a waiter, and asks its member to confirm the client. */
  reserve(waiter: Waiter, revision: number, shares: Shares, renewals: 0 | 1 = 0): void {
    this.#offer(waiter, reserved(revision, shares, renewals));
  }

  #offer(waiter: Waiter, state: Reserved | Served): void {
    this.callers.offered(this.#changeState(waiter, state));
  }

  /** Returns a waiter to its position in the queues of its keys, because the offered elements were removed. */
  withdraw(waiter: Waiter): void {
    this.flush();
    this.#markKeysReady(this.#changeState(waiter, queued));
  }

  #changeState<State extends WaiterState>(waiter: Waiter, state: State): Waiter<State> {
    assertTransition(waiter.state, state);
    const changed = { ...waiter, retryAt: 0, state };
    this.#unlink(waiter);
    this.#stored.add(changed);
    return changed;
  }

  /** Records that a waiter's client was connected after its elements were reserved. */
  confirm(waiter: Waiter, reservation: Reserved): void {
    this.#stored.update({ ...waiter, state: confirmed(reservation) });
    this.#markReservationsReady(waiter, reservation);
  }

  /** Makes the waiters of a member that have an ID above `after` depend on a confirmation. */
  doubt(member: string, after: number): void {
    const doubted = this.all(after).filter((waiter) => waiter.member === member);
    if (doubted.length > 0) this.flush();
    for (const waiter of doubted) this.#stored.update({ ...waiter, term: 0, proposer: 0 });
  }

  #markReservationsReady(waiter: Waiter, { shares }: Reserved): void {
    this.presence.addOlderData();
    for (const key of shares.keys())
      this.#ready.push({ ...keyOf(waiter, key), reservationsOf: groupOf(waiter) });
  }

  // Lookups

  find(id: number): Waiter | undefined {
    return this.#recent.find(id) ?? this.#stored.find(id);
  }

  /** The waiter with this session and sequence number. */
  findNumbered(session: number, sequence: number): Waiter | undefined {
    if (this.count === 0) return undefined;
    return this.#recent.findNumbered(session, sequence) ?? this.#stored.findNumbered(session, sequence);
  }

  /** The consumer groups that have blocked readers on this key, as latin1 strings in ascending order. */
  groupsOf(key: AwaitedKey): readonly string[] {
    const recent = this.#recent.groupsOf(key);
    return this.#stored.count === 0 ? recent : sortedUnion(this.#stored.groupsOf(key), recent);
  }

  /**
   * Returns the first waiter on this key with an ID above `after` and a matching kind (and group). For
   * `groupClaimers`, ignores `after` and returns the waiter with the lowest min-idle-time.
   */
  next(key: AwaitedKey, kind: number, after: number, group: string = ""): QueuedWaiter | undefined {
    return this.#stored.next(key, kind, after, group) ?? this.#recent.next(key, kind, after, group);
  }

  /** All waiters, or those with an ID above `after`, in the order in which they began. */
  all(after: number = 0): Waiter[] {
    const all = this.#stored.all(after).concat(this.#recent.all().filter(({ id }) => id > after));
    return all.sort((a, b) => a.id - b.id);
  }

  /** The waiter whose timeout or retry time came first; undefined if none has come. */
  firstTimedOut(): Waiter | undefined {
    const first = this.#stored.earliest <= this.#recent.earliest ? this.#stored : this.#recent;
    return first.earliest > this.#context.now ? undefined : first.firstToEnd();
  }

  // Keys that become ready

  /**
   * Marks a key as ready after it was set, changed or removed. The caller has checked that `count` is not 0.
   */
  changed(db: number, key: Span): void {
    const name = readText(key.bytes, key.from, key.to);
    const last = this.#ready.at(-1);
    if (last?.db === db && last.name === name) return;
    const recent = this.#recent.findKey(db, name);
    if (recent !== undefined) this.#ready.push(recent);
    else if (this.#stored.awaits(db, key)) this.#ready.push({ db, name, key: key.copy() });
  }

  /** Marks all awaited keys of a database as ready, after it was flushed or swapped. */
  databaseChanged(db: number): void {
    if (this.count === 0) return;
    for (const name of sortedUnion(this.#stored.keysIn(db), this.#recent.keysIn(db)))
      this.#ready.push(awaitedKey(db, name));
  }

  /** Whether any key has been marked as ready since the last `takeReady`. */
  get hasReady(): boolean {
    return this.#ready.length > 0;
  }

  takeReady(): readonly ReadyKey[] {
    const ready = this.#ready;
    this.#ready = [];
    return ready;
  }

  /**
   * Rebuilds the count and the earliest deadline from the rows, after a snapshot was loaded or a transaction
   * undone.
   */
  reload(): void {
    this.#ready = [];
    for (const waiter of this.#flushedInTransaction ?? []) this.#recent.add(waiter);
    this.#flushedInTransaction = undefined;
    this.#stored.reload();
    this.held.reload();
    this.count = this.#stored.count + this.#recent.count;
  }

  /** Drops the waiters that are not rows, when the system tables are cleared. Call `reload` afterwards. */
  clear(): void {
    this.#recent.clear();
  }
}

function isPop({ kind }: Waiter): boolean {
  return kind === kinds.list || kind === kinds.zset;
}

/** Merges two lists of names, of which the first is sorted, into a sorted list without duplicates. */
function sortedUnion(sorted: string[], others: readonly string[]): string[] {
  if (others.length === 0) return sorted;
  return sorted
    .concat(others)
    .sort()
    .filter((name, i, all) => i === 0 || name !== all[i - 1]);
}
