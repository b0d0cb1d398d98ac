import { payload, text, ziplist } from "../../../support/rdb/old-forms.ts";
import { formatWord } from "../syntax.ts";
import { etcdRequest, type Scenario, scenario } from "./scenario.ts";

const key = Buffer.from("k");
const oneRange = etcdRequest("TxnRequest", { success: [{ request_range: { key } }] });
const nestedRange = etcdRequest("TxnRequest", {
  success: [{ request_txn: { success: [{ request_range: { key } }] } }],
});
const putAndReadHistory = etcdRequest("TxnRequest", {
  success: [{ request_put: { key } }, { request_range: { key: Buffer.from("other"), revision: 1n } }],
});
const largeIntegerList = formatWord(payload(10, text(ziplist([2n ** 53n - 1n]))));
/** A compressed library whose header announces 80 MiB. */
const oversizedLibrary = formatWord(payload(0xf5, Buffer.from("c30280050000000061", "hex")));
/** A string of 40 bytes, compressed with LZF. */
const compressedString = formatWord(payload(0, Buffer.from("c305280061e01e00", "hex")));
const loadLibrary = String.raw`FUNCTION LOAD '#!lua name=a\x0aredis.register_function("f", function() end)'`;
const limitMemory = "KVORUM SETTINGS ALWAYS 1 'memory of n1' '268435456 268435456'";
const shards = JSON.stringify(
  [0, 1].map((shard) => ({ shard, first: shard * 8192, ticket: shard, members: [] })),
);

