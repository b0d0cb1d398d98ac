import type { Command } from "./definition.ts";
import { commands } from "./table.ts";

/**
 * What a command needs in a sharded cluster:
 *
 *     member   nothing but the member that the client is connected to
 *     keys     the shard of its keys
 *     shards   every shard
 *     home     the home shard, which has the databases 1 to 15
 */
export type ShardScope = "member" | "keys" | "shards" | "home";

/** Returns the scope of a command in database `db`. It does not look into wrapped or queued commands. */
export function shardScopeOf({ id }: Command, db: number): ShardScope {
  return (db === 0 ? inSplitDatabase : inOtherDatabases)[id]!;
}

function scopeOf({ fullName, route, isWrite }: Command, isSplit: boolean): ShardScope {
  const ofKeys = isSplit ? "keys" : "home";
  if (/^(dbsize|keys|scan|randomkey|flushdb)$/.test(fullName)) return isSplit ? "shards" : "home";
  if (/^(watch|changes|watchkeys|lock\|acquire|consistency\|await)$/.test(fullName)) return ofKeys;
  if (route === "local" || route === "transaction") return "member";
  // After SESSION ID, only the container's name is looked up, and its subcommand is a write.
  if (/^(flushall$|function$|script\b)/.test(fullName)) return "shards";
  if (fullName.startsWith("function|")) return isWrite ? "shards" : "member";
  if (/^(swapdb$|etcd\|)/.test(fullName)) return "home";
  return /^(session|cluster)\|/.test(fullName) ? "member" : ofKeys;
}

const inSplitDatabase: readonly ShardScope[] = commands.map((command) => scopeOf(command, true));
const inOtherDatabases: readonly ShardScope[] = commands.map((command) => scopeOf(command, false));
