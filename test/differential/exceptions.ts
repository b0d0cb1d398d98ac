import type { Book } from "./book.ts";
import { lower, nameOf, type Step } from "./conversation.ts";
import { leavesToTheClock } from "./deadlines.ts";
import {
  atMost,
  fewerFields,
  near,
  nearBefore,
  noError,
  type Same,
  sameElements,
  sameEncoding,
  sameHello,
  sameInfo,
  sameKind,
  sameNames,
  samePairs,
  samePending,
  sameScan,
  sameShape,
  sameTree,
  withNumbers,
} from "./equivalence.ts";
import type { ReplyTree } from "./reply-tree.ts";

/**
 * Everything that the differential test ignores. This is the only such list in code: README.md names each
 * entry, and a test compares the two lists.
 */
export interface Mask {
  /** As the document names it. */
  readonly title: string;
  /** Names of the commands, subcommands as "object|freq". */
  readonly commands: readonly string[];
  readonly same: Same;
}

export interface Omission {
  readonly title: string;
  /** `writes` is how many writes a watching connection would then have seen since its WATCH. */
  readonly omits: (step: Step, book: Book, writes: number) => boolean;
}

/** Replies that are not compared byte by byte. */
export const masks: readonly Mask[] = [
  { title: "`TTL`, `PTTL`, `EXPIRETIME`, `PEXPIRETIME`", commands: ["ttl"], same: near(5) },
  { title: "`TTL`, `PTTL`, `EXPIRETIME`, `PEXPIRETIME`", commands: ["pttl"], same: near(5_000) },
  {
    title: "`TTL`, `PTTL`, `EXPIRETIME`, `PEXPIRETIME`",
    commands: ["expiretime"],
    same: nearBefore(5, 3_786_912_000),
  },
  {
    title: "`TTL`, `PTTL`, `EXPIRETIME`, `PEXPIRETIME`",
    commands: ["pexpiretime"],
    same: nearBefore(5_000, 3_786_912_000_000),
  },
  { title: "`KEYS`", commands: ["keys"], same: sameElements },
  { title: "`SCAN`", commands: ["scan"], same: sameScan },
  { title: "`RANDOMKEY`", commands: ["randomkey"], same: sameKind },
  { title: "`HGETALL`, `HKEYS`, `HVALS`", commands: ["hgetall"], same: samePairs },
  { title: "`HGETALL`, `HKEYS`, `HVALS`", commands: ["hkeys", "hvals"], same: sameElements },
  { title: "`HSCAN`", commands: ["hscan"], same: sameScan },
  {
    title: "`SMEMBERS`, `SINTER`, `SUNION`, `SDIFF`, `SPOP` of all members",
    commands: ["smembers", "sinter", "sunion", "sdiff", "spop"],
    same: sameElements,
  },
  { title: "`SSCAN`", commands: ["sscan"], same: sameScan },
  { title: "`SRANDMEMBER`", commands: ["srandmember"], same: sameShape },
  { title: "`HRANDFIELD`", commands: ["hrandfield"], same: sameShape },
  {
    title: "Scores and coordinates",
    commands: [
      ..."zadd zincrby zscore zmscore zrange zrevrange zrangebyscore zrevrangebyscore".split(" "),
      ..."zpopmin zpopmax zmpop zunion zinter zdiff zrank zrevrank geopos geosearch".split(" "),
      ..."georadius georadius_ro georadiusbymember georadiusbymember_ro".split(" "),
    ],
    same: withNumbers(sameTree),
  },
  { title: "`ZSCAN`", commands: ["zscan"], same: withNumbers(sameScan) },
  { title: "`ZRANDMEMBER`", commands: ["zrandmember"], same: sameShape },
  { title: "`XPENDING` of single entries", commands: ["xpending"], same: samePending },
  { title: "`XINFO`", commands: ["xinfo|stream", "xinfo|groups", "xinfo|consumers"], same: sameKind },
  { title: "`DBSIZE`", commands: ["dbsize"], same: atMost },
  { title: "`TIME`, `LASTSAVE`", commands: ["time"], same: sameShape },
  { title: "`TIME`, `LASTSAVE`", commands: ["lastsave"], same: sameKind },
  { title: "`INFO`, `ROLE`", commands: ["info"], same: sameKind },
  { title: "`INFO`, `ROLE`", commands: ["role"], same: sameKind },
  { title: "`WAIT`", commands: ["wait"], same: sameKind },
  { title: "`HELLO`", commands: ["hello"], same: sameHello },
  { title: "`CLIENT ID`, `CLIENT INFO`, `CLIENT LIST`", commands: ["client|id"], same: sameKind },
  {
    title: "`CLIENT ID`, `CLIENT INFO`, `CLIENT LIST`",
    commands: ["client|info", "client|list"],
    same: sameKind,
  },
  { title: "`OBJECT ENCODING`, `OBJECT REFCOUNT`", commands: ["object|encoding"], same: sameEncoding },
  { title: "`OBJECT ENCODING`, `OBJECT REFCOUNT`", commands: ["object|refcount"], same: sameKind },
  { title: "`DUMP`", commands: ["dump"], same: sameKind },
  { title: "`OBJECT IDLETIME`", commands: ["object|idletime"], same: sameKind },
  { title: "`MEMORY USAGE`", commands: ["memory|usage"], same: noError },
  { title: "`SLOWLOG LEN`, `SLOWLOG GET`", commands: ["slowlog|len", "slowlog|get"], same: sameKind },
  { title: "`COMMAND COUNT`, `COMMAND DOCS`", commands: ["command|count", "command|docs"], same: sameKind },
  { title: "`COMMAND LIST`", commands: ["command|list"], same: sameNames },
  { title: "`CONFIG GET` of a pattern", commands: ["config|get"], same: fewerFields },
  { title: "`COMMAND`, `COMMAND INFO`", commands: ["command", "command|info"], same: sameInfo },
  { title: "`LATENCY DOCTOR`", commands: ["latency|doctor"], same: sameKind },
  {
    title: "`HELP` of `CLIENT`, `COMMAND` and other families",
    commands: [
      "client",
      "command",
      "config",
      "debug",
      "latency",
      "memory",
      "object",
      "slowlog",
      "xgroup",
      "xinfo",
    ].map((name) => `${name}|help`),
    same: sameKind,
  },
];

