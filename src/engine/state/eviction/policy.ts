/** A value of `maxmemory-policy`. */
export type PolicyName =
  `${"volatile" | "allkeys"}-${"lru" | "lrm" | "lfu" | "random"}` | "volatile-ttl" | "noeviction";

/** How keys are chosen for eviction: Redis' `maxmemory-policy`. */
export interface EvictionPolicy {
  readonly name: PolicyName;
  /** Whether only keys with a TTL are evicted. */
  readonly isVolatile: boolean;
  /** Which keys are evicted first: least recently used or modified, least frequently used, random, or next to expire. */
  readonly by: "lru" | "lrm" | "lfu" | "random" | "ttl";
}

/** All policies except `noeviction`, which rejects writes instead. */
const policies: readonly EvictionPolicy[] = [
  { name: "volatile-lru", isVolatile: true, by: "lru" },
  { name: "volatile-lfu", isVolatile: true, by: "lfu" },
  { name: "volatile-random", isVolatile: true, by: "random" },
  { name: "volatile-ttl", isVolatile: true, by: "ttl" },
  { name: "volatile-lrm", isVolatile: true, by: "lrm" },
  { name: "allkeys-lru", isVolatile: false, by: "lru" },
  { name: "allkeys-lfu", isVolatile: false, by: "lfu" },
  { name: "allkeys-random", isVolatile: false, by: "random" },
  { name: "allkeys-lrm", isVolatile: false, by: "lrm" },
];

export const noEviction = "noeviction";

/** The valid values of `maxmemory-policy`. */
export const policyNames: readonly string[] = [...policies.map(({ name }) => name), noEviction];

/** Returns the policy with this name, or undefined if keys are never evicted. */
export function policyNamed(name: string): EvictionPolicy | undefined {
  return policies.find((policy) => policy.name === name);
}
