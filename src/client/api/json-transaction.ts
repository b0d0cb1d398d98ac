import type { Key, Revised } from "./commands.ts";
import type {
  DocumentCondition,
  DocumentConditions,
  JsonPatch,
  JsonPath,
  MergeConditions,
  WithRevision,
} from "./json.ts";
import { JsonDocuments } from "./json.ts";
import type { JsonValue } from "./json-text.ts";
import type { Unrevised } from "./keyspace.ts";
import type { Transaction } from "./transaction.ts";

type Next<R extends readonly unknown[], Result> = Transaction<[...R, Result]>;

/** The methods of `JsonDocuments` in a transaction. Each adds one command and returns the transaction. */
export interface TransactionDocuments<R extends readonly unknown[]> {
  get<T = JsonValue>(key: Key, path?: JsonPath): Next<R, T | null>;
  getWithRevision<T = JsonValue>(key: Key, path?: "$"): Next<R, Revised<T> | null>;
  getWithRevision<T = JsonValue>(key: Key, path: JsonPath): Next<R, Revised<T | null> | null>;
  getAll<T = JsonValue>(key: Key, path: JsonPath): Next<R, T[]>;
  getMany<T = JsonValue>(keys: readonly Key[], path?: JsonPath): Next<R, (T | null)[]>;
  set<T>(
    key: Key,
    path: JsonPath,
    value: T,
    options: DocumentConditions & WithRevision,
  ): Next<R, number | null>;
  set<T>(key: Key, path: JsonPath, value: T, options?: DocumentConditions & Unrevised): Next<R, boolean>;
  set<T>(key: Key, path: JsonPath, value: T, options?: DocumentConditions): Next<R, boolean | number | null>;
  merge<T = unknown>(
    key: Key,
    path: JsonPath,
    patch: NoInfer<JsonPatch<T>>,
    options: MergeConditions & WithRevision,
  ): Next<R, number | null>;
  merge<T = unknown>(
    key: Key,
    path: JsonPath,
    patch: NoInfer<JsonPatch<T>>,
    options?: MergeConditions & Unrevised,
  ): Next<R, boolean>;
  merge<T = unknown>(
    key: Key,
    path: JsonPath,
    patch: NoInfer<JsonPatch<T>>,
    options?: MergeConditions,
  ): Next<R, boolean | number | null>;
  delete(key: Key, path: JsonPath, options?: DocumentCondition): Next<R, number>;
  increment<T extends number | bigint = number>(
    key: Key,
    path: JsonPath,
    by?: number | bigint,
  ): Next<R, NoInfer<T> | null>;
  toggle(key: Key, path: JsonPath): Next<R, boolean | null>;
  push<T>(key: Key, path: JsonPath, element: T): Next<R, number | null>;
  pop<T = JsonValue>(key: Key, path: JsonPath): Next<R, T | null>;
}

type Method = keyof JsonDocuments & keyof TransactionDocuments<[]>;

const methods = Object.getOwnPropertyNames(JsonDocuments.prototype).filter(
  (name) => name !== "constructor",
) as Method[];

export function documentsIn<R extends readonly unknown[]>(
  transaction: Transaction<R>,
): TransactionDocuments<R> {
  const adding =
    (name: Method) =>
    (...args: unknown[]): unknown =>
      transaction.add(({ json }) => Reflect.apply(json[name], json, args));
  return Object.fromEntries(methods.map((name) => [name, adding(name)])) as Record<
    Method,
    unknown
  > as TransactionDocuments<R>;
}
