import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command, KeyReach } from "../../../protocol/commands/definition.ts";
import { commands } from "../../../protocol/commands/table.ts";
import { SearchError } from "../../../search/errors.ts";
import type { Schema } from "../../../search/schema.ts";
import { parsePrefixes } from "../../../search/syntax/schema.ts";
import { parseKeyRange } from "../history/range-arguments.ts";
import type { KeyPatterns } from "./key-patterns.ts";
import { type LeasedKeys, leaseIdAt } from "./leased-keys.ts";
import { READ, WRITE } from "./selector-rules.ts";

/**
 * An ACL check for keys that a command accesses indirectly. Returns undefined if they are allowed, otherwise
 * the index of the offending argument, or 0 for the command as a whole.
 */
type Check = (
  args: Arguments,
  patterns: KeyPatterns,
  leased: LeasedKeys,
  indexes?: IndexLookup,
) => number | undefined;

/** Finds the search index that a command names, also by an alias. */
export interface IndexLookup {
  find(name: string): { readonly schema: Schema } | undefined;
}

/**
 * Maps each value of a command definition's `reaches` field, which says what keys the command accesses
 * indirectly, to a function that creates its check.
 */
const checks: Readonly<Record<KeyReach, (command: Command) => Check | undefined>> = {
  nothing: () => undefined,
  allKeys: ({ isWrite }) => allKeys(isWrite ? READ | WRITE : READ),
  range: () => range,
  destinations: ({ storeOptions = [], arity }) => destinations(storeOptions, -arity),
  sortOptions: () => sortOptions,
  readsLease: () => keysOfLease(READ),
  writesLease: () => keysOfLease(WRITE),
  readsLockQueue: () => keysOfQueue(READ),
  writesLockQueue: () => keysOfQueue(WRITE),
  joinsLockQueue: () => joinQueue,
  readsCursor: () => keysOfIndex(READ, 2),
  createsIndex: () => newIndex,
  readsIndex: () => keysOfIndex(READ),
  changesIndex: () => keysOfIndex(READ | WRITE),
  aliasesIndex: () => oldAndNewTarget,
  dropsIndex: () => keysOfIndex(WRITE),
};

/** By command ID, the ACL checks for keys that the command's key specifications do not cover. */
export const reachedKeyChecks: readonly (Check | undefined)[] = commands.map(
  (command) => command.reaches && checks[command.reaches](command),
);

function range(args: Arguments, patterns: KeyPatterns): number | undefined {
  const words = parseKeyRange(args, 1);
  return words === undefined || patterns.allowsRange(words.range, READ) ? undefined : 2;
}

function allKeys(requiredAccess: number): Check {
  return (_, patterns) => (patterns.allowsPrefix(Buffer.alloc(0), requiredAccess) ? undefined : 0);
}

function keysOfLease(requiredAccess: number, at: number = 2): Check {
  return (args, patterns, leased) => {
    const id = leaseIdAt(args, at);
    return id === undefined || leased.areAllowed(id, patterns, requiredAccess) ? undefined : at;
  };
}

/**
 * Checks LOCK, which needs write access both to the lock's queue (the keys "NAME/…") and to the lease's
 * existing keys. The latter is required because LOCK attaches a queue key to the lease, after which only
 * users with access to that key may renew it.
 */
function joinQueue(args: Arguments, patterns: KeyPatterns, leased: LeasedKeys): number | undefined {
  if (args.count < 4) return undefined;
  return keysOfQueue(WRITE)(args, patterns, leased) ?? keysOfLease(WRITE, 3)(args, patterns, leased);
}

/** Checks access to a lock's queue, which consists of all keys with the prefix "NAME/". */
function keysOfQueue(requiredAccess: number): Check {
  return (args, patterns) =>
    args.count < 3 || patterns.allowsPrefix(Buffer.concat([args.copyOf(2), Buffer.from("/")]), requiredAccess)
      ? undefined
      : 2;
}

function keysOfIndex(requiredAccess: number, at: number = 1): Check {
  return (args, patterns, _, indexes) => {
    const index = args.count > at ? indexes?.find(args.text(at)) : undefined;
    return index === undefined || allowsPrefixes(index.schema.prefixes, patterns, requiredAccess)
      ? undefined
      : at;
  };
}

/** Checks FT.ALIASADD and FT.ALIASUPDATE, which decide the index that the queries of other users read. */
function oldAndNewTarget(...request: Parameters<Check>): number | undefined {
  return keysOfIndex(READ | WRITE)(...request) ?? keysOfIndex(READ | WRITE, 2)(...request);
}

/** Checks FT.CREATE, whose user must be able to query the index and to drop it. The command itself rejects invalid arguments. */
function newIndex(args: Arguments, patterns: KeyPatterns): number | undefined {
  try {
    const prefixes = parsePrefixes(Array.from({ length: args.count - 2 }, (_, at) => args.text(at + 2)));
    return allowsPrefixes(prefixes, patterns, READ | WRITE) ? undefined : 1;
  } catch (error) {
    if (error instanceof SearchError) return undefined;
    throw error;
  }
}

function allowsPrefixes(prefixes: readonly string[], patterns: KeyPatterns, requiredAccess: number): boolean {
  return prefixes.every((prefix) => patterns.allowsPrefix(Buffer.from(prefix, "latin1"), requiredAccess));
}

/**
 * Checks every STORE destination. GEORADIUS writes to the last one, but its key specification covers only the
 * first.
 */
function destinations(storeOptions: readonly string[], firstOption: number): Check {
  const words = storeOptions.map((word) => word.toLowerCase());
  return (args, patterns) => {
    for (let at = firstOption; at + 1 < args.count; at++)
      if (words.some((word) => args.is(at, word)) && !mayWrite(args, ++at, patterns)) return at;
    return undefined;
  };
}

/**
 * Checks SORT's options. BY and GET substitute an element for "*", so they can read any key with the prefix
 * before it.
 */
function sortOptions(args: Arguments, patterns: KeyPatterns): number | undefined {
  let destination: number | undefined;
  for (let at = 2; at + 1 < args.count; at++) {
    if (args.is(at, "store")) destination = ++at;
    else if (args.is(at, "by") || args.is(at, "get")) {
      const pattern = args.copyOf(++at);
      const star = pattern.indexOf("*");
      if (star >= 0 && !patterns.allowsPrefix(pattern.subarray(0, star), READ)) return at;
    }
  }
  return destination === undefined || mayWrite(args, destination, patterns) ? undefined : destination;
}

function mayWrite({ bytes, start, end }: Arguments, at: number, patterns: KeyPatterns): boolean {
  return patterns.allowsKey(bytes, start[at]!, end[at]!, WRITE);
}
