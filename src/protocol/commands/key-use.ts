import type { Arguments } from "../arguments.ts";
import type { KeyUse } from "./definition.ts";

/**
 * Determines from a command's options how it uses its key, by the same rules as Redis. `from` is the index of
 * the command name in `args`. ACL checks in scripts use these functions when a log entry is applied, so changing
 * one requires a new engine version.
 */
export type KeyUseByOptions = (args: Arguments, from: number) => KeyUse;

/**
 * Returns SET's key flags. Only the GET option needs read permission; a comparison does not, as in Redis 8.
 */
export function keyUseOfSet(args: Arguments, from: number): KeyUse {
  let use: KeyUse = "OW update";
  for (let i = from + 3; i < args.count; i++) {
    if (args.is(i, "get")) return "RW access update";
    if (comparisonsOfSet.some((option) => args.is(i, option))) use = "RW update";
  }
  return use;
}

const comparisonsOfSet = ["ifeq", "ifne", "ifdeq", "ifdne", "ifrev"] as const;

/**
 * Returns DELEX's key flags. It needs no read permission, since it never returns the value and its options
 * only compare.
 */
export function keyUseOfDelex(args: Arguments, from: number): KeyUse {
  return args.count > from + 2 ? "RW delete" : "RM delete";
}

/** Returns BITFIELD's key flags. It is read-only if it has only complete GET and OVERFLOW subcommands. */
export function keyUseOfBitfield(args: Arguments, from: number): KeyUse {
  let i = from + 2;
  while (i < args.count) {
    if (args.is(i, "get")) i += 3;
    else if (args.is(i, "overflow")) i += 2;
    else break;
  }
  return i === args.count ? "RO access" : "RW access update";
}
