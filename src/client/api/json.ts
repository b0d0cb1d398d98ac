import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { KvClientError } from "../errors.ts";
import { commandError } from "../operations/failed-call.ts";
import {
  optionsOfDocument,
  optionsOfElements,
  optionsOfMerge,
  optionsOfPathDelete,
} from "../options/operation-options.ts";
import type { OptionNames } from "../options/option-names.ts";
import { appendOptions, setWords } from "../options/set-options.ts";
import {
  bulk,
  type Command,
  isDone,
  type Key,
  list,
  numberOr0,
  type Revised,
  revised,
  revisionOrNull,
  revisionSeen,
  whole,
} from "./commands.ts";
import {
  type JsonValue,
  parseJson,
  stringifyJson,
  stringifyPatch,
  stringifyStrictly,
  wellFormed,
} from "./json-text.ts";
import type { Unrevised } from "./keyspace.ts";
import { type Prefix, prefixed } from "./prefix.ts";
import type { OperationOptions, Runner } from "./runner.ts";

/** A JSONPath expression, such as `$` for the whole document or `$.hosts[0]`. */
export type JsonPath = `$${string}`;

/** The condition of a write to a document. */
export interface DocumentCondition {
  /**
   * Write only if the key's revision (see `json.getWithRevision`) equals this. 0 requires that the key not exist.
   */
  readonly ifRevision?: number;
}

/** The options of `json.merge`, which `json.set` also accepts. */
export interface MergeConditions extends DocumentCondition {
  /** The TTL of the whole key in milliseconds. By default, the key keeps its TTL. */
  readonly ttl?: number;
  /** Keeps the key's existing TTL, which is the default for documents. */
  readonly keepTtl?: boolean;
}

/** Conditions on the path of `json.set`. They exclude each other and `ifRevision`. */
export interface PathConditions {
  /** Write only if the path matches nothing (NX). */
  readonly ifAbsent?: boolean;
  /** Write only if the path matches a value (XX). */
  readonly ifPresent?: boolean;
}

export interface DocumentConditions extends MergeConditions, PathConditions {}

/** Requires `ifRevision` in the options. Selects the overload that resolves with the new revision. */
export interface WithRevision {
  readonly ifRevision: number;
}

/** A JSON merge patch (RFC 7396) for a value of type `T`: any member may be omitted, and null deletes it. */
export type JsonPatch<T> = T extends readonly unknown[] | { toJSON(key: string): unknown }
  ? T
  : T extends object
    ? { readonly [Name in keyof T]?: JsonPatch<T[Name]> | null | undefined }
    : T;

