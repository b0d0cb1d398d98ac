import { type Scenario, scenario } from "./scenario.ts";

const copyByPayload = `EVAL 'return redis.call("RESTORE", KEYS[2], 0, redis.call("DUMP", KEYS[1]))' 2`;
const copyByChunks = `EVAL 'local at = 0 repeat local chunk = redis.call("BF.SCANDUMP", KEYS[1], at) at = chunk[1] if at > 0 then redis.call("BF.LOADCHUNK", KEYS[2], at, chunk[2]) end until at == 0' 2`;

/** Reaches the commands and weights of Bloom filters. */
export const filterScenarios: readonly Scenario[] = [
  scenario(
    "arguments of Bloom filters",
    12,
    `multi BF.RESERVE f 0 10 ; BF.RESERVE f 1 10 ; BF.RESERVE f x 10 ; BF.RESERVE f 0.01 0
    multi BF.RESERVE f 0.01 10 EXPANSION 2 NONSCALING ; BF.RESERVE f 0.01 10 EXPANSION 32769 ; BF.RESERVE f 0.01 1073741824
    multi BF.INSERT f NOCREATE ITEMS a ; BF.INSERT f CAPACITY 5 ITEMS ; BF.INSERT f OTHER ITEMS a
    multi BF.EXISTS f a ; BF.MEXISTS f a b ; BF.CARD f ; BF.INFO f ; BF.SCANDUMP f 0
    multi SET text v ; BF.ADD text a ; BF.EXISTS text a ; BF.RESERVE text 0.01 10 ; BF.CARD text
    multi BF.RESERVE f 0.01 10 ; BF.RESERVE f 0.01 10 ; GET f ; TYPE f
    multi BF.LOADCHUNK g 1 header ; BF.LOADCHUNK f x data ; BF.LOADCHUNK f 900 data ; BF.SCANDUMP f x`,
  ),
  scenario(
    "Bloom filters that grow or fill up",
    12,
    `multi BF.ADD default a ; BF.ADD default a ; BF.INFO default
    multi BF.INSERT f CAPACITY 4 ERROR 0.001 EXPANSION 3 ITEMS<<60: item#>>
    multi BF.INFO f ; BF.INFO f FILTERS ; BF.CARD f ; MEMORY USAGE f
    multi BF.EXISTS f item7 ; BF.EXISTS f <<900:long>>
    multi BF.MEXISTS f<<200: item#>>
    reload
    alone BF.MADD f<<900: item#>>
    script BF.ADD f other
    multi BF.RESERVE full 0.01 3 NONSCALING ; BF.MADD full a b c a d e ; BF.ADD full f
    multi BF.INSERT layers CAPACITY 1 EXPANSION 1 ERROR 1e-320 ITEMS<<40: item#>>`,
  ),
  scenario(
    "copies of Bloom filters",
    12,
    `alone BF.INSERT f CAPACITY 4 ITEMS<<20: item#>> ; BF.INSERT large CAPACITY 100000 ITEMS a b
    multi DUMP f ; BF.SCANDUMP f 0 ; BF.SCANDUMP f 1
    multi ${copyByPayload} f restored ; ${copyByPayload} large restoredLarge
    multi ${copyByChunks} f loaded ; ${copyByChunks} large loadedLarge
    multi COPY large copy ; BF.ADD copy c ; BF.EXISTS large c
    multi BF.MEXISTS restored item1 other ; BF.MEXISTS loadedLarge a c ; BF.INFO loaded`,
  ),
  scenario(
    "Bloom filters in a full store",
    12,
    `entry KVORUM SCRIPTGROWTH 0 0 ; BF.RESERVE refused 0.01 100000 ; BF.ADD small a
    entry KVORUM SCRIPTGROWTH 0 0 1000000 ; BF.RESERVE cached 0.01 100000
    entry KVORUM SCRIPTGROWTH 1000000 1000000 ; BF.RESERVE admitted 0.01 100000
    alone EXISTS refused ; EXISTS small ; EXISTS cached ; EXISTS admitted`,
  ),
];
