import type { Chunk } from "../../../src/engine/snapshot/chunk-queue.ts";
import type { DatabaseHistory } from "../../../src/engine/state/history/database-history.ts";
import { type JournalPage, slotBytes } from "../../../src/engine/state/history/journal-reader.ts";
import type { State } from "../../../src/engine/state/state.ts";
import { Rows, tables } from "../../../src/engine/state/tables/tables.ts";
import type { Keyspace } from "../../../src/engine/storage/keys/keyspace.ts";
import { type Page, pageBytes } from "../../../src/engine/storage/memory/pages.ts";
import { Span } from "../../../src/engine/storage/trees/item.ts";
import { privateField } from "../census.ts";
import { bytesOfSegments, type Recount, recountKeyspace, recountSideTree, sum } from "./arenas.ts";
import { recountIndexes } from "./indexes.ts";

/** What the counters of a store must be, in bytes. */
export interface StoreRecount {
  readonly storeBytes: number;
  readonly recordBytes: number;
  readonly gapBytes: number;
  readonly looseBytes: number;
  readonly spareBytes: number;
  /** Without that of a reserved etcd database. */
  readonly historyBytes: number;
  readonly sessionAndScriptBytes: number;
  readonly leaseBytes: number;
  readonly heldReplyBytes: number;
  /** The memory of a reserved etcd database; 0 if there is none. */
  readonly etcdKeyBytes: number;
  readonly etcdGapBytes: number;
  readonly etcdHistoryBytes: number;
}

/** The estimates of the engine for what it does not keep in pages. */
const overheadBytes = { session: 256, reply: 64, loadedScript: 256, lease: 56, leasedKey: 200 };

/** Recounts the memory of a store from its data and the sizes of its pages, without reading a total. It must be called between log entries. */
export function recountStore(state: State): StoreRecount {
  const keyspaces = state.keyspaces.map(recountKeyspace);
  const byDatabase = privateField<(DatabaseHistory | undefined)[]>(state.history, "#databases");
  const histories = state.keyspaces.map(({ db }) => recountHistory(byDatabase[db]));
  const system = recountSideTree(state.tables);
  const indexes = recountIndexes(state.indexes);
  const parts = [...keyspaces, ...histories, system, indexes];
  const sparePageBytes = sum(
    privateField<Page[]>(state.pages, "#spares"),
    ({ touchedBytes }) => touchedBytes,
  );
  const spareBytes = sparePageBytes + bytesOfSegments(privateField(state.segments, "#spares"));
  const sessionBytes = sum(
    state.sessions.all(),
    ({ replies }) =>
      overheadBytes.session + sum(replies.values(), (reply) => overheadBytes.reply + (reply?.length ?? 0)),
  );
  const argumentBytes = sum(state.longArguments.all(), ({ bytes }) => bytes.length);
  const reportBytes = state.accesses.isTracking ? privateField<Buffer>(state.accesses, "#report").length : 0;
  const imageBytes = recountImage(state);

  const db = state.etcdDatabase;
  const isCounted = (_: unknown, each: number): boolean => db === 0 || each !== db;
  const [countedKeyspaces, countedHistories] = [keyspaces.filter(isCounted), histories.filter(isCounted)];
  const gapsOf = (all: readonly Recount[]): number => sparePageBytes + sum(all, ({ gaps }) => gaps);
  const rowBytes = (table: Table, bytesOf: (key: Span, value: Span) => number): number =>
    sumOfRows(state, table, bytesOf);
  // The value of a script is its last use (6 bytes), whether SCRIPT LOAD has added it, and its source.
  const scriptBytes = rowBytes(
    tables.scripts,
    (_, { bytes, from, length }) => length - 7 + bytes[from + 6]! * overheadBytes.loadedScript,
  );
  const leasedKeyBytes =
    db === 0
      ? 0
      : rowBytes(tables.owners, ({ bytes, from }) => (bytes[from] === db ? overheadBytes.leasedKey : 0));
  return {
    storeBytes:
      sum(parts, ({ resident }) => resident) +
      spareBytes +
      sessionBytes +
      argumentBytes +
      reportBytes +
      imageBytes,
    recordBytes: sum(parts, ({ used }) => used) + sessionBytes + argumentBytes,
    gapBytes: gapsOf(parts),
    looseBytes:
      gapsOf([...countedKeyspaces, ...countedHistories, system, indexes]) +
      sum(countedKeyspaces, ({ loose }) => loose) +
      imageBytes,
    spareBytes,
    historyBytes: sum(countedHistories, ({ used }) => used),
    sessionAndScriptBytes: sessionBytes + scriptBytes,
    leaseBytes: rowBytes(tables.leases, () => overheadBytes.lease),
    heldReplyBytes: rowBytes(tables.heldReplies, (_, { length }) => length),
    etcdKeyBytes: db === 0 ? 0 : keyspaces[db]!.resident + leasedKeyBytes,
    etcdGapBytes: db === 0 ? 0 : keyspaces[db]!.gaps,
    etcdHistoryBytes: db === 0 ? 0 : histories[db]!.resident,
  };
}

function recountHistory(history: DatabaseHistory | undefined): Recount {
  if (history === undefined) return { resident: 0, used: 0, gaps: 0 };
  const { journal } = history;
  const { pages, largeVersions } = journal as unknown as {
    pages: JournalPage[];
    largeVersions: Map<number, Buffer>;
  };
  const removals = recountSideTree(history.removals);
  const indexes = privateField<Map<number, { slots: Uint32Array }>>(
    privateField(history, "#index"),
    "#tables",
  );
  const indexBytes = sum(indexes.values(), ({ slots }) => slots.byteLength);
  let used = removals.used + indexBytes;
  for (let position = journal.head; position < journal.tail; position++)
    used += slotBytes + journal.at(position).length;
  const touchedBytesOf = (page: JournalPage): number =>
    page === pages.at(-1) ? Math.max(page.memory.touchedBytes, page.end + slotBytes * page.count) : pageBytes;
  const largeBytes = sum(largeVersions.values(), ({ length }) => length);
  const resident = removals.resident + indexBytes + sum(pages, touchedBytesOf) + largeBytes;
  return { resident, used, gaps: resident - used };
}

/** Returns the memory of the queued chunks of a snapshot, and of the flushed databases that it still reads. */
function recountImage({ image, keyspaces }: State): number {
  if (image === undefined || image.isBackground) return 0;
  const queue = privateField<object>(image, "#chunks");
  const readyBytes = sum(privateField<Chunk[]>(queue, "#ready").flat(), ({ length }) => length);
  const flushedBytes = sum(privateField<{ keyspace: Keyspace }[]>(image, "#parts"), ({ keyspace }) =>
    keyspaces.includes(keyspace) ? 0 : recountKeyspace(keyspace).resident,
  );
  return readyBytes + privateField<number>(queue, "#end") + flushedBytes;
}

type Table = (typeof tables)[keyof typeof tables];

function sumOfRows(state: State, table: Table, bytesOf: (key: Span, value: Span) => number): number {
  const [rows, key, value] = [new Rows(state.tables), new Span(), new Span()];
  let bytes = 0;
  for (rows.seek(table, key); rows.isAt(table); rows.next())
    bytes += bytesOf(rows.readKey(key), rows.readValue(value));
  return bytes;
}
