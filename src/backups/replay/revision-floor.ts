import { raisedRevisionMax } from "../../engine/commands/etcd/import.ts";
import { loggedCommands } from "../../engine/executor/logged-commands.ts";
import { restoredRevision } from "../../log/check/restore.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Clock } from "../../platform/clock.ts";
import { sentWords } from "./command-filter.ts";
import type { History } from "./history.ts";
import { readAllEntries } from "./read-entries.ts";

/**
 * Returns a revision above all that the clusters in a source can have issued. It does not depend on the target, so
 * a second restore from that source also exceeds the revisions of the first.
 */
export async function revisionFloor(histories: readonly History[], clock: Clock): Promise<number> {
  const known: { readonly revision: number; readonly createdWallMs: number }[] = [];
  for (const history of histories) {
    for (const { meta, wallMs } of history.bases)
      known.push({ revision: meta.revision, createdWallMs: wallMs });
    const newest = history.bases.at(-1);
    if (newest !== undefined)
      known.push({ revision: await highestRaise(history, newest.meta.index), createdWallMs: newest.wallMs });
  }
  return Math.max(...known.map((one) => restoredRevision(one, clock.wallMs())));
}

/** Returns the highest revision that an import has set with ETCD RAISE after `index`, which elapsed time does not bound. */
async function highestRaise(history: History, index: number): Promise<number> {
  let highest = 0;
  for await (const batch of readAllEntries(history, index))
    for (const { kind, payload } of batch) {
      if (kind !== entryKinds.commands || !/\nraise(?:shard)?\r/i.test(payload.toString("latin1"))) continue;
      for (const { words } of loggedCommands(payload)) {
        const revision = /^etcd raise(?:shard)? (\d+)$/i.exec(sentWords(words).slice(0, 3).join(" "))?.[1];
        if (Number(revision) <= raisedRevisionMax) highest = Math.max(highest, Number(revision));
      }
    }
  return highest;
}
