import { connections, epochMs, heavy, scatter, text, times, type Words, type Workload } from "./workload.ts";

const hash = (i: number): string => `session:${i % 1_000}`;
const fields = (i: number): string[] => times(10, (at) => [`field${at}`, text(i + at, 20)]).flat();
const hashes = (): Words[] => times(1_000, (i) => ["HSET", hash(i), ...fields(i)]);
const field = (i: number): string => `field${scatter(i, 10)}`;

const hashWorkloads: readonly Workload[] = [
  { name: "HGET", setup: hashes, operation: (i) => [["HGET", hash(i), field(i)]] },
  { name: "HMGET of 3 fields", setup: hashes, operation: (i) => [["HMGET", hash(i), ...times(3, field)]] },
  { name: "HGETALL of 10 fields", setup: hashes, operation: (i) => [["HGETALL", hash(i)]] },
  { name: "HSET of 1 field", setup: hashes, operation: (i) => [["HSET", hash(i), field(i), text(i, 20)]] },
  { name: "HSET of 10 fields", operation: (i) => [["HSET", hash(i), ...fields(i)]] },
  {
    name: "DUMP of 100 fields",
    setup: () => [["HSET", "profile", ...times(100, (i) => [`field${i}`, text(i, 20)]).flat()]],
    operation: () => [["DUMP", "profile"]],
    ...heavy,
  },
  { name: "HINCRBY", setup: hashes, operation: (i) => [["HINCRBY", hash(i), "views", 1]] },
  { name: "HEXPIRE", setup: hashes, operation: (i) => [["HEXPIRE", hash(i), 3_600, "FIELDS", 1, field(i)]] },
];

const list = (i: number): string => `feed:${i % 100}`;
const lists = (): Words[] => times(100, (i) => ["RPUSH", list(i), ...times(100, (at) => text(at, 50))]);

const listWorkloads: readonly Workload[] = [
  {
    name: "LPUSH and RPOP",
    setup: lists,
    operation: (i) => [
      ["LPUSH", list(i), text(i, 50)],
      ["RPOP", list(i)],
    ],
  },
  {
    name: "LPUSH and LTRIM",
    setup: lists,
    operation: (i) => [
      ["LPUSH", list(i), text(i, 50)],
      ["LTRIM", list(i), 0, 99],
    ],
  },
  {
    name: "LPUSH; LMOVE; LREM",
    setup: lists,
    operation: (i) => [
      ["LPUSH", list(i), text(0, 50)],
      ["LMOVE", list(i), `active:${i % 100}`, "LEFT", "LEFT"],
      ["LREM", `active:${i % 100}`, 1, text(0, 50)],
    ],
  },
  { name: "LINDEX", setup: lists, operation: (i) => [["LINDEX", list(i), scatter(i, 100)]] },
  { name: "LRANGE of 100", setup: lists, operation: (i) => [["LRANGE", list(i), 0, 99]], ...heavy },
  {
    name: "SORT of 100 numbers",
    setup: () => [["RPUSH", "prices", ...times(100, (i) => scatter(i, 100_000))]],
    operation: () => [["SORT", "prices"]],
    ...heavy,
  },
];

/** Returns the setup of the sets `a` and `b`, which have half of their members in common. */
const overlapping = (count: number, member: (i: number) => string | number) => (): Words[] => [
  ["SADD", "a", ...times(count, member)],
  ["SADD", "b", ...times(count, (i) => member(i + count / 2))],
];
const id = (i: number): number => 10_000 + 37 * i;
const tag = (i: number): string => `tag:${text(i, 8)}`;
const [integers, strings] = [overlapping(400, id), overlapping(200, tag)];
const online = (): Words[] => [["SADD", "online", ...times(10_000, tag)]];

const setWorkloads: readonly Workload[] = [
  {
    name: "SADD and SREM",
    setup: online,
    operation: (i) => [
      ["SADD", "online", `guest:${i}`],
      ["SREM", "online", `guest:${i}`],
    ],
  },
  {
    name: "SISMEMBER in 400 integers",
    setup: integers,
    operation: (i) => [["SISMEMBER", "a", id(scatter(i, 800))]],
  },
  {
    name: "SISMEMBER in 10000 strings",
    setup: online,
    operation: (i) => [["SISMEMBER", "online", tag(2 * i)]],
  },
  { name: "SRANDMEMBER", setup: online, operation: () => [["SRANDMEMBER", "online"]] },
  { name: "SMEMBERS of 200", setup: strings, operation: () => [["SMEMBERS", "a"]], ...heavy },
  { name: "SINTER of 400 integers", setup: integers, operation: () => [["SINTER", "a", "b"]], ...heavy },
  { name: "SINTER of 200 strings", setup: strings, operation: () => [["SINTER", "a", "b"]], ...heavy },
  {
    name: "SINTER of 1000 integers",
    setup: overlapping(1_000, id),
    operation: () => [["SINTER", "a", "b"]],
    ...heavy,
  },
  { name: "SSCAN of 100", setup: online, operation: () => [["SSCAN", "online", 0, "COUNT", 100]], ...heavy },
  {
    name: "SUNIONSTORE of 100 integers",
    setup: overlapping(100, id),
    operation: () => [["SUNIONSTORE", "c", "a", "b"]],
    ...heavy,
  },
  { name: "SDIFF of 200 strings", setup: strings, operation: () => [["SDIFF", "a", "b"]], ...heavy },
  {
    name: "SUNIONSTORE of 200 strings",
    setup: strings,
    operation: () => [["SUNIONSTORE", "c", "a", "b"]],
    ...heavy,
  },
];

