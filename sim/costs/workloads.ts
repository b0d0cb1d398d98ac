import { createHash } from "node:crypto";
import type { Flags } from "../shards/node.ts";

type Commands = readonly (readonly string[])[];

/** What the clients send. */
export interface Load {
  /** The member that the clients connect to. By default they are spread over all. */
  readonly at?: "leader" | "follower";
  readonly connections: number;
  /** The number of operations that a connection sends at once. */
  readonly pipeline: number;
  readonly setup?: Commands;
  /** Returns the commands of the operation with this sequence number. */
  operation(index: number): Commands;
}

export interface Workload extends Load {
  readonly nodes: "in memory" | "one member" | "three members";
  readonly flags?: Flags;
  /** The mean duration of a disk sync. The default is 2 ms. */
  readonly syncMs?: number;
}

type Operation = Pick<Load, "setup" | "operation">;

const keys = 100;
const value = "x".repeat(64);
const keyOf = (index: number): string => `key:${index % keys}`;
const strings: Commands = Array.from({ length: keys }, (_, index) => ["SET", keyOf(index), value]);

/** Counts a caller's requests per minute, like the rate-limiter-flexible package. */
const limiterScript = `redis.call('set', KEYS[1], 0, 'EX', ARGV[2], 'NX')
local consumed = redis.call('incrby', KEYS[1], ARGV[1])
local ttl = redis.call('pttl', KEYS[1])
return {consumed, ttl}`;
const limiterSha = createHash("sha1").update(limiterScript).digest("hex");

const get: Operation = { setup: strings, operation: (i) => [["GET", keyOf(i)]] };
const set: Operation = { operation: (i) => [["SET", keyOf(i), value]] };
const rateLimiter: Operation = {
  setup: [["SCRIPT", "LOAD", limiterScript]],
  operation: (i) => [["EVALSHA", limiterSha, "1", keyOf(i), "1", "60"]],
};

/** GET, with a SET in place of one in `writeEvery`. The odd cycle of keys spreads the writes over all of them. */
function mix(writeEvery: number, ...setOptions: string[]): Operation {
  return {
    setup: strings,
    operation: (i) => {
      const key = keyOf(i % (keys + 1));
      return [i % writeEvery === 0 ? ["SET", key, value, ...setOptions] : ["GET", key]];
    },
  };
}

const single = { nodes: "in memory", connections: 1, pipeline: 1 } as const;
const pipelined = { ...single, pipeline: 16 } as const;

/** The workloads whose function calls are counted. */
export const nodeWorkloads: Readonly<Record<string, Workload>> = {
  GET: { ...single, ...get },
  SET: { ...single, ...set },
  "rate limiter": { ...single, ...rateLimiter },
  "pipelined GET": { ...pipelined, ...get },
  "pipelined SET": { ...pipelined, ...set },
  "pipelined rate limiter": { ...pipelined, ...rateLimiter },
  "pipelined GETEX": { ...pipelined, setup: strings, operation: (i) => [["GETEX", keyOf(i), "EX", "60"]] },
  "pipelined HSET": { ...pipelined, operation: (i) => [["HSET", keyOf(i), `field:${i % 3}`, value]] },
  "pipelined ZADD": { ...pipelined, operation: (i) => [["ZADD", "scores", String(i), `member:${i % 300}`]] },
  "pipelined XADD": { ...pipelined, operation: () => [["XADD", "events", "*", "field", value]] },
  "pipelined LPUSH and RPOP": {
    ...pipelined,
    setup: [["LPUSH", "jobs", value]],
    operation: () => [
      ["LPUSH", "jobs", value],
      ["RPOP", "jobs"],
    ],
  },
  "pipelined MULTI with INCR and EXPIRE": {
    ...pipelined,
    operation: (i) => [["MULTI"], ["INCR", keyOf(i)], ["EXPIRE", keyOf(i), "60"], ["EXEC"]],
  },
  "durable GET": { ...single, ...get, nodes: "one member" },
  "durable SET": { ...single, ...set, nodes: "one member" },
  "durable pipelined SET": { ...pipelined, ...set, nodes: "one member" },
};

const alone = { nodes: "three members", connections: 1, pipeline: 1 } as const;
const spread = { ...alone, connections: 50 } as const;

/** With one connection, each SET is one entry and each GET one read round. A fast disk leaves few ticks between them. */
export const roundWorkloads: Readonly<Record<string, Workload>> = {
  "entry of the leader": { ...alone, ...set, at: "leader", syncMs: 0.2 },
  "entry of a follower": { ...alone, ...set, at: "follower", syncMs: 0.2 },
  "read round of the leader": { ...alone, ...get, at: "leader", syncMs: 0.2 },
  "read round of a follower": { ...alone, ...get, at: "follower", syncMs: 0.2 },
};

/** The workloads whose entries, syncs and messages are counted. */
export const clusterWorkloads: Readonly<Record<string, Workload>> = {
  "GET, 1 connection to the leader": { ...alone, ...get, at: "leader" },
  "GET, 1 connection to a follower": { ...alone, ...get, at: "follower" },
  "SET, 1 connection to the leader": { ...alone, ...set, at: "leader" },
  "SET, 1 connection to a follower": { ...alone, ...set, at: "follower" },
  "GET, 50 connections to all members": { ...spread, ...get },
  "SET, 50 connections to all members": { ...spread, ...set },
  "10 % SET, 50 connections to all members": { ...spread, ...mix(10) },
  "50 % SET, 50 connections to all members": { ...spread, ...mix(2) },
  "10 % SET, fast disk, 50 connections to all members": { ...spread, ...mix(10), syncMs: 0.2 },
  "50 % SET, fast disk, 50 connections to all members": { ...spread, ...mix(2), syncMs: 0.2 },
  "10 % SET with a TTL, 50 connections to all members": { ...spread, ...mix(10, "PX", "30") },
  "10 % SET, leased reads, 50 connections to all members": {
    ...spread,
    ...mix(10),
    flags: { "read-mode": "lease" },
  },
};
