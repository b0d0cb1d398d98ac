import { useState } from "preact/hooks";
import { call, isTooLarge } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { editableBytesMax } from "../editor/editor.ts";
import { type Bytes, preview } from "../parts/bytes.ts";
import { Action, Pager, Search } from "../parts/controls.tsx";
import { Dialog } from "../parts/dialog.tsx";
import { Failed } from "../parts/failed.tsx";
import { bytes, duration, number } from "../parts/format.ts";
import { useLoad, useSettled } from "../parts/load.ts";
import { useRetained } from "../parts/retained.ts";
import { type Column, Table } from "../parts/table.tsx";
import { items } from "../parts/text.ts";
import { Wrapped } from "../parts/wrapped.tsx";
import { ElementInputs, emptyCells } from "./element-inputs.tsx";
import type { Kind, Row, Rows } from "./kinds.ts";
import { type Write, write } from "./writes.ts";

/** The props of the views of a key's content. */
export interface ContentProps {
  readonly db: number;
  readonly name: Bytes;
  /** The content is read again when this changes. */
  readonly version: unknown;
  readonly edited: () => void;
}

const pageRows = 100;
/** A search with few matches ends its page after this many calls, which examine a million elements. */
const callsMax = 1_000;
const shownFieldsMax = 8;

/** Shows the elements of a collection page by page, and lets the user add, edit and remove them. */
export function Elements({ db, name, version, edited, kind }: ContentProps & { readonly kind: Kind }) {
  const [text, setText] = useRetained(`${kind.searchLabel} ${db} ${name}`, "");
  const search = useSettled(text);
  const [paging, setPaging] = useState({ search, cursors: [] as readonly string[] });
  const cursors = paging.search === search ? paging.cursors : [];
  const cursor = cursors.at(-1);
  const { data, error, reload } = useLoad(
    (isWanted) => readPage(db, name, kind, search, cursor, isWanted),
    [search, cursor, version],
  );
  const [opened, setOpened] = useState<{ readonly row?: Row }>();
  const [doomed, setDoomed] = useState<Row>();
  const [one] = kind.unit;
  const apply = async (change: Write): Promise<void> => {
    await write(db, change);
    edited();
  };
  return (
    <>
      <div class="toolbar">
        <Search label={kind.searchLabel} value={text} change={setText} />
        <button type="button" onClick={() => setOpened({})}>
          Add {one}
        </button>
      </div>
      <Failed error={error} />
      <Table
        {...{ rows: data?.rows, error, columns: columnsOf(kind, data?.rows ?? []) }}
        keyOf={({ id }) => id}
        empty={
          data?.next === undefined ? `No ${kind.unit[1]} found.` : "None on this page. Try the next one."
        }
        actions={(row) => (
          <>
            <Action act={() => setOpened({ row })}>{kind.edit ? "Edit" : "Open"}</Action>
            <Action act={() => setDoomed(row)}>Remove</Action>
          </>
        )}
      />
      <Pager cursors={cursors} next={data?.next} move={(moved) => setPaging({ search, cursors: moved })} />
      {opened && (
        <ElementDialog
          {...{ name, kind, apply, reload, row: opened.row }}
          close={() => setOpened(undefined)}
        />
      )}
      {doomed && (
        <Dialog
          {...{ title: `Remove this ${one}?`, action: "Remove", isDangerous: true }}
          close={() => setDoomed(undefined)}
          conflicted={reload}
          act={() => apply(kind.remove(name, doomed))}
        >
          <pre>
            {doomed.cells
              .slice(0, 2 * shownFieldsMax)
              .map(preview)
              .join("\n")}
          </pre>
        </Dialog>
      )}
    </>
  );
}

function columnsOf({ idColumn, inputs, hasFields }: Kind, rows: readonly Row[]): Column<Row>[] {
  if (hasFields)
    return [
      { name: "ID", isTitle: true, cell: ({ id }) => <StreamId id={id} /> },
      { name: "Fields", width: 100, cell: ({ cells }) => <EntryFields cells={cells} /> },
    ];
  const cells = inputs.map(
    ({ name, is }, i): Column<Row> => ({
      ...(is === "number" ? { isNumber: true } : { width: is === "name" ? 28 : 72 }),
      ...{ name, isTitle: i === 0 && idColumn === undefined },
      cell: ({ cells }) => (is === "number" ? cells[i] : <Cell value={cells[i]!} />),
    }),
  );
  if (rows.some(({ ttlMs }) => ttlMs !== undefined))
    cells.push({ name: "TTL", isNumber: true, cell: ({ ttlMs }) => ttlMs !== undefined && duration(ttlMs) });
  return idColumn === undefined ? cells : [{ name: idColumn, isTitle: true, cell: ({ id }) => id }, ...cells];
}

