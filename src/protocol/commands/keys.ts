import type { Arguments } from "../arguments.ts";
import type { Command, KeyUse } from "./definition.ts";

/** A Redis key specification: the positions of a group of keys in a command, and how they are used. */
export interface KeySpec {
  /** Position of the first key. The command name is at position 0. */
  readonly first: number;
  /** Position of the last key. A negative value counts from the end. */
  readonly last: number;
  readonly step: number;
  /** Whether the argument at `first` is the number of keys that follow it. If so, `last` is unused. */
  readonly isCounted: boolean;
  /** The keyword that precedes the key. It may appear anywhere from `first` on, and `last` is unused. */
  readonly keyword?: string;
  /** Set if the keyword is followed by several keys and then one ID per key, as in XREAD. */
  readonly hasIds?: true;
  /** Set if the keys depend on the option KEYS of MIGRATE: they follow it, or are replaced by those that do. */
  readonly hasKeysOption?: true;
  readonly use: KeyUse;
  /** Set if COMMAND INFO reports the position of these keys as unknown. */
  readonly isUnknown?: true;
}

/**
 * Returns a command's key specifications: one for all its keys, or one per key if they are used differently.
 */
export function keySpecsOf(command: Command): readonly KeySpec[] {
  specsById[command.id] ??= readSpecs(command);
  return specsById[command.id]!;
}

/** Cache of `keySpecsOf`, indexed by command id. */
const specsById: (readonly KeySpec[])[] = [];

function readSpecs(command: Command): readonly KeySpec[] {
  const {
    firstKey: first,
    lastKey: last,
    keyStep: step,
    keyCount,
    countedKeyStep = 1,
    keysAfter,
    storeOptions = [],
    unknownKeys = [],
  } = command;
  const uses = command.keyUse ?? [command.isWrite ? "RW update" : "RO access"];
  const counted = { last: 0, step: countedKeyStep, use: uses.at(-1)!, isCounted: true };
  if (keysAfter !== undefined) {
    const { word, from } = keysAfter;
    return [{ first: from, last: -1, step: 1, use: uses[0]!, isCounted: false, keyword: word, hasIds: true }];
  }
  if (command.hasKeysOption) {
    const key: KeySpec = { first, last, step, use: uses[0]!, isCounted: false, hasKeysOption: true };
    return [key, { ...key, first: -2, last: -1, keyword: "KEYS", use: "RW access delete incomplete" }];
  }
  const specs = keyCount === undefined ? [] : [{ ...counted, first: keyCount }];
  if (first === 0) return specs;
  const others = keyCount === undefined ? uses : uses.slice(0, -1);
  return [
    ...others.map((use, i) => {
      const at = first + i * step;
      return { first: at, last: i + 1 === others.length ? last : at, step, use, isCounted: false };
    }),
    ...specs,
    ...storeOptions.map((keyword) => {
      return {
        first: -command.arity,
        last: 0,
        step: 1,
        use: "OW update" as const,
        isCounted: false,
        keyword,
      };
    }),
    ...unknownKeys.map(([use, keyword = ""]) => {
      const found = { first: -command.arity, last: 0, step: 1, use, isCounted: false, keyword };
      return { ...found, isUnknown: true as const };
    }),
  ];
}

/**
 * Returns the key positions of one specification, relative to the command name at index `from`. Returns
 * undefined if the argument that should hold the number of keys is invalid.
 */
export function keyPositions(spec: KeySpec, args: Arguments, from: number): number[] | undefined {
  const { first, isCounted, keyword, isUnknown, hasIds } = spec;
  if (spec.hasKeysOption) return positionsByKeysOption(spec, args, from);
  if (hasIds) {
    const [begin, count] = keysWithIds(args, from);
    return count === 0 ? undefined : Array.from({ length: count }, (_, i) => begin - from + i);
  }
  if (keyword !== undefined) {
    const find = isUnknown === true ? keyAfterLastKeyword : keyAfterKeyword;
    return find(keyword.toLowerCase(), args, from + first).map((at) => at - from);
  }
  const count = isCounted ? parseKeyCount(args, from + first) : 0;
  if (isCounted && count === 0) return undefined;
  const [begin, last] = isCounted ? [first + 1, first + 1 + (count - 1) * spec.step] : [first, spec.last];
  if (isCounted && from + last >= args.count) return undefined;
  const end = last < 0 ? args.count - from + last : last;
  const positions: number[] = [];
  for (let at = begin; at <= end; at += spec.step) positions.push(at);
  return positions;
}

