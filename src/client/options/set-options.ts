import type { RequestArgument } from "../../protocol/request-encoder.ts";

/**
 * Aliases for `set` options from Redis and its other clients, to ease migration. They are marked as
 * deprecated, so that editors suggest the native names first.
 */
export interface RedisSetOptions {
  /** @deprecated Use `ttl` instead. This option is in seconds. */
  readonly EX?: number;
  /** @deprecated Use `ttl` instead. */
  readonly PX?: number;
  /** @deprecated Use `ttl` instead. This option is an expiry time in Unix seconds. */
  readonly EXAT?: number;
  /** @deprecated Use `ttl` instead. This option is an expiry time in Unix milliseconds. */
  readonly PXAT?: number;
  /** @deprecated Use `keepTtl` instead. */
  readonly KEEPTTL?: boolean;
  /** @deprecated Use `ifAbsent` instead. */
  readonly NX?: boolean;
  /** @deprecated Use `ifPresent` instead. */
  readonly XX?: boolean;
  /** @deprecated Use `ifValue` instead. */
  readonly IFEQ?: string | Uint8Array | number | bigint;
  /** @deprecated Use `ttl` or `keepTtl` instead. */
  readonly expiration?:
    | "KEEPTTL"
    | { readonly type: "EX" | "PX" | "EXAT" | "PXAT" | "KEEPTTL"; readonly value?: number };
  /** @deprecated Use `ifAbsent`, `ifPresent` or `ifValue` instead. */
  readonly condition?: "NX" | "XX" | "IFEQ";
  /** @deprecated Use `ifValue` instead. */
  readonly matchValue?: string | Uint8Array | number | bigint;
}

/** A Redis keyword passed as a separate argument: `set(key, value, "EX", 60, "NX")`. */
export type RedisSetWord = "EX" | "PX" | "EXAT" | "PXAT" | "KEEPTTL" | "NX" | "XX";

/**
 * Maps each write option to its Redis keyword. The keywords themselves are also accepted as options, in upper
 * or lower case.
 */
type Words = ReadonlyMap<string, string>;

const flags: ReadonlySet<string> = new Set(["NX", "XX", "KEEPTTL", "FNX", "FXX", "GT", "LT"]);
const conditions = [
  ["ifRevision", "IFREV"],
  ["ifValue", "IFEQ"],
] as const;

export const deleteWords: Words = spelled(conditions);
export const setWords: Words = spelled([
  ...conditions,
  ["ifAbsent", "NX"],
  ["ifPresent", "XX"],
  ["ttl", "PX"],
  ["keepTtl", "KEEPTTL"],
  ["EX", "EX"],
  ["EXAT", "EXAT"],
  ["PXAT", "PXAT"],
]);

/** Maps the options of `Hash.set` to HSETEX keywords. */
export const fieldWords: Words = spelled([
  ["ifAbsent", "FNX"],
  ["ifPresent", "FXX"],
  ["ttl", "PX"],
  ["keepTtl", "KEEPTTL"],
]);
/** Maps the options of `SortedSet.add` to ZADD keywords. */
export const scoreWords: Words = spelled([
  ["ifAbsent", "NX"],
  ["ifPresent", "XX"],
  ["ifGreater", "GT"],
  ["ifLess", "LT"],
]);

function spelled(pairs: readonly (readonly [option: string, word: string])[]): Words {
  return new Map(
    pairs.flatMap(([option, word]) =>
      [option, word, word.toLowerCase()].map((name) => [name, word] as const),
    ),
  );
}

/**
 * Appends the Redis arguments for `options` to a command. Returns true if `ifRevision` is set, in which case
 * the reply is the new revision.
 */
export function appendOptions(command: RequestArgument[], options: object, words: Words): boolean {
  let isRevised = false;
  for (const name in options) {
    const word = words.get(name);
    const value = options[name as keyof typeof options] as RequestArgument | undefined;
    if (word === undefined || value === undefined) continue;
    if (!flags.has(word)) command.push(word, value);
    else if (value) command.push(word);
    if (word === "IFREV") isRevised = true;
  }
  return isRevised;
}

/**
 * Merges the arguments of `set` after the key and value into one options object. For example, `"EX", 60,
 * "NX"` becomes `{ EX: 60, NX: true }`. The nested `expiration` and `condition` options of node-redis are
 * flattened. Objects and keywords can be mixed.
 */
export function setOptionsIn<O extends object>(first: unknown, more: readonly unknown[]): O {
  if (more.length === 0 && typeof first !== "string" && typeof first !== "number") {
    const isNested =
      typeof first === "object" && first !== null && ("expiration" in first || "condition" in first);
    return (isNested ? unfolded(first as Nested) : first) as O;
  }
  const given = [first, ...more];
  const options: Record<string, unknown> = {};
  for (let i = 0; i < given.length; i++) {
    if (typeof given[i] === "object" || given[i] === undefined) {
      Object.assign(options, setOptionsIn(given[i], []));
      continue;
    }
    const word = String(given[i]);
    // If a keyword's value is missing, send an empty one, so that the server's error explains the problem.
    options[word] = setWords.has(word) && !flags.has(word.toUpperCase()) ? (given[++i] ?? "") : true;
  }
  return options as O;
}

interface Nested {
  readonly expiration?: string | { readonly type: string; readonly value?: unknown };
  readonly condition?: string;
  readonly matchValue?: unknown;
}

function unfolded({ expiration, condition, matchValue, ...options }: Nested): object {
  const { type, value } = typeof expiration === "string" ? { type: expiration } : (expiration ?? {});
  return {
    ...options,
    ...(type !== undefined && { [type]: value ?? true }),
    ...(condition !== undefined && { [condition]: matchValue ?? true }),
  };
}
