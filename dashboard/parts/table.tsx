import type { ComponentChildren } from "preact";
import { Pager } from "./controls.tsx";

export interface Column<Row> {
  readonly name: string;
  readonly cell: (row: Row) => ComponentChildren;
  /**
   * For text of any length, the column's share of the table in percent. Such text wraps between words. Other
   * columns never wrap.
   */
  readonly width?: number;
  readonly isNumber?: boolean;
  /** On a narrow screen, where each row becomes a card, this cell is the card's heading. */
  readonly isTitle?: boolean;
}

export type Paging<Cursor> = Parameters<typeof Pager<Cursor>>[0];

interface TableProps<Row> {
  /** Undefined while the rows are loading. */
  readonly rows: readonly Row[] | undefined;
  readonly keyOf: (row: Row) => string;
  readonly columns: readonly Column<Row>[];
  readonly actions?: (row: Row) => ComponentChildren;
  /** The text to show if there are no rows. */
  readonly empty: string;
  /** If loading has failed, nothing is shown in place of missing rows. */
  readonly error?: unknown;
}

export function Table<Row, Cursor>({
  paging,
  ...props
}: TableProps<Row> & { readonly paging?: Paging<Cursor> }) {
  // An empty last page says nothing about the pages before it.
  const isPastEnd = paging !== undefined && paging.cursors.length > 0 && paging.next === undefined;
  return (
    <>
      <Rows {...props} empty={isPastEnd ? "The list ends before this page. Select Previous." : props.empty} />
      {paging && <Pager {...paging} />}
    </>
  );
}

function Rows<Row>({ rows, keyOf, columns, actions, empty, error }: TableProps<Row>) {
  if (rows === undefined || rows.length === 0)
    return error === undefined ? <p class="empty">{rows ? empty : "Waiting for the cluster…"}</p> : null;
  const classOf = ({ width, isNumber, isTitle }: Column<Row>): string =>
    `${width ? "text" : ""} ${isNumber ? "number" : ""} ${isTitle ? "heading" : ""}`;
  return (
    <div class="table">
      <table>
        <thead>
          <tr>
            {columns.map((column) => (
              <th
                key={column.name}
                class={classOf(column)}
                style={column.width ? { width: `${column.width}%` } : {}}
              >
                {column.name}
              </th>
            ))}
            {actions && <th class="actions" aria-label="Actions" />}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={keyOf(row)}>
              {columns.map((column) => (
                <td key={column.name} class={classOf(column)} data-name={column.name}>
                  {column.cell(row)}
                </td>
              ))}
              {actions && <td class="actions">{actions(row)}</td>}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
