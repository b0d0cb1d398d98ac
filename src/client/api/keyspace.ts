import { isUint8Array } from "node:util/types";
import type { Reply } from "../../protocol/reply.ts";
import type { BulkForm } from "../../protocol/reply-decoder.ts";
import { KvClientError } from "../errors.ts";
import { optionsOfScan } from "../options/operation-options.ts";
import { type RedisSetWord, setOptionsIn } from "../options/set-options.ts";
import type { Bulk, Conditions, Key, Revised, SetConditions, Value } from "./commands.ts";
import * as commands from "./commands.ts";
import { Hash } from "./hash.ts";
import { JobStream } from "./job-stream.ts";
import { JsonDocuments } from "./json.ts";
import { List } from "./list.ts";
import { MemberSet } from "./member-set.ts";
import { scan } from "./pages.ts";
import { nested, type Prefix, prefixed, unprefixed } from "./prefix.ts";
import type { OperationOptions, ReadOptions, Runner, ScanOptions } from "./runner.ts";
import { Script, type ScriptArguments, type ScriptKeys, type ScriptParameters } from "./script.ts";
import { SortedSet } from "./sorted-set.ts";
import { type AnyFields, Stream } from "./stream.ts";
import { Transaction } from "./transaction.ts";

/** The option that makes a read return Buffers. */
export interface AsBytes {
  readonly as: "bytes";
}

export interface SetOptions extends OperationOptions, SetConditions {}
/** Excludes `ifRevision` from the options. Selects the overload of `set` that resolves with a boolean. */
export interface Unrevised {
  readonly ifRevision?: never;
}

export interface DeleteOptions extends OperationOptions, Conditions {}

/**
 * Operations on the keys of a database, optionally restricted to a key prefix.
 *
 * Methods reject with `KvClientError`: `code` gives the reason, and `applied` says whether a write was
 * applied. If that cannot be determined, the code is UNKNOWN_OUTCOME. With `exactlyOnce` (the default), this
 * happens only if the cluster has no quorum until the operation times out.
 */
export class Keyspace {
  readonly #runner: Runner;
  readonly #prefix: Prefix;

  constructor(runner: Runner, prefix: Prefix) {
    this.#runner = runner;
    this.#prefix = prefix;
  }

