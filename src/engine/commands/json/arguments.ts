import { KvorumError } from "../../../base/errors.ts";
import { parseJson } from "../../../json/parse.ts";
import type { Path } from "../../../json/path/path.ts";
import { cachedPath } from "../../../json/path/path-cache.ts";
import type { Execution } from "../../executor/execution.ts";
import { orMoreMemory } from "../../replicated-limits.ts";
import type { Workspace } from "./execute.ts";

// Each function here throws KvorumError for an invalid argument.

/** The default of an optional path. */
export const legacyRoot: Path = { isLegacy: true, segments: [] };

/** Parses the path in argument `index`. Returns `legacyRoot` if the command has no such argument. */
export function readPath({ args, state }: Execution, w: Workspace, index: number): Path {
  if (index >= args.count) return legacyRoot;
  const { jsonPathBytesMax } = state.limits;
  if (args.lengthOf(index) > jsonPathBytesMax)
    throw new KvorumError(
      "TOO_LARGE",
      `a path may have ${jsonPathBytesMax} bytes: use several commands${orMoreMemory(state.limits, "jsonPathBytesMax")}`,
    );
  return cachedPath(args.bytes, args.start[index]!, args.end[index]!, w.meter);
}

/** Like `readPath`, for the last argument that the command accepts. */
export function readLastPath(x: Execution, w: Workspace, index: number): Path {
  checkArity(x, index + 1);
  return readPath(x, w, index);
}

/** Parses the JSON text in argument `index` into `w.added`, and returns the offset of its node. */
export function readValue({ args }: Execution, w: Workspace, index: number): number {
  return parseJson(args.bytes, args.start[index]!, args.end[index]!, w.added);
}

/** Parses an array index. One beyond 2^53 loses precision, which is harmless since no array is that long. */
export function readIndex({ args }: Execution, index: number, absent: number = 0): number {
  const value = index < args.count ? args.integer(index) : absent;
  if (value === undefined) throw new KvorumError("ERR", "value is not an integer or out of range");
  return Number(value);
}

export function checkArity({ args }: Execution, countMax: number): void {
  if (args.count > countMax) throw wrongArgumentCount(args.text(0));
}

export function wrongArgumentCount(command: string): KvorumError {
  return new KvorumError("ERR", `wrong number of arguments for '${command.toLowerCase()}' command`);
}
