import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { optionsOfFields } from "../options/operation-options.ts";
import { appendOptions, fieldWords } from "../options/set-options.ts";
import {
  Collection,
  type Form,
  type FormOptions,
  type MatchOptions,
  pairs,
  type Stored,
} from "./collection.ts";
import { bulk, counted, isDone, isSome, list, remaining, whole } from "./commands.ts";
import type { Pages } from "./pages.ts";
import type { OperationOptions } from "./runner.ts";

/** The names of the fields that may hold a number. */
export type CounterOf<T> = string &
  keyof { [F in keyof T as number extends T[F] ? F : bigint extends T[F] ? F : never]: F };

/** All fields of a hash. Any of them may be missing. */
export type FieldsOf<T, A extends Form> = string extends keyof T
  ? Record<string, Stored<T[keyof T], A>>
  : { [F in keyof T]?: Stored<T[F], A> };

export type EntryOf<T, A extends Form> = [field: keyof T & string, value: Stored<T[keyof T], A>];

/** Conditions and TTL options for writing hash fields. */
export interface FieldConditions {
  /** Write only if none of the fields exists. */
  readonly ifAbsent?: boolean;
  /** Write only if all of the fields exist. */
  readonly ifPresent?: boolean;
  /** The fields' TTL in milliseconds: 60_000 is one minute. By default, they do not expire. */
  readonly ttl?: number;
  /** Keeps the fields' existing TTLs. */
  readonly keepTtl?: boolean;
}

/** The hash stored at a key. `T` describes its fields. */
export class Hash<T> extends Collection {
  /** Reads a field. Resolves with null if it does not exist. */
  get<F extends keyof T & string, A extends Form = "text">(
    field: F,
    options?: FormOptions<A>,
  ): Promise<Stored<T[F], A> | null> {
    return this.run("read", "HGET", [field], bulk, options);
  }

  /**
   * Reads several fields atomically. Resolves with their values in the same order, with null for fields that
   * do not exist.
   */
  getMany<F extends keyof T & string, A extends Form = "text">(
    fields: readonly F[],
    options?: FormOptions<A>,
  ): Promise<(Stored<T[F], A> | null)[]> {
    if (fields.length === 0) return Promise.resolve([]);
    return this.run("read", "HMGET", fields, (reply) => list(reply).map(bulk), options);
  }

  /** Reads all fields as one object, which is empty if the key does not exist. */
  getAll<A extends Form = "text">(options?: FormOptions<A>): Promise<FieldsOf<T, A>> {
    return this.run("read", "HGETALL", [], (reply) => Object.fromEntries(pairs(reply)), options);
  }

  /** Whether a field exists. */
  has(field: keyof T & string, options?: OperationOptions): Promise<boolean> {
    return this.run("read", "HEXISTS", [field], isSome, options);
  }

  /** The number of fields. */
  size(options?: OperationOptions): Promise<number> {
    return this.run("read", "HLEN", [], whole, options);
  }

  /**
   * Sets the given fields and leaves the others unchanged. Resolves with true, or with false if a condition
   * did not hold.
   */
  set(fields: Readonly<Partial<T>>, options: OperationOptions & FieldConditions = {}): Promise<boolean> {
    const given = this.entriesFor("HSET", fields).flat();
    if (given.length === 0) return Promise.resolve(true);
    const words: RequestArgument[] = [];
    appendOptions(words, options, fieldWords);
    if (words.length === 0) return this.run("write", "HSET", given, isDone, options, optionsOfFields);
    const all = [...words, "FIELDS", given.length / 2, ...given];
    return this.run("write", "HSETEX", all, isSome, options, optionsOfFields);
  }

  /** Deletes one or more fields. Resolves with the number of fields deleted. */
  delete(
    fields: (keyof T & string) | readonly (keyof T & string)[],
    options?: OperationOptions,
  ): Promise<number> {
    return this.writeEach("HDEL", fields, options);
  }

  /** Adds `by` to the integer in a field, treating a missing field as 0. Resolves with the new value. */
  increment(field: CounterOf<T>, by: number | bigint = 1, options?: OperationOptions): Promise<number> {
    return this.run("write", "HINCRBY", [field, by], counted, options);
  }

  /** Sets a field's TTL to `ttlMs` milliseconds. Resolves with false if the field does not exist. */
  expire(field: keyof T & string, ttlMs: number, options?: OperationOptions): Promise<boolean> {
    return this.run("write", "HPEXPIRE", [ttlMs, "FIELDS", 1, field], only(isSome), options);
  }

  /**
   * Resolves with a field's remaining TTL in milliseconds: Infinity if it has none, null if the field does
   * not exist.
   */
  ttl(field: keyof T & string, options?: OperationOptions): Promise<number | null> {
    return this.run("read", "HPTTL", ["FIELDS", 1, field], only(remaining), options);
  }

  /** Removes a field's TTL. Resolves with true if it had one. */
  persist(field: keyof T & string, options?: OperationOptions): Promise<boolean> {
    return this.run("write", "HPERSIST", ["FIELDS", 1, field], only(isSome), options);
  }

  /**
   * Iterates over the fields and their values, in no particular order. `match` is a pattern for field names.
   */
  scan<A extends Form = "text">(options: MatchOptions<A> = {}): Pages<EntryOf<T, A>> {
    return this.scanBy("HSCAN", options, (reply) =>
      pairs(reply).map(([field, value]) => [String(field), value]),
    );
  }

  [Symbol.asyncIterator](): AsyncGenerator<EntryOf<T, "text">, void, undefined> {
    return this.scan()[Symbol.asyncIterator]();
  }
}

/**
 * Adapts `convert` to a multi-field command that was called with one field, and so replies with a one-element
 * array.
 */
function only<T>(convert: (reply: Reply) => T): (reply: Reply) => T {
  return (reply) => convert(list(reply)[0]!);
}