/**
 * Returns the index of the first key after STREAMS, and the number of keys, which equals the number of ids
 * that follow them. The command name is at index `from`. The count is 0 if the options are invalid or the
 * keys and ids do not pair up.
 */
export function keysWithIds(args: Arguments, from: number = 0): readonly [first: number, count: number] {
  for (let i = from + 1; i < args.count; i++) {
    if (args.is(i, "streams")) {
      const rest = args.count - i - 1;
      return [i + 1, rest % 2 === 0 ? rest / 2 : 0];
    }
    if (args.is(i, "block") || args.is(i, "count") || args.is(i, "claim")) i++;
    else if (args.is(i, "group")) i += 2;
    else if (!args.is(i, "noack")) break;
  }
  return [0, 0];
}

/** Returns the index of the option KEYS of MIGRATE, whose name is at index `from`; 0 if it is absent. */
export function keysOptionAt(args: Arguments, from: number): number {
  for (let i = from + 6; i < args.count; i++) {
    if (args.is(i, "keys")) return i;
    if (args.is(i, "auth")) i++;
    else if (args.is(i, "auth2")) i += 2;
  }
  return 0;
}

/** Returns undefined if the command has both a key and the option KEYS, which MIGRATE rejects. */
function positionsByKeysOption(spec: KeySpec, args: Arguments, from: number): number[] | undefined {
  const { first, keyword } = spec;
  const at = keysOptionAt(args, from);
  if (at > 0 && args.lengthOf(from + 3) > 0) return undefined;
  if (keyword === undefined) return at === 0 ? [first] : [];
  return at === 0 ? [] : Array.from({ length: args.count - at - 1 }, (_, i) => at + 1 + i - from);
}

/** Whether XREAD or XREADGROUP has the option CLAIM. */
export function hasClaimOption(args: Arguments): boolean {
  for (let i = 1; i < args.count && !args.is(i, "streams"); i++) {
    if (args.is(i, "claim")) return true;
    if (args.is(i, "group")) i += 2;
    else if (!args.is(i, "noack")) i++;
  }
  return false;
}

/**
 * Returns the index of the key after the first `word` at or after index `at`, or an empty array if there is
 * none.
 */
function keyAfterKeyword(word: string, args: Arguments, at: number): number[] {
  if (word === "") return [];
  for (let i = at; i + 1 < args.count; i++) if (args.is(i, word)) return [i + 1];
  return [];
}

/**
 * Returns the index of the key after the last `word`, or an empty array if there is none. SORT uses its last
 * STORE option, and the operands of BY and GET are skipped because a pattern may be "store".
 */
function keyAfterLastKeyword(word: string, args: Arguments, at: number): number[] {
  let found: number[] = [];
  for (let i = at; word !== "" && i + 1 < args.count; i++) {
    if (args.is(i, word)) found = [i + 1];
    else if (args.is(i, "by") || args.is(i, "get")) i++;
    else if (args.is(i, "limit")) i += 2;
  }
  return found;
}

/**
 * Parses the key count at index `at`. Returns 0 if it is not a positive integer or too few arguments follow.
 */
export function parseKeyCount(args: Arguments, at: number): number {
  if (at >= args.count) return 0;
  const count = Number(args.integer(at) ?? 0);
  return count > 0 && at + count < args.count ? count : 0;
}

/** Position of a command's first key; 0 if it has none. */
export function firstKeyOf(
  { firstKey, keyCount, keysAfter, hasKeysOption }: Command,
  args: Arguments,
): number {
  const optionAt = hasKeysOption ? keysOptionAt(args, 0) : 0;
  if (optionAt > 0) return optionAt + 1 < args.count ? optionAt + 1 : 0;
  if (keysAfter !== undefined) return keysWithIds(args)[0];
  if (firstKey > 0) return firstKey < args.count ? firstKey : 0;
  return keyCount !== undefined && parseKeyCount(args, keyCount) > 0 ? keyCount + 1 : 0;
}
