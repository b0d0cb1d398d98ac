import { viewOf } from "../../base/words.ts";
import { RowKey } from "../state/tables/row-key.ts";
import { rowShape, tables } from "../state/tables/tables.ts";
import { Span } from "../storage/trees/item.ts";
import { Pack } from "../storage/trees/pack.ts";
import { rowsKind } from "./chunk.ts";

/**
 * Edits a verified snapshot chunk in place so that the history of every database starts at `revision`. Watches and reads of earlier
 * revisions then fail as compacted. The engine skips the older changes when it loads the snapshot.
 */
export function compactHistory(chunk: Buffer, revision: number): void {
  if (chunk[0] !== rowsKind) return;
  const rows = new Pack();
  rows.open(chunk, viewOf(chunk), 1, chunk.length, 0, rowShape);
  const value = new Span();
  // In the table `kept`, each database has a row with its oldest readable revision and its first revision
  // with known changes (see `History.forget`). Both are set to `revision`.
  const start = new RowKey().number(revision).number(revision);
  for (let at = rows.first; at < rows.end; at = rows.after(at)) {
    if (rows.view.getInt32(at, true) !== tables.kept) continue;
    rows.readValue(at, value);
    start.bytes.copy(chunk, value.from, start.from, start.to);
  }
}
