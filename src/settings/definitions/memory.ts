import { limits } from "../../base/limits.ts";
import { noEviction, policyNames } from "../../engine/state/eviction/policy.ts";
import { type DatabaseLimit, databaseLimits } from "../database-limits.ts";
import type { Definition } from "../definition.ts";
import * as types from "../types.ts";

/** Settings for the memory limit, eviction and the key history. */
export class MemorySettings {
  readonly maxmemoryBytes: Definition<number> = {
    name: "maxmemory",
    type: types.bytes,
    default: "0",
    scope: "cluster",
    help: "memory limit, such as 500mb; above it, keys are evicted according to maxmemory-policy, or commands that need memory are rejected; 0: no limit; in a container, the default is half of its memory limit",
  };
  readonly maxmemoryScope: Definition<"process" | "data"> = {
    name: "maxmemory-scope",
    type: types.oneOf(["process", "data"]),
    default: "process",
    scope: "start",
    help: "what an explicit maxmemory limits: process (the data and 80 MiB for the process) or data, as in Redis; a redis.conf and the flags of redis-server imply data",
  };
  readonly maxmemoryPolicy: Definition<string> = {
    name: "maxmemory-policy",
    type: types.oneOf(policyNames),
    default: noEviction,
    scope: "cluster",
    placeholder: "POLICY",
    help: "which keys to evict above maxmemory, as in Redis: allkeys-lru, allkeys-lfu, volatile-ttl …; noeviction: none",
  };
  readonly maxmemoryDatabases: Definition<readonly DatabaseLimit[]> = {
    name: "maxmemory-databases",
    type: databaseLimits,
    default: "",
    scope: "cluster",
    help: 'a limit and a policy for single databases, such as "0 0 allkeys-lru 1 512mb noeviction"; a limit of 0: only maxmemory; other databases follow maxmemory-policy',
  };
  readonly maxmemorySamples: Definition<number> = {
    name: "maxmemory-samples",
    type: types.integer(1, limits.evictionSamplesMax),
    cap: limits.evictionSamplesMax,
    default: "5",
    scope: "cluster",
    help: "number of keys sampled for each evicted key",
  };
  readonly lfuLogFactor: Definition<number> = {
    name: "lfu-log-factor",
    type: types.integer(0, types.int32Max),
    default: "10",
    scope: "cluster",
    placeholder: "FACTOR",
    help: "the higher this factor, the more accesses it takes to increment the LFU counter of a key",
  };
  readonly lfuDecayMinutes: Definition<number> = {
    name: "lfu-decay-time",
    type: types.integer(0, types.int32Max),
    default: "1",
    scope: "cluster",
    placeholder: "MINUTES",
    help: "idle time after which the LFU counter of a key is decremented; 0: never",
  };
  readonly cacheBytes: Definition<number> = {
    name: "cache",
    type: types.bytes,
    default: "0",
    scope: "start",
    help: "run as a cache of this size: shorthand for memory, maxmemory and the policy allkeys-lru; 0: disabled",
  };
  readonly containerBytes: Definition<number> = {
    name: "container-memory",
    type: types.bytes,
    default: "0",
    scope: "start",
    help: "memory that the whole process may use, which determines the default maxmemory and the size of buffers; 0: the cgroup's limit",
  };
  readonly historyBytesMax: Definition<number> = {
    name: "history-size",
    isHidden: true,
    type: types.bytes,
    default: "256mb",
    scope: "node",
    help: "memory for earlier values of keys, which watches and etcd clients read; only databases that they have used keep a history",
  };
  readonly historyMsMax: Definition<number> = {
    name: "history-age",
    isHidden: true,
    type: types.seconds(0, Number.MAX_SAFE_INTEGER / 1000),
    default: "3600",
    scope: "node",
    help: "discard earlier values of keys after this time; 0: only when they exceed history-size",
  };
  readonly historyRevisionsMax: Definition<number> = {
    name: "history-revisions",
    isHidden: true,
    type: types.integer(0),
    default: "0",
    scope: "node",
    help: "discard earlier values of keys after this many revisions, but not within a minute; 0: no limit",
  };
}
