import type { Arguments } from "../../../protocol/arguments.ts";
import { isFilterDump, isRecentDump } from "../../../rdb/dump.ts";
import { valueTypes } from "../../../rdb/value.ts";
import type { NewArguments } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { introducedIn } from "../../version.ts";

/**
 * Returns the `newArguments` of a command with a DUMP payload in argument `index`. A payload from Redis 8.6,
 * Valkey 9 or later needs engine version 8 (the version of the rules for applying log entries).
 */
export function recentPayloadAt(index: number): NewArguments {
  return { since: introducedIn.redis8Arguments, areIn: (args) => isRecentAt(args, index) };
}

/** Like `recentPayloadAt`, for the value of a module. Engine version 9 restores JSON documents. */
export function modulePayloadAt(index: number): NewArguments {
  return { since: introducedIn.jsonDocuments, areIn: (args) => isModulePayloadAt(args, index) };
}

/** Like `recentPayloadAt`, for a Bloom filter. */
export function filterPayloadAt(index: number): NewArguments {
  return { since: introducedIn.bloomFilters, areIn: (args) => isFilterPayloadAt(args, index) };
}

export function isFilterPayloadAt({ bytes, start, end, count }: Arguments, index: number): boolean {
  return index < count && isFilterDump(bytes, start[index]!, end[index]!);
}

/** Whether the payload in argument `index` begins like the value of a module. */
export function isModulePayloadAt({ bytes, start, end, count }: Arguments, index: number): boolean {
  return index < count && start[index]! < end[index]! && bytes[start[index]!] === valueTypes.module;
}

/** Whether the engine version is too old for the RDB version of the payload in argument `index`. */
export function isTooRecent({ args, state }: Execution, index: number): boolean {
  return !state.rules.redis8Arguments && isRecentAt(args, index);
}

function isRecentAt({ bytes, start, end, count }: Arguments, index: number): boolean {
  return index < count && isRecentDump(bytes, start[index]!, end[index]!);
}
