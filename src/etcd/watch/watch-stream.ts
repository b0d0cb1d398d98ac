import { limits } from "../../base/limits.ts";
import type { Clock } from "../../platform/clock.ts";
import type { ChangeBatch, KeyRange, WatchEnd } from "../../watches/contract.ts";
import type { ResponseEncoder } from "../calls/answers.ts";
import type { Call, RequestStream } from "../calls/call.ts";
import { noLeader, stopped } from "../calls/status.ts";
import { decode } from "../messages/codec.ts";
import type { Draft, Message } from "../messages/schema.ts";
import type { DatabaseWatches } from "./database-watches.ts";
import type { WatchEvents } from "./events.ts";
import { KeyWatch, rangeOf } from "./key-watch.ts";

/** The dependencies shared by all Watch streams of a node. */
export interface WatchHost {
  readonly answers: ResponseEncoder;
  readonly events: WatchEvents;
  readonly watches: DatabaseWatches;
  readonly clock: Clock;
  /** All open Watch streams. */
  readonly streams: Set<WatchStream>;
  /** This member's current revision. */
  readonly revision: number;
}

/**
 * One bidirectional Watch stream. The client's messages create and cancel watches, and the responses carry
 * the events of all of them, each tagged with its watch ID.
 */
export class WatchStream implements RequestStream {
  readonly #call: Call;
  readonly #host: WatchHost;
  readonly #watches = new Map<bigint, KeyWatch>();
  /** The most recently created watch. */
  #newest: KeyWatch | undefined;
  #nextId = 0n;
  /** The watches that were created with a future start revision, which may not have been reached yet. */
  readonly #futureWatches = new Set<KeyWatch>();
  /**
   * The revision at which the client requested a progress notification, or undefined if none is pending. It
   * is due once all events up to that revision have been sent.
   */
  #progressRevision: number | undefined;
  /** Whether a timer is scheduled to check again if the progress notification can be sent. */
  #isWaitingForProgress = false;
  /** All watches have sent the changes up to this revision. */
  #sentUpTo = -1;
  /** The watches that are paused until the client has read its pending events. */
  #paused = new Set<KeyWatch>();
  /** The number of event bytes queued since the client fell behind. */
  #unreadBytes = 0;

  constructor(call: Call, host: WatchHost) {
    this.#call = call;
    this.#host = host;
    host.streams.add(this);
    call.onDrained = () => {
      const paused = this.#paused;
      this.#paused = new Set();
      this.#unreadBytes = 0;
      for (const watch of paused) watch.resume();
    };
    call.onOver = () => this.close();
  }

  get usesGateway(): boolean {
    return this.#call.client.usesGateway;
  }

  message(bytes: Buffer, from: number, to: number): void {
    const request = decode("WatchRequest", bytes, from, to);
    if (request.create_request !== undefined) this.#create(request.create_request);
    else if (request.cancel_request !== undefined) this.#cancel(request.cancel_request.watch_id);
    else if (request.progress_request !== undefined) this.#requestProgress();
  }

  /** Does nothing: watches continue after the client half-closes the stream. */
  ended(): void {}

