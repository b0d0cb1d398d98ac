import { limits } from "../base/limits.ts";
import { encodeArguments } from "../engine/executor/transaction.ts";
import { denialOf } from "../engine/state/users/user.ts";
import { engineVersionMax } from "../engine/version.ts";
import { commandNamed } from "../protocol/commands/table.ts";
import type { IndexStatistics } from "../search/replies/info.ts";
import type { ServerContext } from "../server/context.ts";
import type { IndexInfo, Overview } from "./api.ts";

const info = commandNamed("ft.info")!;

/** Describes the search indexes for which a user may execute FT.INFO. Unlike that command, it reads no keys. */
export function indexesFor(
  { replica, access }: ServerContext,
  userName: string,
): Pick<Overview, "indexes" | "hasMoreIndexes"> {
  const { indexes } = replica.store;
  const user = access.users.get(userName)!;
  const all = indexes.all.map((definition) => ({ definition, statistics: indexes.statisticsOf(definition) }));
  const listed: IndexInfo[] = [];
  for (const { definition, statistics } of all.sort((a, b) => rankOf(a.statistics) - rankOf(b.statistics))) {
    const { name, schema } = definition;
    const args = encodeArguments([Buffer.from("FT.INFO"), Buffer.from(name, "latin1")]);
    if (denialOf(user, info, args, 0, engineVersionMax, indexes) !== undefined) continue;
    if (listed.length === limits.overviewIndexesMax) return { indexes: listed, hasMoreIndexes: true };
    const { documents, bytes, failures, latestFailures, progress, isPaused } = statistics;
    const { keyType, prefixes } = schema;
    listed.push({
      name,
      keyType,
      prefixes,
      documents,
      bytes,
      failures,
      latestFailures,
      progress,
      isPaused,
    });
  }
  return listed.length > 0 ? { indexes: listed } : {};
}

function rankOf({ progress, failures }: IndexStatistics): number {
  return progress < 1 ? 0 : failures > 0 ? 1 : 2;
}
