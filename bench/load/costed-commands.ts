/** Number of keys or elements in each data set. */
export const dataSize = 100_000;

/** Maps consecutive numbers to a permutation of the numbers below `dataSize`, so that accesses miss the CPU cache. */
function scatter(i: number): number {
  return (i * 7_919) % dataSize;
}

/** What each placeholder of a template stands for in command number `i`. */
const placeholders: Readonly<Record<string, (i: number) => number>> = {
  i: (i) => i + 1,
  r: scatter,
  x: (i) => (scatter(i) % 331) / 100,
  y: (i) => (scatter(i) % 337) / 100,
};

/**
 * Returns a function that creates the words of command number `i`. In the template, `$i` counts from 1, `$r` is a
 * scattered number, `$x` and `$y` are coordinates, and `$32` is a value of 32 bytes. `100[words]` at the end repeats
 * the words with new numbers.
 */
export function compileTemplate(template: string): (i: number) => string[] {
  const [, first = template, count = "0", rest = ""] = /^(.*) (\d+)\[(.*)\]$/.exec(template) ?? [];
  const [head, repeated] = [first.split(" ").map(compileWord), rest.split(" ").map(compileWord)];
  const times = Number(count);
  return (i) => {
    const words = head.map((word) => word(i));
    for (let j = i * times; j < (i + 1) * times; j++) for (const word of repeated) words.push(word(j));
    return words;
  };
}

function compileWord(word: string): (i: number) => string {
  const [, before, name = "", after] = /^(.*)\$([irxy])(.*)$/.exec(word) ?? [];
  const numberOf = placeholders[name];
  if (numberOf !== undefined) return (i) => `${before}${numberOf(i)}${after}`;
  const text = /^\$\d+$/.test(word) ? "v".repeat(Number(word.slice(1))) : word;
  return () => text;
}

/** A command template, and how many times it is executed. */
export type Repeated = readonly [template: string, count: number];

const batches = dataSize / 1_000;

/** A JSON object, and an array of 10,000 such objects. */
const profile =
  '{"name":"somebody","visits":1,"load":0.25,"active":true,"tags":["a","b"],"home":{"city":"Oslo"}}';
const profiles = `[${Array(10_000).fill(profile)}]`;

/** The commands that create each data set. A workload gets the data sets that it names as a word or a key prefix. */
export const dataSets: Readonly<Record<string, readonly Repeated[]>> = {
  key: [["MSET 1000[key:$r $r]", batches]],
  blob: [["SET blob $1000000", 1]],
  text: [["SET text $1000", 1]],
  hash: [["HSET hash 1000[f$r $r]", batches]],
  user: [["HSET user:$r name somebody mail some@example.com visits 1 role admin", dataSize]],
  list: [["RPUSH list 1000[$r]", batches]],
  set: [["SADD set 1000[m$r]", batches]],
  set2: [["SADD set2 1000[m$i0]", batches]],
  zset: [["ZADD zset 1000[$i m$r]", batches]],
  zset2: [["ZADD zset2 1000[$r.5 m$i0]", batches]],
  geo: [["GEOADD geo 1000[$x $y m$r]", batches]],
  hll: [["PFADD hll 1000[$i]", 20]],
  hll2: [["PFADD hll2 500[$i]", 1]],
  doc: [[`JSON.SET doc:$r $ ${profile}`, dataSize]],
  docs: [[`JSON.SET docs $ ${profiles}`, 1]],
  filter: [
    ["BF.RESERVE filter 0.01 1000000", 1],
    ["BF.MADD filter 1000[m$i]", batches],
  ],
  stream: [
    ["XADD stream $i job $32", dataSize],
    ["XGROUP CREATE stream group 0", 1],
  ],
  pending: [
    ["XADD pending $i job $32", dataSize / 2],
    ["XGROUP CREATE pending group 0", 1],
    ["XREADGROUP GROUP group first STREAMS pending >", 1],
  ],
};

/** Returns the templates in `lines`, which are separated by "|", each with the same count. */
function repeat(count: number, ...lines: string[]): Repeated[] {
  return lines.flatMap((line) => line.split(" | ")).map((template) => [template, count]);
}

