import { Table } from "../table.ts";

/** The `string` library table, in which string methods are looked up. libraries.ts populates it. */
export const strings: Table = new Table();
export const stringMeta: Table = Table.of({ __index: strings });