/**
 * Operations on JSON documents. A write changes every value that its path matches. Methods with a single
 * result report the first match, or null if there is none or it has another type than the method needs.
 * Values are serialized as by `JSON.stringify`. Type arguments describe the value at the path, and are not checked at run time.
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
    return this.#run(
      this.#head("JSON.GET", key),
      path,
      [],
      { kind: "read", convert: firstMatch<T> },
      options,
    );
  }

  /**
   * Like `get`, but also reads the key's revision, for use as `ifRevision`. Resolves with null if the key does not
   * exist. `value` is null if the path matches nothing.
   */
  getWithRevision<T = JsonValue>(
    key: Key,
    path?: "$",
    options?: OperationOptions,
  ): Promise<Revised<T> | null>;
  getWithRevision<T = JsonValue>(
    key: Key,
    path: JsonPath,
    options?: OperationOptions,
  ): Promise<Revised<T | null> | null>;
  getWithRevision(
    key: Key,
    path: JsonPath = "$",
    options?: OperationOptions,
  ): Promise<Revised<unknown> | null> {
    const convert = (reply: Reply): Revised<unknown> | null => {
      const read = revised<string>(reply);
      return read && { value: firstMatch(read.value), revision: read.revision };
    };
    return this.#run(
      this.#head("JSON.GETREV", key),
      path,
      [],
      { kind: "read", convert, revisionIn: revisionSeen },
      options,
    );
  }

  /** Reads all values that `path` matches. The result is empty if the key does not exist. */
  getAll<T = JsonValue>(key: Key, path: JsonPath, options?: OperationOptions): Promise<T[]> {
    return this.#run(this.#head("JSON.GET", key), path, [], { kind: "read", convert: matches<T> }, options);
  }

  /** Like `get` for several keys, which are read atomically. A key that is not a document yields null. */
  getMany<T = JsonValue>(
    keys: readonly Key[],
    path: JsonPath = "$",
    options?: OperationOptions,
  ): Promise<(T | null)[]> {
    if (keys.length === 0) return Promise.resolve([]);
    const head = ["JSON.MGET", ...keys.map((key) => prefixed(this.#prefix, key))];
    return this.#run(
      head,
      path,
      [],
      { kind: "read", convert: (reply) => list(reply).map(firstMatch<T>) },
      options,
    );
  }

  /**
   * Replaces the values at `path`, or adds a member to an object. The path `$` also creates the document. Resolves
   * with true, or with false if a condition did not hold or the parent does not exist. With `ifRevision` it resolves
   * with the new revision instead of true, and with null instead of false.
   */
  set<T>(
    key: Key,
    path: JsonPath,
    value: T,
    options: OperationOptions & DocumentConditions & WithRevision,
  ): Promise<number | null>;
  set<T>(
    key: Key,
    path: JsonPath,
    value: T,
    options?: OperationOptions & DocumentConditions & Unrevised,
  ): Promise<boolean>;
  set<T>(
    key: Key,
    path: JsonPath,
    value: T,
    options?: OperationOptions & DocumentConditions,
  ): Promise<boolean | number | null>;
  set(
    key: Key,
    path: JsonPath,
    value: unknown,
    options?: OperationOptions,
  ): Promise<boolean | number | null> {
    return this.#run(
      this.#head("JSON.SET", key),
      path,
      [value],
      storing(optionsOfDocument, options),
      options,
    );
  }

  /**
   * Merges `patch` into the values at `path`: objects are merged recursively, null deletes a member, and other
   * values are replaced. Resolves like `set`. Rejects with ERR if a member is not null but serializes to it, as NaN does.
   */
  merge<T = unknown>(
    key: Key,
    path: JsonPath,
    patch: NoInfer<JsonPatch<T>>,
    options: OperationOptions & MergeConditions & WithRevision,
  ): Promise<number | null>;
  merge<T = unknown>(
    key: Key,
    path: JsonPath,
    patch: NoInfer<JsonPatch<T>>,
    options?: OperationOptions & MergeConditions & Unrevised,
  ): Promise<boolean>;
  merge<T = unknown>(
    key: Key,
    path: JsonPath,
    patch: NoInfer<JsonPatch<T>>,
    options?: OperationOptions & MergeConditions,
  ): Promise<boolean | number | null>;
  merge(
    key: Key,
    path: JsonPath,
    patch: unknown,
    options?: OperationOptions,
  ): Promise<boolean | number | null> {
    return this.#run(
      this.#head("JSON.MERGE", key),
      path,
      [patch],
      storing(optionsOfMerge, options),
      options,
      stringifyPatch,
    );
  }

  /**
   * Deletes the values at `path`, and resolves with their number, which is 0 if the condition did not hold. The path
   * `$` deletes the key.
   */
  delete(key: Key, path: JsonPath, options?: OperationOptions & DocumentCondition): Promise<number> {
    const words = options?.ifRevision === undefined ? [] : ["IFREV", options.ifRevision];
    const command = { kind: "write", words, takes: optionsOfPathDelete, convert: whole } as const;
    return this.#run(this.#head("JSON.DEL", key), path, [], command, options);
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
    return this.#run(
      this.#head("JSON.NUMINCRBY", key),
      path,
      [by],
      writing(convert),
      options,
      stringifyStrictly,
    );
  }

  /** Inverts a boolean. Resolves with the new value. */
  toggle(key: Key, path: JsonPath, options?: OperationOptions): Promise<boolean | null> {
    const convert = (reply: Reply): boolean | null => (first(reply) === null ? null : first(reply) === 1);
    return this.#run(this.#head("JSON.TOGGLE", key), path, [], writing(convert), options);
  }

  /** Appends one element to an array. Resolves with the new length. */
  push<T>(key: Key, path: JsonPath, element: T, options?: OperationOptions): Promise<number | null> {
    return this.#run(this.#head("JSON.ARRAPPEND", key), path, [element], writing(first<number>), options);
  }

  /** Removes the last element of an array and resolves with it, or with null if the array is empty. */
  pop<T = JsonValue>(key: Key, path: JsonPath, options?: OperationOptions): Promise<T | null> {
    const convert = (reply: Reply): T | null => parseJson(first<string>(reply) ?? "null") as T | null;
    return this.#run(this.#head("JSON.ARRPOP", key), path, [], writing(convert), options);
  }

  #head(name: string, key: Key): RequestArgument[] {
    return [name, prefixed(this.#prefix, key)];
  }

  /** Executes the command that consists of `head` (its name and keys), the path, the values and `tail.words`. */
  #run<T>(
    head: readonly RequestArgument[],
    path: JsonPath,
    values: readonly unknown[],
    tail: Tail<T>,
    options: OperationOptions | undefined,
    stringify: (value: unknown) => string = stringifyJson,
  ): Promise<T> {
    try {
      const words = [...head, checked(path), ...values.map((value) => wellFormed(stringify(value)))];
      return this.#runner.run({ ...tail, words: [...words, ...(tail.words ?? [])] }, options);
    } catch (error) {
      const named = commandError(error, [...head, "$"]);
      if (this.#runner.isQueuing) throw named;
      return Promise.reject(named);
    }
  }
}

/** A command whose `words` are only the options that follow its path and values. */
type Tail<T> = Omit<Command<T>, "words"> & Partial<Pick<Command<T>, "words">>;

function writing<T>(convert: (reply: Reply) => T): Tail<T> {
  return { kind: "write", takes: optionsOfElements, convert };
}

/** Describes JSON.SET or JSON.MERGE, whose options and replies are those of SET. */
function storing(takes: OptionNames, options: object = {}): Tail<boolean | number | null> {
  const words: RequestArgument[] = [];
  return appendOptions(words, options, setWords)
    ? { kind: "write", words, takes, convert: revisionOrNull, revisionIn: numberOr0 }
    : { kind: "write", words, takes, convert: isDone };
}

/** Rejects legacy paths, whose replies have another form, and values that are in the place of the path. */
function checked(path: unknown): JsonPath {
  if (typeof path === "string" && path.startsWith("$")) return path as JsonPath;
  throw new KvClientError("ERR", 'path: expected "$" or a JSONPath such as "$.name" after the key');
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
