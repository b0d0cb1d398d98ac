import { useState } from "preact/hooks";
import type { Paging } from "./table.tsx";

interface Page<Row> {
  readonly rows: readonly Row[] | undefined;
  readonly paging: Paging<number>;
}

/** Divides a list into pages for a `Table`. If the list shrinks so that the selected page is gone, it returns the last one. */
export function usePage<Row>(all: readonly Row[] | undefined, pageRows: number): Page<Row> {
  const [offsets, move] = useState<readonly number[]>([]);
  const total = all?.length ?? 0;
  const cursors = offsets.filter((offset) => offset < total);
  if (all !== undefined && cursors.length < offsets.length) move(cursors);
  const start = cursors.at(-1) ?? 0;
  const end = start + pageRows;
  return { rows: all?.slice(start, end), paging: { cursors, next: end < total ? end : undefined, move } };
}
