import type { Value } from "../../src/http/api.ts";
import type { Argument } from "../cluster/ask.ts";
import { editableBytesMax } from "../editor/editor.ts";
import { type Bytes, bytesOf, compareNames, wire } from "../parts/bytes.ts";
import { items, pairs, shown } from "../parts/text.ts";
import { patternOf } from "./pattern.ts";
import { hasType, scripted, scripts, type Write } from "./writes.ts";

/** One element of a collection. */
export interface Row {
  /** Identifies the element: its index, stream ID, field or member. */
  readonly id: Bytes;
  /** One cell for each input of the kind. A stream entry repeats them for each of its fields. */
  readonly cells: readonly Bytes[];
  /** When the element expires by the browser's clock, if it has its own TTL. */
  readonly expiresAtMs?: number | undefined;
}

/** Which elements to read. `cursor` is undefined for the first page. */
export interface Position {
  readonly search: string;
  readonly cursor: string | undefined;
  readonly count: number;
}

export interface Rows {
  readonly rows: readonly Row[];
  readonly next: string | undefined;
}

/** A part of an element. A "value" gets the full editor, and the others a single line. */
export interface Input {
  readonly name: string;
  readonly is: "name" | "value" | "number";
}

/** Describes how the dashboard reads and edits the elements of one collection type. */
export interface Kind {
  readonly unit: readonly [one: string, many: string];
  /** The command that counts the elements. */
  readonly count: string;
  readonly inputs: readonly Input[];
  /** The heading of the column for `Row.id`, if that is not one of the cells. */
  readonly idColumn?: string;
  /** Whether an element has any number of field-value pairs. */
  readonly hasFields?: true;
  readonly searchLabel: string;
  read(key: Bytes, position: Position): readonly Argument[];
  rowsOf(reply: Value, position: Position): Rows;
  /** Returns the command that reads the TTLs of elements, if they can have their own. */
  readTtls?(key: Bytes, rows: readonly Row[]): readonly Argument[];
  /** Returns the command that finds the current ID of an element, if IDs can change. */
  locate?(key: Bytes, row: Row): readonly Bytes[];
  /** Returns the command that reads one element again. */
  readOne(key: Bytes, id: Bytes): readonly Bytes[];
  /** Returns the cells of `row` according to the reply to `readOne`, or undefined if it no longer exists. */
  cellsOf(reply: Value, row: Row): readonly Bytes[] | undefined;
  /** Returns the command that creates the key with its first element. */
  create(key: Bytes, cells: readonly Bytes[]): readonly Bytes[];
  /** Returns a write that never creates the key. */
  add(key: Bytes, cells: readonly Bytes[]): Write;
  /** Absent if elements are immutable. */
  edit?(key: Bytes, row: Row, cells: readonly Bytes[]): Write;
  remove(key: Bytes, row: Row): Write;
}

