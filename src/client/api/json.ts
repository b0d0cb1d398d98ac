import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { KvClientError } from "../errors.ts";
import { optionsOfDocument, optionsOfElements } from "../options/operation-options.ts";
import { bulk, type Command, isDone, type Key, list, whole } from "./commands.ts";
import { type JsonValue, parseJson, stringifyJson } from "./json-text.ts";
import { type Prefix, prefixed } from "./prefix.ts";
import type { OperationOptions, Runner } from "./runner.ts";

/** A JSONPath expression, such as `$` for the whole document or `$.hosts[0]`. */
export type JsonPath = `$${string}`;

/** Conditions for `json.set`. At most one can be given. */
export interface PathConditions {
  /** Write only if the path matches nothing (NX). */
  readonly ifAbsent?: boolean;
  /** Write only if the path matches a value (XX). */
  readonly ifPresent?: boolean;
}

/** A JSON merge patch (RFC 7396) for a value of type `T`: any member may be omitted, and null deletes it. */
export type JsonPatch<T> = T extends readonly unknown[]
  ? T
  : T extends object
    ? { readonly [Name in keyof T]?: JsonPatch<T[Name]> | null }
    : T;

/**
 * Operations on JSON documents. A write changes every value that its path matches. Methods with a single
 * result report the first match, or null if there is none or it has another type than the method needs.
 * Type arguments describe the value at the path, and are not checked at run time.
 */
export class JsonDocuments {
  readonly #runner: Runner;
  readonly #prefix: Prefix;

  constructor(runner: Runner, prefix: Prefix) {
    this.#runner = runner;
    this.#prefix = prefix;
  }

  /** Reads a document, or the first value that `path` matches. Resolves with null if there is none. */
  get<T = JsonValue>(key: Key, path: JsonPath = "$", options?: OperationOptions): Promise<T | null> {
    return this.#read(() => this.#words("JSON.GET", key, path), firstMatch<T>, options);
  }

  /** Reads all values that `path` matches. The result is empty if the key does not exist. */
  getAll<T = JsonValue>(key: Key, path: JsonPath, options?: OperationOptions): Promise<T[]> {
    return this.#read(() => this.#words("JSON.GET", key, path), matches<T>, options);
  }

