import { parseDouble } from "../../../base/math/parse-double.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import type { FilterOptions } from "./sizing.ts";

/** The arguments of BF.RESERVE, BF.ADD, BF.MADD or BF.INSERT. The options apply only if the key is missing. */
export interface FilterRequest extends FilterOptions {
  mayCreate: boolean;
  /** The index of the first item. All further arguments are items. */
  firstItem: number;
}

/** Parses the arguments, or returns Redis' error for them, which may lack an error code. */
export function requestOf({ name }: Command, args: Arguments): Readonly<FilterRequest> | string {
  if (name === "bf.insert") return parseInsert(args);
  return name === "bf.reserve" ? parseReserve(args) : defaults;
}

const defaults: Readonly<FilterRequest> = {
  capacity: 100,
  errorRate: 0.01,
  expansion: 2,
  isScaling: true,
  mayCreate: true,
  firstItem: 2,
};
const capacityMax = 2 ** 30;
const expansionMax = 32_768;
/** A higher error rate is accepted, and reduced to this one. */
const errorRateMax = 0.25;

function parseReserve(args: Arguments): FilterRequest | string {
  if (args.count > 7) return wrongArity("bf.reserve");
  const errorRate = doubleAt(args, 2);
  if (Number.isNaN(errorRate)) return "ERR bad error rate";
  if (errorRate <= 0 || errorRate >= 1) return "ERR error rate must be in the range (0.000000, 1.000000)";
  const capacity = Number(args.integer(3));
  if (Number.isNaN(capacity)) return "ERR bad capacity";
  if (capacity < 1 || capacity > capacityMax) return `ERR capacity must be in the range [1, ${capacityMax}]`;
  const request = {
    ...defaults,
    capacity,
    errorRate: Math.min(errorRate, errorRateMax),
    firstItem: args.count,
  };
  // Redis ignores any other word.
  let expansionAt = 0;
  for (let at = args.count - 1; at >= 4; at--)
    if (args.is(at, "nonscaling")) request.isScaling = false;
    else if (args.is(at, "expansion")) expansionAt = at + 1;
  if (expansionAt === 0) return request;
  if (expansionAt === args.count) return "ERR no expansion";
  const expansion = Number(args.integer(expansionAt));
  if (Number.isNaN(expansion)) return "ERR bad expansion";
  if (expansion !== 0 && !request.isScaling) return "Nonscaling filters cannot expand";
  if (expansion < 0 || expansion > expansionMax)
    return `ERR expansion must be in the range [0, ${expansionMax}]`;
  return { ...request, expansion, isScaling: expansion > 0 };
}

function parseInsert(args: Arguments): FilterRequest | string {
  const request = { ...defaults };
  let at = 2;
  for (; at < args.count && !args.is(at, "items"); at++) {
    const option = args.is(at, "error") || args.is(at, "capacity") || args.is(at, "expansion");
    if (option && at + 1 === args.count) break;
    if (args.is(at, "nocreate")) request.mayCreate = false;
    else if (args.is(at, "nonscaling")) request.isScaling = false;
    else if (args.is(at, "error")) {
      const errorRate = doubleAt(args, ++at);
      if (!(errorRate > 0 && errorRate < 1)) return "Bad error rate";
      request.errorRate = Math.min(errorRate, errorRateMax);
    } else if (args.is(at, "capacity")) {
      request.capacity = Number(args.integer(++at));
      if (!(request.capacity >= 1 && request.capacity <= capacityMax)) return "Bad capacity";
    } else if (args.is(at, "expansion")) {
      request.expansion = Number(args.integer(++at));
      if (!(request.expansion >= 0 && request.expansion <= expansionMax)) return "Bad expansion";
    } else return "Unknown argument received";
  }
  request.isScaling &&= request.expansion > 0;
  request.firstItem = at + 1;
  return request.firstItem < args.count ? request : wrongArity("bf.insert");
}

function doubleAt({ bytes, start, end }: Arguments, at: number): number {
  return parseDouble(bytes, start[at]!, end[at]!) ?? Number.NaN;
}

function wrongArity(name: string): string {
  return `ERR wrong number of arguments for '${name}' command`;
}
