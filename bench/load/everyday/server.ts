import { createHash } from "node:crypto";
import { epochMs, heavy, text, times, type Words, type Workload } from "./workload.ts";

/** Counts a caller's requests per minute, like the rate-limiter-flexible package. */
export const rateLimiterScript = `redis.call('set', KEYS[1], 0, 'EX', ARGV[2], 'NX')
local consumed = redis.call('incrby', KEYS[1], ARGV[1])
local ttl = redis.call('pttl', KEYS[1])
return {consumed, ttl}`;
const unlockScript = `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end
return 0`;
const documentScript = `local order = cjson.decode(redis.call('get', KEYS[1]))
order.status = ARGV[1]
redis.call('set', KEYS[1], cjson.encode(order))
return #order.items`;
const order = JSON.stringify({ status: "new", items: times(5, (i) => ({ sku: text(i, 12), count: i + 1 })) });

export function shaOf(script: string): string {
  return createHash("sha1").update(script).digest("hex");
}

const load = (script: string): Words => ["SCRIPT", "LOAD", script];
const transaction = (...commands: Words[]): Words[] => [["MULTI"], ...commands, ["EXEC"]];

/** Transactions, scripts, and operations that involve no key. */
export const serverWorkloads: readonly Workload[] = [
  {
    name: "MULTI of INCR and EXPIRE",
    operation: (i) => transaction(["INCR", `hits:${i}`], ["EXPIRE", `hits:${i}`, 60]),
  },
  {
    name: "MULTI of 100 SET",
    operation: (i) =>
      transaction(...times(100, (at) => ["SET", `item:${(i % 100) * 100 + at}`, text(at, 100)])),
    ...heavy,
  },
  {
    name: "MULTI of a sliding window",
    operation: (i) =>
      transaction(
        ["ZREMRANGEBYSCORE", `window:${i % 100}`, 0, epochMs + i - 2_000],
        ["ZADD", `window:${i % 100}`, epochMs + i, `request:${i}`],
        ["ZCARD", `window:${i % 100}`],
        ["EXPIRE", `window:${i % 100}`, 60],
      ),
  },
  {
    name: "WATCH with MULTI",
    setup: () => times(1_000, (i) => ["SET", `stock:${i}`, 0]),
    operation: (i) => [
      ["WATCH", `stock:${i % 1_000}`],
      ["GET", `stock:${i % 1_000}`],
      ...transaction(["SET", `stock:${i % 1_000}`, i]),
    ],
  },
  {
    name: "Script of a rate limiter",
    setup: () => [load(rateLimiterScript)],
    operation: (i) => [["EVALSHA", shaOf(rateLimiterScript), 1, `caller:${i}`, 1, 60]],
  },
  {
    name: "Script that releases a lock",
    setup: () => [load(unlockScript)],
    operation: (i) => [
      ["SET", `lock:${i}`, text(i, 32), "NX", "PX", 30_000],
      ["EVALSHA", shaOf(unlockScript), 1, `lock:${i}`, text(i, 32)],
    ],
  },
  {
    name: "Script with cjson",
    setup: () => [load(documentScript), ...times(1_000, (i) => ["SET", `order:${i}`, order])],
    operation: (i) => [["EVALSHA", shaOf(documentScript), 1, `order:${i % 1_000}`, "paid"]],
  },
  {
    name: "PUBLISH to 1 subscriber",
    setup: () => [["SUBSCRIBE", "news"]],
    operation: (i) => [["PUBLISH", "news", text(i, 100)]],
  },
  { name: "PING", operation: () => [["PING"]] },
  { name: "INFO", operation: () => [["INFO"]], ...heavy },
  {
    name: "Connection with HELLO",
    operation: () => [
      ["HELLO", 3],
      ["CLIENT", "SETINFO", "LIB-NAME", "node-redis"],
      ["CLIENT", "SETINFO", "LIB-VER", "5.10.0"],
    ],
    cycle: 10,
    pipeline: 1,
    reconnects: true,
  },
];
