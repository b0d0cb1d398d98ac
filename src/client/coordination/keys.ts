import { isUtf8 } from "node:buffer";
import { prefixEnd } from "../../base/prefix-end.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { Bulk, Key } from "../api/commands.ts";
import type { Lease } from "../api/lease.ts";
import { type Prefix, prefixed, unprefixed } from "../api/prefix.ts";
import type { AcquireOptions, ReadOptions, Runner } from "../api/runner.ts";
import type { Origin } from "../jobs/consumer-name.ts";
import type { SharedWatches } from "./shared-watches.ts";

/** The part of the client that locks, leases, watches and the other coordination classes depend on. */
export interface Coordinator extends Runner {
  /**
   * The prefix of the view that the caller uses. The coordination classes work with keys that lack it, and
   * add it only when they build a command.
   */
  readonly prefix: Prefix;
  readonly origin: Origin;
  acquire(options?: AcquireOptions): Promise<Lease>;
  readonly watches: SharedWatches;
  /** Aborted when the client is closed. */
  readonly signal: AbortSignal;
  /** Resolves after `ms` milliseconds or when the signal aborts. Keeps the process alive meanwhile. */
  pause(ms: number, signal?: AbortSignal): Promise<void>;
  /** Resolves when `monotonicMs()` reaches `timeMs` or the signal aborts. Does not keep the process alive. */
  until(timeMs: number, signal: AbortSignal): Promise<void>;
  monotonicMs(): number;
  /** Whether an operation of this client has failed with `error`. */
  isOwnError(error: Error): boolean;
}

/** Returns a coordinator that shares the connections of `client`, but has a different prefix. */
export function withPrefix(client: Coordinator, prefix: Prefix): Coordinator {
  return {
    prefix,
    origin: client.origin,
    watches: client.watches,
    signal: client.signal,
    run: client.run.bind(client),
    runAll: client.runAll.bind(client),
    acquire: client.acquire.bind(client),
    pause: client.pause.bind(client),
    until: client.until.bind(client),
    monotonicMs: client.monotonicMs.bind(client),
    isOwnError: client.isOwnError.bind(client),
  };
}

export interface NamedKey {
  readonly key: string;
  /** The key's raw bytes. Present only if the key is not valid UTF-8, so that `key` is lossy. */
  readonly keyBytes?: Buffer;
}

export type CollectionType = "hash" | "list" | "set" | "zset" | "stream";

/** A key as it was at one revision. */
export interface KeyEntry<V = string> extends NamedKey {
  readonly value: V;
  /** The data type, present only if the key holds a collection. `value` is then empty. */
  readonly collection?: CollectionType;
  /** Present only if the key holds a JSON document. `value` is then its compact text. */
  readonly isDocument?: true;
  /** The revision that created the key. It increases each time the key is recreated. */
  readonly created: number;
  /** The revision that set the current value. */
  readonly revision: number;
  /** The ID of the lease that the key is attached to. */
  readonly lease?: number | bigint | undefined;
}

/** The keys of a range at one revision, in bytewise order. */
export interface Reading<V> {
  readonly revision: number;
  readonly entries: readonly KeyEntry<V>[];
  /** Whether the range has more keys after the last one returned. */
  readonly hasMore: boolean;
  /** The raw bytes of the last key returned. */
  readonly last: Buffer | undefined;
  /** The number of keys in the whole range. Present only if the request set `counts`. */
  readonly total?: number | undefined;
}

/** A key range from `from` (inclusive) to `to` (exclusive). An undefined `to` means no upper bound. */
export interface Bounds {
  readonly from: Buffer;
  readonly to: Buffer | undefined;
}

/** Whether `keys` is a range rather than a prefix. */
export function isBounds(keys: Key | Bounds): keys is Bounds {
  return typeof keys === "object" && "from" in keys;
}

interface Page {
  readonly limit?: number;
  readonly reverse?: boolean;
  readonly at?: number;
  readonly counts?: boolean | undefined;
}

