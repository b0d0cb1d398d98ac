import type { CommandDefinition } from "../definition.ts";
import { family } from "../family.ts";

/** The fields shared by ZRANGE and its variants. */
const readsRange = {
  arity: -4,
  flags: ["readonly"],
  keys: [1, 1, 1],
  complexity: "O(log N + M) where N is the size of the sorted set and M the number of members in the reply",
} as const;

/** The fields shared by the commands that remove a range. */
const removesRange = {
  arity: 4,
  flags: ["write"],
  keys: [1, 1, 1],
  keyUse: ["RW delete"],
  complexity: "O(log N + M) where N is the size of the sorted set and M the number of members removed",
} as const;

/** The fields shared by ZPOPMIN and ZPOPMAX. */
const pops = {
  arity: -2,
  flags: ["write", "fast"],
  keys: [1, 1, 1],
  keyUse: ["RW access delete"],
  complexity: "O(M log N) where N is the size of the sorted set and M the number of members popped",
  syntax: "key [count]",
} as const;

/** The fields shared by BZPOPMIN and BZPOPMAX. */
const blockingPops = {
  arity: -3,
  flags: ["write", "noscript", "blocking", "fast"],
  keys: [1, -2, 1],
  keyUse: ["RW access delete"],
  complexity: "O(log N) where N is the number of members",
  syntax: "key [key ...] timeout",
} as const;

/** The fields shared by the set operations that store nothing. */
const combines = {
  arity: -3,
  flags: ["readonly", "movablekeys"],
  keyCount: 1,
} as const;

/** The fields shared by the set operations that store their result. */
const combinesAndStores = {
  arity: -4,
  flags: ["write", "denyoom", "movablekeys"],
  keys: [1, 1, 1],
  keyCount: 2,
  keyUse: ["OW update", "RO access"],
} as const;

