/** The entry point `kvorum/keyv` of the package: a store for Keyv 5. */
import { EventEmitter } from "node:events";
import type { KeyvEntry, KeyvStoreAdapter, StoredData } from "keyv";
import type { Keyspace } from "../client/api/keyspace.ts";
import { deleteAll, deleteNamed, existenceOf, inBatches, setAll, valuesOf } from "./keys.ts";
import { lifeOf } from "./lives.ts";
import { isKeyspace } from "./options.ts";

type Entries<Value> = AsyncGenerator<[string, Awaited<Value> | undefined], void>;

/**
 * A Keyv store that uses a client, or the part of its keys with a prefix:
 *
 *     const client = new KvClient(["127.0.0.1:6379"]);
 *     const cache = new Keyv({ store: new KvorumKeyv(client.prefix("cache:")), namespace: "users" });
 *
 * Methods reject with KvClientError. Keyv's option `throwOnErrors` decides whether a program sees that. Keys with a ttl expire by the
 * cluster's clock.
 *
 * Key "1" of the namespace "users" is stored as `users:1`: Keyv adds the namespace. With `useKeyPrefix: false` the store adds it, and
 * the key is `:users::1`. Keyv does not tell a store who calls. So a store that serves several namespaces takes `clear` and keys without
 * their namespace for those of the last Keyv, with a warning. It rejects the `iterator` of the others.
 */
export class KvorumKeyv extends EventEmitter implements KeyvStoreAdapter {
  /** Keyv can iterate only over stores with certain dialects. "redis" fits, since keys are found in the same way. */
  readonly opts: Record<string, unknown> = { dialect: "redis", url: "" };
  readonly #keys: Keyspace;
  #namespace: string | undefined;
  /** The namespaces of all Keyv instances that share this store; "" stands for none. */
  readonly #namespaces = new Set<string>();
  /** How many more misses are checked for a key that release 0.1.0 has stored without its namespace. */
  #looksLeft = 100;
  #hasWarned = false;

  constructor(keys: Keyspace, ...options: readonly never[]) {
    super();
    if (keys !== undefined && !isKeyspace(keys))
      throw new TypeError(
        'KvorumKeyv takes a KvClient, or a part of its keys such as client.prefix("cache:")',
      );
    if (options.some((option) => option !== undefined))
      throw new TypeError(
        "KvorumKeyv has no options: `namespace`, `ttl` and `throwOnErrors` are options of Keyv",
      );
    this.#keys = keys;
    // Any number of Keyv instances may share a store, and each adds a listener for its errors.
    this.setMaxListeners(0);
  }

  /** The namespace. Keyv sets it when it is created, and when its own `namespace` changes. */
  get namespace(): string | undefined {
    return this.#namespace;
  }

  set namespace(namespace: string | undefined) {
    // Each Keyv adds one listener for errors. With a single one, older namespaces are no longer in use.
    if (this.listenerCount("error") <= 1) this.#namespaces.clear();
    this.#namespaces.add(namespace ?? "");
    this.#namespace = namespace;
  }

