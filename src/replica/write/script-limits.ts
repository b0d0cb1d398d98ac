import type { Engine } from "../../engine/engine.ts";
import { canOutgrowRequest, isMeasuredInDatabases } from "../../engine/executor/database-limits.ts";
import { forEachNested } from "../../engine/executor/nested-commands.ts";
import { copiesData, deliveryOptionsOf } from "../../engine/executor/write-memory.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { commands } from "../../protocol/commands/table.ts";
import { encodeCall } from "../caller.ts";
import type { Request } from "../contract.ts";
import { noOrigin } from "../execute.ts";
import type { WriteQueue } from "./write-queue.ts";

/**
 * Must be called directly before a write is queued. If it runs a script, puts the script's memory limits into the
 * same log entry: the pages that `Executor.hasRoomFor` has assumed while page numbers are scarce, and the growth
 * that maxmemory allows. A write that copies stored data or may grow a Bloom filter, or XREADGROUP without COUNT, gets only the growth limit.
 */
export function limitScripts(
  { executor, growthLimit }: Engine,
  queue: WriteQueue,
  { command, args, origin: { scriptMemory } }: Pick<Request, "command" | "args" | "origin">,
  quorum: number,
): void {
  const { open } = queue;
  const pages = executor.scriptPagesMax;
  const limitsPages = pages < Number.POSITIVE_INFINITY && !open.limitsScripts;
  const limitsGrowth =
    scriptMemory !== undefined && (scriptMemory.isLimited || open.growthLimits !== undefined);
  if (!limitsPages && !limitsGrowth) return;
  let hasScript = executor.table.commandsById[command.id]?.allocates === "script";
  let dependsOnData = false;
  if (!hasScript)
    forEachNested(command, args, (each, eachArgs) => {
      dependsOnData ||=
        each.growth === "deliveries"
          ? scriptMemory?.limitsDeliveries === true && deliveryOptionsOf(eachArgs).count === 0
          : copiesData(each) || each.growth === "filter";
      hasScript ||= executor.table.commandsById[each.id]?.allocates === "script";
    });
  if (!hasScript && !dependsOnData) return;
  if (limitsPages && hasScript) {
    queue.addWrite(encodeCall(["KVORUM", "SCRIPTPAGES", pages]), 0, noOrigin, quorum, pages);
    open.limitsScripts = true;
  }
  if (!limitsGrowth) return;
  const roomBytes = scriptMemory.cacheRoomBytes?.();
  const totals = [...scriptMemory.allowance(), ...(roomBytes === undefined ? [] : [roomBytes])].map(
    (bytes) => growthLimit.totalBytes + Math.ceil(bytes),
  );
  if (areEqual(open.growthLimits, totals)) return;
  queue.addWrite(encodeCall(["KVORUM", "SCRIPTGROWTH", ...totals.map(String)]), 0, noOrigin, quorum, 0);
  open.growthLimits = totals;
}

/** Like `limitScripts`, for the limits of single databases. */
export function limitDatabases(
  engine: Engine,
  queue: WriteQueue,
  request: Pick<Request, "command" | "args" | "db" | "origin">,
  quorum: number,
): void {
  const numbers = databaseLimitsFor(engine, request);
  if (numbers === undefined || areEqual(queue.open.databaseLimits, numbers)) return;
  queue.addWrite(encodeCall(["KVORUM", "DBGROWTH", ...numbers.map(String)]), 0, noOrigin, quorum, 0);
  queue.open.databaseLimits = numbers;
}

/** Returns the numbers for `DatabaseGrowth.set` if the engine has to enforce the limits of databases for a write. */
export function databaseLimitsFor(
  { rules, growthLimit }: Engine,
  request: Pick<Request, "command" | "args" | "db" | "origin">,
): number[] | undefined {
  if (!mayNeedDatabaseLimits(request.command) || !rules.databaseLimits) return undefined;
  const rooms = request.origin.scriptMemory?.databaseRooms?.(request);
  return rooms && growthLimit.databases.encode(rooms);
}

export function mayNeedDatabaseLimits({ inner }: Command): boolean {
  return mayNeedLimitsById[inner.id]!;
}

const mayNeedLimitsById: readonly boolean[] = commands.map(
  (command) => isMeasuredInDatabases(command) || canOutgrowRequest(command),
);

function areEqual(logged: readonly number[] | undefined, numbers: readonly number[]): boolean {
  return logged?.length === numbers.length && numbers.every((number, i) => number === logged[i]);
}
