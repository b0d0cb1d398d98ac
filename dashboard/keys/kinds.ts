import type { Value } from "../../src/http/api.ts";
import type { Argument } from "../cluster/ask.ts";
import { type Bytes, bytesOf, compareNames, wire } from "../parts/bytes.ts";
import { items, pairs, shown } from "../parts/text.ts";
import { patternOf } from "./pattern.ts";
import { scripted, scripts, type Write } from "./writes.ts";

/** One element of a collection. */
export interface Row {
  /** Identifies the element: its index, stream ID, field or member. */
  readonly id: Bytes;
  /** One cell for each input of the kind. A stream entry repeats them for each of its fields. */
  readonly cells: readonly Bytes[];
  /** The remaining TTL in milliseconds, if the element has its own. */
  readonly ttlMs?: number;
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
    add: (key, cells) => ({ words: ["HSETNX", key, ...cells], ifZero: "exists" }),
    edit: (key, row, cells) => scripted(scripts.editField, key, ...row.cells, ...cells),
    remove: (key, { id }) => ({ words: ["HDEL", key, id] }),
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
    add: (key, cells) => ({ words: ["RPUSH", key, ...cells] }),
    edit: (key, row, cells) => scripted(scripts.editElement, key, row.id, ...row.cells, ...cells),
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
    add: (key, cells) => ({ words: ["SADD", key, ...cells], ifZero: "exists" }),
    edit: (key, { id }, cells) => scripted(scripts.editMember, key, id, ...cells),
    remove: (key, { id }) => ({ words: ["SREM", key, id] }),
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
    add: (key, [member = "", score = ""]) => ({
      words: ["ZADD", key, "NX", score, member],
      ifZero: "exists",
    }),
    edit: (key, row, cells) => scripted(scripts.editScoredMember, key, ...row.cells, ...cells),
    remove: (key, { id }) => ({ words: ["ZREM", key, id] }),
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
    add: (key, cells) => ({ words: ["XADD", key, "*", ...cells] }),
    remove: (key, { id }) => ({ words: ["XDEL", key, id] }),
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
