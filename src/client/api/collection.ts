import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { KvClientError } from "../errors.ts";
import { commandError } from "../operations/failed-call.ts";
import { optionsOfElements, optionsOfKind } from "../options/operation-options.ts";
import type { OptionNames } from "../options/option-names.ts";
import { type Command, type Key, list, whole } from "./commands.ts";
import { Pages, scan } from "./pages.ts";
import type { OperationOptions, ReadOptions, Runner, ScanOptions } from "./runner.ts";

/** Whether values are returned as strings or as Buffers. */
export type Form = "text" | "bytes";

/** Options for operations that return values. With `as: "bytes"`, the values are Buffers. */
export interface FormOptions<A extends Form> extends OperationOptions {
  /** Defaults to "text". Use "bytes" for values that are not valid UTF-8, which decoding would corrupt. */
  readonly as?: A;
}

/** Options of `scan`. */
export interface MatchOptions<A extends Form> extends FormOptions<A>, Pick<ScanOptions, "match" | "count"> {}

/** The type in which a value written as `V` is read back. Numbers are read back as strings. */
export type Stored<V, A extends Form> = A extends "bytes"
  ? Buffer
  : V extends string
    ? V
    : V extends undefined
      ? never
      : string;

/** The base class for a hash, list, set, sorted set or stream stored at one key. */
export abstract class Collection {
  readonly #runner: Runner;
  readonly #key: Key;

  constructor(runner: Runner, key: Key) {
    this.#runner = runner;
    this.#key = key;
  }

  /**
   * Sends the command `name` for this key, with the arguments `words`. `T` is the return type of `convert`.
   */
  protected run<T>(
    kind: "read" | "write",
    name: string,
    words: readonly RequestArgument[],
    convert: (reply: Reply) => unknown,
    options: ReadOptions | undefined,
    takes: OptionNames = kind === "read" ? optionsOfKind.read : optionsOfElements,
  ): Promise<T> {
    const command: Command<T> = {
      kind,
      words: [name, this.#key, ...words],
      takes,
      bulkForm: options?.as ?? "text",
      convert: convert as (reply: Reply) => T,
    };
    return this.#runner.run(command, options);
  }

  /**
   * Sends a write command that takes one or more elements and returns a count. Resolves with 0 if there are
   * no elements.
   */
  protected writeEach(
    name: string,
    given: RequestArgument | readonly RequestArgument[],
    options: OperationOptions | undefined,
  ): Promise<number> {
    const elements = severalOf(given);
    if (elements.length === 0) return Promise.resolve(0);
    return this.run("write", name, elements, whole, options);
  }

  /** Returns the name-value pairs of an object, a Map or a list of pairs. An error names the command `name`. */
  protected entriesFor(name: string, given: object): readonly (readonly RequestArgument[])[] {
    if (typeof given === "object" && given !== null)
      return Symbol.iterator in given ? [...(given as Iterable<RequestArgument[]>)] : Object.entries(given);
    const message = `expected an object such as { name: value }, got ${given === null ? "null" : typeof given}`;
    throw commandError(new KvClientError("ERR", message), [name, this.#key]);
  }

  /** Iterates over the elements with HSCAN or SSCAN. */
  protected scanBy<T>(name: string, options: ScanOptions, convert: (reply: Reply) => unknown): Pages<T> {
    const convertPage = convert as (reply: Reply) => readonly T[];
    return new Pages(() => scan(this.#runner, [name, this.#key], options, convertPage));
  }
}

export function severalOf<T extends RequestArgument>(given: T | readonly T[]): readonly T[] {
  return Array.isArray(given) ? given : [given as T];
}

/** Returns the elements of an array reply or a set reply. */
export function elements(reply: Reply): readonly Reply[] {
  return reply instanceof Set ? [...reply] : list(reply);
}

/** Reads pairs from a map, an array of pairs, or a flat array of alternating names and values. */
export function pairs(reply: Reply): readonly (readonly Reply[])[] {
  if (reply instanceof Map) return [...reply];
  const all = list(reply);
  if (Array.isArray(all[0])) return all as readonly (readonly Reply[])[];
  return all.flatMap((first, i) => (i % 2 === 0 ? [[first, all[i + 1]!]] : []));
}
