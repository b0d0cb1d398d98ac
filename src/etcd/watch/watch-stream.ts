import { limits } from "../../base/limits.ts";
import type { Clock } from "../../platform/clock.ts";
import type { ChangeBatch, WatchEnd, Watches } from "../../watches/contract.ts";
import type { Answers } from "../calls/answers.ts";
import type { Call, Inbox } from "../calls/call.ts";
import { noLeader, stopped } from "../calls/status.ts";
import { decode } from "../messages/codec.ts";
import type { Draft, Message } from "../messages/schema.ts";
import type { WatchEvents } from "./events.ts";
import { KeyWatch, rangeOf } from "./key-watch.ts";

/** What the watch calls of a node share. */
export interface WatchHost {
  readonly answers: Answers;
  readonly events: WatchEvents;
  readonly watches: Watches;
  readonly clock: Clock;
  /** The open ones. */
  readonly streams: Set<WatchStream>;
  /** The revision of this member's state now. */
  readonly revision: number;
}

/**
 * The watches that a client has in one call. Its messages create and cancel them; the answers tell the changes of all of them, each
 * with the number of its watch.
 */
export class WatchStream implements Inbox {
  readonly #call: Call;
  readonly #host: WatchHost;
  readonly #watches = new Map<bigint, KeyWatch>();
  /** The watch that was asked for last. */
  #newest: KeyWatch | undefined;
  #nextId = 0n;
  /** The client wants to know when everything up to this revision was sent. */
  #owedFrom: number | undefined;
  /** A timer is about to check again whether that is so. */
  #isWaitingForProgress = false;
  /** All watches have sent the changes up to this revision. */
  #sentUpTo = -1;
  /** Watches that wait until the client has read what was sent. */
  #paused = new Set<KeyWatch>();
  /** Bytes of events that were sent since the client fell behind. */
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

  message(bytes: Buffer, from: number, to: number): void {
    const request = decode("WatchRequest", bytes, from, to);
    if (request.create_request !== undefined) this.#create(request.create_request);
    else if (request.cancel_request !== undefined) this.#cancel(request.cancel_request.watch_id);
    else if (request.progress_request !== undefined) {
      this.#owedFrom = this.#host.revision;
      this.tellProgress();
    }
  }

  /** Watches go on although the client has nothing more to ask. */
  ended(): void {}

  close(): void {
    this.#host.streams.delete(this);
    for (const watch of this.#watches.values()) watch.close();
    this.#watches.clear();
    this.#owedFrom = undefined;
  }

  /** Sends the changes that a watch wants. Returns false if the client is behind. */
  send(batch: ChangeBatch, watch: KeyWatch): boolean {
    let isTaken = true;
    for (const frame of this.#host.events.framesOf(batch, watch.id, watch.wishes)) {
      isTaken = this.#call.send(frame, 0, frame.length, true);
      this.#unreadBytes = isTaken ? 0 : this.#unreadBytes + frame.length;
    }
    if (!isTaken) this.#paused.add(watch);
    return isTaken;
  }

  /** Pauses a watch if the client has too much unread. Each watch of a call gets its own copy of an event. */
  postpones(watch: KeyWatch): boolean {
    if (this.#unreadBytes <= unreadBytesMax) return false;
    this.#paused.add(watch);
    return true;
  }

  /** A watch is closed. */
  forget(watch: KeyWatch): void {
    this.#paused.delete(watch);
  }

  /**
   * A watch has ended by itself. If its history is gone, the client must read the keys anew. Else it can go on where it was, here
   * or at another member, which clients do by themselves when the whole call ends.
   */
  watchEnded({ id }: KeyWatch, end: WatchEnd): void {
    if (end.reason === "compacted") {
      this.#watches.delete(id);
      this.tell(0, { watch_id: id, canceled: true, compact_revision: BigInt(end.oldest) });
      return;
    }
    this.close();
    // Go's client gives a watch up for want of a leader, and resumes it after any other error. So only who asked is told.
    this.#call.refused(this.#call.needsLeader ? noLeader : stopped);
  }

  tell(revision: number, response: Draft<"WatchResponse">): void {
    const { buffer, length } = this.#host.answers.frameOf("WatchResponse", revision, response);
    this.#call.send(buffer, 0, length, false);
  }

  /** Sends the note that the client asked for, as soon as no watch has older changes to come. */
  tellProgress(): void {
    if (this.#owedFrom === undefined || this.#isWaitingForProgress) return;
    let revision = this.#host.revision;
    if (revision !== this.#sentUpTo)
      for (const { upTo } of this.#watches.values()) revision = Math.min(revision, upTo);
    if (revision < this.#owedFrom) {
      this.#isWaitingForProgress = true;
      this.#host.clock.after(lookMs, () => {
        this.#isWaitingForProgress = false;
        this.tellProgress();
      });
      return;
    }
    this.#sentUpTo = revision;
    this.#owedFrom = undefined;
    this.tell(revision, { watch_id: noWatch });
  }

  /** Tells watches that wanted it, and had no changes for a while, up to which revision they know all. */
  tellQuiet(): void {
    for (const watch of this.#watches.values())
      if (watch.isQuiet()) this.tell(watch.upTo, { watch_id: watch.id });
  }

  #create(request: Message<"WatchCreateRequest">): void {
    const range = rangeOf(request);
    const isTaken = request.watch_id !== 0n && this.#watches.has(request.watch_id);
    let refusal = "";
    if (isTaken) refusal = "mvcc: duplicate watch ID provided on the WatchStream";
    else if (range === undefined) refusal = "mvcc: watcher range is empty";
    else if (this.#call.pass.rights?.reads(request.key, request.range_end) === false)
      refusal = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
    else if (request.start_revision < 0n) refusal = "etcdserver: mvcc: required revision has been compacted";
    else if (this.#watches.size >= limits.etcdWatchesMax) refusal = "etcdserver: too many requests";
    if (refusal !== "" || range === undefined) {
      const answer = { watch_id: noWatch, created: true, canceled: true, cancel_reason: refusal };
      this.#inTurn(() => this.tell(this.#host.revision, answer));
      return;
    }
    const watch = new KeyWatch(request.watch_id === 0n ? this.#newId() : request.watch_id, request, this);
    this.#watches.set(watch.id, watch);
    this.#newest = watch;
    watch.begin(this.#host.watches, range, Number(request.start_revision));
    this.#sentUpTo = Math.min(this.#sentUpTo, watch.upTo);
  }

  #cancel(id: bigint): void {
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    this.#inTurn(() => {
      watch.close();
      this.#watches.delete(id);
      this.tell(this.#host.revision, { watch_id: id, canceled: true });
    });
  }

  /** Answers when all watches that the client has asked for before are created: it expects the answers in that order. */
  #inTurn(answer: () => void): void {
    if (this.#newest === undefined || this.#newest.hasBegun) answer();
    else this.#newest.answersBehind.push(answer);
  }

  #newId(): bigint {
    while (this.#watches.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }
}

/** Stands for all watches of a call, or for one that was not created. */
const noWatch = -1n;
/** How soon to look again whether all changes were sent: they come within ms. */
const lookMs = 10;
/** Bytes of unread events beyond which the other watches of a call leave their changes in the history. */
const unreadBytesMax = 8_388_608;
