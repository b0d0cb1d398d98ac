import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { StreamId } from "../base/stream-id.ts";
import { encodeDump, finishDump } from "../rdb/dump.ts";
import { type IdempotentId, needsIdempotency } from "../rdb/idempotency.ts";
import { Output } from "../rdb/output.ts";
import type { GroupValue, StreamEntry, StreamSink, StreamState } from "../rdb/value.ts";
import { type RdbVersion, redis8Version } from "../rdb/version.ts";
import { ValueWriter } from "../rdb/write-value.ts";

/** The maximum number of entries, consumers and pending entries per part. */
const partElementsMax = 2_000;

export type SendPart = (payload: Buffer, isLast: boolean, state: StreamState) => void;

/** Encodes a stream as a single DUMP payload, for Redis and Valkey, which have no XRESTORE. */
export function wholeStream(version: RdbVersion, send: SendPart): StreamSink {
  const out = new Output();
  const stream = new ValueWriter(out, version).stream();
  return {
    entry: (entry) => stream.entry(entry),
    end(state) {
      if (version !== redis8Version && state.groups.some(({ released }) => released.length > 0))
        throw new KvorumError(
          "ERR",
          "entries released by XNACK need Redis 8.8 in the destination: claim them first",
        );
      stream.end(version === redis8Version ? state : { ...state, idempotency: undefined });
      send(finishDump(out, version), true, state);
    },
  };
}

/**
 * Splits a stream into DUMP payloads. The first one is for RESTORE, and the others are appended with
 * XRESTORE.
 */
export class StreamParts implements StreamSink {
  readonly #send: SendPart;
  #entries: StreamEntry[] = [];
  #groups: GroupValue[] = [];
  #ids: IdempotentId[] = [];
  #elements = 0;
  #bytes = 0;
  #added = 0;

  constructor(send: SendPart) {
    this.#send = send;
  }

  entry(entry: StreamEntry): void {
    if (this.#isFull) {
      const lastId = this.#entries.at(-1)!.id;
      this.#sendPart({ lastId, deletedId: new StreamId(), added: this.#added, groups: [] }, false);
    }
    this.#entries.push(entry);
    this.#added++;
    this.#count(entry.texts);
  }

  end(state: StreamState): void {
    for (const group of state.groups) {
      if (this.#isFull) this.#sendPart(state, false);
      this.#groups.push({ ...group, consumers: [], released: [] });
      this.#count([group.name]);
      for (const consumer of group.consumers)
        for (let from = 0; from === 0 || from < consumer.pending.length; from += partElementsMax) {
          const pending = consumer.pending.slice(from, from + partElementsMax);
          this.#partOf(group, state).consumers.push({ ...consumer, pending });
          this.#count([consumer.name]);
          this.#elements += pending.length;
        }
      for (const entry of group.released) {
        this.#partOf(group, state).released.push(entry);
        this.#elements++;
      }
    }
    for (const id of state.idempotency?.ids ?? []) {
      if (this.#isFull) this.#sendPart(state, false);
      this.#ids.push(id);
      this.#count([id.producer, id.iid]);
    }
    this.#sendPart(state, true);
  }

  /** Returns the copy of `group` in the current part, after starting a new part if that one is full. */
  #partOf(group: GroupValue, state: StreamState): GroupValue {
    if (this.#isFull) this.#sendPart(state, false);
    if (this.#groups.length === 0) this.#groups.push({ ...group, consumers: [], released: [] });
    return this.#groups.at(-1)!;
  }

  get #isFull(): boolean {
    return this.#elements >= partElementsMax || this.#bytes >= limits.importPartBytes;
  }

  #count(texts: readonly Buffer[]): void {
    this.#elements++;
    for (const { length } of texts) this.#bytes += length;
  }

  #sendPart(state: StreamState, isLast: boolean): void {
    const hasReleased = this.#groups.some(({ released }) => released.length > 0);
    const idempotency = state.idempotency && { ...state.idempotency, ids: this.#ids };
    const isRecent =
      hasReleased || (idempotency !== undefined && needsIdempotency(idempotency, this.#ids.length));
    const payload = encodeDump(isRecent ? redis8Version : 11, (value) => {
      const stream = value.stream();
      for (const entry of this.#entries) stream.entry(entry);
      stream.end({ ...state, groups: this.#groups, idempotency });
    });
    this.#entries = [];
    this.#groups = [];
    this.#ids = [];
    this.#elements = 0;
    this.#bytes = 0;
    this.#send(payload, isLast, state);
  }
}
