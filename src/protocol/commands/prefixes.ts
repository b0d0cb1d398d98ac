import type { Arguments } from "../arguments.ts";
import { toCommand } from "./command.ts";
import type { Command, Prefix } from "./definition.ts";
import { sessionPrefixLength } from "./families/session.ts";

/** Finds the command or subcommand that starts at argument `at`, without resolving it. */
type LookUp = (args: Arguments, at: number) => Command | undefined;

/**
 * Parses the prefixes of the request that starts at argument `at` with the command `outer`. Each is optional, and
 * they come in this order:
 *
 *     KVORUM WAIT member deadline [SEEN revision term]     or     KVORUM JOIN id index
 *     SESSION ID session sequence lowest-sequence
 *     KVORUM AS user                                       or FULL, EXHAUSTED or NOLEASE; only before a script
 *                                                          or FOR; only before a change of an index, or LEASE REVOKE
 *
 * Returns a variant of `outer` that describes what follows it (see `Resolution`). It has the same `id`. Returns
 * `outer` itself if no known command follows. A prefix that is out of order counts as the inner command.
 */
export function resolvePrefixes(outer: Command, args: Arguments, at: number, lookUp: LookUp): Command {
  const { prefix } = outer;
  if (prefix === undefined) return outer;
  const length = prefixLength(prefix, args, at);
  const next = at + length < args.count ? lookUp(args, at + length) : undefined;
  if (next === undefined || (prefix === "user" && !needsUser(next, true))) return outer;
  const isInOrder = next.prefix !== undefined && ranks[next.prefix] > ranks[prefix];
  return variantOf(outer, length, isInOrder ? resolvePrefixes(next, args, at + length, lookUp) : next);
}

/**
 * Whether a logged command needs the name of its user, because the keys that it may change depend on the state.
 * `isConfined` means that the user has rules for databases, so that all members can also check LEASE REVOKE.
 */
export function needsUser({ script, reaches, fullName }: Command, isConfined: boolean): boolean {
  const changesIndex = reaches === "changesIndex" || reaches === "aliasesIndex" || reaches === "dropsIndex";
  return script !== undefined || changesIndex || (isConfined && fullName === "lease|revoke");
}

/** Returns the number of arguments of the prefix that starts at argument `at`. */
export function prefixLength(prefix: Prefix, args: Arguments, at: number = 0): number {
  if (prefix === "wait") return args.count > at + 7 && args.is(at + 4, "seen") ? 7 : 4;
  return fixedLengths[prefix];
}

const fixedLengths = { join: 4, session: sessionPrefixLength, user: 3 } as const;
const ranks: Readonly<Record<Prefix, number>> = { wait: 0, join: 0, session: 1, user: 2 };

/**
 * The variants that wrap a command, by the ID and length of their prefix. They are shared, so that a request allocates
 * nothing. The order of the prefixes bounds their number to a few thousand.
 */
const variantsByWrapped = new Map<Command, Map<number, Command>>();

function variantOf(outer: Command, length: number, wrapped: Command): Command {
  let variants = variantsByWrapped.get(wrapped);
  if (variants === undefined) {
    variants = new Map();
    variantsByWrapped.set(wrapped, variants);
  }
  const key = outer.id * 8 + length;
  let variant = variants.get(key);
  if (variant === undefined) {
    variant = toCommand(outer, outer.id, outer.fullName, outer.children, {
      inner: wrapped.inner,
      innerAt: length + wrapped.innerAt,
      numbered: outer.prefix === "session" ? wrapped : undefined,
      sessionAt: outer.sessionAt || (wrapped.sessionAt && length + wrapped.sessionAt),
    });
    variants.set(key, variant);
  }
  return variant;
}