/** Commands that are not sent. */
export const omissions: readonly Omission[] = [
  { title: "Expiry times near the present", omits: ({ args }) => leavesToTheClock(args) },
  {
    title: "`CLIENT REPLY` inside MULTI",
    omits: ({ args }, { isInTransaction }) => isInTransaction && nameOf(args) === "client|reply",
  },
  {
    title: "`DEBUG` inside MULTI or as an argument of `COMMAND GETKEYS`",
    omits: ({ args }, { isInTransaction }) =>
      lower(args[0]) === "debug"
        ? isInTransaction
        : /getkeys/.test(nameOf(args)) && lower(args[2]) === "debug",
  },
  {
    // With long values the transaction exceeds the work limit and is rolled back.
    title: "`LCS` inside MULTI",
    omits: ({ args }, { isInTransaction }) => isInTransaction && nameOf(args) === "lcs",
  },
  {
    title: "Empty and negative scan cursors",
    omits: ({ args }) =>
      /^[hsz]?scan$/.test(nameOf(args)) && /^(-\d+)?$/.test(String(args[nameOf(args) === "scan" ? 1 : 2])),
  },
  {
    title: "`BITCOUNT` without an end",
    omits: ({ args }) => nameOf(args) === "bitcount" && args.length === 3,
  },
  {
    title: "`LSET` and `LREM` with integers beyond 32 bits",
    omits: ({ args }) => /^l(set|rem)$/.test(nameOf(args)) && Math.abs(Number(args[2])) >= 2 ** 31,
  },
  {
    title: "Logins as an unknown user",
    omits: ({ args }) => /^(auth|hello)$/.test(nameOf(args)) && args.some((word) => lower(word) === "nobody"),
  },
  {
    title: "`COMMAND GETKEYS` of a command without arguments",
    omits: ({ args }) => /getkeys/.test(nameOf(args)) && args.length === 3,
  },
  {
    title: "Names of clients with a zero byte",
    omits: ({ args }) =>
      /^(client\|setname|hello)$/.test(nameOf(args)) && args.some((word) => word.includes(0)),
  },
  {
    title: "`CLIENT LIST` with several filters",
    omits: ({ args }) => nameOf(args) === "client|list" && args.length > 4,
  },
  {
    title: "`CONFIG GET *`",
    omits: ({ args }) => nameOf(args) === "config|get" && args.some((word) => lower(word) === "*"),
  },
  {
    title: "`SPOP` of some members",
    omits: ({ args }) => nameOf(args) === "spop" && (args.length === 2 || isSome(Number(args[2]))),
  },
  {
    title: "Names of clients over 1,024 bytes",
    omits: ({ args }) => nameOf(args) === "client|setname" && (args[2]?.length ?? 0) > 1_024,
  },
  {
    title: "`XADD` with the id `*`",
    omits: ({ args }) => nameOf(args) === "xadd" && args.slice(2).some((word) => word.toString() === "*"),
  },
  {
    title: "`QUIT` after `CLIENT REPLY OFF`",
    omits: ({ args }, { isMute }) => isMute && nameOf(args) === "quit",
  },
  {
    title: "`PFCOUNT` of one key",
    omits: ({ args }) => nameOf(args) === "pfcount" && args.length === 2,
  },
  {
    // Databases that are swapped and swapped back make Redis refuse an EXEC although the keys are as they were.
    // So does a SET whose deadline has passed, which counts for two.
    title: "A second write while keys are watched",
    omits: (_step, _book, writes) => writes > 1,
  },
];

/**
 * Whether SPOP with this count leaves a random subset of members. No set in a conversation has a thousand
 * members.
 */
function isSome(count: number): boolean {
  return count > 0 && count < 1_000;
}

const masksByCommand: ReadonlyMap<string, Same> = new Map(
  masks.flatMap(({ commands, same }) => commands.map((name) => [name, same] as const)),
);

/** Whether two replies to a command are equivalent although their bytes differ. */
export function isMasked({ args }: Step, a: ReplyTree, b: ReplyTree, said: ReadonlySet<string>): boolean {
  return masksByCommand.get(nameOf(args))?.(a, b, args, said) ?? false;
}

export function isOmitted(step: Step, book: Book, writes: number): boolean {
  return omissions.some(({ omits }) => omits(step, book, writes));
}
