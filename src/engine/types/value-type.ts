import type { RdbVersion } from "../../rdb/version.ts";
import type { ValueWriter } from "../../rdb/write-value.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import type { FormLimits } from "../structures/collections/encodings.ts";
import type { Digest } from "./digest.ts";

/**
 * What code that handles keys of any type needs to know about one kind of value. Every result must be the same on
 * all members. The type's own commands do not use this interface, but access the record directly.
 */
export interface ValueType {
  /** The reply to TYPE. */
  readonly name: string;
  /** The storage form in which the record holds the whole value; undefined if the type does not use it. */
  readonly contiguous: ContiguousForm | undefined;
  /** The storage form in which the record holds the roots of trees; undefined if the type does not use it. */
  readonly tree: TreeForm | undefined;
  /**
   * The value that watches, ranges, conditions and etcd clients see: the stored bytes, a text that is formatted from
   * them, or none. The history saves the stored bytes of a value unless this is "none".
   */
  readonly text: "stored" | TextFormat | "none";
  /** The reply to OBJECT ENCODING, which is the encoding that Redis would use under these thresholds. */
  encoding(keyspace: Keyspace, handle: number, thresholds: Readonly<FormLimits>): string;
  /** Mixes Redis' code of the type and then the value into the result of DEBUG DIGEST. */
  digest(digest: Digest, keyspace: Keyspace, handle: number): void;
  /**
   * Opens the value for encoding. A tree stays valid while the caller holds its nodes, and a large record while the
   * caller keeps writes away from its buffer. Any other value must be written immediately.
   */
  openRdb(keyspace: Keyspace, handle: number, wallAheadMs: number): RdbValue;
}

interface ContiguousForm {
  /** Whether bytes[from, to) from a snapshot or another shard are such a value, including its header. */
  isValid(bytes: Buffer, from: number, to: number): boolean;
}

interface TreeForm {
  /** An estimate of the memory of the nodes. If it is extrapolated, `samples` is the number of items to read. */
  nodeBytes(keyspace: Keyspace, handle: number, samples: number | undefined): number;
}

/** Converts a contiguous value to text. */
export interface TextFormat {
  /** The cost of `format` per byte of text. */
  readonly stepsPerByte: number;
  /** Returns the size of the text of the value whose header is at `from`, in constant time. */
  length(bytes: Buffer, from: number): number;
  /** Returns a new buffer with the text of the value whose header is at `from`, or at least its first `prefixBytes`. */
  format(bytes: Buffer, from: number, prefixBytes?: number): Buffer;
}

/** A stored value that can be encoded in RDB format, repeatedly and without a size limit. */
export interface RdbValue {
  /** The oldest RDB version that can hold the value. */
  readonly version: RdbVersion;
  /** Yields after each element, or each part of a long string. */
  write(writer: ValueWriter): Iterable<void>;
}
