import { keySlot } from "../../../src/protocol/key-slot.ts";

type Words = readonly string[];

/** The ways in which data expires. Each is tried alone, because a read that waits for one hides a fault in another. */
export const causes = ["key", "field", "lease"] as const;
export type Cause = (typeof causes)[number];

/** Data that expires. The names of the keys, fields and values that disappear contain "gone". */
export interface ExpiringData {
  /** The commands that create the data, for one transaction. */
  readonly commands: readonly Words[];
  /** The keys that expire or lose a field. */
  readonly keys: readonly string[];
  /** The keys that exist afterwards. */
  readonly survivors: readonly string[];
}

export interface DataOptions {
  readonly ttlMs: number;
  /** A lease with the TTL `ttlMs` if the cause is "lease", and with a longer one otherwise. */
  readonly lease: string;
  /** The length of the elements of the keys named "large". With long ones, they are stored as trees. */
  readonly elementBytes: number;
}

/** Returns the commands that create one key of each type, and a large set. */
export function keysOfEachType(prefix: string, elementBytes: number): Words[] {
  return [
    ...linesOf(`SET @string 1; HSET @hash gone 1; RPUSH @list gone; SADD @set gone; GEOADD @zset 1 1 gone
      XADD @stream 1 gone 1; JSON.SET @json $ {"gone":["text"]}; PFADD @hll gone; BF.ADD @filter gone`),
    ["SADD", "@large", ...namesOf(elementBytes)],
  ].map(([name, key, ...rest]) => [name!, key!.replace("@", prefix), ...rest]);
}

export function expiringData(cause: Cause, { ttlMs, lease, elementBytes }: DataOptions): ExpiringData {
  const ttl = String(ttlMs);
  const sorted = ["RPUSH", "sorted", "string", "hash"];
  if (cause === "lease") {
    const leased = linesOf(
      `LEASE RENEW ${lease}; LEASE SET ${lease} gone:string 1; LOCK TRY gone:lock ${lease}`,
    );
    return { commands: [sorted, ...leased], keys: ["gone:string"], survivors: ["sorted"] };
  }
  if (cause === "key") {
    const created = [...keysOfEachType("gone:", elementBytes), ["LEASE", "SET", lease, "gone:leased", "1"]];
    const keys = created.map((words) => words.find((word) => word.startsWith("gone:"))!);
    const group = ["XGROUP", "CREATE", "gone:stream", "group", "0"];
    const commands = [sorted, ...created, group, ...keys.map((key) => ["PEXPIRE", key, ttl])];
    return { commands, keys, survivors: ["sorted"] };
  }
  const keys = ["gone:hash", "gone:large", "part:hash", "part:large"];
  const commands = keys.flatMap((key) => {
    const fields = key.endsWith("large") ? ["gone", ...namesOf(elementBytes)] : ["gone"];
    const kept = key.startsWith("part") ? ["kept", "1"] : [];
    return [
      ["HSET", key, ...fields.flatMap((field) => [field, "1"]), ...kept],
      ["HPEXPIRE", key, ttl, "FIELDS", String(fields.length), ...fields],
    ];
  });
  return { commands: [sorted, ...commands], keys, survivors: ["sorted", "part:hash", "part:large"] };
}

/**
 * Reads whose replies follow from the keys of the selected database. `@` stands for any key, whatever its type, and
 * `<lease>` for the ID of the lease.
 */
