import { useState } from "preact/hooks";
import { call, isTooLarge } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { type Bytes, preview } from "../parts/bytes.ts";
import { Action, Search } from "../parts/controls.tsx";
import { Countdown, expiryOf, useExpiry } from "../parts/countdown.tsx";
import { Failed } from "../parts/failed.tsx";
import { number, timestamp } from "../parts/format.ts";
import { useLoad, useSettled } from "../parts/load.ts";
import { useRetained } from "../parts/retained.ts";
import { type Column, Table } from "../parts/table.tsx";
import { items } from "../parts/text.ts";
import { Wrapped } from "../parts/wrapped.tsx";
import type { Kind, Row, Rows } from "./kinds.ts";

/** The props of the views of a key's content. */
export interface ContentProps {
  readonly db: number;
  readonly name: Bytes;
  /** The content is read again when this changes. */
  readonly version: unknown;
  readonly edited: () => void;
}

interface ElementsProps extends Omit<ContentProps, "edited"> {
  readonly kind: Kind;
  /** Opens the dialog of an element, or of a new one. */
  readonly open: (row: Row | undefined, isRemoval: boolean) => void;
}

const pageRows = 100;
/** A search with few matches ends its page after this many calls, which examine a million elements. */
const callsMax = 1_000;
const shownFieldsMax = 8;

/** Shows the elements of a collection page by page, and lets the user add, edit and remove them. */
export function Elements({ db, name, version, kind, open }: ElementsProps) {
  const [text, setText] = useRetained(`${kind.searchLabel} ${db} ${name}`, "");
  const search = useSettled(text);
  const [paging, setPaging] = useState({ search, cursors: [] as readonly string[] });
  const cursors = paging.search === search ? paging.cursors : [];
  const cursor = cursors.at(-1);
  const { data, error, reload } = useLoad(
    (isWanted) => readPage(db, name, kind, search, cursor, isWanted),
    [search, cursor, version],
  );
  useExpiry(data?.rows.map(({ expiresAtMs }) => expiresAtMs) ?? [], reload);
  const [one] = kind.unit;
  return (
    <>
      <div class="toolbar">
        <Search label={kind.searchLabel} value={text} change={setText} />
        <button type="button" onClick={() => open(undefined, false)}>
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
            <Action act={() => open(row, false)}>{kind.edit ? "Edit" : "Open"}</Action>
            <Action act={() => open(row, true)}>Remove</Action>
          </>
        )}
        paging={{ cursors, next: data?.next, move: (moved) => setPaging({ search, cursors: moved }) }}
      />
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
  if (rows.some(({ expiresAtMs }) => expiresAtMs !== undefined))
    cells.push({ name: "TTL", isNumber: true, cell: (row) => <Countdown expiresAtMs={row.expiresAtMs} /> });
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
      {isTime && <small>{timestamp(Number(id.slice(0, 13)))}</small>}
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
    rows: rows.map((row, i) => ({ ...row, expiresAtMs: expiryOf(ttls[i]) })),
    next: cursor,
  };
}