  /** Like `get` for several keys, which are read atomically. A key that is not a document yields null. */
  getMany<T = JsonValue>(
    keys: readonly Key[],
    path: JsonPath = "$",
    options?: OperationOptions,
  ): Promise<(T | null)[]> {
    if (keys.length === 0) return Promise.resolve([]);
    return this.#read(
      () => ["JSON.MGET", ...keys.map((key) => prefixed(this.#prefix, key)), checked(path)],
      (reply) => list(reply).map(firstMatch<T>),
      options,
    );
  }

  /**
   * Replaces the values at `path`, or adds a member to an object. The path `$` also creates the document. The
   * key keeps its TTL. Resolves with false if a condition did not hold or the parent does not exist.
   */
  set<T>(key: Key, path: JsonPath, value: T, options?: OperationOptions & PathConditions): Promise<boolean> {
    const words = (): RequestArgument[] => [
      ...this.#words("JSON.SET", key, path, [value]),
      ...(options?.ifAbsent ? ["NX"] : []),
      ...(options?.ifPresent ? ["XX"] : []),
    ];
    return this.#run({ kind: "write", takes: optionsOfDocument, convert: isDone }, words, options);
  }

  /**
   * Merges `patch` into the values at `path`: objects are merged recursively, null deletes a member, and other
   * values are replaced. Resolves with false if the parent does not exist.
   */
  merge<T = unknown>(
    key: Key,
    path: JsonPath,
    patch: NoInfer<JsonPatch<T>>,
    options?: OperationOptions,
  ): Promise<boolean> {
    return this.#write(() => this.#words("JSON.MERGE", key, path, [patch]), isDone, options);
  }

  /** Deletes the values at `path`, and resolves with their number. The path `$` deletes the key. */
  delete(key: Key, path: JsonPath, options?: OperationOptions): Promise<number> {
    return this.#write(() => this.#words("JSON.DEL", key, path), whole, options);
  }

  /** Adds `by` to a number. Resolves with the new value, which is a bigint if it is an unsafe integer. */
  increment<T extends number | bigint = number>(
    key: Key,
    path: JsonPath,
    by: number | bigint = 1,
    options?: OperationOptions,
  ): Promise<NoInfer<T> | null> {
    // The reply is an array of numbers in RESP3, and JSON text in RESP2.
    const convert = (reply: Reply): T | null => (Array.isArray(reply) ? first(reply) : firstMatch(reply));
    return this.#write(() => this.#words("JSON.NUMINCRBY", key, path, [by]), convert, options);
  }

  /** Inverts a boolean. Resolves with the new value. */
  toggle(key: Key, path: JsonPath, options?: OperationOptions): Promise<boolean | null> {
    const convert = (reply: Reply): boolean | null => (first(reply) === null ? null : first(reply) === 1);
    return this.#write(() => this.#words("JSON.TOGGLE", key, path), convert, options);
  }

  /** Appends one element to an array. Resolves with the new length. */
  push<T>(key: Key, path: JsonPath, element: T, options?: OperationOptions): Promise<number | null> {
    return this.#write(() => this.#words("JSON.ARRAPPEND", key, path, [element]), first<number>, options);
  }

  /** Removes the last element of an array and resolves with it, or with null if the array is empty. */
  pop<T = JsonValue>(key: Key, path: JsonPath, options?: OperationOptions): Promise<T | null> {
    const convert = (reply: Reply): T | null => parseJson(first<string>(reply) ?? "null") as T | null;
    return this.#write(() => this.#words("JSON.ARRPOP", key, path), convert, options);
  }

  #words(name: string, key: Key, path: JsonPath, values: readonly unknown[] = []): RequestArgument[] {
    return [name, prefixed(this.#prefix, key), checked(path), ...values.map(stringifyJson)];
  }

  #read<T>(words: Words, convert: (reply: Reply) => T, options: OperationOptions | undefined): Promise<T> {
    return this.#run({ kind: "read", convert }, words, options);
  }

  #write<T>(words: Words, convert: (reply: Reply) => T, options: OperationOptions | undefined): Promise<T> {
    return this.#run({ kind: "write", takes: optionsOfElements, convert }, words, options);
  }

  #run<T>(
    command: Omit<Command<T>, "words">,
    words: Words,
    options: OperationOptions | undefined,
  ): Promise<T> {
    try {
      return this.#runner.run({ ...command, words: words() }, options);
    } catch (error) {
      if (this.#runner.isQueuing) throw error;
      return Promise.reject(error);
    }
  }
}

/** Builds the arguments of a command. Throws `KvClientError` ERR for an invalid path or value. */
type Words = () => RequestArgument[];

/** Rejects legacy paths, whose replies have another form, and arguments that are in the place of the path. */
function checked(path: unknown): JsonPath {
  if (typeof path === "string" && path.startsWith("$")) return path as JsonPath;
  const given = typeof path === "object" && path !== null ? "an object" : String(path);
  throw new KvClientError("ERR", `path: expected "$" or a JSONPath such as "$.name", got ${given}`);
}

/** Converts a JSON array of matches, or the null reply for a missing key. */
function matches<T>(reply: Reply): T[] {
  return parseJson(bulk<string>(reply) ?? "[]") as T[];
}

function firstMatch<T>(reply: Reply): T | null {
  return matches<T>(reply)[0] ?? null;
}

/** Returns the first element of a reply that has one for each match. */
function first<T>(reply: Reply): T | null {
  return (list(reply)[0] ?? null) as T | null;
}
