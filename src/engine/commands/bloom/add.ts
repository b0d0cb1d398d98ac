import type { FilterHeader, FilterLayer } from "../../../rdb/bloom/header.ts";
import { stepsPerBuiltLayer } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { Filter } from "../../structures/bloom/filter.ts";
import { type FilterRequest, requestOf } from "../../structures/bloom/request.ts";
import { layersFor, newHeader } from "../../structures/bloom/sizing.ts";
import { chunkNodeBytes } from "../../structures/strings/string-reader.ts";
import { findKey } from "../shared/lookup.ts";
import { peekKey } from "../shared/peek.ts";
import { appendLayers, filterTooLarge, withNewLayers } from "./allocation.ts";
import { countProbes, filterWrite, itemAt, openFilter, refusesItems } from "./shared.ts";

/** The commands that create Bloom filters, and add items to them. */
export const bloomAddCommands: EngineCommands = {
  "bf.reserve": filterWrite("bf.reserve", reserve),
  "bf.add": filterWrite("bf.add", add),
  "bf.madd": filterWrite("bf.add", add),
  "bf.insert": filterWrite("bf.add", add),
};

function reserve(x: Execution): void {
  const request = requestOf(x.command, x.args);
  if (typeof request === "string") {
    x.out.error(request);
    return;
  }
  const handle = findKey(x, 1);
  if (handle === 0) create(x, request, (own) => own.out.ok());
  else if (openFilter(x, handle) !== undefined) x.out.error("ERR item exists");
}

function add(x: Execution): void {
  const request = requestOf(x.command, x.args);
  if (typeof request === "string") {
    x.out.error(request);
    return;
  }
  const { firstItem } = request;
  const count = x.args.count - firstItem;
  const handle = findKey(x, 1);
  if (handle === 0 && request.mayCreate) {
    create(x, request, replyAdded);
    return;
  }
  const filter = openFilter(x, handle);
  if (filter === undefined || (count > 1 && refusesItems(x, count, filter.probes))) return;
  const unknown = filter.room < count && filter.isScaling ? countUnknown(x, filter, firstItem) : 0;
  if (unknown > filter.room) {
    grow(x, { header: filter.header, isNew: false, items: unknown, firstItem }, replyAdded);
    return;
  }
  const results = addItems(x, filter, firstItem, noLayers);
  if (filter.changedWords > 0) filter.save(x);
  replyAdded(x, results);
}

/** For each item, whether it was added. A last result of undefined means that the filter is full. */
type Results = readonly (boolean | undefined)[];
type Reply = (x: Execution, results: Results) => void;

const noLayers: readonly FilterLayer[] = [];

function countUnknown(x: Execution, filter: Filter, firstItem: number): number {
  let count = 0;
  for (let at = firstItem; at < x.args.count; at++) if (!filter.has(itemAt(x, at))) count++;
  return count;
}

function create(x: Execution, request: Readonly<FilterRequest>, reply: Reply): void {
  const { firstItem } = request;
  const header = newHeader(request);
  if (header === undefined) x.out.error(filterTooLarge);
  else grow(x, { header, isNew: true, items: x.args.count - firstItem, firstItem }, reply);
}

interface Growth {
  readonly header: FilterHeader;
  /** Whether the key is missing, so that the layers of `header` have to be appended too. */
  readonly isNew: boolean;
  /** The number of arguments from `firstItem` on that the filter does not have. */
  readonly items: number;
  readonly firstItem: number;
}

/** Appends all layers that the items may need, and then adds the items. Changes nothing if the layers do not fit. */
function grow(x: Execution, { header, isNew, items, firstItem }: Growth, reply: Reply): void {
  const layers = layersFor(header, items);
  if (layers === undefined) {
    // Sizing may have tried a layer for each item.
    x.work += Math.min(items, 1_000) * stepsPerBuiltLayer;
    x.out.error(filterTooLarge);
    return;
  }
  const probes = layers.reduce((sum, layer) => sum + layer.probes, 0);
  if (refusesItems(x, x.args.count - firstItem, probes)) return;
  const spare = layers.slice(header.layers.length);
  const appended = isNew ? layers : spare;
  withNewLayers(x, appended, function* (own, budget) {
    const filter = new Filter().open(own.keyspace, isNew ? 0 : peekKey(own, 1));
    if (isNew) filter.setHeader(header);
    yield* appendLayers(filter, budget, appended);
    const results = addItems(own, filter, firstItem, spare);
    filter.trim();
    filter.save(own);
    reply(own, results);
  });
}

/** Adds the arguments from `firstItem` on. `spare` are the layers that have been appended, but are not in the header yet. */
function addItems(x: Execution, filter: Filter, firstItem: number, spare: readonly FilterLayer[]): Results {
  const results: (boolean | undefined)[] = [];
  let usedLayers = 0;
  for (let at = firstItem; at < x.args.count; at++) {
    const item = itemAt(x, at);
    if (filter.room > 0) results.push(filter.add(item));
    else if (filter.has(item)) results.push(false);
    else if (usedLayers < spare.length) {
      const { header } = filter;
      filter.setHeader({ ...header, layers: [...header.layers, spare[usedLayers++]!] });
      results.push(filter.add(item));
    } else {
      results.push(undefined);
      break;
    }
  }
  countProbes(x, filter);
  // During a snapshot, each changed word may copy a chunk. A step stands for two bytes of memory.
  if (x.state.isInTransaction && !x.maySlice)
    x.state.budget.charge((Math.min(filter.changedWords, filter.chunkCount) * chunkNodeBytes) / 2);
  return results;
}

function replyAdded({ command, out }: Execution, results: Results): void {
  if (command.arity < 0) out.array(results.length);
  for (const isAdded of results)
    if (isAdded === undefined) out.error("ERR non scaling filter is full");
    else out.boolean(isAdded);
}