  close(): void {
    this.#host.streams.delete(this);
    for (const watch of this.#watches.values()) watch.close();
    this.#watches.clear();
    this.#progressRevision = undefined;
  }

  /**
   * Sends a batch of changes for one watch. Returns false, and pauses the watch, if the client is not keeping
   * up.
   */
  send(batch: ChangeBatch, watch: KeyWatch): boolean {
    const buffers = this.#host.events.responseOf(batch, watch.id, watch.eventOptions);
    if (buffers.length === 0) return true;
    const isTaken = this.#call.sendRaw(buffers);
    this.#unreadBytes = isTaken ? 0 : buffers.reduce((sum, { length }) => sum + length, this.#unreadBytes);
    if (!isTaken) this.#paused.add(watch);
    return isTaken;
  }

  /**
   * Pauses a watch and returns true if the client has too much unread data. This bounds memory, because each
   * watch in a stream gets its own response for an event.
   */
  postpones(watch: KeyWatch): boolean {
    if (this.#unreadBytes <= unreadBytesMax) return false;
    this.#paused.add(watch);
    return true;
  }

  /** Removes a closed watch from the sets that refer to it. */
  forget(watch: KeyWatch): void {
    this.#paused.delete(watch);
    this.#futureWatches.delete(watch);
  }

  /**
   * Handles a watch that the server has ended. If its revision was compacted, only this watch is canceled,
   * and the client must read the keys again. Otherwise the whole stream is closed, which makes clients resume
   * automatically on this or another member.
   */
  watchEnded({ id }: KeyWatch, end: WatchEnd): void {
    if (end.reason === "compacted") {
      this.#watches.delete(id);
      this.sendResponse(0, { watch_id: id, canceled: true, compact_revision: BigInt(end.oldest) });
      return;
    }
    this.close();
    // The Go client abandons a watch on a "no leader" error but resumes after any other. So send that error
    // only to clients that required a leader.
    this.#call.refused(this.#call.needsLeader ? noLeader : stopped);
  }

  sendResponse(revision: number, response: Draft<"WatchResponse">): void {
    const { buffer, length } = this.#host.answers.frameOf("WatchResponse", revision, response);
    this.#call.send(buffer, 0, length, false);
  }

  /** Handles a progress request. As in etcd, it is ignored while a watch waits for a future revision. */
  #requestProgress(): void {
    const { revision } = this.#host;
    for (const watch of this.#futureWatches) {
      if (watch.isInFuture(revision)) return;
      this.#futureWatches.delete(watch);
    }
    this.#progressRevision = revision;
    this.sendProgress();
  }

  /** Sends the requested progress notification as soon as no watch has older events pending. */
  sendProgress(): void {
    if (this.#progressRevision === undefined || this.#isWaitingForProgress) return;
    let revision = this.#host.revision;
    if (revision !== this.#sentUpTo)
      for (const { upTo } of this.#watches.values()) revision = Math.min(revision, upTo);
    if (revision < this.#progressRevision) {
      this.#isWaitingForProgress = true;
      this.#host.clock.after(progressRetryMs, () => {
        this.#isWaitingForProgress = false;
        this.sendProgress();
      });
      return;
    }
    this.#sentUpTo = revision;
    this.#progressRevision = undefined;
    this.sendResponse(revision, { watch_id: noWatch });
  }

  /** Sends a periodic progress notification to each idle watch that asked for them. */
  sendIdleProgress(): void {
    for (const watch of this.#watches.values())
      if (watch.isQuiet() && !watch.isInFuture(this.#host.revision))
        this.sendResponse(watch.upTo, { watch_id: watch.id });
  }

  #create(request: Message<"WatchCreateRequest">): void {
    const range = rangeOf(request);
    const isTaken = request.watch_id !== 0n && this.#watches.has(request.watch_id);
    let { refusal } = this.#host.watches;
    if (isTaken) refusal = "mvcc: duplicate watch ID provided on the WatchStream";
    else if (range === undefined) refusal = "mvcc: watcher range is empty";
    else if (this.#call.pass.permissions?.reads(request.key, request.range_end) === false)
      refusal = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
    else if (request.start_revision < 0n) refusal = "etcdserver: mvcc: required revision has been compacted";
    else refusal ||= this.#limitRefusal(range);
    if (refusal !== "" || range === undefined) {
      const answer = { watch_id: noWatch, created: true, canceled: true, cancel_reason: refusal };
      this.#inOrder(() => this.sendResponse(this.#host.revision, answer));
      return;
    }
    const releaseMemory = this.#host.watches.memory.add(this.#call.client, range);
    const watch = new KeyWatch(
      request.watch_id === 0n ? this.#newId() : request.watch_id,
      request,
      this,
      releaseMemory,
    );
    this.#watches.set(watch.id, watch);
    this.#newest = watch;
    if (watch.isInFuture(this.#host.revision)) this.#futureWatches.add(watch);
    watch.begin(this.#host.watches, range, Number(request.start_revision));
    this.#sentUpTo = Math.min(this.#sentUpTo, watch.upTo);
  }

  /** Returns the error if another watch would exceed a limit, or "". */
  #limitRefusal(range: KeyRange): string {
    if (this.#watches.size >= limits.etcdWatchesMax)
      return `etcdserver: too many requests: stream exceeds the limit of ${limits.etcdWatchesMax} watches`;
    const refusal = this.#host.watches.memory.refusalOf(this.#call.client, range);
    return refusal && `etcdserver: ${refusal}`;
  }

  #cancel(id: bigint): void {
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    this.#inOrder(() => {
      watch.close();
      this.#watches.delete(id);
      this.sendResponse(this.#host.revision, { watch_id: id, canceled: true });
    });
  }

  /**
   * Runs `respond` once all previously requested watches have been created, because the client expects
   * responses in request order.
   */
  #inOrder(respond: () => void): void {
    if (this.#newest === undefined || this.#newest.hasBegun) respond();
    else this.#newest.deferredResponses.push(respond);
  }

  #newId(): bigint {
    while (this.#watches.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }
}

/** The watch ID for a response that concerns all watches of a stream, or a watch that was not created. */
const noWatch = -1n;
/**
 * The delay before rechecking whether a requested progress notification can be sent. The events that it waits
 * for normally arrive within milliseconds.
 */
const progressRetryMs = 10;
/**
 * Maximum event bytes queued for a slow client. Above this, the stream's watches pause and later catch up
 * from the key history.
 */
const unreadBytesMax = 8_388_608;
