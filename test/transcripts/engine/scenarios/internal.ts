import { type Scenario, scenario } from "./scenario.ts";

const library = String.raw`'#!lua name=a\x0aredis.register_function("f", function() return 1 end)'`;
const set = `EVAL 'return redis.pcall("SET", "k", "v")' 0`;
const deleteAndSet = `EVAL 'redis.call("DEL", "k") return redis.pcall("SET", "k", ARGV[1])' 0 <<5000:v>>`;
const [parent, child] = [0, 1].map((shard) => ({ shard, first: shard * 8192, ticket: shard, members: [] }));
const splitPlan = JSON.stringify({ founders: [{ id: "n2", about: "" }], parent, child });

/** The commands that members write to the log. */
export const internalScenarios: readonly Scenario[] = [
  scenario(
    "long arguments",
    7,
    `alone KVORUM PART a 9 4 0 ab ; KVORUM PART a 9 4 2 cd ; KVORUM PART b 9 4 0 ab
    state
    alone KVORUM JOIN a 2 SET k '' ; GET k
    alone KVORUM JOIN b 2 SET k ''
    alone KVORUM PART c 9 2 0 ab ; KVORUM ABORT c ; KVORUM JOIN c 2 SET k ''`,
  ),
  scenario(
    "users",
    7,
    `alone KVORUM USER a on ; KVORUM USER b on ; KVORUM SESSION 5000 a
    alone KVORUM DROPUSER b missing
    state
    alone KVORUM LOADUSERS * first n1 c c 'on nopass' a ''
    alone KVORUM LOADUSERS stale second n1 c c ''`,
  ),
  scenario(
    "scripts in a full store",
    7,
    `alone SET k v
    multi KVORUM FULL default ${set}
    multi KVORUM FULL default ${deleteAndSet}
    multi DEL k ; SET k v
    multi KVORUM EXHAUSTED default ${deleteAndSet}
    multi KVORUM NOLEASE default EVAL 'return redis.pcall("LEASE", "GRANT", 5000)' 0
    multi KVORUM NOLEASE default ${set}
    alone KVORUM SCRIPTTIME 1
    multi EVAL 'for i = 1, 1e6 do end' 0`,
  ),
  scenario(
    "the growth limit",
    9,
    `entry KVORUM SCRIPTGROWTH 0 0 ; EVAL 'redis.call("SETRANGE", "k", 50000, "v")' 0
    entry KVORUM SCRIPTGROWTH 0 0 ; COPY k refused ; ${set}
    alone STRLEN k ; EXISTS refused
    entry KVORUM SCRIPTGROWTH 100000 100000 ; COPY k admitted
    alone EXISTS admitted`,
  ),
  scenario(
    "eviction",
    7,
    String.raw`alone MSET a v b v ; SET c v EX 100 ; LEASE GRANT 5000 ; LEASE SET 3 d v
    alone KVORUM USED \x01\x00\x00\x00\x00\x05
    alone KVORUM EVICT VOLATILE a c missing ; KVORUM EVICT ALLKEYS b d
    alone EXISTS a ; EXISTS b c ; EXISTS d`,
  ),
  scenario(
    "settings and libraries of members",
    9,
    `alone KVORUM CONFIGURE n1 20 '' ; KVORUM CONFIGURE n2 4 '' ; KVORUM CONFIGURE n3 0 ''
    multi SWAPDB 0 19 ; SWAPDB 0 20
    alone KVORUM LIBRARY a 0 5 ${library} ; KVORUM LIBRARY a -1 5 ${library} ; FCALL f 0
    state
    alone KVORUM LIBRARY a 5 6 '' ; FCALL f 0`,
  ),
  scenario(
    "subscriber counts",
    9,
    `multi KVORUM SUBSCRIBERS 1 0 news 2 1 n* 3 2 news 5 ; EVAL 'return redis.call("PUBLISH", "news", "m")' 0
    multi KVORUM SUBSCRIBERS 1 ; EVAL 'return {redis.call("SPUBLISH", "news", "m"), redis.call("PUBSUB", "CHANNELS", "n*")}' 0`,
  ),
  scenario(
    "link sessions",
    9,
    `alone KVORUM LINK OPEN 5000 ; SESSION ID 1 1 1 INCR n ; SESSION ID 1 2 1 GET n
    alone KVORUM LINK RENEW 1 2 ; KVORUM LINK SEAL 1 1 2 3
    alone SESSION ID 1 3 1 INCR n`,
  ),
  // The slots of the keys a and d move, and those of b, c and f stay.
  scenario(
    "blocked commands during a split",
    9,
    `entry KVORUM WAIT n1 0 BLPOP b 0 ; KVORUM WAIT n1 0 BLPOP c 0 ; KVORUM WAIT n1 0 BLMOVE f d LEFT LEFT 0
    entry KVORUM WAIT n1 0 XREAD BLOCK 0 STREAMS d $ ; RPUSH b x y ; RPUSH c x ; RENAME b a
    alone KVORUM SHARD PREPARE 1 1 8192 ; KVORUM SHARD FREEZE 1 ${splitPlan}
    entry KVORUM WAIT n1 0 XREAD BLOCK 0 STREAMS d 1-1
    alone KVORUM SHARD CANCEL 1 ; LRANGE a 0 -1 ; LRANGE c 0 -1`,
  ),
  scenario(
    "returns to a slot that has moved",
    11,
    `alone KVORUM TRACK b 0 ; KVORUM TRACK c 0 ; KVORUM TRACK d 0 ; RPUSH b x ; RENAME b a
    alone KVORUM SHARD PREPARE 1 1 8192 ; KVORUM SHARD FREEZE 1 ${splitPlan} ; KVORUM SHARD RELEASE 1
    alone KVORUM RETURN b 1 LEFT 1-0 y ; KVORUM RETURN c 2 LEFT 1-0 y ; KVORUM RETURN d 3 LEFT 1-0 y
    alone KVORUM SHARD SWEEP`,
  ),
  scenario(
    "blocked commands of a member's own batch",
    9,
    `alone SESSION OPEN 5000 ; SESSION OPEN 5000 ; SESSION OPEN 5000
    entry SESSION BATCH 1 1 ; KVORUM WAIT n1 0 BLPOP q 0 ; KVORUM WAIT n1 0 BLPOP q 0 ; KVORUM WAIT n1 0 SESSION ID 3 1 1 BLPOP r 0
    entry SESSION BATCH 1 2 ; RPUSH q a
    entry SESSION BATCH 2 1 ; RPUSH q b ; RPUSH r c
    alone KVORUM UNBLOCK ERROR<<9: #>> ; KVORUM UNBLOCK GONE<<9: #>> ; SESSION ID 3 1 1 BLPOP r 0 ; LRANGE q 0 -1`,
  ),
  scenario(
    "confirmations",
    9,
    `entry KVORUM WAIT n1 0 BLPOP q 0 ; KVORUM WAIT n2 0 BLPOP q 0
    entry KVORUM DOUBT n1 0 ; RPUSH q a b c
    entry KVORUM CONFIRM 1 99
    entry KVORUM CONFIRM 1 3 1 4
    entry KVORUM UNBLOCK GONE 1 2
    alone LRANGE q 0 -1`,
  ),
];