  get<Value>(key: string): Promise<StoredData<Value>> {
    return this.#read(async () => {
      const name = this.#nameOf(key);
      const value = await this.#keys.get(name);
      if (value === null && name !== key && this.#looksLeft > 0) await this.#lookForBare(key);
      return stored<Value>(value);
    });
  }

  getMany<Value>(keys: string[]): Promise<StoredData<Value>[]> {
    return this.#read(async () => (await valuesOf(this.#keys, this.#namesOf(keys))).map(stored<Value>));
  }

  async set(key: string, value: string, ttl?: number): Promise<boolean> {
    return this.#keys.set(this.#nameOf(key), serialized(value), lifeOf(ttl, 1));
  }

  /** Resolves with a boolean for each entry, which Keyv returns to its caller, although Keyv's types say void. */
  async setMany(entries: KeyvEntry[]): Promise<void> {
    const items = entries.map(({ key, value, ttl }) => {
      return { name: this.#nameOf(key), value: serialized(value), life: lifeOf(ttl, 1) };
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
    for (const { prefix } of placesOf(this.namespace)) await deleteAll(this.#keys.prefix(prefix));
  }

  /** Keyv takes this function once, right after it has set its namespace. So the function knows which Keyv calls it. */
  get iterator(): <Value>(namespace?: string) => Entries<Value> {
    const ofCaller = this.#namespace;
    return (namespace) => this.#entries(namespace, ofCaller);
  }

  /** Keyv asks for the namespace that was set last, which may be that of another Keyv. */
  async *#entries<Value>(namespace: string | undefined, ofCaller: string | undefined): Entries<Value> {
    if (ofCaller !== this.#namespace && this.#namespaces.size > 1) throw new Error(ambiguous("iterator()"));
    for (const { prefix, prefixInKeyv } of placesOf(namespace)) {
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

  /** The stored name of a key. It is the same if Keyv has added the namespace or has none; otherwise the store adds the namespace. */
  #nameOf(key: string): string {
    if (!this.#namespace || this.#namespaces.has("")) return key;
    for (let end = key.indexOf(":"); end >= 0; end = key.indexOf(":", end + 1))
      if (this.#namespaces.has(key.slice(0, end))) return key;
    this.#warnIfShared("a key without its namespace");
    return ownPrefixOf(this.#namespace) + key;
  }

  /** Programs whose last Keyv is the one that calls work as they are, so this is no error. */
  #warnIfShared(what: string): void {
    if (this.#namespaces.size <= 1 || this.#hasWarned) return;
    this.#hasWarned = true;
    process.emitWarning(`${ambiguous(what)}. It uses "${this.#namespace ?? ""}", which was set last`);
  }

  #namesOf(keys: readonly string[]): string[] {
    return keys.map((key) => this.#nameOf(key));
  }

  /**
   * With `useKeyPrefix: false`, release 0.1.0 stored keys without their namespace. If a missing key exists in that form, warns once:
   * otherwise the program would take its data for lost.
   */
  async #lookForBare(key: string): Promise<void> {
    this.#looksLeft--;
    if (!(await this.#keys.has(key))) return;
    this.#looksLeft = 0;
    process.emitWarning(
      `KvorumKeyv finds no "${key}" in the namespace "${this.namespace}", but one without a namespace, as kvorum 0.1.0 ` +
        'stored it for Keyv with `useKeyPrefix: false`. To go on using such keys, give Keyv `namespace: ""`.',
    );
  }

  /** Emits the error of a failed read, since Keyv reports only those of writes to its listeners. */
  async #read<T>(read: () => Promise<T>): Promise<T> {
    try {
      return await read();
    } catch (error) {
      if (this.listenerCount("error") > 0) this.emit("error", error);
      throw error;
    }
  }
}

/** The prefix for keys that come without their namespace. No key to which Keyv adds the namespace begins like this. */
function ownPrefixOf(namespace: string): string {
  return `:${namespace}::`;
}

/** The prefixes under which keys of a namespace are stored, each with the prefix that Keyv expects in an iteration. */
function placesOf(namespace: string | undefined): { prefix: string; prefixInKeyv: string }[] {
  if (!namespace) return [{ prefix: "", prefixInKeyv: "" }];
  return [
    { prefix: `${namespace}:`, prefixInKeyv: `${namespace}:` },
    { prefix: ownPrefixOf(namespace), prefixInKeyv: "" },
  ];
}

/** Checks that Keyv has serialized a value. With `serialize: undefined` it would still be an object. */
function serialized(value: unknown): string {
  if (typeof value !== "object" || value instanceof Uint8Array) return value as string;
  throw new TypeError(
    "the value is an object, and KvorumKeyv stores text: Keyv needs `serialize` and `deserialize`",
  );
}

/** A stored value for Keyv, which parses it itself. */
function stored<Value>(value: string | null): StoredData<Value> {
  return (value ?? undefined) as StoredData<Value>;
}

function ambiguous(what: string): string {
  return `KvorumKeyv serves several namespaces, and cannot tell which one ${what} is meant for: give each Keyv its own store`;
}
