import { heavy, scatter, text, times, usualCycle, type Words, type Workload } from "./workload.ts";

const key = (i: number): string => `cache:user:${i}`;
const values = (count: number, bytes: number) => (): Words[] =>
  times(count, (i) => ["SET", key(i), text(i, bytes)]);
const small = values(usualCycle, 100);

const sized = (
  [
    ["100 B", 100, {}],
    ["1 KB", 1_000, {}],
    ["10 KB", 10_000, heavy],
    ["100 KB", 100_000, heavy],
  ] as const
).flatMap(([size, bytes, shape]): Workload[] => [
  {
    name: `GET ${size}`,
    setup: values("cycle" in shape ? shape.cycle : usualCycle, bytes),
    operation: (i) => [["GET", key(i)]],
    ...shape,
  },
  { name: `SET ${size}`, operation: (i) => [["SET", key(i), text(i, bytes)]], ...shape },
]);

/** A bitmap has one bit for each of a million users. */
const bitmapBytes = 131_072;
const bitmaps = (): Words[] => times(2, (i) => ["SET", `active:${i}`, text(i, bitmapBytes)]);
const bit = (i: number): number => scatter(i, bitmapBytes * 8);

const days = times(7, (day) => `visitors:${day}`);
const visitors = (): Words[] =>
  days.flatMap((name, day) =>
    times(20, (batch) => ["PFADD", name, ...times(1_000, (i) => `user:${day * 5_000 + batch * 1_000 + i}`)]),
  );

/** Operations on strings, including bitmaps and HyperLogLogs, and on keys of any type. */
export const stringWorkloads: readonly Workload[] = [
  ...sized,
  { name: "SET with EX", operation: (i) => [["SET", key(i), text(i, 100), "EX", 3_600]] },
  { name: "GETEX", setup: small, operation: (i) => [["GETEX", key(i), "EX", 3_600]] },
  {
    name: "MGET of 100 keys",
    setup: small,
    operation: (i) => [["MGET", ...times(100, (at) => key(scatter(i * 100 + at, usualCycle)))]],
    ...heavy,
  },
  {
    name: "MSET of 100 keys",
    operation: (i) => [
      ["MSET", ...times(100, (at) => [key((i * 100 + at) % usualCycle), text(at, 100)]).flat()],
    ],
    ...heavy,
  },
  { name: "INCR", operation: (i) => [["INCR", `hits:${i}`]] },
  { name: "INCRBYFLOAT", operation: (i) => [["INCRBYFLOAT", `balance:${i}`, "19.99"]] },
  { name: "GETRANGE", setup: small, operation: (i) => [["GETRANGE", key(i), 10, 49]] },
  {
    name: "COPY of 100 KB",
    setup: values(1, 100_000),
    operation: () => [["COPY", key(0), "copy", "REPLACE"]],
    ...heavy,
  },
  { name: "EXISTS", setup: small, operation: (i) => [["EXISTS", key(2 * i)]] },
  { name: "EXPIRE", setup: small, operation: (i) => [["EXPIRE", key(i), 3_600]] },
  {
    name: "TTL",
    setup: () => times(usualCycle, (i) => ["SET", key(i), i, "EX", 3_600]),
    operation: (i) => [["TTL", key(i)]],
  },
  {
    name: "SET NX and DEL",
    operation: (i) => [
      ["SET", `lock:${i}`, text(i, 32), "NX", "PX", 30_000],
      ["DEL", `lock:${i}`],
    ],
  },
  {
    name: "SCAN with MATCH",
    setup: small,
    operation: () => [["SCAN", 0, "MATCH", "cache:user:1*", "COUNT", 100]],
    ...heavy,
  },
  { name: "SETBIT", setup: bitmaps, operation: (i) => [["SETBIT", "active:0", bit(i >> 1), i % 2]] },
  { name: "GETBIT", setup: bitmaps, operation: (i) => [["GETBIT", "active:0", bit(i)]] },
  {
    name: "BITFIELD",
    setup: bitmaps,
    operation: (i) => [["BITFIELD", "active:0", "INCRBY", "u8", `#${scatter(i, bitmapBytes)}`, 1]],
  },
  { name: "BITCOUNT of 128 KB", setup: bitmaps, operation: () => [["BITCOUNT", "active:0"]], ...heavy },
  {
    name: "BITOP AND of 128 KB",
    setup: bitmaps,
    operation: () => [["BITOP", "AND", "both", "active:0", "active:1"]],
    ...heavy,
  },
  {
    name: "BITPOS in 128 KB",
    setup: () => [["SETBIT", "seats", bitmapBytes * 8 - 1, 1]],
    operation: () => [["BITPOS", "seats", 1]],
    ...heavy,
  },
  { name: "PFADD", setup: visitors, operation: (i) => [["PFADD", days[i % 7]!, `guest:${i}`]] },
  { name: "PFCOUNT of 1 key", setup: visitors, operation: (i) => [["PFCOUNT", days[i % 7]!]], ...heavy },
  { name: "PFCOUNT of 7 keys", setup: visitors, operation: () => [["PFCOUNT", ...days]], ...heavy },
  {
    name: "PFCOUNT of a sparse key",
    setup: () => [["PFADD", "readers", ...times(1_000, (i) => `user:${i}`)]],
    operation: () => [["PFCOUNT", "readers"]],
    ...heavy,
  },
  { name: "PFMERGE of 7 keys", setup: visitors, operation: () => [["PFMERGE", "week", ...days]], ...heavy },
];
