import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { State } from "../../state/state.ts";
import { introducedIn } from "../../version.ts";

/** Commands that compact the selected database's change history, or stop recording it. */
export const historyCommands: EngineCommands = {
  "kvorum|forget": { run: forget, since: 5, allocates: "none", event: "none" },
  "etcd|stophistory": { run: stop, since: introducedIn.historyJournal, allocates: "none", event: "none" },
};

/**
 * KVORUM FORGET revision [VALUES]: compacts the history, and frees the discarded changes. With VALUES, it
 * keeps the changes and discards only their large values. That option is not sent before engine version 8
 * (the version of the rules for applying log entries).
 */
function forget({ args, state: { history, revision }, db, out }: Execution): void {
  const upTo = Math.min(Number(args.text(2)), revision);
  if (args.count > 3) history.of(db).journal.compactLargeValues(upTo);
  else if (history.isKept(db) && upTo >= history.firstKnown(db)) history.forgetUpTo(db, upTo);
  history.removeCompacted(removalsFreedAtOnce);
  out.ok();
}

/** ETCD STOPHISTORY: discards the history and stops recording it. Replies with 1, or 0 if there was none. */
function stop({ state, db, out }: Execution): void {
  out.integer(Number(state.history.isKept(db)));
  stopHistory(state, db);
}

/** Discards the history of a database, if it has one. */
export function stopHistory({ history }: State, db: number): void {
  if (history.isKept(db)) history.stop(db);
  history.removeCompacted(removalsFreedAtOnce);
}

/**
 * Maximum number of compacted key deletions that one command frees per database. They take about 3 ms; other
 * changes cost far less.
 */
const removalsFreedAtOnce = 3_000;
