import { KvorumError } from "../base/errors.ts";
import type { RdbInput, Steps } from "./input.ts";
import type { ValueSink } from "./value.ts";

/**
 * The opcodes of an RDB file, which has this layout:
 *
 *     "REDIS" and a four-digit version, or "VALKEY" and a three-digit one
 *     (opcode | value type) …      a value type is followed by a key and its value
 *     0xff, CRC-64 of all preceding bytes
 *     optionally the delimiter of a diskless transfer
 */
export const codes = {
  /** Metadata that modules have attached to the next key. In Valkey's files, an unfinished slot migration. */
  keyMetadata: 243,
  slot: 244,
  functions: 245,
  moduleData: 247,
  idle: 248,
  frequency: 249,
  aux: 250,
  sizes: 251,
  deadlineMs: 252,
  deadlineSeconds: 253,
  database: 254,
  end: 255,
} as const;

/**
 * The number of hexadecimal digits in the delimiter that ends a diskless transfer. `redis-cli --rdb -` leaves it in its
 * output, because it cannot truncate a pipe.
 */
export const delimiterBytes = 40;

/** Whether bytes[from, to) is a delimiter or its beginning. The commands of an AOF never are, because they begin with "*" or "#". */
export function isDelimiterPrefix(bytes: Buffer, from: number, to: number): boolean {
  return to - from <= delimiterBytes && /^[0-9a-f]*$/.test(bytes.toString("latin1", from, to));
}

/** A search index without its content. Its strings have one character per byte. */
export interface SavedIndex {
  readonly name: string;
  /** The arguments of FT.CREATE after the name. */
  readonly words: readonly string[];
  readonly aliases: readonly string[];
}

/**
 * The auxiliary field that holds one `SavedIndex` as JSON. Redis and Valkey do not create the index, but they log the
 * fields that begin with "%".
 */
export const indexField = "%kvorum-index";

export function encodeIndex({ name, words, aliases }: SavedIndex): string {
  return JSON.stringify({ name, words, aliases });
}

export function decodeIndex(text: string): SavedIndex {
  try {
    const { name, words, aliases, ...unknown } = JSON.parse(text);
    if ([[name], words, aliases].every(isTexts) && Object.keys(unknown).length === 0)
      return { name, words, aliases };
  } catch {
    // Invalid JSON gets the same error as an invalid shape.
  }
  throw new KvorumError("ERR", "the definition of a search index is damaged, or needs a newer kvorum");
}

function isTexts(value: unknown): boolean {
  return Array.isArray(value) && value.every((each) => typeof each === "string");
}

/** The auxiliary field in which kvorum 0.6.0 names the search indexes that it has omitted from a file. */
export const omittedField = "%kvorum-omitted";

/** The metadata that an RDB file stores for a key. */
export interface KeyMetadata {
  db: number;
  /** Expiry time in ms since the Unix epoch; 0 if the key has no TTL. */
  deadline: number;
  /** Seconds since the key was last accessed, or -1 if the file does not record it. */
  idleSeconds: number;
  /** The Redis LFU access counter (0 to 255), or -1 if the file does not record it. */
  frequency: number;
}

/** Receives the contents of an RDB file in order: each key, followed by its value. */
export interface FileSink extends ValueSink {
  /** Receives an auxiliary field of the file, such as the Redis version that wrote it ("redis-ver"). */
  aux(name: string, value: string): void;
  /**
   * Receives a key, in bytes[from, to), and its metadata. The metadata object is reused for the
   * next key.
   */
  key(metadata: Readonly<KeyMetadata>, bytes: Buffer, from: number, to: number): void;
  /** Receives the source code of a function library, in bytes[from, to). */
  library(bytes: Buffer, from: number, to: number): void;
  /** Reports non-key data that kvorum does not import, such as "data of the module search". */
  skipped(what: string): void;
}

/** Receives the contents of an RDB file like a `FileSink`, but consumes each value from the input itself. */
export interface EncodedSink extends Omit<FileSink, keyof ValueSink> {
  readValue(input: RdbInput, type: number): Steps<unknown>;
}
