import type { Keyspace } from "../client/api/keyspace.ts";

/** The maximum number of keys per command. Longer lists are split across several commands. */
const batchKeys = 500;

/**
 * The limits on concurrent operations and on the total characters in their values (up to three bytes each).
 * They stay below `limits.clientOperationsMax` and `limits.clientBytesMax`, beyond which the client rejects
 * operations.
 */
const operationsAtOnce = 1_000;
const charactersAtOnce = 16_000_000;

/** Groups the keys of a scan into batches. */
export async function* inBatches(keys: AsyncIterable<string>): AsyncGenerator<string[], void, undefined> {
  let batch: string[] = [];
  for await (const key of keys) {
    if (batch.push(key) < batchKeys) continue;
    yield batch;
    batch = [];
  }
  if (batch.length > 0) yield batch;
}

/** Returns all keys of a keyspace, without the duplicates that a scan can produce. */
export async function allOf(keys: Keyspace): Promise<string[]> {
  const names = new Set<string>();
  for await (const name of keys.scan({ count: batchKeys })) names.add(name);
  return [...names];
}

/**
 * Maximum number of concurrent value reads. It limits the replies that the server buffers for this client, which
 * is disconnected if they exceed `limits.outputBytesMax`.
 */
export const valuesAtOnce = 16;

/**
 * Reads any number of keys, one command per key, because all values together may exceed the reply size limit.
 */
export function valuesOf(keys: Keyspace, names: readonly string[]): Promise<(string | null)[]> {
  return resultsOf(names, valuesAtOnce, (name) => keys.get(name));
}

/** Resolves with a boolean for each key that says whether it exists. */
export function existenceOf(keys: Keyspace, names: readonly string[]): Promise<boolean[]> {
  return resultsOf(names, operationsAtOnce, (name) => keys.has(name));
}

/** Calls `read` for each name, at most `atOnce` concurrently. Resolves with the results in input order. */
export async function resultsOf<T>(
  names: readonly string[],
  atOnce: number,
  read: (name: string) => Promise<T>,
): Promise<T[]> {
  const results: T[] = [];
  for (let i = 0; i < names.length; i += atOnce)
    results.push(...(await Promise.all(names.slice(i, i + atOnce).map(read))));
  return results;
}

/** An item to store, with the TTL option for the client's `set`. */
export interface Item {
  readonly name: string;
  readonly value: string;
  readonly ttlOption: { readonly ttl?: number };
}

/**
 * Stores any number of items, one command per item, because together they may exceed the request size limit.
 */
export async function setAll(keys: Keyspace, items: readonly Item[]): Promise<void> {
  const set = async ({ name, value, ttlOption }: Item): Promise<boolean> => keys.set(name, value, ttlOption);
  let writes: Promise<boolean>[] = [];
  let characters = 0;
  for (const item of items) {
    writes.push(set(item));
    characters += item.value.length;
    if (writes.length < operationsAtOnce && characters < charactersAtOnce) continue;
    await Promise.all(writes);
    writes = [];
    characters = 0;
  }
  await Promise.all(writes);
}

/** Deletes any number of keys. Resolves with the number of keys that existed. */
export async function deleteNamed(keys: Keyspace, names: readonly string[]): Promise<number> {
  let count = 0;
  for (let i = 0; i < names.length; i += batchKeys)
    count += await keys.deleteMany(names.slice(i, i + batchKeys));
  return count;
}

/** Deletes all keys that exist when the call starts. Keys that are set concurrently may remain. */
export async function deleteAll(keys: Keyspace): Promise<void> {
  for await (const batch of inBatches(keys.scan({ count: batchKeys }))) await keys.deleteMany(batch);
}