function Cell({ value }: { readonly value: Bytes }) {
  return value === "" ? (
    <span class="soft">(empty)</span>
  ) : (
    <code class="clamped">
      <Wrapped text={preview(value)} />
    </code>
  );
}

/** A stream ID, with the time that it stands for if it was generated from the clock. */
export function StreamId({ id }: { readonly id: string }) {
  const isTime = /^\d{13}-/.test(id);
  return (
    <>
      <code>{id}</code>
      {isTime && <small>{new Date(Number(id.slice(0, 13))).toLocaleString("sv")}</small>}
    </>
  );
}

function EntryFields({ cells }: Pick<Row, "cells">) {
  const hidden = cells.length / 2 - shownFieldsMax;
  return (
    <>
      {Array.from({ length: Math.min(cells.length / 2, shownFieldsMax) }, (_, i) => (
        <code key={i} class="clamped">
          <span class="soft">{preview(cells[2 * i]!)}</span> <Wrapped text={preview(cells[2 * i + 1]!)} />
        </code>
      ))}
      {hidden > 0 && <small>and {number(hidden)} more</small>}
    </>
  );
}

interface ElementDialogProps {
  readonly name: Bytes;
  readonly kind: Kind;
  /** The element to edit, or to copy if it is immutable. Undefined for a new one. */
  readonly row: Row | undefined;
  readonly apply: (change: Write) => Promise<void>;
  readonly reload: () => void;
  readonly close: () => void;
}

function ElementDialog({ name, kind, row, apply, reload, close }: ElementDialogProps) {
  const [cells, setCells] = useState<readonly Bytes[]>(row?.cells ?? emptyCells(kind));
  const [one] = kind.unit;
  const isTooLong = (row?.cells ?? []).reduce((sum, cell) => sum + cell.length, 0) > editableBytesMax;
  const isEdit = row !== undefined && kind.edit !== undefined;
  const [title, action] = isEdit
    ? [`Edit ${one}`, "Save"]
    : row
      ? [`Entry ${row.id}`, "Add as new entry"]
      : [`Add ${one}`, "Add"];
  return (
    <Dialog
      {...{ title, action, close, conflicted: reload, isWide: true }}
      isBlocked={isTooLong || (isEdit && cells.every((cell, i) => cell === row.cells[i]))}
      act={() => apply(isEdit ? kind.edit!(name, row, cells) : kind.add(name, cells))}
    >
      {isTooLong && (
        <p class="notice">
          This {one} has more than {bytes(editableBytesMax)}, so it cannot be edited here.
        </p>
      )}
      {row && !isEdit && <p class="remark">Stream entries are immutable. You can add an edited copy.</p>}
      <ElementInputs
        kind={kind}
        cells={isTooLong ? cells.map((cell) => cell.slice(0, editableBytesMax)) : cells}
        change={isTooLong ? undefined : setCells}
      />
    </Dialog>
  );
}

/** Reads until the page is reasonably full. If a reply is too large, it asks for fewer elements. */
async function readPage(
  db: number,
  key: Bytes,
  kind: Kind,
  search: string,
  start: string | undefined,
  isWanted: () => boolean,
): Promise<Rows> {
  const rows: Row[] = [];
  let [cursor, count] = [start, pageRows];
  for (let calls = 0; calls < callsMax && isWanted(); calls++) {
    const position = { search, cursor, count };
    try {
      const page = kind.rowsOf(await call(cluster.base, db, ...kind.read(key, position)), position);
      rows.push(...page.rows);
      cursor = page.next;
      if (cursor === undefined || rows.length >= count / 2) break;
    } catch (error) {
      if (!isTooLarge(error) || count === 1) throw error;
      count /= 10;
    }
  }
  if (kind.readTtls === undefined || rows.length === 0) return { rows, next: cursor };
  // The elements are still shown if their TTLs cannot be read, for example for lack of permission.
  const ttls = items(await call(cluster.base, db, ...kind.readTtls(key, rows)).catch(() => []));
  return {
    rows: rows.map((row, i) => (Number(ttls[i]) >= 0 ? { ...row, ttlMs: Number(ttls[i]) } : row)),
    next: cursor,
  };
}
