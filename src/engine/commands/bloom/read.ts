import { type FilterHeader, totalOf } from "../../../rdb/bloom/header.ts";
import { stepsPerElement } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { readKey } from "../shared/lookup.ts";
import { countProbes, filterRead, isFilter, itemAt, openFilter, refusesItems } from "./shared.ts";

/** The commands that test items, and describe Bloom filters. */
export const bloomReadCommands: EngineCommands = {
  "bf.exists": filterRead(exists),
  "bf.mexists": filterRead(exists),
  "bf.card": filterRead(card),
  "bf.info": filterRead(info),
};

/** A key of another type has no items, as in Redis. */
function exists(x: Execution): void {
  const { args, out } = x;
  const handle = readKey(x, 1);
  const filter = isFilter(x, handle) ? openFilter(x, handle) : undefined;
  if (x.command.arity < 0) {
    if (filter !== undefined && refusesItems(x, args.count - 2, filter.probes)) return;
    out.array(args.count - 2);
  }
  for (let at = 2; at < args.count; at++) out.boolean(filter?.has(itemAt(x, at)) ?? false);
  if (filter !== undefined) countProbes(x, filter);
}

function card(x: Execution): void {
  const handle = readKey(x, 1);
  const items = handle === 0 ? 0 : openFilter(x, handle)?.items;
  if (items !== undefined) x.out.integer(items);
}

/** The argument that selects each field of BF.INFO, its name in the reply, and its value. */
const fields: readonly (readonly [string, string, (header: FilterHeader) => number | undefined])[] = [
  ["capacity", "Capacity", ({ layers }) => totalOf(layers, "capacity")],
  // The size in Redis, whose structures take 32 bytes, and 64 for each layer.
  ["size", "Size", ({ layers }) => 32 + 64 * layers.length + totalOf(layers, "bytes")],
  ["filters", "Number of filters", ({ layers }) => layers.length],
  ["items", "Number of items inserted", ({ layers }) => totalOf(layers, "items")],
  ["expansion", "Expansion rate", ({ isScaling, expansion }) => (isScaling ? expansion : undefined)],
];

function info(x: Execution): void {
  const { args, out } = x;
  if (args.count > 3) {
    out.error("ERR wrong number of arguments for 'bf.info' command");
    return;
  }
  const header = openFilter(x, readKey(x, 1))?.header;
  if (header === undefined) return;
  x.work += header.layers.length * fields.length * stepsPerElement;
  const selected = fields.filter(([argument]) => args.count === 2 || args.is(2, argument));
  if (selected.length === 0) {
    out.error("Invalid information value");
    return;
  }
  const hasNames = args.count === 2 || out.protocol === 3;
  if (hasNames) out.map(selected.length);
  else out.array(1);
  for (const [, name, read] of selected) {
    if (hasNames) out.simple(name);
    const value = read(header);
    if (value === undefined) out.null();
    else out.integer(value);
  }
}