const player = (i: number): string => `player:${i % 9_001}`;
const board = (): Words[] => [
  ["ZADD", "board", ...times(9_001, (i) => [scatter(i, 100_000), player(i)]).flat()],
];
const timeline = (name: string, first: number, count: number = 100): Words => [
  "ZADD",
  name,
  ...times(count, (i) => [epochMs + 977 * i, `post:${first + i}`]).flat(),
];

const sortedSetWorkloads: readonly Workload[] = [
  {
    name: "ZADD in 9000 members",
    setup: board,
    operation: (i) => [["ZADD", "board", scatter(i + 7, 100_000), player(scatter(i, 3_000))]],
  },
  { name: "ZINCRBY", setup: board, operation: (i) => [["ZINCRBY", "board", 1 + (i % 50), player(i)]] },
  { name: "ZSCORE", setup: board, operation: (i) => [["ZSCORE", "board", player(i)]] },
  { name: "ZREVRANK", setup: board, operation: (i) => [["ZREVRANK", "board", player(i)]] },
  { name: "ZREVRANGE of 10", setup: board, operation: () => [["ZREVRANGE", "board", 0, 9, "WITHSCORES"]] },
  {
    name: "ZRANGEBYSCORE of 100 times",
    setup: () => [timeline("timeline", 0)],
    operation: () => [["ZRANGEBYSCORE", "timeline", epochMs, "+inf", "WITHSCORES"]],
    ...heavy,
  },
  {
    name: "ZADD and ZREMRANGEBYSCORE",
    operation: (i) => [
      ["ZADD", `recent:${i % 100}`, epochMs + i, `request:${i}`],
      ["ZREMRANGEBYSCORE", `recent:${i % 100}`, "-inf", epochMs + i - 2_000],
    ],
  },
  {
    name: "ZADD and ZPOPMIN",
    setup: board,
    operation: (i) => [
      ["ZADD", "board", -i, `job:${i}`],
      ["ZPOPMIN", "board"],
    ],
  },
  {
    name: "ZINTERSTORE of 1000 members",
    setup: () => [timeline("a", 0, 1_000), timeline("b", 500, 1_000)],
    operation: () => [["ZINTERSTORE", "c", 2, "a", "b"]],
    ...heavy,
  },
  {
    name: "ZUNIONSTORE of 100 members",
    setup: () => [timeline("a", 0), timeline("b", 50)],
    operation: () => [["ZUNIONSTORE", "c", 2, "a", "b"]],
    ...heavy,
  },
];

/** Returns a position in a city of about 20 by 20 km. */
const position = (i: number): string[] => [
  (13.25 + scatter(i, 30_000) / 1e5).toFixed(5),
  (52.42 + scatter(~i - 7, 18_000) / 1e5).toFixed(5),
];
const drivers = (): Words[] => [
  ["GEOADD", "drivers", ...times(1_000, (i) => [...position(i), `driver:${i}`]).flat()],
];

const geoWorkloads: readonly Workload[] = [
  {
    name: "GEOADD",
    setup: drivers,
    operation: (i) => [["GEOADD", "drivers", ...position(i), `driver:${i % 1_000}`]],
  },
  {
    name: "GEOSEARCH within 2 km",
    setup: drivers,
    operation: (i) => [
      ["GEOSEARCH", "drivers", "FROMLONLAT", ...position(i), "BYRADIUS", 2, "km", "ASC", "WITHDIST"],
    ],
    ...heavy,
  },
];

const event = (i: number): string[] => ["type", "click", "user", `user:${i}`, "page", text(i, 30)];

/** Each connection has its own stream, which it replaces at the start of a cycle, so that it knows the IDs. */
function consume(i: number): Words[] {
  const stream = `jobs:${i % connections}`;
  const start = [
    ["DEL", stream],
    ["XGROUP", "CREATE", stream, "workers", 0, "MKSTREAM"],
  ];
  return [
    ...(i < connections ? start : []),
    ["XADD", stream, `${epochMs + i}-0`, ...event(i)],
    ["XREADGROUP", "GROUP", "workers", "w1", "COUNT", 1, "STREAMS", stream, ">"],
    ["XACK", stream, "workers", `${epochMs + i}-0`],
  ];
}

const streamWorkloads: readonly Workload[] = [
  {
    name: "XADD with MAXLEN",
    operation: (i) => [["XADD", "events", "MAXLEN", "~", 10_000, "*", ...event(i)]],
  },
  {
    name: "XRANGE of 100",
    setup: () => times(1_000, (i) => ["XADD", "events", `${epochMs + i}-0`, ...event(i)]),
    operation: (i) => [["XRANGE", "events", epochMs + i, "+", "COUNT", 100]],
    ...heavy,
  },
  { name: "XADD; XREADGROUP; XACK", operation: consume },
];

export const collectionWorkloads: readonly Workload[] = [
  ...hashWorkloads,
  ...listWorkloads,
  ...setWorkloads,
  ...sortedSetWorkloads,
  ...geoWorkloads,
  ...streamWorkloads,
];
