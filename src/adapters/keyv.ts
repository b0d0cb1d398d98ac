/** The entry point `kvorum/keyv` of the package: a store for Keyv 5 and 6. */

import { EventEmitter } from "node:events";
import { isUint8Array } from "node:util/types";
import type { Keyspace } from "../client/api/keyspace.ts";
import { deleteAll, deleteNamed, existenceOf, inBatches, setAll, valuesOf } from "./keys.ts";
import { isKeyspace } from "./options.ts";
import { ttlOptionOf } from "./ttl.ts";

// The types of a store differ between the versions of Keyv, so none are imported from it.
type StoredData<Value> = Value | undefined;
interface KeyvEntry {
  readonly key: string;
  readonly value: unknown;
  readonly ttl?: number;
}
type Entries<Value> = AsyncGenerator<[string, Awaited<Value> | undefined], void>;

/**
 * A Keyv store backed by a client or a prefixed keyspace:
 *
 *     const client = new KvClient(["127.0.0.1:6379"]);
 *     const cache = new Keyv({ store: new KvorumKeyv(client.prefix("cache:")), namespace: "users" });
 *
 * Methods reject with `KvClientError`, and Keyv decides whether the application sees that. Keys with a TTL
 * expire by the cluster's clock.
 *
 * Key "1" in the namespace "users" is stored as `users:1`, because Keyv 5 adds the namespace. With Keyv 6 or
 * `useKeyPrefix: false` the store adds it instead, and the key is `:users::1`. Keyv does not tell a store
 * which instance is calling. So if several namespaces share a store, `clear` and keys without a namespace
 * apply to the most recently created Keyv, with a warning, and `iterator` rejects for the others.
 */
export class KvorumKeyv extends EventEmitter {
  /** Keyv enables iteration only for certain dialects. "redis" fits, because this store also uses SCAN. */
  readonly opts: Record<string, unknown> = { dialect: "redis", url: "" };
  readonly #keys: Keyspace;
  #namespace: string | undefined;
  /** The namespaces of all Keyv instances that share this store; "" stands for none. */
  readonly #namespaces = new Set<string>();
  /**
   * Number of cache misses that will still be checked for a key that release 0.1.0 stored without its
   * namespace.
   */
  #legacyChecksLeft = 100;
  #hasWarned = false;

  constructor(keys: Keyspace, ...options: readonly never[]) {
    super();
    if (keys !== undefined && !isKeyspace(keys))
      throw new TypeError('KvorumKeyv takes a KvClient, or a prefixed view such as client.prefix("cache:")');
    if (options.some((option) => option !== undefined))
      throw new TypeError("KvorumKeyv has no options: `namespace` and `ttl` are options of Keyv");
    this.#keys = keys;
    // Any number of Keyv instances may share a store, and each adds a listener for its errors.
    this.setMaxListeners(0);
  }

  /** The namespace. Keyv sets it when it is created, and when its own `namespace` changes. */
  get namespace(): string | undefined {
    return this.#namespace;
  }

  set namespace(namespace: string | undefined) {
    // Each Keyv instance adds one error listener. If there is only one, earlier namespaces are no longer in
    // use.
    if (this.listenerCount("error") <= 1) this.#namespaces.clear();
    this.#namespaces.add(namespace ?? "");
    this.#namespace = namespace;
  }

