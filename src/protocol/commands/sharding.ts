import type { Arguments } from "../arguments.ts";

/**
 * How a command behaves in a sharded cluster. The router, the engine, KvClient, COMMAND and the command reference
 * all read it. A command that only accesses the keys that it names needs none.
 */
export interface Sharding {
  /** Redis' `request_policy`: where a cluster client sends the command. */
  readonly request?: "all_nodes" | "all_shards" | "multi_shard" | "special";
  /** Redis' `response_policy`: how the replies are merged. Without one, arrays are concatenated. */
  readonly response?:
    | "all_succeeded"
    | "one_succeeded"
    | "agg_sum"
    | "agg_min"
    | "agg_logical_and"
    | "special";
  /** What a "special" policy means: one cursor visits all shards, or a random reply that is not null is chosen. */
  readonly special?: "cursor" | "random";
  /**
   * What the command needs. The default is "keys" for reads and writes, and "member" otherwise. A read or write
   * without keys must state it. In addition to the values of `ShardScope`:
   *
   *     database   every shard in database 0, and the home shard in the other databases
   *     written    the connected shard, and those that the client has written to
   *     any        nothing: it has the same effect at any member, so a forwarded transaction may contain it
   */
  readonly scope?: ShardScope | "database" | "written" | "any";
  /** Set for a "multi_shard" command that kvorum does not divide, because it would no longer be atomic. */
  readonly isAtomic?: true;
  /** Set if a transaction may contain the command although it needs every shard. They all execute it afterwards. */
  readonly repeatsAfterExec?: true;
  /** Set if the command causes push messages, which cannot be forwarded. */
  readonly pushes?: true;
  /** Set if the command is typical of Redis Cluster clients. */
  readonly marksClusterClient?: true;
  /** Returns the position of the glob pattern that restricts the command's keys, or 0 if there is none. */
  readonly patternAt?: (args: Arguments) => number;
  /** Whether the command needs all of database 0 in one shard, because it orders, leases or moves its keys. */
  readonly needsUnsplitDatabase?: (args: Arguments, db: number, etcdDatabase: number) => boolean;
  /** Set if the command depends on one order of all keys and revisions, which only the home shard has. */
  readonly isOrdered?: true;
  /** Set if the engine executes the command in any shard, and at any stage of a split. */
  readonly isUnchecked?: true;
}

/**
 * What a command needs in a given database:
 *
 *     member   nothing but the member that the client is connected to
 *     keys     the shard of its keys
 *     shards   every shard
 *     home     the home shard, which has the databases 1 to 15
 */
export type ShardScope = "member" | "keys" | "shards" | "home";

/** The part of `Command` that this file reads. */
interface Sharded {
  readonly sharding: Sharding;
  readonly isWrite: boolean;
}

/** Returns the scope of a command in database `db`. It does not look into wrapped or queued commands. */
export function shardScopeOf({ sharding: { scope } }: Sharded, db: number): ShardScope {
  if (scope === "keys") return db === 0 ? "keys" : "home";
  if (scope === "database") return db === 0 ? "shards" : "home";
  return scope === "shards" || scope === "home" ? scope : "member";
}

/** Whether a command treats each of its keys on its own, so that it can be divided among shards. */
export function maySpread({ sharding }: Sharded): boolean {
  return sharding.request === "multi_shard" && !sharding.isAtomic;
}

/** Returns the number of arguments after the keys of a command that may spread, such as the path of JSON.MGET. */
export function argumentsAfterKeys({ lastKey }: { readonly lastKey: number }): number {
  return -1 - lastKey;
}

/** Whether Redis Cluster clients add up the replies of all shards, so that each must cover only its own keys. */
export function isSummedByClients({ sharding, isWrite }: Sharded): boolean {
  return sharding.scope === "database" && !isWrite && sharding.special !== "random";
}

/** Returns the policies as COMMAND INFO reports them. */
export function tipsOf({ sharding: { request, response } }: Sharded): string[] {
  return [
    ...(request ? [`request_policy:${request}`] : []),
    ...(response ? [`response_policy:${response}`] : []),
  ];
}

/** The sharding of ranges, leases and locks. */
export const ordered: Sharding = {
  scope: "keys",
  isOrdered: true,
  needsUnsplitDatabase: (_, db) => db === 0,
};
