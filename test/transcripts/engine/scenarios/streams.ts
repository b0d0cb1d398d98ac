import { type Scenario, scenario } from "./scenario.ts";

const copy = (from: string, to: string): string =>
  `EVAL 'return redis.call("RESTORE", KEYS[2], 0, redis.call("DUMP", KEYS[1]))' 2 ${from} ${to}`;
const append = (from: string, to: string): string =>
  `EVAL 'return redis.call("XRESTORE", KEYS[2], redis.call("DUMP", KEYS[1]))' 2 ${from} ${to}`;
const restore = (key: string): string =>
  `EVAL 'return redis.call("RESTORE", KEYS[1], 0, redis.call("GET", "payload"))' 1 ${key}`;
const smallBlocks = "KVORUM SETTINGS ALWAYS 1 stream-node-max-entries 4";

/** Idempotent IDs, and entries that are inserted or deleted inside a stream. */
export const streamScenarios: readonly Scenario[] = [
  scenario(
    "arguments of idempotent entries",
    11,
    `multi XADD s IDMP p i 1-1 f v
    multi XADD s IDMP p i IDMPAUTO p * f v
    multi XADD s IDMP '' i * f v ; XADD s IDMPAUTO '' * f v
    multi XADD s IDMP p '' * f v
    multi XADD s IDMPAUTO p * ; XADD s MAXLEN 1 IDMP p ; XADD s NOMKSTREAM IDMPAUTO p
    multi XADD s NOMKSTREAM IDMP p i * f v ; XCFGSET s IDMP-MAXSIZE 1 ; XIDMPRECORD s p i 1
    multi XADD s MAXLEN ~ 5 LIMIT 1 KEEPREF IDMP p i * f v ; SET text v
    multi XCFGSET text IDMP-MAXSIZE 1 ; XIDMPRECORD text p i 1 ; XINSERT text 1 f v
    multi XCFGSET s IDMP-DURATION 0 ; XCFGSET s IDMP-DURATION 86401 ; XCFGSET s IDMP-MAXSIZE 0 ; XCFGSET s IDMP-MAXSIZE 10001
    multi XCFGSET s ; XCFGSET s IDMP-MAXSIZE ; XCFGSET s OTHER 1 ; XCFGSET s IDMP-MAXSIZE x ; XCFGSET s IDMP-MAXSIZE 1 IDMP-MAXSIZE 1
    multi XCFGSET s IDMP-DURATION 86400 IDMP-MAXSIZE 10000 ; ${copy("s", "highest")}
    multi XCFGSET s IDMP-DURATION 1 IDMP-MAXSIZE 1 ; ${copy("s", "lowest")}`,
  ),
  scenario(
    "idempotent IDs of several producers, keys and databases",
    11,
    `alone KVORUM SETTINGS ALWAYS 1 stream-idmp-maxsize 2 stream-idmp-duration 50
    multi XADD s IDMP p a * f v ; XADD s IDMP p b * f v ; XADD s IDMP q a * f v ; XADD t IDMP p a * f v
    multi XADD s IDMP p a * f v ; XADD s IDMP p c * f v ; XADD s IDMP p b * f v ; XADD s IDMP q a * f v
    multi XADD s IDMP p a * f v ; XADD t IDMP p a * f v ; XINFO STREAM s
    multi XADD s IDMP <<1100:p>> a * f v ; XADD s IDMP <<1100:p>> a * f v ; MEMORY USAGE s
    multi XADD s IDMPAUTO r * f v g w ; XADD s IDMPAUTO r * f w g v ; XADD s IDMPAUTO r * fv '' g w ; XADD s IDMPAUTO r * f v f v
    reload
    multi XCFGSET s IDMP-MAXSIZE 2 ; XADD s IDMP q a * f v ; COPY s s DB 1
    multi XCFGSET s IDMP-MAXSIZE 3 ; XADD s IDMP q a * f v ; XINFO STREAM s FULL
    multi XCFGSET s IDMP-DURATION 51 ; XADD s IDMP q a * f v ; XADD t IDMP p a * f v
    select 1
    multi XTRIM s MAXLEN 0 ; XADD s IDMP q a * f v ; XLEN s
    multi DEL s ; XADD s IDMP q a * f v`,
  ),
  // The first two waits end 1 ms before and exactly when the oldest IDs expire.
  scenario(
    "idempotent IDs that expire",
    11,
    `alone XADD s 1 f v ; XCFGSET s IDMP-DURATION 1 ; <<9:XADD s IDMP p i# * f v ; >>XADD s IDMP q old * f v
    multi XADD s IDMP q new * f v
    wait 993
    multi XADD s IDMP p i1 * f v ; XINFO STREAM s ; EVAL 'redis.call("SET", "payload", redis.call("DUMP", "s"))' 0 ; ${restore("before")}
    wait -2
    multi XINFO STREAM s ; DUMP s ; ${restore("after")}
    multi XADD s IDMP p i9 * f v
    multi XTRIM s MAXLEN 100 ; XTRIM s MAXLEN 5
    state
    multi XADD s * f v ; XINFO STREAM s
    wait 1000
    multi XADD s * f v ; XINFO STREAM s`,
  ),
  scenario(
    "idempotent IDs that are recorded and restored",
    11,
    `alone XADD s 1 f v ; XADD s 1700000000000 f v ; XADD s 1700000000001 f v ; XINFO STREAM s
    multi XIDMPRECORD s p i x ; XIDMPRECORD s '' i 1 ; XIDMPRECORD s p '' 1 ; XIDMPRECORD s p i 2
    multi XIDMPRECORD s p i 1700000000000 ; XIDMPRECORD s p i 1700000000000 ; XIDMPRECORD s p i 1700000000001
    multi XIDMPRECORD s q expired 1 ; XIDMPRECORD s q j 1700000000001 ; XADD s IDMP p i * f v
    multi DUMP s ; ${copy("s", "t")}
    multi XADD t IDMP p i * f v ; XADD t IDMP q j * f v ; XADD t IDMP q expired * f v ; XINFO STREAM t
    multi XADD same IDMP r k * f v ; ${append("same", "s")} ; XINFO STREAM s
    multi XADD fewer * f v ; XCFGSET fewer IDMP-MAXSIZE 1 ; ${append("fewer", "s")} ; XINFO STREAM s
    multi XCFGSET same IDMP-DURATION 1 ; XCFGSET same IDMP-DURATION 100 ; DUMP same`,
  ),
  scenario(
    "inserted entries",
    11,
    `alone ${smallBlocks} ; <<10:XADD s #0 f v ; >>XGROUP CREATE s g 0 ; XREADGROUP GROUP g c COUNT 3 STREAMS s >
    multi XINSERT s 0 f v ; XINSERT s x f v ; XINSERT s 1 f v g ; XINSERT missing 1 f v
    multi XINSERT s 20 f w ; XINSERT s 100 f w
    multi XINSERT s 5 f v ; XINSERT s 25 g w h x ; XINSERT s 45 f v
    multi XDEL s 50 80 ; XINSERT s 50 f w ; XINSERT s 80 f w ; XINFO STREAM s
    multi XINSERT s 110 f v ; XDEL s 110 ; XINSERT s 110 f w ; XADD s 110-* f v
    multi XINFO GROUPS s ; XPENDING s g ; XPENDING s g - + 10 ; XINFO CONSUMERS s g
    reload
    multi XRANGE s - + ; XREVRANGE s 50 20 ; DUMP s
    entry XDEL s 110-1 ; KVORUM WAIT n1 0 XREAD BLOCK 0 STREAMS s 110
    entry XINSERT s 110-1 f w`,
  ),
  scenario(
    "trims that examine the groups",
    [11],
    `alone <<1600:XADD s # f v ; >>XGROUP CREATE s g 0 ; XREADGROUP GROUP g c COUNT 1 STREAMS s >
    multi XTRIM s MAXLEN 1598 ACKED ; XTRIM s MAXLEN 1598 DELREF ; XREADGROUP GROUP g c COUNT 1 STREAMS s >
    alone <<1600:XGROUP CREATE s g# $ ; >>XLEN s
    alone XTRIM s MAXLEN 0 DELREF ; XLEN s`,
  ),
  scenario(
    "deleted entries",
    10,
    `alone ${smallBlocks} ; <<9:XADD s # f v g w ; >>XADD s 10 other v ; <<4:XADD t # f# v ; >>XADD t 5 f v ; XDEL t 2
    multi XDEL s 1 4 6 9 ; MEMORY USAGE s
    multi XRANGE s - + ; XREVRANGE s + - ; DUMP s
    reload
    multi XDEL s 10 ; XREAD STREAMS s + ; XTRIM s MINID 3 ; XINFO STREAM s
    multi XTRIM s MAXLEN 0 ; XREAD STREAMS s +
    entry KVORUM WAIT n1 0 XREAD BLOCK 0 STREAMS s missing + +
    entry XADD s 11 f v ; XADD s 12 f v`,
  ),
];
