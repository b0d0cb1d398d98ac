import type { RequestArgument } from "../../protocol/request-encoder.ts";

/**
 * Options of `set` under their names in Redis and its other clients, for programs that move to KvClient. They are marked as
 * deprecated, so that editors suggest KvClient's own names first.
 */
export interface RedisSetOptions {
  /** @deprecated `ttl` is the name here; this one counts in seconds. */
  readonly EX?: number;
  /** @deprecated `ttl` is the name here. */
  readonly PX?: number;
  /** @deprecated `ttl` is the name here; this is a time, in seconds since 1970. */
  readonly EXAT?: number;
  /** @deprecated `ttl` is the name here; this is a time, in milliseconds since 1970. */
  readonly PXAT?: number;
  /** @deprecated `keepTtl` is the name here. */
  readonly KEEPTTL?: boolean;
  /** @deprecated `ifAbsent` is the name here. */
  readonly NX?: boolean;
  /** @deprecated `ifPresent` is the name here. */
  readonly XX?: boolean;
  /** @deprecated `ifValue` is the name here. */
  readonly IFEQ?: string | Uint8Array | number | bigint;
  /** @deprecated `ttl` and `keepTtl` are the names here. */
  readonly expiration?:
    | "KEEPTTL"
    | { readonly type: "EX" | "PX" | "EXAT" | "PXAT" | "KEEPTTL"; readonly value?: number };
  /** @deprecated `ifAbsent`, `ifPresent` and `ifValue` are the names here. */
  readonly condition?: "NX" | "XX" | "IFEQ";
  /** @deprecated `ifValue` is the name here. */
  readonly matchValue?: string | Uint8Array | number | bigint;
}

/** Redis' words as separate arguments: `set(key, value, "EX", 60, "NX")`. */
export type RedisSetWord = "EX" | "PX" | "EXAT" | "PXAT" | "KEEPTTL" | "NX" | "XX";

/** Redis' word for each option of a write. Redis' own words are options too, in upper or lower case. */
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

/** Options for the fields of a hash. */
export const fieldWords: Words = spelled([
  ["ifAbsent", "FNX"],
  ["ifPresent", "FXX"],
  ["ttl", "PX"],
  ["keepTtl", "KEEPTTL"],
]);
/** Options for the members of a sorted set. */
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
 * Appends Redis' words for the options to a command. Returns true if the write has `ifRevision`, so that its reply is the new
 * revision.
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
 * Reads the arguments of `set` behind key and value as one object. `"EX", 60, "NX"` becomes `{ EX: 60, NX: true }`, and node-redis'
 * `expiration` and `condition` become plain options. Objects may stand among the words.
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
    // If the value of a word is missing, send an empty one: the server's error names the problem.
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