/** Transactions of one repeated command, by family. The counts make each take about 10 ms or more. */
export const commandWorkloads: Readonly<Record<string, readonly Repeated[]>> = {
  strings: [
    ...repeat(
      5_000,
      "GET key:$r | SET key:$r $32 | SET new:$i $32 | SET new:$i $32 EX 60 NX | SET new:$i $1000",
      "INCR key:$r | APPEND key:$r abc | GETDEL key:$r | GETEX key:$r EX 60 | SETRANGE blob $r abc",
    ),
    ...repeat(2_000, "INCRBYFLOAT key:$r 1.5 | DIGEST text"),
    ...repeat(100, "MGET 100[key:$r] | MSET 100[key:$r $32]"),
    ...repeat(20, "GET blob | SET new:$i $1000000 | COPY blob new:$i | DIGEST blob"),
    ...repeat(4, "LCS text text"),
  ],
  keys: [
    ...repeat(5_000, "EXISTS key:$r | TTL key:$r | EXPIRE key:$r 60 | DEL key:$r | RENAME key:$r new:$i"),
    ...repeat(5_000, "COPY user:$r new:$i | DUMP user:$r | MEMORY USAGE key:$r"),
    ...repeat(100, "DEL 100[key:$r] | SCAN 0 MATCH key:* COUNT 100"),
    ...repeat(1, "KEYS key:* | KEYS key:*x | COPY zset new REPLACE | DUMP hash | DUMP zset | DUMP stream"),
    ...repeat(1, "SORT list | SORT set ALPHA STORE new | SORT list BY key:* LIMIT 0 10"),
  ],
  "bitmaps and HyperLogLogs": [
    ...repeat(5_000, "SETBIT blob $r 1 | GETBIT blob $r | PFADD hll $r"),
    ...repeat(5_000, "BITFIELD blob INCRBY u8 $r 1 GET i16 $r"),
    ...repeat(100, "PFADD hll 100[$r] | PFADD new:$i 100[$r] | PFCOUNT hll hll2 | PFMERGE new hll hll2"),
    ...repeat(20, "BITCOUNT blob | BITOP XOR new blob blob"),
  ],
  hashes: [
    ...repeat(
      5_000,
      "HGET hash f$r | HSET hash f$r $32 | HSET hash new$i $32 | HDEL hash f$r | HINCRBY hash f$r 1",
      "HSET new:$i a 1 b 2 c 3 | HGET user:$r mail | HGETALL user:$r | HINCRBY user:$r visits 1",
    ),
    ...repeat(2_000, "HINCRBYFLOAT hash f$r 1.5 | HEXPIRE hash 60 FIELDS 1 f$r"),
    ...repeat(100, "HMGET hash 100[f$r] | HSET hash 100[new$i $32] | HDEL hash 100[f$r]"),
    ...repeat(100, "HSCAN hash 0 COUNT 100 | HRANDFIELD hash -100 WITHVALUES"),
    ...repeat(1, "HGETALL hash | HKEYS hash"),
  ],
  lists: [
    ...repeat(
      5_000,
      "RPUSH list $32 | LPUSH list $32 | LPOP list | LMOVE list new LEFT RIGHT | LLEN list",
      "LINDEX list $r | LSET list $r $32 | LTRIM list 1 -1",
    ),
    ...repeat(100, "RPUSH list 100[$32] | LPOP list 100 | LRANGE list 500 999"),
    ...repeat(2, "LRANGE list 0 -1 | LPOS list none | LREM list 0 $r | LINSERT list BEFORE none x"),
  ],
  sets: [
    ...repeat(5_000, "SISMEMBER set m$r | SADD set new$i | SREM set m$r | SPOP set | SMOVE set new m$r"),
    ...repeat(100, "SMISMEMBER set 100[m$r] | SADD set 100[new$i] | SREM set 100[m$r] | SPOP set 100"),
    ...repeat(100, "SRANDMEMBER set 100 | SSCAN set 0 COUNT 100"),
    ...repeat(1, "SMEMBERS set | SINTER set set2 | SUNIONSTORE new set set2 | SDIFFSTORE new set set2"),
  ],
  "sorted sets": [
    ...repeat(
      5_000,
      "ZSCORE zset m$r | ZRANK zset m$r | ZCOUNT zset $r +inf | ZADD zset $r new$i | ZADD new:$i 1 a",
      "ZINCRBY zset 1000 m$r | ZREM zset m$r | ZPOPMIN zset | ZREMRANGEBYSCORE zset 0 $i",
      "ZRANGEBYSCORE zset $r +inf LIMIT 0 10",
    ),
    ...repeat(100, "ZMSCORE zset 100[m$r] | ZADD zset 100[$r new$i] | ZREM zset 100[m$r] | ZPOPMIN zset 100"),
    ...repeat(100, "ZREMRANGEBYRANK zset 0 99 | ZRANDMEMBER zset -100 | ZSCAN zset 0 COUNT 100"),
    ...repeat(1, "ZRANGE zset 0 -1 | ZRANGE zset2 0 -1 WITHSCORES | ZRANGESTORE new zset 0 -1"),
    ...repeat(1, "ZUNIONSTORE new 2 zset zset2 | ZINTERSTORE new 2 zset zset2 | ZDIFF 2 zset zset2"),
  ],
  geo: [
    ...repeat(5_000, "GEOADD geo $x $y new$i | GEOPOS geo m$r | GEODIST geo m$r m$i | GEOHASH geo m$r"),
    ...repeat(500, "GEOSEARCH geo FROMLONLAT $x $y BYRADIUS 2 km"),
    ...repeat(2, "GEOSEARCH geo FROMLONLAT 1 1 BYRADIUS 80 km ASC WITHDIST WITHCOORD"),
  ],
  streams: [
    ...repeat(
      5_000,
      "XADD stream * job $32 | XADD stream MAXLEN ~ 100000 * job $32 | XDEL stream $r | XLEN stream",
      "XRANGE stream $r + COUNT 10 | XREADGROUP GROUP group first COUNT 1 STREAMS stream >",
      "XACK pending group $i | XCLAIM pending group second 0 $i",
    ),
    ...repeat(
      100,
      "XREAD COUNT 100 STREAMS stream $r | XREADGROUP GROUP group first COUNT 100 STREAMS stream >",
      "XACK pending group 100[$i] | XPENDING pending group - + 100 | XAUTOCLAIM pending group c$i 0 0",
    ),
    ...repeat(1, "XRANGE stream - + | XINFO STREAM pending FULL COUNT 0"),
  ],
  JSON: [
    ...repeat(
      5_000,
      `JSON.GET doc:$r | JSON.GET doc:$r $.home.city | JSON.SET new:$i $ ${profile} | JSON.SET doc:$r $.visits $i`,
      'JSON.NUMINCRBY doc:$r $.load 0.1 | JSON.ARRAPPEND doc:$r $.tags "c" | JSON.DEL doc:$r $.tags[0]',
      'JSON.MERGE doc:$r $ {"home":{"zip":1},"load":null} | JSON.OBJKEYS doc:$r | JSON.TOGGLE doc:$r $.active',
    ),
    ...repeat(100, 'JSON.STRAPPEND docs $[0].name "x" | JSON.GET docs $[-1].visits | JSON.ARRPOP docs $ 0'),
    ...repeat(
      2,
      `JSON.SET new:$i $ ${profiles} | JSON.GET docs | JSON.RESP docs | JSON.GET docs $..city`,
      'JSON.GET docs $[?(@.visits>1)] | JSON.GET docs $[?(@.name=~"(a|b)+dy")] | JSON.ARRINDEX docs $ 1',
      "JSON.NUMINCRBY docs $[*].load 0.1 | JSON.SET docs $[*].visits $i",
    ),
  ],
  "Bloom filters": [
    ...repeat(5_000, "BF.ADD filter $i | BF.EXISTS filter $r | BF.ADD filter:$r $i | BF.INFO filter"),
    ...repeat(
      20,
      "BF.MADD filter 1000[$i] | BF.MEXISTS filter 1000[$r] | BF.RESERVE filter:$i:new 0.01 500000",
    ),
  ],
  coordination: [...repeat(5_000, "GETREV key:$r"), ...repeat(100, "RANGE FROM key:$r LIMIT 100")],
};