export const sortedSetDefinitions: readonly CommandDefinition[] = family("sorted-set", [
  {
    name: "zadd",
    arity: -4,
    flags: ["write", "denyoom", "fast"],
    keys: [1, 1, 1],
    keyUse: ["RW update"],
    since: "1.2.0",
    summary: "Adds members with their scores, or updates the scores of existing members",
    complexity: "O(log N) for each member where N is the size of the sorted set",
    syntax: "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
  },
  {
    name: "zincrby",
    arity: 4,
    flags: ["write", "denyoom", "fast"],
    keys: [1, 1, 1],
    keyUse: ["RW access update"],
    since: "1.2.0",
    summary: "Adds an increment to the score of a member; a new member starts at 0",
    complexity: "O(log N) where N is the size of the sorted set",
    syntax: "key float-increment member",
  },
  {
    name: "zrem",
    arity: -3,
    flags: ["write", "fast"],
    keys: [1, 1, 1],
    keyUse: ["RW delete"],
    since: "1.2.0",
    summary: "Removes members",
    complexity: "O(M log N) where N is the size of the sorted set and M the number of members given",
    syntax: "key member [member ...]",
  },
  {
    name: "zscore",
    arity: 3,
    flags: ["readonly", "fast"],
    keys: [1, 1, 1],
    since: "1.2.0",
    summary: "Gets the score of a member",
    complexity: "O(1)",
    syntax: "key member",
  },
  {
    name: "zmscore",
    arity: -3,
    flags: ["readonly", "fast"],
    keys: [1, 1, 1],
    since: "6.2.0",
    summary: "Gets the scores of several members",
    complexity: "O(N) where N is the number of members given",
    syntax: "key member [member ...]",
  },
  {
    name: "zcard",
    arity: 2,
    flags: ["readonly", "fast"],
    keys: [1, 1, 1],
    keyUse: ["RO"],
    since: "1.2.0",
    summary: "Counts the members of a sorted set",
    complexity: "O(1)",
    syntax: "key",
  },
  {
    name: "zcount",
    arity: 4,
    flags: ["readonly", "fast"],
    keys: [1, 1, 1],
    since: "2.0.0",
    summary: "Counts the members in a range of scores",
    complexity: "O(log N) where N is the size of the sorted set",
    syntax: "key min max",
  },
  {
    name: "zlexcount",
    arity: 4,
    flags: ["readonly", "fast"],
    keys: [1, 1, 1],
    since: "2.8.9",
    summary: "Counts the members in a lexicographic range, assuming equal scores",
    complexity: "O(log N) where N is the size of the sorted set",
    syntax: "key min max",
  },
  {
    name: "zrank",
    arity: -3,
    flags: ["readonly", "fast"],
    keys: [1, 1, 1],
    since: "2.0.0",
    summary: "Returns the rank of a member, counted from the lowest score",
    complexity: "O(log N) where N is the size of the sorted set",
    syntax: "key member [WITHSCORE]",
  },
  {
    name: "zrevrank",
    arity: -3,
    flags: ["readonly", "fast"],
    keys: [1, 1, 1],
    since: "2.0.0",
    summary: "Returns the rank of a member, counted from the highest score",
    complexity: "O(log N) where N is the size of the sorted set",
    syntax: "key member [WITHSCORE]",
  },
  {
    ...readsRange,
    name: "zrange",
    since: "1.2.0",
    summary: "Gets the members in a range of ranks or scores, or in a lexicographic range",
    syntax: "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
  },
  {
    ...readsRange,
    name: "zrevrange",
    since: "1.2.0",
    summary: "Gets the members in a range of ranks, highest score first",
    syntax: "key start stop [WITHSCORES]",
  },
  {
    ...readsRange,
    name: "zrangebyscore",
    since: "1.0.5",
    summary: "Gets the members in a range of scores",
    syntax: "key min max [WITHSCORES] [LIMIT offset count]",
  },
  {
    ...readsRange,
    name: "zrevrangebyscore",
    since: "2.2.0",
    summary: "Gets the members in a range of scores, highest score first",
    syntax: "key max min [WITHSCORES] [LIMIT offset count]",
  },
  {
    ...readsRange,
    name: "zrangebylex",
    since: "2.8.9",
    summary: "Gets the members in a lexicographic range, assuming equal scores",
    syntax: "key min max [LIMIT offset count]",
  },
  {
    ...readsRange,
    name: "zrevrangebylex",
    since: "2.8.9",
    summary: "Gets the members in a lexicographic range in reverse order, assuming equal scores",
    syntax: "key max min [LIMIT offset count]",
  },
  {
    name: "zrangestore",
    arity: -5,
    flags: ["write", "denyoom"],
    keys: [1, 2, 1],
    keyUse: ["OW update", "RO access"],
    since: "6.2.0",
    summary:
      "Stores the members in a range of ranks or scores, or in a lexicographic range, as a new sorted set",
    complexity: "O(log N + M log M) where N is the size of the sorted set and M the number of members stored",
    syntax: "dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
  },
  {
    ...removesRange,
    name: "zremrangebyrank",
    since: "2.0.0",
    summary: "Removes the members in a range of ranks",
    syntax: "key start stop",
  },
  {
    ...removesRange,
    name: "zremrangebyscore",
    since: "1.2.0",
    summary: "Removes the members in a range of scores",
    syntax: "key min max",
  },
  {
    ...removesRange,
    name: "zremrangebylex",
    since: "2.8.9",
    summary: "Removes the members in a lexicographic range, assuming equal scores",
    syntax: "key min max",
  },
  {
    ...pops,
    name: "zpopmin",
    since: "5.0.0",
    summary: "Pops the members with the lowest scores from a sorted set",
  },
  {
    ...pops,
    name: "zpopmax",
    since: "5.0.0",
    summary: "Pops the members with the highest scores from a sorted set",
  },
  {
    name: "zmpop",
    arity: -4,
    flags: ["write", "movablekeys"],
    keyCount: 1,
    keyUse: ["RW access delete"],
    since: "7.0.0",
    summary: "Pops members from the first non-empty sorted set",
    complexity:
      "O(K + M log N) where K is the number of keys, N the size of the sorted set and M the number of members popped",
    syntax: "numkeys key [key ...] <MIN | MAX> [COUNT count]",
  },
  {
    name: "zrandmember",
    arity: -2,
    flags: ["readonly"],
    keys: [1, 1, 1],
    since: "6.2.0",
    summary: "Gets random members, which are distinct unless the count is negative",
    complexity: "O(N log N) where N is the number of members in the reply",
    syntax: "key [count [WITHSCORES]]",
  },
  {
    ...combines,
    name: "zunion",
    since: "6.2.0",
    summary: "Computes the union of sorted sets, summing the scores by default",
    complexity: "O(N log N) where N is the number of members in all the sets",
    syntax:
      "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]",
  },
  {
    ...combines,
    name: "zinter",
    since: "6.2.0",
    summary: "Computes the intersection of sorted sets, summing the scores by default",
    complexity: "O(N * K) where N is the size of the smallest set and K the number of sets",
    syntax:
      "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]",
  },
  {
    ...combines,
    name: "zdiff",
    since: "6.2.0",
    summary: "Computes the members of the first sorted set that are in none of the others",
    complexity: "O(N * K) where N is the size of the first set and K the number of sets",
    syntax: "numkeys key [key ...] [WITHSCORES]",
  },
  {
    ...combinesAndStores,
    name: "zunionstore",
    since: "2.0.0",
    summary: "Stores the union of sorted sets as a new sorted set, summing the scores by default",
    complexity: "O(N log N) where N is the number of members in all the sets",
    syntax:
      "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]",
  },
  {
    ...combinesAndStores,
    name: "zinterstore",
    since: "2.0.0",
    summary: "Stores the intersection of sorted sets as a new sorted set, summing the scores by default",
    complexity: "O(N * K) where N is the size of the smallest set and K the number of sets",
    syntax:
      "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]",
  },
  {
    ...combinesAndStores,
    name: "zdiffstore",
    since: "6.2.0",
    summary: "Stores the members of the first sorted set that are in none of the others as a new sorted set",
    complexity: "O(N * K) where N is the size of the first set and K the number of sets",
    syntax: "destination numkeys key [key ...]",
  },
  {
    ...combines,
    name: "zintercard",
    since: "7.0.0",
    summary: "Counts the members in the intersection of sorted sets",
    complexity: "O(N * K) where N is the size of the smallest set and K the number of sets",
    syntax: "numkeys key [key ...] [LIMIT limit]",
  },
  {
    name: "zscan",
    arity: -3,
    flags: ["readonly"],
    keys: [1, 1, 1],
    since: "2.8.0",
    summary: "Lists the members of a sorted set incrementally with a cursor",
    complexity: "O(1) for each call, O(N) for all members",
    syntax: "key cursor [MATCH pattern] [COUNT count]",
  },
  {
    ...blockingPops,
    name: "bzpopmin",
    since: "5.0.0",
    summary:
      "Pops the member with the lowest score from the first non-empty sorted set, blocking while all are empty",
  },
  {
    ...blockingPops,
    name: "bzpopmax",
    since: "5.0.0",
    summary:
      "Pops the member with the highest score from the first non-empty sorted set, blocking while all are empty",
  },
  {
    name: "bzmpop",
    arity: -5,
    flags: ["write", "blocking", "movablekeys"],
    keyCount: 2,
    keyUse: ["RW access delete"],
    since: "7.0.0",
    summary: "Pops members from the first non-empty sorted set, blocking while all are empty",
    complexity:
      "O(K) + O(M*log N) where K is the number of keys, N the size of the sorted set and M the number of members popped",
    syntax: "timeout numkeys key [key ...] <MIN | MAX> [COUNT count]",
  },
]);