export const stableReads: readonly Words[] = linesOf(`
  GET @; DIGEST @; MGET absent @; STRLEN @; GETRANGE @ 0 -1; SUBSTR @ 0 -1; LCS @ @; GETBIT @ 2; BITCOUNT @; BITPOS @ 1
  BITFIELD_RO @ GET u8 0; PFCOUNT @; PFCOUNT absent @
  HGET @ gone; HMGET @ kept gone; HGETALL @; HEXISTS @ gone; HLEN @; HKEYS @; HVALS @; HSTRLEN @ gone; HRANDFIELD @
  HRANDFIELD @ -50; HSCAN @ 0 COUNT 9999; HTTL @ FIELDS 1 gone; HPTTL @ FIELDS 1 gone; HEXPIRETIME @ FIELDS 1 gone
  HPEXPIRETIME @ FIELDS 1 gone
  LLEN @; LRANGE @ 0 -1; LINDEX @ 0; LPOS @ gone
  SISMEMBER @ gone; SMISMEMBER @ gone; SCARD @; SMEMBERS @; SRANDMEMBER @; SINTER @ @; SINTERCARD 2 @ @; SUNION absent @
  SDIFF @ absent; SSCAN @ 0 COUNT 9999
  ZSCORE @ gone; ZMSCORE @ gone; ZCARD @; ZCOUNT @ -inf +inf; ZLEXCOUNT @ - +; ZRANK @ gone; ZREVRANK @ gone; ZRANGE @ 0 -1
  ZREVRANGE @ 0 -1; ZRANGEBYSCORE @ -inf +inf; ZREVRANGEBYSCORE @ +inf -inf; ZRANGEBYLEX @ - +; ZREVRANGEBYLEX @ + -
  ZRANDMEMBER @; ZUNION 2 absent @; ZINTER 2 @ @; ZDIFF 2 @ absent; ZINTERCARD 2 @ @; ZSCAN @ 0
  GEODIST @ gone gone; GEOHASH @ gone; GEOPOS @ gone; GEOSEARCH @ FROMLONLAT 1 1 BYRADIUS 1 km; GEORADIUS_RO @ 1 1 1 km
  GEORADIUSBYMEMBER_RO @ gone 1 km
  XLEN @; XRANGE @ - +; XREVRANGE @ + -; XREAD STREAMS @ 0; XPENDING @ group; XINFO CONSUMERS @ group; XINFO GROUPS @
  XINFO STREAM @
  JSON.GET @; JSON.MGET absent @ $; JSON.TYPE @; JSON.STRLEN @ $.gone[0]; JSON.ARRINDEX @ $.gone "text"; JSON.ARRLEN @ $.gone
  JSON.OBJKEYS @; JSON.OBJLEN @; JSON.RESP @; JSON.DEBUG MEMORY @
  BF.EXISTS @ gone; BF.MEXISTS @ gone; BF.CARD @; BF.INFO @; BF.SCANDUMP @ 1
  EXISTS @; TYPE @; TOUCH @; TTL @; PTTL @; EXPIRETIME @; PEXPIRETIME @; DUMP @; OBJECT ENCODING @; OBJECT REFCOUNT @
  SORT_RO @ ALPHA; SORT_RO sorted BY nosort GET gone:* GET gone:*->gone GET part:*->gone
  DBSIZE; KEYS *; KEYS @; SCAN 0 COUNT 9999; SCAN 0 COUNT 999 TYPE hash; CLUSTER COUNTKEYSINSLOT <slot>
  CLUSTER GETKEYSINSLOT <slot> 9
  RANGE PREFIX gone:; RANGE PREFIX gone: COUNT; RANGE PREFIX @ COUNT; RANGE FROM a TO z REV KEYSONLY
  LEASE KEYS <lease>; LEASE ID @; LOCK HOLDER gone:lock
  EVAL_RO return(redis.call('exists',KEYS[1])) 1 @; EVAL_RO return(redis.call('dbsize')) 0`);

/** Reads whose replies also depend on the time, on chance, on the revision or on other databases. */
export const varyingReads: readonly Words[] = linesOf(`
  GETREV @; JSON.GETREV @; OBJECT FREQ @; OBJECT IDLETIME @; MEMORY USAGE @; RANDOMKEY
  RANGE FROM gone: TO z LIMIT 1 FULL TOTAL; LEASE TTL <lease>; LEASE LIST; LOCK LIST`);

/** Replaces the placeholders of a read. `<slot>` is the slot of the key. */
export function readOf(example: Words, key: string, lease: string): string[] {
  const slot = String(keySlot(Buffer.from(key), 0, key.length));
  const values: Readonly<Record<string, string>> = { "@": key, "<lease>": lease, "<slot>": slot };
  return example.map((word) => values[word] ?? word);
}

function namesOf(bytes: number): string[] {
  return [1, 2, 3, 4].map((i) => `gone${i}`.padEnd(bytes, "."));
}

function linesOf(text: string): string[][] {
  return text
    .trim()
    .split(/\s*[;\n]\s*/)
    .map((line) => line.split(" "));
}