  get<Value>(key: string): Promise<StoredData<Value>> {
    return this.#read(async () => {
      const name = this.#nameOf(key);
      const value = await this.#keys.get(name);
      if (value === null && name !== key && this.#legacyChecksLeft > 0) await this.#checkLegacyKey(key);
      return stored<Value>(value);
    });
  }

  getMany<Value>(keys: string[]): Promise<StoredData<Value>[]> {
    return this.#read(async () => (await valuesOf(this.#keys, this.#namesOf(keys))).map(stored<Value>));
  }

  async set(key: string, value: string, ttl?: number): Promise<boolean> {
    return this.#keys.set(this.#nameOf(key), serialized(value), ttlOptionOf(ttl, 1));
  }

  /** Resolves with a boolean per entry, despite the void type: Keyv passes the result on to its caller. */
  async setMany(entries: KeyvEntry[]): Promise<void> {
    const items = entries.map(({ key, value, ttl }) => {
      return { name: this.#nameOf(key), value: serialized(value), ttlOption: ttlOptionOf(ttl, 1) };
    });
    await setAll(this.#keys, items);
    return entries.map(() => true) as unknown as undefined;
  }

  async delete(key: string): Promise<boolean> {
    return this.#keys.delete(this.#nameOf(key));
  }

  async deleteMany(keys: string[]): Promise<boolean> {
    return (await deleteNamed(this.#keys, this.#namesOf(keys))) > 0;
  }

  has(key: string): Promise<boolean> {
    return this.#read(() => this.#keys.has(this.#nameOf(key)));
  }

  hasMany(keys: string[]): Promise<boolean[]> {
    return this.#read(() => existenceOf(this.#keys, this.#namesOf(keys)));
  }

  /** Deletes all keys of the namespace, or all keys of the store if there is no namespace. */
  async clear(): Promise<void> {
    this.#warnIfShared("clear()");
    for (const { prefix } of prefixesOf(this.namespace)) await deleteAll(this.#keys.prefix(prefix));
  }

  /**
   * Keyv reads this property once, right after setting its namespace. The returned function captures that
   * namespace to identify its caller.
   */
  get iterator(): <Value>(namespace?: string) => Entries<Value> {
    const ofCaller = this.#namespace;
    return (namespace) => this.#entries(namespace, ofCaller);
  }

  /**
   * Iterates over a namespace. Keyv passes the most recently set namespace, which may differ from `ofCaller`,
   * the namespace of the calling Keyv instance.
   */
  async *#entries<Value>(namespace: string | undefined, ofCaller: string | undefined): Entries<Value> {
    if (ofCaller !== this.#namespace && this.#namespaces.size > 1) throw new Error(ambiguous("iterator()"));
    for (const { prefix, prefixInKeyv } of prefixesOf(namespace)) {
      const keys = this.#keys.prefix(prefix);
      for await (const batch of inBatches(keys.scan())) {
        const values = await valuesOf(keys, batch);
        for (const [i, value] of values.entries()) {
          // A null value means that the key has expired or was deleted since the scan found it.
          if (value !== null) yield [prefixInKeyv + batch[i]!, value as Awaited<Value>];
        }
      }
    }
  }

  /**
   * Returns the stored name of a key: the key itself if Keyv has added the namespace or there is none,
   * otherwise the key with the store's own namespace prefix.
   */
  #nameOf(key: string): string {
    if (!this.#namespace || this.#namespaces.has("")) return key;
    for (let end = key.indexOf(":"); end >= 0; end = key.indexOf(":", end + 1))
      if (this.#namespaces.has(key.slice(0, end))) return key;
    this.#warnIfShared("a key without its namespace");
    return ownPrefixOf(this.#namespace) + key;
  }

  /**
   * Warns once if several namespaces share this store. It is not an error, because the call is correct if it
   * comes from the most recent Keyv instance.
   */
  #warnIfShared(what: string): void {
    if (this.#namespaces.size <= 1 || this.#hasWarned) return;
    this.#hasWarned = true;
    process.emitWarning(`${ambiguous(what)}. It uses "${this.#namespace ?? ""}", which was set last`);
  }

  #namesOf(keys: readonly string[]): string[] {
    return keys.map((key) => this.#nameOf(key));
  }

  /**
   * With `useKeyPrefix: false`, release 0.1.0 stored keys without their namespace. Warns once if a missing
   * key exists in that form, so that the data does not appear to be lost.
   */
  async #checkLegacyKey(key: string): Promise<void> {
    this.#legacyChecksLeft--;
    if (!(await this.#keys.has(key))) return;
    this.#legacyChecksLeft = 0;
    process.emitWarning(
      `KvorumKeyv finds no "${key}" in the namespace "${this.namespace}", but one without a namespace, as kvorum 0.1.0 ` +
        'stored it for Keyv with `useKeyPrefix: false`. To keep using such keys, give Keyv `namespace: ""`.',
    );
  }

  /** Runs `read` and emits "error" if it fails. Keyv itself reports only write errors to its listeners. */
  async #read<T>(read: () => Promise<T>): Promise<T> {
    try {
      return await read();
    } catch (error) {
      if (this.listenerCount("error") > 0) this.emit("error", error);
      throw error;
    }
  }
}

/**
 * Returns the prefix for keys that arrive without their namespace. It cannot collide with a key that Keyv has
 * prefixed.
 */
function ownPrefixOf(namespace: string): string {
  return `:${namespace}::`;
}

/** Returns the stored key prefixes of a namespace, each with the prefix that Keyv expects when iterating. */
function prefixesOf(namespace: string | undefined): { prefix: string; prefixInKeyv: string }[] {
  if (!namespace) return [{ prefix: "", prefixInKeyv: "" }];
  return [
    { prefix: `${namespace}:`, prefixInKeyv: `${namespace}:` },
    { prefix: ownPrefixOf(namespace), prefixInKeyv: "" },
  ];
}

/** Checks that Keyv has serialized a value. With `serialize: undefined` it would still be an object. */
function serialized(value: unknown): string {
  if (typeof value !== "object" || isUint8Array(value)) return value as string;
  throw new TypeError(
    "the value is an object, but KvorumKeyv stores only strings: do not disable the serialization of Keyv",
  );
}

/** Casts a stored value for Keyv, which deserializes it. */
function stored<Value>(value: string | null): StoredData<Value> {
  return (value ?? undefined) as StoredData<Value>;
}

function ambiguous(what: string): string {
  return `KvorumKeyv serves several namespaces, and cannot tell which one ${what} is meant for: give each Keyv its own store`;
}
