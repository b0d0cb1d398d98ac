import { PushMessage } from "../protocol/push-message.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";
import { Invalidation } from "./invalidation.ts";
import { NameMap } from "./name-map.ts";
import type { Prefix } from "./prefixes.ts";
import type { TrackedRead } from "./tracked-reads.ts";

/** A connection that can receive invalidation messages. */
export interface TrackedClient {
  readonly out: ReplyWriter;
  readonly state: { readonly isSubscribed: boolean; readonly libraryName: string };
  /** Whether commands have arrived that cannot be decoded yet. */
  readonly hasWaitingInput: boolean;
  /** Whether the client may learn which keys change in a database. */
  seesDatabase(db: number): boolean;
  push(message: PushMessage): void;
  pushInvalidation(message: PushMessage): void;
}

/**
 * Represents a client in the table of tracked keys, where it stays until the keys change. `tracker` is undefined while
 * tracking is off, so that the table keeps no closed connection in memory.
 */
export interface Reader {
  tracker: Tracker | undefined;
}

/** The CLIENT TRACKING settings and state of one client. */
export class Tracker {
  readonly #client: TrackedClient;
  readonly #clientOf: (id: number) => TrackedClient | undefined;
  reader: Reader = { tracker: undefined };
  isOn = false;
  /** REDIRECT: ID of the client that receives the invalidations instead; 0 for no redirection. */
  redirect = 0;
  /** Whether the REDIRECT target has disconnected. */
  isBroken = false;
  /** BCAST: invalidate all keys that match the prefixes, regardless of what the client has read. */
  isBroadcast = false;
  /** OPTIN: only track reads that directly follow CLIENT CACHING YES. */
  optsIn = false;
  /** OPTOUT: do not track reads that directly follow CLIENT CACHING NO. */
  optsOut = false;
  /** Whether CLIENT CACHING was called for the next command. */
  isNextChosen = false;
  /** NOLOOP: do not send invalidations for the client's own writes. */
  noLoop = false;
  /** Whether the client may cache keys of other shards: it has forwarded a read, or is a plain client with BCAST. */
  spansShards = false;
  /** Whether a read has arrived whose reply may not have been sent yet. */
  hasUnansweredReads = false;
  /** The shards whose flush the last invalidation of all keys stands for; undefined once a key is tracked again. */
  flushedShards: Set<number> | undefined;
  readonly forwardedReads: Set<TrackedRead> = new Set();
  /** The client's BCAST prefixes, keyed by latin1 text. */
  readonly prefixes: NameMap<Prefix> = new NameMap();
  /** The estimated memory of `prefixes`. */
  prefixBytes = 0;
  /** The number of the client's own FLUSHALL and FLUSHDB commands that await their reply. */
  #ownFlushes = 0;
  #flushReports = 0;
  /** Whether the client has been told of its own flush, and the shards have yet to report it. */
  #skipsFlushReport = false;

  constructor(client: TrackedClient, clientOf: (id: number) => TrackedClient | undefined) {
    this.#client = client;
    this.#clientOf = clientOf;
  }

  get out(): ReplyWriter {
    return this.#client.out;
  }

  /** Whether the keys read by the current command should be tracked. */
  get tracksReads(): boolean {
    if (!this.isOn || this.isBroadcast) return false;
    return this.optsIn ? this.isNextChosen : !(this.optsOut && this.isNextChosen);
  }

  /** Whether the client may cache any key of any shard, so that it is told of a flush only after the last shard's. */
  get awaitsAllFlushes(): boolean {
    return this.isBroadcast && this.spansShards;
  }

  seesDatabase(db: number): boolean {
    return this.#client.seesDatabase(db);
  }

  seesAnyOf(dbs: ReadonlySet<number>): boolean {
    return dbs.values().some((db) => this.seesDatabase(db));
  }

  /** Stops tracking all keys in constant time. Their entries stay in the table, like those of a closed connection. */
  forgetKeys(): void {
    this.reader.tracker = undefined;
    this.reader = { tracker: this };
  }

  sendInvalidation(invalidation: Invalidation): void {
    const target = this.redirect === 0 ? this.#client : this.#clientOf(this.redirect);
    if (target === undefined) {
      this.isBroken = true;
      if (this.out.protocol === 3) this.#client.push(redirectionBroken(this.redirect));
    } else if (target.out.protocol === 3) target.pushInvalidation(invalidation.push);
    // A RESP2 client can only receive invalidations as Pub/Sub messages, so it must be subscribed.
    else if (this.redirect !== 0 && target.state.isSubscribed) target.push(invalidation.message);
  }

  /**
   * Whether a flush may be reported with a null invalidation. After one, node-redis caches the replies to its
   * outstanding reads, even if their keys are invalidated before or with them. The server cannot see the reads that
   * are still in the network, so it never sends one to that library.
   */
  get acceptsNull(): boolean {
    if (this.isBroadcast || this.redirect !== 0) return true;
    const { hasWaitingInput, state } = this.#client;
    return !(this.hasUnansweredReads || hasWaitingInput || state.libraryName.startsWith("node-redis"));
  }

  /**
   * Records a flush of a shard, and returns whether the client must be told. Each shard executes FLUSHALL on its own,
   * but one report is enough if the client reads nothing in between. With BCAST, its reads are unknown.
   */
  recordFlush(shard: number): boolean {
    const isUnreported =
      this.flushedShards === undefined || this.flushedShards.has(shard) || this.isBroadcast;
    if (isUnreported) this.flushedShards = new Set();
    this.flushedShards!.add(shard);
    return isUnreported;
  }

  /** Called when all shards have reported a flush or, if `isComplete` is false, the wait for some has timed out. */
  reportFlush(isComplete: boolean, dbs: ReadonlySet<number>, everything: Invalidation): void {
    this.#flushReports++;
    const isRedundant = isComplete && (this.#ownFlushes > 0 || this.#skipsFlushReport);
    this.#skipsFlushReport = false;
    if (this.awaitsAllFlushes && !isRedundant && this.seesAnyOf(dbs)) this.sendInvalidation(everything);
  }

  /**
   * Called when the client's own flush is forwarded. Its reply can arrive before the shards' reports, so the
   * returned function sends the invalidation. Call it before writing the reply.
   */
  beginFlush(): (isOk: boolean) => void {
    const reports = this.#flushReports;
    this.#ownFlushes++;
    return (isOk) => {
      this.#ownFlushes--;
      const isReported = this.#flushReports !== reports;
      if (!this.isOn || !(isOk || isReported)) return;
      this.#skipsFlushReport = !isReported;
      this.sendInvalidation(new Invalidation(undefined));
    };
  }

  /** Turns tracking off and clears its option flags. */
  reset(): void {
    this.isOn = false;
    this.#skipsFlushReport = false;
    this.isBroken = false;
    this.isBroadcast = false;
    this.optsIn = false;
    this.optsOut = false;
    this.isNextChosen = false;
    this.noLoop = false;
    this.spansShards = false;
    this.flushedShards = undefined;
  }
}

function redirectionBroken(id: number): PushMessage {
  const writer = new ReplyWriter();
  writer.protocol = 3;
  writer.push(2);
  writer.bulkText("tracking-redir-broken");
  writer.integer(id);
  return PushMessage.fromArray(writer.cut(0));
}
