import { type Scenario, scenario } from "./scenario.ts";

/** Elements that are put back for a client that has disconnected. A ticket is the revision of its KVORUM TRACK. */
export const returnScenarios: readonly Scenario[] = [
  scenario(
    "arguments of returns",
    11,
    `alone KVORUM TRACK q x ; KVORUM TRACK q 0
    alone KVORUM RETURN q 1 LEFT 1-0 ; KVORUM RETURN q 1 LEFT 0-0 a ; KVORUM RETURN q 1 LEFT 1-0 a 1-1 ; KVORUM RETURN q 1 SCORES x a
    alone KVORUM RETURN q 1 LEFT 281474976710656-0 a ; KVORUM RETURN q 1 LEFT 281474976710655-0 a
    alone KVORUM RETURN q 2 LEFT 1-0 a ; KVORUM RETURN q 1 SCORES 1 a ; KVORUM RETURN q 9
    alone KVORUM RETURN q 1 ; KVORUM RETURN q 1 LEFT 1-0 a`,
  ),
  scenario(
    "the order of returned elements",
    11,
    `alone RPUSH q a b a c m x y z ; LPOP q 2 ; LPOP q ; LPOP q ; RPOP q 2 ; RPOP q ; KVORUM TRACK q 0
    alone KVORUM RETURN q 7 LEFT 3-0 a ; KVORUM RETURN q 7 LEFT 2-0 a 2-1 b
    reload
    alone KVORUM RETURN q 7 LEFT 4-0 c
    alone KVORUM RETURN q 7 RIGHT 5-0 z 5-1 y ; KVORUM RETURN q 7 RIGHT 6-0 x
    alone LRANGE q 0 -1
    alone LPOP q 9 ; KVORUM RETURN q 7 RIGHT 6-0 x ; KVORUM RETURN q 7 LEFT 2-1 b ; LRANGE q 0 -1`,
  ),
  scenario(
    "returns after removals",
    11,
    `alone KVORUM TRACK q 0 ; KVORUM TRACK z 0 ; KVORUM TRACK other 0
    alone LREM q 1 a ; LREM q -1 b ; LREM q 0 c ; ZREM z a b
    reload
    alone KVORUM RETURN q 1 LEFT 1-0 a 1-1 a 1-2 b 1-3 c 1-4 c 1-5 d ; KVORUM RETURN q 1 LEFT 1-6 a
    alone KVORUM RETURN z 2 SCORES 1 a 2 c ; KVORUM RETURN z 2 SCORES 3 c 4 b ; KVORUM RETURN other 3 LEFT 1-0 a
    alone LRANGE q 0 -1 ; ZRANGE z 0 -1 WITHSCORES
    alone LTRIM q 1 -1 ; ZREMRANGEBYSCORE z 0 +inf ; ZREMRANGEBYRANK z 0 1 ; ZREMRANGEBYLEX z [a +
    alone KVORUM RETURN q 1 LEFT 1-7 e ; KVORUM RETURN z 2 SCORES 5 e`,
  ),
  scenario(
    "the limits of recorded removals",
    11,
    `alone KVORUM TRACK z 0 ; KVORUM TRACK found 0 ; KVORUM TRACK long 0 ; ZREM z<<257: m#>>
    alone KVORUM RETURN z 1 SCORES 1 m1 2 m256 3 m257 ; ZRANGE z 0 -1
    alone ZADD found<<129: 1 m#>> ; ZREM found<<129: m#>>
    alone KVORUM RETURN found 2 SCORES 1 m128 2 m129 ; ZRANGE found 0 -1
    alone ZREM long <<65535:m>> a b ; KVORUM RETURN long 3 SCORES 1 a 2 b ; ZRANGE long 0 -1`,
  ),
  scenario(
    "many tickets and equal elements",
    11,
    `alone KVORUM TRACK q 1700000000005 ; KVORUM TRACK other 0
    alone <<66:KVORUM TRACK q 17000000#0000 ; >>DBSIZE
    state
    alone PEXPIRE q 9000 ; SWAPDB 1 2
    state
    alone <<40:KVORUM RETURN other 2 LEFT #00-0 a ; LPOP other ; >>DBSIZE
    alone KVORUM RETURN q 1 LEFT 1-0 a ; KVORUM RETURN q 68 LEFT 1-0 a ; PTTL q`,
  ),
  ...[
    "ZREMRANGEBYSCORE z -inf +inf",
    "ZREMRANGEBYRANK z 0 -1",
    "ZREMRANGEBYLEX z - +",
    "ZUNIONSTORE z 1 missing",
    "SET other v ; RENAME other z ; DEL z",
    "ZADD z 1 b ; MOVE z 1 ; FLUSHDB",
    "PEXPIRE z 9000 ; PEXPIRE z 8000 GT ; PEXPIRE z 7000 NX",
    "PERSIST z",
    "FLUSHALL",
  ].map((changes) =>
    scenario(
      `a return after ${changes}`,
      11,
      `alone KVORUM TRACK z 1700000005000
      select 1
      alone KVORUM TRACK other 0
      select 0
      entry ${changes}
      alone KVORUM RETURN z 1 SCORES 1 a ; PTTL z
      select 1
      alone KVORUM RETURN other 2 LEFT 1-0 a`,
    ),
  ),
  scenario(
    "tickets with a fallback",
    12,
    String.raw`alone KVORUM TRACK q 0 \x00first x ; KVORUM TRACK q 0 \x63first 0 ; KVORUM TRACK q 0 \x00first
    alone KVORUM TRACK q 0 \x00first 1700000005000 ; DEL q
    reload
    alone KVORUM RETURN q 1 LEFT 1-0 a ; EXISTS q ; LRANGE first 0 -1 ; PTTL first`,
  ),
  scenario(
    "tickets that expire",
    11,
    `alone KVORUM TRACK q 0 ; KVORUM RETURN q 1 LEFT 1-0 a
    wait 29000
    entry KVORUM TRACK r 0
    alone KVORUM RETURN q 1 LEFT 1-1 b
    wait 32000
    entry DBSIZE
    alone KVORUM RETURN q 1 LEFT 1-2 c
    wait 60000
    entry DBSIZE`,
  ),
  scenario(
    "moves that are undone",
    10,
    `entry KVORUM WAIT n1 0 BLMOVE q q LEFT RIGHT 0 ; KVORUM WAIT n1 0 BLMOVE r s RIGHT LEFT 0
    entry RPUSH q a b c ; RPUSH r a b ; LPUSH s x y
    entry KVORUM UNBLOCK GONE 1 2
    alone LRANGE q 0 -1 ; LRANGE r 0 -1 ; LRANGE s 0 -1`,
  ),
  scenario(
    "held replies that are undone",
    10,
    `entry KVORUM WAIT n1 0 BLMOVE q r LEFT RIGHT 0 ; KVORUM WAIT n1 0 BLMPOP 0 1 q RIGHT COUNT 3 ; KVORUM WAIT n2 0 BLPOP q 0
    entry RPUSH q a b c d e f ; PEXPIRE q 9000
    entry LREM q 1 e ; RPUSH r x
    reload
    entry KVORUM UNBLOCK GONE 1 2
    alone LRANGE q 0 -1 ; LRANGE r 0 -1 ; PTTL q
    entry KVORUM PRESENT n1
    alone LRANGE q 0 -1`,
  ),
];