export const kinds: Readonly<Record<string, Kind>> = {
  hash: {
    ...{ unit: ["field", "fields"], count: "HLEN", searchLabel: "Search fields" },
    inputs: [
      { name: "Field", is: "name" },
      { name: "Value", is: "value" },
    ],
    read: (key, position) => scan("HSCAN", key, position),
    rowsOf: (reply) => scanned(reply, pairs),
    readTtls: (key, rows) => ["HPTTL", wire(key), "FIELDS", rows.length, ...rows.map(({ id }) => wire(id))],
    readOne: (key, id) => ["HGET", key, id],
    cellsOf: withLastCell,
    create: (key, cells) => ["HSETEX", key, "NX", "FIELDS", "1", ...cells],
    add: (key, cells) => ({ words: ["HSETEX", key, "XX", "FNX", "FIELDS", "1", ...cells], ifNone: "exists" }),
    edit: (key, row, cells) => scripted(scripts.editField, key, ...row.cells, ...cells),
    remove: (key, { id, cells: [, value = ""] }) => ({
      words: ["HDEL", key, id],
      // A longer value is not shown in full, and may not fit into a request.
      check:
        value.length > editableBytesMax
          ? { words: ["HSTRLEN", key, id], reply: value.length }
          : { words: ["HGET", key, id], reply: value },
    }),
  },
  list: {
    ...{ unit: ["element", "elements"], count: "LLEN", idColumn: "Index", searchLabel: "Start at index" },
    inputs: [{ name: "Element", is: "value" }],
    read: (key, position) => ["LRANGE", wire(key), startOf(position), startOf(position) + position.count],
    rowsOf(reply, position) {
      const rows = items(reply).map((element, i) => ({
        id: `${startOf(position) + i}`,
        cells: [bytesOf(element)],
      }));
      return { rows: rows.slice(0, position.count), next: rows[position.count]?.id };
    },
    locate: (key, { cells }) => ["LPOS", key, ...cells],
    readOne: (key, id) => ["LINDEX", key, id],
    cellsOf: withLastCell,
    create: (key, cells) => ["RPUSH", key, ...cells],
    add: (key, cells) => ({ words: ["RPUSHX", key, ...cells], ifNone: "changed" }),
    edit: (key, row, cells) => ({
      words: ["LSET", key, row.id, ...cells],
      check: { words: ["LINDEX", key, row.id], reply: row.cells[0]! },
    }),
    remove: (key, { id, cells }) =>
      scripted(
        scripts.removeElement,
        key,
        id,
        ...cells,
        `removed:${crypto.getRandomValues(new Uint32Array(4))}`,
      ),
  },
  set: {
    ...{ unit: ["member", "members"], count: "SCARD", searchLabel: "Search members" },
    inputs: [{ name: "Member", is: "value" }],
    read: (key, position) => scan("SSCAN", key, position),
    rowsOf: (reply) => scanned(reply, (members) => items(members).map((member) => [member])),
    readOne: (key, id) => ["SISMEMBER", key, id],
    cellsOf: (reply, { cells }) => (reply ? cells : undefined),
    create: (key, cells) => ["SADD", key, ...cells],
    add: (key, cells) => ({ words: ["SADD", key, ...cells], check: hasType(key, "set"), ifNone: "exists" }),
    edit: (key, { id }, cells) => scripted(scripts.editMember, key, id, ...cells),
    remove: (key, { id }) => ({ words: ["SREM", key, id], ifNone: "changed" }),
  },
  zset: {
    ...{ unit: ["member", "members"], count: "ZCARD", searchLabel: "Search members" },
    inputs: [
      { name: "Member", is: "value" },
      { name: "Score", is: "number" },
    ],
    read(key, position) {
      if (position.search !== "") return scan("ZSCAN", key, position);
      return ["ZRANGE", wire(key), startOf(position), startOf(position) + position.count, "WITHSCORES"];
    },
    rowsOf(reply, position) {
      if (position.search !== "") return scanned(reply, pairs);
      const { count } = position;
      const rows = items(reply).map((pair) => rowOf(items(pair)));
      return {
        rows: rows.slice(0, count),
        next: rows.length > count ? `${startOf(position) + count}` : undefined,
      };
    },
    readOne: (key, id) => ["ZSCORE", key, id],
    cellsOf: withLastCell,
    create: (key, [member = "", score = ""]) => ["ZADD", key, score, member],
    add: (key, [member = "", score = ""]) => ({
      words: ["ZADD", key, "NX", score, member],
      check: hasType(key, "zset"),
      ifNone: "exists",
    }),
    edit: (key, row, cells) => scripted(scripts.editScoredMember, key, ...row.cells, ...cells),
    remove: (key, { id, cells: [, score = ""] }) => ({
      words: ["ZREM", key, id],
      check: { words: ["ZSCORE", key, id], reply: score.endsWith("inf") ? score : Number(score) },
    }),
  },
  stream: {
    ...{
      unit: ["entry", "entries"],
      count: "XLEN",
      idColumn: "ID",
      hasFields: true,
      searchLabel: "Start at ID",
    },
    inputs: [
      { name: "Field", is: "name" },
      { name: "Value", is: "value" },
    ],
    read: (key, { search, cursor, count }) => [
      "XREVRANGE",
      wire(key),
      cursor ?? (search.trim() || "+"),
      "-",
      "COUNT",
      count + 1,
    ],
    rowsOf(reply, { count }) {
      const rows = items(reply)
        .map(items)
        .map(([id, fields]) => ({ id: shown(id), cells: pairs(fields).flat(1).map(bytesOf) }));
      return { rows: rows.slice(0, count), next: rows[count]?.id };
    },
    readOne: (key, id) => ["XRANGE", key, id, id],
    cellsOf: (reply, { cells }) => (items(reply).length > 0 ? cells : undefined),
    create: (key, cells) => ["XADD", key, "*", ...cells],
    add: (key, cells) => ({ words: ["XADD", key, "NOMKSTREAM", "*", ...cells], ifNone: "changed" }),
    remove: (key, { id }) => ({ words: ["XDEL", key, id], ifNone: "changed" }),
  },
};

function scan(command: string, key: Bytes, { search, cursor = "0", count }: Position): Argument[] {
  const options = search === "" ? ["COUNT", count] : ["COUNT", 10 * count, "MATCH", wire(patternOf(search))];
  return [command, wire(key), cursor, ...options];
}

function scanned(reply: Value, split: (elements: Value | undefined) => readonly (readonly Value[])[]): Rows {
  const [cursor, elements] = items(reply);
  const rows = split(elements).map(rowOf);
  return {
    rows: rows.sort((a, b) => compareNames(a.id, b.id)),
    next: cursor === "0" ? undefined : shown(cursor),
  };
}

function withLastCell(reply: Value, { cells }: Row): readonly Bytes[] | undefined {
  return reply === null ? undefined : cells.with(-1, bytesOf(reply));
}

function rowOf(values: readonly Value[]): Row {
  const cells = values.map(bytesOf);
  return { id: cells[0]!, cells };
}

/** The first index of a page of a list or sorted set. */
function startOf({ search, cursor = search.trim() }: Position): number {
  if (!/^\d*$/.test(cursor))
    throw new Error("Enter the index as a whole number. The first element has index 0.");
  return Number(cursor);
}