/** Reads the keys of a prefix or a range with one command: all of them, or one page. */
export function readKeys<V extends Bulk>(
  client: Coordinator,
  keys: Key | Bounds,
  { as = "text", ...options }: ReadOptions = {},
  page: Page = {},
): Promise<Reading<V>> {
  const words: RequestArgument[] = ["RANGE", ...rangeWords(client.prefix, keys), "FULL"];
  if (page.reverse === true) words.push("REV");
  if (page.at !== undefined) words.push("AT", page.at);
  if (page.limit !== undefined) words.push("LIMIT", page.limit);
  if (page.counts === true) words.push("TOTAL");
  const convert = (reply: Reply): Reading<V> => readingOf<V>(client.prefix, reply, as);
  return client.run({ kind: "read", words, bulkForm: "bytes", convert }, options);
}

/** Returns the range that contains only `key`. */
export function onlyKey(key: Key): Bounds {
  const from = Buffer.from(key);
  return { from, to: Buffer.concat([from, Buffer.alloc(1)]) };
}

/** Returns the arguments of RANGE or WATCHKEYS that select the keys of a view. */
export function rangeWords(prefix: Prefix, keys: Key | Bounds): RequestArgument[] {
  if (!isBounds(keys)) return ["PREFIX", prefixed(prefix, keys)];
  const from = prefixed(prefix, keys.from);
  const to = keys.to === undefined ? prefixEnd(Buffer.from(prefix)) : prefixed(prefix, keys.to);
  return to === undefined ? ["FROM", from] : ["FROM", from, "TO", to];
}

export function readingOf<V extends Bulk>(prefix: Prefix, reply: Reply, as: "text" | "bytes"): Reading<V> {
  type Keys = readonly (readonly [Buffer, KeyRecord])[];
  const [revision, hasMore, keys, total] = reply as unknown as readonly [number, number, Keys, number?];
  const entries = keys.map(([key, record]) => entryOf<V>(unprefixed(prefix, key), record, as));
  const last = keys.at(-1)?.[0];
  return { revision, entries, hasMore: hasMore === 1, last: last && unprefixed(prefix, last), total };
}

/** A key's state as sent by the server: type, value, create revision, mod revision, version and lease ID. */
export type KeyRecord = readonly [Buffer, Buffer, number, number, number, number | bigint];

const documentType = Buffer.from("ReJSON-RL");

export function entryOf<V extends Bulk>(key: Buffer, record: KeyRecord, as: "text" | "bytes"): KeyEntry<V> {
  const [type, , created, revision, , lease] = record;
  const entry = namedKey(key) as { -readonly [Field in keyof KeyEntry<V>]: KeyEntry<V>[Field] };
  entry.value = valueIn<V>(record, as);
  // Collections have an empty value, so the type only needs decoding for empty values.
  const collection = record[1].length === 0 ? type.toString() : "string";
  if (collection !== "string") entry.collection = collection as CollectionType;
  if (type.equals(documentType)) entry.isDocument = true;
  entry.created = created;
  entry.revision = revision;
  entry.lease = lease === 0 ? undefined : lease;
  return entry;
}

export function valueIn<V extends Bulk>([, value]: KeyRecord, as: "text" | "bytes"): V {
  return (as === "text" ? value.toString() : value) as V;
}

export function namedKey(bytes: Buffer): NamedKey {
  const key = bytes.toString();
  // Invalid UTF-8 decodes to the replacement character, so only such keys need the full check.
  return key.includes("\ufffd") && !isUtf8(bytes) ? { key, keyBytes: bytes } : { key };
}

/**
 * Returns a string that uniquely identifies a key, even if it is not valid UTF-8. The separator is a lone
 * surrogate, which decoding UTF-8 never produces.
 */
export function identityOf({ key, keyBytes }: NamedKey): string {
  return keyBytes === undefined ? key : `${key}\ud800${keyBytes.toString("hex")}`;
}

/** Returns a signal that aborts as soon as any of the given signals does. */
export function either(...signals: readonly (AbortSignal | undefined)[]): AbortSignal {
  return AbortSignal.any(signals.filter((signal) => signal !== undefined));
}

/** Waits before a retry, with exponential backoff. */
export function pauseAfter(client: Coordinator, failures: number, signal: AbortSignal): Promise<void> {
  return client.pause(Math.min(50 * 2 ** failures, 2_000), signal);
}
