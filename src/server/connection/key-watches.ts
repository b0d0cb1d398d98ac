import { limits } from "../../base/limits.ts";
import type { KeyChange } from "../../engine/state/history/change-reader.ts";
import type { Timer } from "../../platform/clock.ts";
import { writeKeyState } from "../../protocol/key-state.ts";
import { PushMessage } from "../../protocol/push-message.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { ChangeBatch, KeyRange, PartEncoder, Watch, WatchEnd, Watcher } from "../../watches/contract.ts";
import type { ClientContext } from "../context.ts";

/** The WATCHKEYS subscriptions of one client, which gets a push message for each batch of changes. */
export class KeyWatches {
  readonly client: ClientContext;
  readonly #watches = new Map<number, PushedWatch>();
  readonly #progressTimer: Timer;
  #lastId = 0;

  constructor(client: ClientContext) {
    this.client = client;
    this.#progressTimer = client.server.clock.every(limits.watchNoteMs, () => {
      for (const watch of this.#watches.values()) watch.sendProgress();
    });
  }

  get size(): number {
    return this.#watches.size;
  }

  /** Starts a watch and returns its ID. `begun` is called later, when the watch has started or failed to. */
  add(range: KeyRange, fromRevision: number, begun: (answer: WatchStarted | WatchEnd) => void): number {
    const watch = new PushedWatch(this, ++this.#lastId, begun);
    this.#watches.set(watch.id, watch);
    watch.begin(range, fromRevision);
    return watch.id;
  }

  /** Ends a watch. Returns false if there is none with this ID. */
  remove(id: number): boolean {
    this.#watches.get(id)?.close();
    return this.#watches.delete(id);
  }

  /** Resumes the watches that were suspended, if the client has read enough of its output. */
  resume(): void {
    if (this.isBehind) return;
    for (const watch of this.#watches.values()) watch.resume();
  }

  get isBehind(): boolean {
    return this.client.memory.waitingBytes > limits.outputHighWaterBytes;
  }

  close(): void {
    this.#progressTimer.cancel();
    for (const id of [...this.#watches.keys()]) this.remove(id);
  }
}

/** The reply to WATCHKEYS. Changes after `revision` will be pushed. */
export interface WatchStarted {
  readonly id: number;
  readonly revision: number;
}

class PushedWatch implements Watcher {
  readonly id: number;
  readonly encodePart: PartEncoder = partEncoderOf(3);
  readonly #all: KeyWatches;
  /** Undefined once the watch has begun, which frees the request. */
  #answer: ((answer: WatchStarted | WatchEnd) => void) | undefined;
  #watch: Watch | undefined;
  #releaseMemory: (() => void) | undefined;
  #isBehind = false;
  /** Whether a change was pushed since the last call of `sendProgress`. */
  #wasBusy = true;

  constructor(all: KeyWatches, id: number, answer: (answer: WatchStarted | WatchEnd) => void) {
    this.#all = all;
    this.id = id;
    this.#answer = answer;
  }

  begin(range: KeyRange, fromRevision: number): void {
    const { server, state } = this.#all.client;
    this.#releaseMemory = server.watchMemory.add(state, range);
    this.#watch = server.watches.watch(range, fromRevision, this);
  }

  begun(): void {
    const answer = this.#answer;
    this.#answer = undefined;
    answer?.({ id: this.id, revision: this.#watch!.upTo });
  }

  changed(batch: ChangeBatch): boolean {
    this.#wasBusy = true;
    this.#all.client.push(messageFor(this.id, batch));
    this.#isBehind = this.#all.isBehind;
    return !this.#isBehind;
  }

  ended(end: WatchEnd): void {
    this.#all.remove(this.id);
    if (this.#answer === undefined) this.#all.client.push(encodeEnd(this.id, end));
    else this.#answer(end);
  }

  resume(): void {
    if (!this.#isBehind) return;
    this.#isBehind = false;
    this.#watch?.resume();
  }

  /**
   * If nothing was pushed since the last call, sends an empty batch with the watch's current revision, from
   * which the client could resume at another member.
   */
  sendProgress(): void {
    const isIdle = this.#answer === undefined && !this.#wasBusy && !this.#isBehind;
    this.#wasBusy = false;
    if (isIdle) this.#all.client.push(encode(this.id, this.#watch!.upTo, noChanges));
  }

  close(): void {
    this.#releaseMemory?.();
    this.#watch?.close();
    this.#watch = undefined;
  }
}

/**
 * Returns the push message for a batch of changes. It is cached by batch and watch ID, so that clients with
 * the same ID and key range share one encoding.
 */
function messageFor(id: number, batch: ChangeBatch): PushMessage {
  const byWatchId = messages.get(batch) ?? new Map<number, PushMessage>();
  messages.set(batch, byWatchId);
  const known = byWatchId.get(id);
  if (known !== undefined) return known;
  const message = encode(id, batch.changes.at(-1)!.revision, batch);
  byWatchId.set(id, message);
  return message;
}

const messages = new WeakMap<ChangeBatch, Map<number, PushMessage>>();

function encode(id: number, revision: number, batch: ChangeBatch): PushMessage {
  writer.push(4);
  writer.bulkText("changes");
  writer.integer(id);
  writer.integer(revision);
  const parts = writeChanges(writer, batch);
  return PushMessage.fromArray(writer.cut(0), parts);
}

function encodeEnd(id: number, end: WatchEnd): PushMessage {
  writer.push(3);
  writer.bulkText("unwatchkeys");
  writer.integer(id);
  writer.bulkText(endText(end));
  return PushMessage.fromArray(writer.cut(0));
}

const writer = new ReplyWriter();
writer.protocol = 3;

export const noChanges: ChangeBatch = { changes: [], bytes: 0 };

/**
 * Writes the changes of a batch as an array. If they were already encoded in parts (for a revision with very
 * many changes), writes only the array's header and returns those parts, which the caller must append.
 */
export function writeChanges(out: ReplyWriter, { changes, parts }: ChangeBatch): readonly Buffer[] {
  out.array(parts?.count ?? changes.length);
  if (parts !== undefined) return parts.encoded.get(partEncoderOf(out.protocol))!;
  writeElements(out, changes);
  return [];
}

/** Returns the encoder of large revisions for a RESP version. */
export function partEncoderOf(protocol: number): PartEncoder {
  partEncoders[protocol] ??= (changes) => {
    const out = new ReplyWriter();
    out.protocol = protocol;
    writeElements(out, changes);
    return [out.cut(0)];
  };
  return partEncoders[protocol];
}

const partEncoders: PartEncoder[] = [];

/** Writes each change as [revision, key, state, previous state]. */
function writeElements(out: ReplyWriter, changes: readonly KeyChange[]): void {
  for (const { revision, key, state, previous } of changes) {
    out.array(4);
    out.integer(revision);
    out.bulk(key, 0, key.length);
    writeKeyState(out, state);
    writeKeyState(out, previous);
  }
}

/** Returns the error for a watch that the server has ended. It tells the client how to resume. */
export function endText(end: WatchEnd): string {
  if (end.reason === "compacted")
    return `COMPACTED the changes after revision ${end.next - 1} were discarded, up to ${end.oldest - 1}: read the keys again, then watch from their revision`;
  if (end.reason === "refused") return end.message;
  return `CLUSTERDOWN this member has no leader: ask another one for changes since ${end.next - 1}`;
}
