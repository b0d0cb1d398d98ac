import type { Int64 } from "../base/int64.ts";
import type { StreamId } from "../base/stream-id.ts";

/** Kinds of values that Redis and kvorum both know, in the words of TYPE. */
export type ValueKind = "string" | "list" | "set" | "hash" | "zset";

/**
 * Takes a value, one element after the other, so that a collection of millions needs no object for each:
 *
 *     string         begin, item, end
 *     list, set      begin, item …, end
 *     hash           begin, field, value, field, value …, end
 *     sorted set     begin, member …, end
 *
 * A text is bytes[from, to) and stays good until the call returns; that of a field, until the call of its value returns.
 * Readers call a sink, and ValueWriter is one. What a sink throws ends the reading.
 */
export interface ValueSink {
  /**
   * A value begins. `count` is the number of its elements, or -1 where that is not known yet. `hasDeadlines` tells that fields of
   * a hash may expire.
   */
  begin(kind: ValueKind, count: number, hasDeadlines: boolean): void;
  /** The bytes of a string, the next item of a list, or a member of a set. */
  item(bytes: Buffer, from: number, to: number): void;
  /** A field of a hash. Its value comes next. */
  field(bytes: Buffer, from: number, to: number): void;
  /** The value of the field before it. `deadline` is in ms since 1970, or 0 for a field that stays. */
  value(bytes: Buffer, from: number, to: number, deadline: number): void;
  /** A member of a sorted set. */
  member(bytes: Buffer, from: number, to: number, score: number): void;
  end(): void;
  /** Comes alone: a stream begins, and goes to the sink that this returns. A sink without this gets `unknown`. */
  stream?(): StreamSink;
  /** Comes alone, in the place of a value that kvorum does not hold: "a value of the module ReJSON-RL". */
  unknown(what: string): void;
}

/** Takes the entries of a stream in their order, and then all else. It may keep what it gets. */
export interface StreamSink {
  entry(entry: StreamEntry): void;
  end(state: StreamState): void;
}

export interface StreamEntry {
  readonly id: StreamId;
  /** Fields and values in turn. */
  readonly texts: readonly Buffer[];
}

/** What a stream has beside its entries. */
export interface StreamState {
  readonly lastId: StreamId;
  /** The highest id that was deleted. */
  readonly deletedId: StreamId;
  /** How many entries there ever were. */
  readonly added: Int64;
  readonly groups: readonly GroupValue[];
}

export interface GroupValue {
  readonly name: Buffer;
  readonly lastId: StreamId;
  /** -1: unknown. */
  readonly read: Int64;
  readonly consumers: ConsumerValue[];
}

export interface ConsumerValue {
  readonly name: Buffer;
  /** In ms since 1970. `activeAt` is -1 where the consumer has got no entry yet. */
  readonly seenAt: number;
  readonly activeAt: number;
  readonly pending: { readonly id: StreamId; readonly deliveredAt: number; readonly deliveries: number }[];
}

/** Passes a stream over. */
export const noStreamSink: StreamSink = { entry() {}, end() {} };

/** Numbers that stand for the kind and form of a value. */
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
  /** Hashes with fields that expire. The first two are those of Redis 7.4 before its release. */
  mortalHashEarly: 22,
  mortalListpackEarly: 23,
  mortalHash: 24,
  mortalListpack: 25,
} as const;

/**
 * Versions of the format that can be written, by the first release of Redis that writes and reads them: 9 is of Redis 5, 10 of
 * 7.0, 11 of 7.2, 12 of 7.4. Each release reads all older ones.
 */
export type RdbVersion = 9 | 10 | 11 | 12;
export const newestVersion: RdbVersion = 12;
