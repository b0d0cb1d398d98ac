import type { Int64 } from "../base/int64.ts";
import type { StreamId } from "../base/stream-id.ts";
import type { BloomFilter } from "./bloom/filter.ts";
import type { Idempotency } from "./idempotency.ts";
import type { Dialect } from "./version.ts";

/** Value types that Redis and kvorum both support, named as TYPE reports them. */
export type ValueKind = "string" | "list" | "set" | "hash" | "zset";

/**
 * Receives a value element by element, so that a collection with millions of elements needs no object for
 * each. The call sequence per type is:
 *
 *     string         begin, item, end
 *     list, set      begin, item …, end
 *     hash           begin, field, value, field, value …, end
 *     sorted set     begin, member …, end
 *
 * Strings are passed as bytes[from, to) and are valid until the call returns. A field name stays valid until
 * the following `value` call returns. Readers call a sink, and ValueWriter implements one. An exception from
 * the sink aborts the read.
 */
export interface ValueSink {
  /**
   * Starts a value. `count` is its number of elements, or -1 if that is not known yet. `hasDeadlines` is true
   * for a hash whose fields may expire.
   */
  begin(kind: ValueKind, count: number, hasDeadlines: boolean): void;
  /** Receives a string value, the next list item, or a set member. */
  item(bytes: Buffer, from: number, to: number): void;
  /** Receives a hash field name. A `value` call follows. */
  field(bytes: Buffer, from: number, to: number): void;
  /**
   * Receives the preceding field's value. `deadline` is its expiry time in Unix ms, or 0 if it has no TTL.
   */
  value(bytes: Buffer, from: number, to: number, deadline: number): void;
  /** Receives a sorted set member and its score. */
  member(bytes: Buffer, from: number, to: number, score: number): void;
  end(): void;
  /**
   * Called instead of `begin` and `end` for a stream. Returns the sink for its contents. If this method is
   * absent, `unknown` is called.
   */
  stream?(): StreamSink;
  /**
   * Called instead of `begin` and `end` with the text of a JSON document, which is neither validated nor
   * canonical. If this method is absent, `unknown` is called.
   */
  document?(text: Buffer, from: number, to: number): void;
  /** Called instead of `begin` and `end` with a valid Bloom filter, which the sink may retain. If this method is absent, `unknown` is called. */
  filter?(filter: BloomFilter): void;
  /**
   * Called instead of `begin` and `end` for an unsupported value, with a description such as "a value of the
   * module MBbloomCF".
   */
  unknown(what: string): void;
  /**
   * Called by `decodeDump` with the cost (costs.ts) of decompressing or converting a part of the value. That work can
   * far exceed the size of the payload, and is also done for one that turns out to be corrupt.
   */
  spend?(steps: number): void;
}

/**
 * Receives a stream's entries in order, and then its metadata. It may retain the objects that it is given.
 */
export interface StreamSink {
  entry(entry: StreamEntry): void;
  end(state: StreamState): void;
}

export interface StreamEntry {
  readonly id: StreamId;
  /** Alternating field names and values. */
  readonly texts: readonly Buffer[];
}

/** A stream's metadata and consumer groups. */
export interface StreamState {
  readonly lastId: StreamId;
  /** The highest deleted entry ID. */
  readonly deletedId: StreamId;
  /** Number of entries ever added to the stream. */
  readonly added: Int64;
  readonly groups: readonly GroupValue[];
  /** The state of XADD IDMP, if the stream has used it. */
  readonly idempotency?: Idempotency | undefined;
  /** Whether the source has idempotent IDs that are missing here. Only DUMP reveals them. */
  readonly lacksIdempotentIds?: boolean;
}

export interface GroupValue {
  readonly name: Buffer;
  readonly lastId: StreamId;
  /** The group's entries-read counter; -1 if unknown. */
  readonly read: Int64;
  readonly consumers: ConsumerValue[];
  /** The pending entries that XNACK has released and no consumer owns, in the order of their release. */
  readonly released: PendingValue[];
}

export interface PendingValue {
  readonly id: StreamId;
  /** Time of the last delivery, in ms since 1970; 0 for a released entry. */
  readonly deliveredAt: number;
  readonly deliveries: Int64;
}

export interface ConsumerValue {
  readonly name: Buffer;
  /**
   * Time of the consumer's last interaction (`seenAt`) and last delivery (`activeAt`), in ms since 1970.
   * `activeAt` is -1 if it has never received an entry.
   */
  readonly seenAt: number;
  readonly activeAt: number;
  readonly pending: PendingValue[];
}

/** A sink that discards a stream. */
export const noStreamSink: StreamSink = { entry() {}, end() {} };

/** A sink that discards a value. */
export const noValueSink: ValueSink = {
  begin() {},
  item() {},
  field() {},
  value() {},
  member() {},
  end() {},
  unknown() {},
};

/** RDB type codes, which identify a value's type and encoding. */
export const valueTypes = {
  string: 0,
  list: 1,
  set: 2,
  oldZset: 3,
  hash: 4,
  zset: 5,
  oldModule: 6,
  module: 7,
  hashZipmap: 9,
  listZiplist: 10,
  setIntset: 11,
  zsetZiplist: 12,
  hashZiplist: 13,
  listZiplists: 14,
  stream: 15,
  hashListpack: 16,
  zsetListpack: 17,
  listNodes: 18,
  stream2: 19,
  setListpack: 20,
  stream3: 21,
  /** Hashes with field TTLs. The first two encodings are from prereleases of Redis 7.4. */
  expiringHashPreGa: 22,
  expiringListpackPreGa: 23,
  expiringHash: 24,
  expiringListpack: 25,
  /** Redis 8.6 added idempotent IDs to streams, and 8.8 added released entries and arrays. */
  stream4: 26,
  stream5: 27,
  array: 28,
  /** Valkey's hash with field TTLs, which has the code of `expiringHashPreGa`. */
  valkeyHash: 22,
} as const;

/** Whether a type code denotes a stream in the given dialect. */
export function isStreamType(type: number, dialect: Dialect): boolean {
  const { stream, stream2, stream3, stream4, stream5 } = valueTypes;
  if (type === stream4 || type === stream5) return dialect === "redis8";
  return type === stream || type === stream2 || type === stream3;
}
