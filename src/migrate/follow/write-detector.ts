import { quoted } from "../../remote/escape.ts";
import type { RedisSource } from "../redis/redis-source.ts";
import type { ChangeFeed } from "./change-feed.ts";
import { KeyNames, keyOf } from "./key-names.ts";

/** The number of changed keys that are named in a message, and whose type is checked. */
const shownMax = 5;
const checkedMax = 1_000;

/**
 * Runs `work`, and describes the writes of clients to the source in that time, or returns "" if there were none.
 * Keys and hash fields continue to expire, so an invalidation alone does not prove a write.
 */
export async function writesDuring(
  feed: ChangeFeed,
  source: RedisSource,
  work: () => Promise<unknown>,
): Promise<string> {
  // A kvorum follower must first apply the earlier writes, so that they are not counted.
  await feed.sync();
  // The statistics cover a longer time than the names, so they count every expiration among these.
  const before = await feed.poll();
  await feed.sync();
  const changed = new KeyNames<true>();
  feed.onChange = (name) => changed.usage < 1 && changed.set(name, true);
  await work();
  await feed.sync();
  feed.onChange = undefined;
  const after = await feed.poll();

  const expiredKeys = after.expiredKeys - before.expiredKeys;
  const expiredFields = after.expiredFields - before.expiredFields;
  const keys = [...changed.keys()].slice(0, checkedMax).map(keyOf);
  const remaining = await existingExceptHashes(source, [...after.databases.keys()], keys);
  const names = (remaining.length > 0 ? remaining : keys).slice(0, shownMax).map((key) => quoted(key));
  const description =
    names.length === 0 ? "consumer groups or functions" : `keys such as ${names.join(", ")}`;
  if (after.writes !== undefined) return after.writes === before.writes ? "" : description;
  // With several databases, a key may exist because its name has expired in another one.
  const remainingMax = before.databases.size > 1 ? expiredKeys : 0;
  if (changed.size > expiredKeys + expiredFields || remaining.length > remainingMax) return description;
  if (source.isKvorum) return "";
  if (after.lastSave !== before.lastSave) return writesDuring(feed, source, work);
  return after.changes === before.changes ? "" : description;
}

/** Returns the keys that exist with a type other than hash, the only one that can partly expire. */
async function existingExceptHashes(
  source: RedisSource,
  databases: readonly number[],
  keys: readonly Buffer[],
): Promise<Buffer[]> {
  const types = await Promise.all(
    keys.map((key) => Promise.all(databases.map((db) => source.call(db, ["TYPE", key])))),
  );
  const found = types.map((replies) => replies.map(String).filter((type) => type !== "none"));
  return keys.filter((_, i) => found[i]!.length > 0 && !found[i]!.includes("hash"));
}