/** Actions whose results depend on the replay rules in their title. */
export const ruleScenarios: readonly Scenario[] = [
  scenario("calendarDeadlines, boundedTransactions", 1, "multi SET k v PXAT 1800000000000"),
  scenario("longArguments", [1, 7], "alone SETRANGE k 8388608 v ; DEL k"),
  scenario(
    "generalLimits, completeCommandCosts, bulkWrites, layoutIndependentSteps",
    7,
    `alone ZADD z<<1100: # m#>>
    multi ZREMRANGEBYRANK z 0 1000
    multi SWAPDB 0 1
    multi SET k <<100:v>> ; APPEND k <<1000:v>> ; APPEND k v`,
  ),
  scenario(
    "redis8Arguments, redis8Replies, valkey9Arguments, clampedDeadlines",
    7,
    `multi BITOP DIFF result a b
    multi BITCOUNT missing a b
    multi GEOADD g 1 1 m ; GEOSEARCH g BYPOLYGON 3 0 0 3 0 0 3
    multi SET k v PXAT 9000000000000000000`,
  ),
  scenario("exactRestoredIntegers", 7, `multi RESTORE k 0 ${largeIntegerList} ; LRANGE k 0 -1`),
  scenario(
    "constantSortPattern, boundedAmplification, countedSortFields",
    7,
    `alone RPUSH list 2 1 ; MSET w1 1 w2 2 ; HSET h1 field 1
    multi SORT list BY constant BY w*
    multi SORT list GET w* STORE result
    multi SORT list BY h*->field`,
  ),
  scenario(
    "boundedScripts, sharedTimeLimit, accurateScriptCosts, linearAppends",
    7,
    `multi EVAL 'local s = "" for i = 1, 200 do s = s .. "<<50:x>>" end return os.clock() * 1e9' 0
    multi EVAL 'local depth local function f(n) depth = n pcall(f, n + 1) end f(1) return depth' 0
    multi FLUSHDB`,
  ),
  scenario(
    "infoInScripts, subscribersInScripts",
    7,
    `multi EVAL 'return redis.pcall("INFO", "server")' 0
    multi EVAL 'return redis.pcall("PUBSUB", "NUMPAT")' 0`,
  ),
  scenario(
    "pauseCompensation, advancedTime",
    7,
    `alone LEASE GRANT 5000
    alone KVORUM EXTEND 1700000000006 5000 5000
    alone KVORUM ADVANCE 1000`,
  ),
  scenario(
    "boundedEtcdRequests, markedEtcdKeys, raisedEtcdLimits",
    7,
    `alone ETCD PUT ${etcdRequest("PutRequest", { key, value: key })}
    alone ETCD TXN <<127:${oneRange}>>${nestedRange}
    alone ETCD TXN <<129:${oneRange}>>`,
  ),
  scenario(
    "largeEtcdRequests",
    [7, 8],
    `alone ETCD KEEP '' ; SETRANGE k 3000000 v ; ETCD TXN ${putAndReadHistory}`,
  ),
  scenario(
    "historyJournal, exactFlushedBytes",
    [7, 8],
    `alone ETCD KEEP '' ; SET small v ; <<16:SETRANGE k# 1048569 v ; >>FLUSHDB
    alone RANGE PREFIX small AT 2
    alone ETCD STOPHISTORY`,
  ),
  scenario(
    "flushIgnoresOmittedValues",
    9,
    `alone ETCD KEEP '' ; SET small v ; SETRANGE a 17000000 v ; FLUSHDB
    alone RANGE PREFIX small AT 2`,
  ),
  scenario("boundedLibraries", [7, 8], `multi FUNCTION RESTORE ${oversizedLibrary}`),
  scenario(
    "waitersServedOnTick",
    7,
    `entry XGROUP CREATE s g 0 MKSTREAM ; PEXPIRE s 1 ; KVORUM WAIT n1 0 XREADGROUP GROUP g c BLOCK 0 STREAMS s >
    entry XGROUP CREATE s g 0 MKSTREAM`,
  ),
  scenario(
    "boundedServing",
    [8],
    `entry <<35:KVORUM WAIT n1 0 XREAD BLOCK 0 STREAMS s 0 ; >>XADD s 1 f <<1000000:v>> ; DEL s`,
  ),
  scenario(
    "isolatedLimits",
    [8],
    `entry SESSION OPEN 5000<<5: ; KVORUM WAIT n1 0 SESSION ID 1 # 1 BLMOVE list list LEFT LEFT 0>>
    alone RPUSH list <<900000:v>> ; SESSION ID 1 5 1 BLMOVE list list LEFT LEFT 0 ; SESSION CLOSE 1 ; DEL list`,
  ),
  scenario(
    "asciiAclWhitespace, keyUseByOptions, conditionalUserChanges",
    7,
    String.raw`alone KVORUM USER a on ~a\xa0b
    alone KVORUM USER writer on +@all %W~*
    multi KVORUM AS writer EVAL 'return redis.pcall("SET", "k", "v")' 0
    multi KVORUM AS writer EVAL 'return redis.pcall("SET", "k", "v", "GET")' 0
    alone KVORUM USER writer NX off`,
  ),
  scenario("chunkedStrings", 8, "multi SETBIT k 800000 1"),
  scenario(
    "jsonDocuments, documentOptions, documentDeltas",
    8,
    `multi JSON.SET k $ [1,"<<20000:v>>"]
    multi JSON.SET k $[0] 7
    multi JSON.SET k $ 1 EX 60
    multi JSON.GETREV k`,
  ),
  scenario(
    "interruptedBatches",
    8,
    `alone SESSION OPEN 5000 
    entry SESSION BATCH 1 1 ; SETRANGE k 2000000 v ; DEL k`,
  ),
  scenario(
    "confirmedDelivery, heldReplies",
    7,
    `entry KVORUM WAIT n1 0 BLPOP list 0
    entry RPUSH list a b
    alone LRANGE list 0 -1
    entry KVORUM UNBLOCK GONE 1
    alone LRANGE list 0 -1`,
  ),
  scenario(
    "storedEncodingSizes",
    8,
    `alone KVORUM SETTINGS ALWAYS 1 hll-sparse-max-bytes 100
    multi PFADD k<<100: #>> ; STRLEN k`,
  ),
  scenario(
    "memoryBudgets, freeMemoryBudgets",
    8,
    `alone ${limitMemory} 'memory usage' '1000000 0'
    multi EVAL 'local t = {} for i = 1, 30 do t[i] = string.rep("x", 4e6 + i) end' 0`,
  ),
  scenario(
    "shardMerges, splitDiscardsHistory",
    8,
    `alone KVORUM SHARD TIME
    alone ETCD KEEP '' ; KVORUM SHARD PREPARE 1 1 8192 FORCE`,
  ),
  scenario(
    "clusterClientPorts, sharedLibraries, scriptsRejectPartialCommands, legacySplitScripts",
    8,
    `alone KVORUM SHARD ASSIGN 0 ${shards}
    alone ${loadLibrary}
    script KEYS *
    alone KVORUM SHARD RECORD cluster-client-ports 1 ''
    script KEYS *`,
  ),
  scenario("countedDecoding, prepaidDecoding", 8, `multi RESTORE k 0 ${compressedString}`),
  scenario(
    "immediateExpiry",
    10,
    `alone LEASE GRANT 1 ; LEASE SET 1 k v ; LOCK TRY lock 1 ; HSETEX h PX 1 FIELDS 1 f v
    multi EXISTS k h ; DBSIZE ; RANGE PREFIX '' COUNT
    multi LEASE KEYS 1 ; LEASE LIST ; LOCK HOLDER lock ; ETCD LEASES ''
    multi APPEND k v ; HSET h g v ; ETCD LEASEGRANT ${etcdRequest("LeaseGrantRequest", { ID: 1n, TTL: 1n })}`,
  ),
  scenario(
    "guardedReturns",
    10,
    `entry KVORUM WAIT n1 0 BLPOP list 0
    entry RPUSH list a b
    alone RENAME list other
    entry KVORUM UNBLOCK GONE 1
    alone LRANGE list 0 -1`,
  ),
  ...[
    "RENAME q r ; DEL r",
    "RENAME q r ; RENAMENX r s ; LREM s 1 a ; EXPIRE s 50",
    "RENAME q r ; DEL q ; RENAME r q",
    "RENAME q r ; SET r v",
    "RENAME q r ; LTRIM r 1 0",
    "RENAME q r ; PEXPIRE r 1",
    "RENAME q r ; KVORUM EVICT ALLKEYS r",
    "MOVE q 1 ; SWAPDB 0 1",
    "MOVE q 1 ; SWAPDB 0 1 ; FLUSHDB ; SWAPDB 0 1",
  ].map((changes) =>
    scenario(
      `guardedReturns after ${changes}`,
      11,
      `entry KVORUM WAIT n1 0 BLPOP q 0
      entry RPUSH q a b c ; LPOP q
      alone KVORUM TRACK q 0
      entry ${changes}
      alone KVORUM UNBLOCK GONE 1
      alone KVORUM RETURN q 5 LEFT 4-0 b ; KVORUM RETURN q 5
      alone LRANGE q 0 -1 ; TTL q ; EXISTS r ; LRANGE s 0 -1 ; TTL s`,
    ),
  ),
  scenario(
    "guardedReturns in a sorted set",
    10,
    `entry KVORUM WAIT n1 0 BZMPOP 0 1 q MIN COUNT 2 ; KVORUM WAIT n1 0 BZPOPMIN q 0
    entry ZADD q 1 a 2 b 3 c 4 d ; RENAME q r ; ZREM r a
    entry KVORUM UNBLOCK GONE 1
    alone ZRANGE r 0 -1 ; UNLINK r
    entry KVORUM UNBLOCK GONE 2
    alone EXISTS q r`,
  ),
  scenario("emptiedEntries", 10, "entry <<101:XADD s # f v ; >>XDEL s 2"),
  scenario("idempotentEntries", 10, "multi XADD s IDMP p i * f v"),
  scenario(
    "idempotentEntries that are repeated",
    11,
    `multi XADD s IDMPAUTO p * f v g w
    multi XADD s IDMPAUTO p * g w f v`,
  ),
  scenario(
    "bloomFilters",
    11,
    `multi EVAL 'return redis.pcall("BF.ADD", "k", "a")' 0
    multi EVAL 'return redis.pcall("RESTORE", "k", 0, "\\7\\129\\48\\22\\229\\162\\137\\190\\248\\4\\2\\7\\2\\2\\2\\5\\2\\2\\2\\4\\4\\123\\20\\174\\71\\225\\122\\116\\63\\2\\8\\4\\233\\134\\47\\178\\53\\14\\38\\64\\2\\64\\64\\2\\0\\5\\8\\58\\69\\160\\142\\80\\214\\41\\35\\2\\4\\2\\8\\4\\123\\20\\174\\71\\225\\122\\100\\63\\2\\9\\4\\74\\247\\212\\158\\222\\240\\40\\64\\2\\64\\128\\2\\0\\5\\16\\1\\9\\192\\4\\132\\64\\8\\18\\56\\128\\0\\208\\64\\9\\0\\137\\2\\3\\0\\14\\0\\117\\46\\240\\0\\0\\196\\245\\218")' 0`,
  ),
  scenario(
    "ignoredArgumentDenials, searchIndexes",
    11,
    `alone KVORUM USER joe on ~* -json.get|k +@search ; KVORUM USER ann on ~* &* +@all -@search
    multi KVORUM AS joe EVAL 'return redis.pcall("JSON.GET", "k")' 0
    multi KVORUM AS joe EVAL 'return redis.pcall("FT.CREATE", "i", "SCHEMA", "t", "TAG")' 0
    multi KVORUM AS joe EVAL 'return redis.acl_check_cmd("FT.SEARCH", "i", "*")' 0
    multi KVORUM AS ann EVAL 'return {redis.pcall("FT._LIST"), redis.pcall("SET", "k", "v")}' 0
    multi EVAL 'return {redis.pcall("FT.INFO"), redis.pcall("KVORUM", "FOR", "joe", "FT.DROPINDEX", "i")}' 0`,
  ),
  scenario(
    "indexChanges, doubleVectors, aggregations",
    12,
    `multi FT.CREATE d SCHEMA v VECTOR FLAT 6 TYPE FLOAT64 DIM 2 DISTANCE_METRIC L2 ; FT.CREATE h SCHEMA v VECTOR FLAT 2 TYPE FLOAT16
    multi FT.CREATE i SCHEMA t TAG ; EVAL 'return {redis.pcall("FT.ALTER", "i", "SCHEMA", "ADD", "n", "TAG"), redis.pcall("FT.ALIASADD", "a", "i")}' 0
    multi EVAL 'return {redis.pcall("FT.TAGVALS", "i", "t"), redis.pcall("FT.CONFIG", "GET", "*")}' 0
    multi EVAL 'return {redis.pcall("FT.AGGREGATE", "i", "*"), redis.pcall("FT.CURSOR", "DEL", "i", "1")}' 0`,
  ),
  scenario(
    "lenientDocuments",
    12,
    `alone FT.CREATE i SCHEMA t TEXT p GEO v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2
    alone HSET large t <<8388609:x>> ; HSET place p 1, ; HSET vector v '\\xff\\xff\\xff\\xff' ; HSET valid t x
    multi FT.DROPINDEX i DD ; EXISTS large ; EXISTS place ; EXISTS vector ; EXISTS valid`,
  ),
  scenario("databasePermissions", 12, "alone KVORUM USER joe on ~* +@all db=1 ; KVORUM USER ann on resetdbs"),
  scenario("lastExistingEntry", 10, "multi XADD s 1 f v ; XADD s 2 f v ; XDEL s 2 ; XREAD STREAMS s +"),
];
