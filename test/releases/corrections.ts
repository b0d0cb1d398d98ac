import { fifthRelease, fourthRelease, thirdRelease } from "../support/old-release.ts";

/**
 * A wrong result of a release, for which the working tree gives that of Redis. No entry can excuse a regression,
 * because none applies where the release agreed with Redis.
 */
export interface Correction {
  readonly title: string;
  readonly release: string;
  readonly action: RegExp;
  /** Matches the wrong result. */
  readonly result: RegExp;
}

interface CommandCorrection extends Correction {
  /** A conversation that shows the wrong result, in the syntax of `readScript`. */
  readonly example: string;
}

export const blockingCorrections: readonly Correction[] = [
  {
    title: "a push only reserved its element, so the next command or a blocked BLMOVE could come first",
    release: fourthRelease,
    action: /PUSH|ZADD|XADD|MOVE|RENAME|COPY|STORE/,
    result: /^0: /,
  },
];

export const containerCorrections: readonly Correction[] = [
  {
    title: "memory budgets assumed a full store",
    release: fourthRelease,
    action: /./,
    result: /TOO_LARGE .*more memory/,
  },
];

export const commandCorrections: readonly CommandCorrection[] = [
  {
    title: "BITCOUNT and BITPOS validated the range only if the key held a string",
    release: thirdRelease,
    action: /^bit(count|pos) /i,
    result: /^(:0\r|:-1\r|-WRONGTYPE)/,
    example: "BITCOUNT missing a b",
  },
  {
    title: "COMMAND lacked commands and flags of Redis 8",
    release: thirdRelease,
    action: /^command($| info| list)/i,
    result: /^\*/,
    example: "COMMAND INFO bgrewriteaof",
  },
  ...[fourthRelease, fifthRelease].map((release) => ({
    title: `COMMAND of ${release} lacked XCFGSET and XIDMPRECORD`,
    release,
    action: /^command($| info| list)/i,
    result: /^\*/,
    example: "COMMAND INFO xcfgset",
  })),
  {
    title: "the error for unbalanced streams did not mention the ID +",
    release: thirdRelease,
    action: /^xread /i,
    result: /an ID or '\$' must/,
    example: "XREAD COUNT 1 STREAMS s",
  },
  {
    title: "the error for an unknown command announced arguments that it did not have",
    release: thirdRelease,
    action: /./,
    result: /with args beginning with: \r/,
    example: "NONSENSE",
  },
  {
    title: "coordinates were rounded to 17 decimal places",
    release: thirdRelease,
    action: /^geo(pos|radius|search)/i,
    result: /0\.0\d+\r/,
    example: "GEOADD places 0 0 origin | GEOPOS places origin",
  },
];
