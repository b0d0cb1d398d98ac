import { stepsPerFilterItem, stepsPerHashedByte, stepsPerProbe } from "../../costs.ts";
import { refusesWork } from "../../executor/command-work.ts";
import type { EngineCommand } from "../../executor/engine-command.ts";
import type { Execution, Handler } from "../../executor/execution.ts";
import { kindOf, kinds } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { Filter } from "../../structures/bloom/filter.ts";
import { introducedIn } from "../../version.ts";
import { readArgument } from "../shared/arguments.ts";
import { wrongType } from "../shared/errors.ts";

const notFound = "ERR not found";

export function filterRead(run: Handler): EngineCommand {
  return { run, since: introducedIn.bloomFilters, allocates: "none", event: "none" };
}

export function filterWrite(event: string, run: Handler): EngineCommand {
  return { ...filterRead(run), allocates: "result", event: ["module", event] };
}

const filter = new Filter();
const item = new Span();

export function isFilter(x: Execution, handle: number): boolean {
  return handle !== 0 && kindOf(x.keyspace.arena, handle) === kinds.bloom;
}

/** Opens a filter with a shared cursor. Replies with an error and returns undefined for handle 0 or another type. */
export function openFilter(x: Execution, handle: number): Filter | undefined {
  if (isFilter(x, handle)) return filter.open(x.keyspace, handle);
  if (handle === 0) x.out.error(notFound);
  else wrongType(x);
  return undefined;
}

/** Returns argument `index` as a shared span, and counts the steps to hash it. */
export function itemAt(x: Execution, index: number): Span {
  readArgument(x, index, item);
  x.work += stepsPerFilterItem + stepsPerHashedByte * item.length;
  return item;
}

/** Replies with an error and returns true if `items` with up to `probes` each could take too long. */
export function refusesItems(x: Execution, items: number, probes: number): boolean {
  return refusesWork(x, items * (stepsPerFilterItem + probes * stepsPerProbe));
}

export function countProbes(x: Execution, { testedBits }: Filter): void {
  x.work += testedBits * stepsPerProbe;
}
