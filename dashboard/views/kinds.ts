import type { Text, Value } from "../../src/http/api.ts";
import type { Argument } from "../cluster/ask.ts";
import { asText, items, pairs } from "../parts/text.ts";

/** One element of a collection, as a row of a table. */
export interface Row {
  readonly cells: readonly Text[];
  /** The command that removes this element. */
  readonly remove: readonly Argument[];
}

/** Describes how the dashboard reads and edits the elements of one collection type. */
export interface Kind {
  readonly unit: readonly [one: string, many: string];
  readonly columns: readonly string[];
  readonly count: string;
  /** Returns the command that reads the first `max` elements. */
  read(key: Text, max: number): readonly Argument[];
  rows(reply: Value, key: Text): readonly Row[];
  /** Returns the command that adds an element. `cells` holds the user's input for each column. */
  add(key: Text, cells: readonly string[]): readonly Argument[];
}

export const kinds: Readonly<Record<string, Kind>> = {
  hash: {
    ...{ unit: ["field", "fields"], columns: ["Field", "Value"], count: "HLEN" },
    read: (key, max) => ["HSCAN", key, 0, "COUNT", max],
    rows: (reply, key) =>
      pairs(items(reply)[1]).map(([field, value]) => ({
        cells: [asText(field), asText(value)],
        remove: ["HDEL", key, asText(field)],
      })),
    add: (key, [field = "", value = ""]) => ["HSET", key, field, value],
  },
  list: {
    ...{ unit: ["element", "elements"], columns: ["Element"], count: "LLEN" },
    read: (key, max) => ["LRANGE", key, 0, max - 1],
    rows: (reply, key) =>
      items(reply).map((element) => ({
        cells: [asText(element)],
        remove: ["LREM", key, 1, asText(element)],
      })),
    add: (key, [element = ""]) => ["RPUSH", key, element],
  },
  set: {
    ...{ unit: ["member", "members"], columns: ["Member"], count: "SCARD" },
    read: (key, max) => ["SSCAN", key, 0, "COUNT", max],
    rows: (reply, key) =>
      items(items(reply)[1]).map((member) => ({
        cells: [asText(member)],
        remove: ["SREM", key, asText(member)],
      })),
    add: (key, [member = ""]) => ["SADD", key, member],
  },
  zset: {
    ...{ unit: ["member", "members"], columns: ["Member", "Score"], count: "ZCARD" },
    read: (key, max) => ["ZRANGE", key, 0, max - 1, "WITHSCORES"],
    rows: (reply, key) =>
      items(reply).map((pair) => {
        const [member, score] = items(pair);
        return { cells: [asText(member), asText(score)], remove: ["ZREM", key, asText(member)] };
      }),
    add: (key, [member = "", score = ""]) => ["ZADD", key, score, member],
  },
  stream: {
    ...{ unit: ["entry", "entries"], columns: ["Field", "Value"], count: "XLEN" },
    read: (key, max) => ["XREVRANGE", key, "+", "-", "COUNT", max],
    rows: (reply, key) =>
      items(reply).map((entry) => {
        const [id, fields] = items(entry);
        const text = pairs(fields).map(([name, value]) => `${asShown(name)}: ${asShown(value)}`);
        return { cells: [asText(id), text.join("\n")], remove: ["XDEL", key, asText(id)] };
      }),
    add: (key, [field = "", value = ""]) => ["XADD", key, "*", field, value],
  },
};

function asShown(value: Value): string {
  const text = asText(value);
  return typeof text === "string" ? text : `(${text.base64})`;
}
