import { refuseChunk } from "../state/chunk-fault.ts";
import type { JournalReader } from "../state/history/journal-reader.ts";
import { isVersion } from "../state/history/key-version.ts";
import type { State } from "../state/state.ts";
import { RowKey, readNumber } from "../state/tables/row-key.ts";
import { Rows, type Tables, tables } from "../state/tables/tables.ts";
import { Span } from "../storage/trees/item.ts";
import { loadChange } from "./journal-chunk.ts";

/*
 * Snapshot formats 5 to 7 store the history as rows of two system tables:
 *
 *     table      row key                                         value
 *     changes    database, revision, index within the revision   the key that changed
 *     replaced   database, key, revision                         its previous version (`KeyVersion.write`)
 *
 * This module converts between those rows and the journal. Both directions sort the rows in a temporary `Tables`.
 */

/** Adds the rows for the entries of a journal to `target`. Yields after each entry. */
export function* addHistoryRows(target: Tables, db: number, journal: JournalReader): Generator<void, void> {
  let last = 0;
  let index = 0;
  for (let position = journal.head; position < journal.tail; position++) {
    const { revision, key, previous } = journal.at(position);
    if (revision !== last) index = 0;
    last = revision;
    if (target.add(tables.replaced, replacedKeyOf(db, key).number(revision), previous))
      target.add(tables.changes, rowKey.clear().byte(db).number(revision).number(index++), key);
    yield;
  }
}

/**
 * Appends the changes in the rows of `source` to the journals. All keys must have been loaded. Yields after each
 * change. Throws KvorumError if a row is damaged.
 */
export function* loadHistoryRows({ history, keyspaces }: State, source: Tables): Generator<void, void> {
  const [changes, replaced] = [new Rows(source), new Rows(source)];
  const [row, key, previous] = [new Span(), new Span(), new Span()];
  for (changes.seek(tables.changes, new RowKey()); changes.isAt(tables.changes); changes.next()) {
    yield;
    if (changes.readKey(row).length !== changeKeyBytes) refuseChunk(0, "a damaged row of the history");
    const db = row.bytes[row.from]!;
    const revision = readNumber(row, 1);
    const keyspace = keyspaces[db];
    const prefixBytes = replacedKeyOf(db, changes.readValue(key)).length;
    if (keyspace === undefined || !replaced.seek(tables.replaced, rowKey.number(revision))) continue;
    if (!isVersion(replaced.readValue(previous))) refuseChunk(0, "a damaged row of the history");
    // The rows do not mark removals. A change removed its key if the key's next change has no previous
    // version. Without a next change, it did so if the key does not exist now.
    replaced.next();
    const hasNext = replaced.isAt(tables.replaced) && replaced.readKey(row).beginsWith(rowKey, prefixBytes);
    const isRemoval = hasNext
      ? replaced.readValue(row).length === 0
      : keyspace.locate(key.bytes, key.from, key.to) === 0;
    loadChange(history, db, revision, isRemoval, key, previous);
  }
}

/** Sets `rowKey` to the prefix of a key's rows in the table `replaced`. */
function replacedKeyOf(db: number, { bytes, from, to }: Span): RowKey {
  return rowKey.clear().byte(db).text(bytes, from, to);
}

const changeKeyBytes = 13;
const rowKey: RowKey = new RowKey();
