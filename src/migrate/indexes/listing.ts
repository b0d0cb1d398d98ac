import { limits } from "../../base/limits.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { replyFieldsOf } from "../pages.ts";
import { infoField } from "../redis/info.ts";
import type { RedisSource } from "../redis/redis-source.ts";
import { bytesOf, listOf, textOf } from "./definition.ts";

/**
 * Resolves with the sorted names of the indexes in database 0, with the error if the source may have some and does not
 * list them, or with undefined if it has no search. The name of a module does not tell, because each vendor has its own.
 */
export async function listIndexes(source: RedisSource): Promise<string[] | ReplyError | undefined> {
  if (!source.includes(0)) return [];
  const reply = await source.call(0, ["FT._LIST"]);
  if (!(reply instanceof ReplyError)) return listOf(reply).map(textOf).sort();
  const count = await indexCountOf(source);
  if (count !== undefined) return count === 0 ? [] : reply;
  return reply.code !== "ERR" || /^module:name=search/m.test(source.info) ? reply : undefined;
}

/**
 * Describes the indexes that `listIndexes` does not find. Valkey can have some in every database, and Redis hides those
 * whose keys the user may not read.
 */
export async function unlistedIndexes(source: RedisSource, listedCount: number): Promise<string[]> {
  if (source.isKvorum) return [];
  const problems: string[] = [];
  for (const db of (await source.databases()).keys()) {
    if (db === 0 || db >= limits.databasesMax) continue;
    const reply = await source.call(db, ["FT._LIST"]);
    const names = reply instanceof ReplyError ? [] : listOf(reply).map((name) => bytesOf(textOf(name)));
    if (names.length === 0) continue;
    const info = await source.call(db, ["FT.INFO", names[0]!]);
    // Redis lists the indexes of database 0 in every database. Only Valkey reports a state.
    if (info instanceof ReplyError || replyFieldsOf(info).state === undefined) continue;
    for (const name of names)
      problems.push(`the search index ${name} of database ${db}: only database 0 can have indexes`);
  }
  const rest = source.isWhole ? ((await indexCountOf(source)) ?? 0) - listedCount - problems.length : 0;
  if (rest > 0)
    problems.push(
      `${rest} of the search indexes, which FT._LIST does not show: allow all keys in the source, and look in its other databases`,
    );
  return problems;
}

async function indexCountOf(source: RedisSource): Promise<number | undefined> {
  const count = infoField(String(await source.call(0, ["INFO", "everything"])), "search_number_of_indexes");
  return count === undefined ? undefined : Number(count);
}