  /** Returns a view that prepends `prefix` to every key: `client.prefix("app:").get("a")` reads "app:a". */
  prefix(prefix: Prefix): Keyspace {
    return new Keyspace(this.#runner, nested(this.#prefix, prefix));
  }

  /** Reads a value. Resolves with null if the key does not exist. */
  get(key: Key, options: ReadOptions & AsBytes): Promise<Buffer | null>;
  get(key: Key, options?: ReadOptions): Promise<string | null>;
  get(key: Key, options?: ReadOptions): Promise<Bulk | null> {
    return this.#runner.run(commands.get(this.#key(key), formOf(options)), options);
  }

  /** Reads a value with its revision, for use as `ifRevision`. Resolves with null if the key does not exist. */
  getWithRevision(key: Key, options: ReadOptions & AsBytes): Promise<Revised<Buffer> | null>;
  getWithRevision(key: Key, options?: ReadOptions): Promise<Revised<string> | null>;
  getWithRevision(key: Key, options?: ReadOptions): Promise<Revised<Bulk> | null> {
    return this.#runner.run(commands.getWithRevision(this.#key(key), formOf(options)), options);
  }

  /**
   * Reads several values atomically. Resolves with them in the order of the keys, with null for keys that do
   * not exist.
   */
  getMany(keys: readonly Key[], options: ReadOptions & AsBytes): Promise<(Buffer | null)[]>;
  getMany(keys: readonly Key[], options?: ReadOptions): Promise<(string | null)[]>;
  getMany(keys: readonly Key[], options?: ReadOptions): Promise<(Bulk | null)[]> {
    if (keys.length === 0) return Promise.resolve([]);
    return this.#runner.run(commands.getMany(this.#keys(keys), formOf(options)), options);
  }

  /** Whether a key exists. */
  has(key: Key, options?: OperationOptions): Promise<boolean> {
    return this.#runner.run(commands.exists(this.#key(key)), options);
  }

  /**
   * Sets a value. Resolves with true, or with false if a condition did not hold. With `ifRevision` it
   * resolves with the new revision, or with null if the condition did not hold. Options can also be given as
   * Redis arguments: `"EX", 60, "NX"`.
   */
  set(key: Key, value: Value, options: SetOptions & { readonly ifRevision: number }): Promise<number | null>;
  set(key: Key, value: Value, options?: SetOptions & Unrevised): Promise<boolean>;
  set(key: Key, value: Value, word: RedisSetWord, ...more: (RedisSetWord | number)[]): Promise<boolean>;
  set(key: Key, value: Value, options: SetOptions): Promise<boolean | number | null>;
  set(
    key: Key,
    value: Value,
    first?: SetOptions | RedisSetWord,
    ...more: readonly unknown[]
  ): Promise<boolean | number | null> {
    if (first === undefined && more.length === 0)
      return this.#runner.run(commands.setPlain(this.#key(key), value), undefined);
    const options = setOptionsIn<SetOptions>(first, more);
    return this.#runner.run(commands.set(this.#key(key), value, options), options);
  }

  /** Sets several keys atomically. */
  setMany(
    entries: Readonly<Record<string, Value>> | Iterable<readonly [Key, Value]>,
    options?: OperationOptions,
  ): Promise<void> {
    const pairs = pairsIn([...(isIterable(entries) ? entries : Object.entries(entries))]);
    if (pairs.length === 0) return Promise.resolve();
    const named = pairs.map(([key, value]) => [this.#key(key), value] as const);
    return this.#runner.run(commands.setMany(named), options);
  }

  /** Deletes a key. Resolves with true if it existed and the condition, if any, held. */
  delete(key: Key, options: DeleteOptions = {}): Promise<boolean> {
    return this.#runner.run(commands.remove(this.#key(key), options), options);
  }

  /** Deletes several keys atomically. Resolves with the number of keys that existed. */
  deleteMany(keys: readonly Key[], options?: OperationOptions): Promise<number> {
    if (keys.length === 0) return Promise.resolve(0);
    return this.#runner.run(commands.removeMany(this.#keys(keys)), options);
  }

  /**
   * Adds `by` to the integer in a key, treating a missing key as 0. Resolves with the new value. Rejects with
   * ERR if the value is not an integer, or the result is too large for a JavaScript number.
   */
  increment(key: Key, by: number | bigint = 1, options?: OperationOptions): Promise<number> {
    return this.#runner.run(commands.increment(this.#key(key), by), options);
  }

  /** Appends to a value. Resolves with the new length in bytes. */
  append(key: Key, value: Value, options?: OperationOptions): Promise<number> {
    return this.#runner.run(commands.append(this.#key(key), value), options);
  }

  /**
   * Sets a key's TTL to `ttlMs` milliseconds, unlike Redis's EXPIRE, which uses seconds. Resolves with false
   * if the key does not exist.
   */
  expire(key: Key, ttlMs: number, options?: OperationOptions): Promise<boolean> {
    return this.#runner.run(commands.expire(this.#key(key), ttlMs), options);
  }

  /**
   * Resolves with a key's remaining TTL in milliseconds: Infinity if it has none, null if the key does not
   * exist.
   */
  ttl(key: Key, options?: OperationOptions): Promise<number | null> {
    return this.#runner.run(commands.ttl(this.#key(key)), options);
  }

  /** Removes a key's TTL. Resolves with true if it had one. */
  persist(key: Key, options?: OperationOptions): Promise<boolean> {
    return this.#runner.run(commands.persist(this.#key(key)), options);
  }

  /**
   * Iterates over all keys, in no particular order. A key that exists throughout the scan is returned at
   * least once; one that is created or deleted during the scan may be missed. A prefixed keyspace returns
   * keys without the prefix.
   */
  scan(options: ScanOptions & AsBytes): AsyncGenerator<Buffer, void, undefined>;
  scan(options?: ScanOptions): AsyncGenerator<string, void, undefined>;
  scan(options: ScanOptions = {}): AsyncGenerator<Bulk, void, undefined> {
    // Check the options now, not when the first key is read.
    optionsOfScan.check(options);
    return this.#scan(options);
  }

  async *#scan(options: ScanOptions): AsyncGenerator<Bulk, void, undefined> {
    const convert = commands.list as (reply: Reply) => readonly Bulk[];
    for await (const keys of scan(this.#runner, ["SCAN"], options, convert, this.#prefix))
      for (const key of keys) yield unprefixed(this.#prefix, key);
  }

  /**
   * Executes a Lua script atomically and exactly once. `script` is a `Script`, which adds types, or its
   * source. A prefixed view adds its prefix to `keys`, but not to `args`:
   *
   *     await client.eval("return redis.call('INCRBY', KEYS[1], ARGV[1])", ["visits"], [5]);
   *
   * The source is sent only if the server has not cached it. A script that fails keeps its earlier writes, so
   * the error's `applied` is "maybe".
   */
  eval<Result = Reply, Keys extends ScriptKeys = ScriptKeys, Args extends ScriptArguments = ScriptArguments>(
    script: Script<Result, Keys, Args> | string,
    ...parameters: NoInfer<ScriptParameters<Keys, Args, OperationOptions>>
  ): Promise<Result>;
  eval(
    script: Script<unknown> | string,
    keys: ScriptKeys = [],
    args: ScriptArguments = [],
    options?: OperationOptions,
  ): Promise<unknown> {
    if (!Array.isArray(keys) || !Array.isArray(args))
      throw new KvClientError(
        "ERR",
        'eval: expected keys and arguments as arrays: eval(script, ["key"], [1])',
      );
    const defined = script instanceof Script ? script : new Script(script);
    return this.#runner.run(commands.evaluate(defined, this.#keys(keys), args), options);
  }

  /**
   * Starts a transaction. Its commands are executed atomically when `commit` is called:
   *
   *     const [, left] = await client.transaction().set("a", 1).increment("left", -1).commit();
   */
  transaction(...none: readonly never[]): Transaction {
    if (none.length > 0)
      throw new KvClientError(
        "ERR",
        "transaction() takes no commands: add them with its methods, such as set()",
      );
    const inside = (runner: Runner): Keyspace => new Keyspace(runner, this.#prefix);
    return new Transaction(this.#runner, (key) => this.#key(key), inside);
  }

  /**
   * Returns a handle to the hash at `key`. `T` describes its fields. Like `list`, `setOf` and `sortedSet`,
   * this method sends no command.
   *
   *     await client.hash<User>("user:1").set({ name: "Ada", visits: 1 });
   */
  hash<T extends { readonly [F in keyof T]: Value } = Record<string, Value>>(key: Key): Hash<T> {
    return new Hash(this.#runner, this.#key(key));
  }

  /** Returns a handle to the list at `key`. */
  list<T extends Value = Value>(key: Key): List<T> {
    return new List(this.#runner, this.#key(key));
  }

  /** Returns a handle to the set at `key`. It is not named `set`, because that method sets a key's value. */
  setOf<T extends Value = Value>(key: Key): MemberSet<T> {
    return new MemberSet(this.#runner, this.#key(key));
  }

  /** Returns a handle to the sorted set at `key`. */
  sortedSet<T extends Value = Value>(key: Key): SortedSet<T> {
    return new SortedSet(this.#runner, this.#key(key));
  }

  /** Returns a handle to the stream at `key`. To read it in a consumer group, use `KvClient.consume`. */
  stream<T extends { readonly [F in keyof T]: Value } = AnyFields>(key: Key): Stream<T> {
    return new Stream(this.#runner, this.#key(key));
  }

  /** Returns a handle to the stream of jobs at `key`, whose payloads have the type `T`. See `KvClient.consume`. */
  jobs<T = unknown>(key: Key): JobStream<T> {
    return new JobStream(this.#runner, this.#key(key));
  }

  /**
   * The operations on JSON documents:
   *
   *     await client.json.set("user:1", "$", { name: "Ada", visits: 1 });
   *     await client.json.increment("user:1", "$.visits");
   */
  get json(): JsonDocuments {
    return new JsonDocuments(this.#runner, this.#prefix);
  }

  #key(key: Key): Key {
    return prefixed(this.#prefix, key);
  }

  #keys(keys: readonly Key[]): readonly Key[] {
    // An untyped caller may pass a single key. Do not treat its characters as separate keys.
    if (typeof keys === "string" || isUint8Array(keys)) return [this.#key(keys)];
    return this.#prefix === "" ? keys : keys.map((key) => this.#key(key));
  }
}

function formOf(options: ReadOptions | undefined): BulkForm {
  return options?.as ?? "text";
}

/** Returns key-value pairs. Also accepts a flat list such as `["a", 1, "b", 2]`, as other clients do. */
function pairsIn(entries: readonly (readonly [Key, Value])[]): readonly (readonly [Key, Value])[] {
  if (entries.every(Array.isArray)) return entries;
  const flat = entries as readonly unknown[] as readonly (Key & Value)[];
  return flat.flatMap((key, i) => (i % 2 === 0 ? [[key, flat[i + 1]!] as const] : []));
}

function isIterable(value: object): value is Iterable<readonly [Key, Value]> {
  return Symbol.iterator in value;
}
