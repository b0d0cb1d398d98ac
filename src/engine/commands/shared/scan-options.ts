import type { Glob } from "../../../base/glob.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Execution } from "../../executor/execution.ts";
import { kindNamed } from "../../types/index.ts";
import { readPattern } from "../keys/key-walk.ts";
import { readInteger } from "./arguments.ts";
import { reject, rejectSyntax } from "./errors.ts";

/** The options of SCAN, HSCAN, SSCAN and ZSCAN. */
export interface ScanOptions {
  glob: Glob | undefined;
  count: number;
  /** The value type selected by SCAN's TYPE option, or undefined for all types. */
  kind: number | undefined;
  /** Whether HSCAN returns values too, or ZSCAN scores. */
  hasValues: boolean;
}

/**
 * Parses a SCAN cursor like C's `strtoul`: a sign is allowed, and an empty argument is 0. Replies with an
 * error and returns undefined on invalid input.
 */
export function readCursor(x: Execution, index: number): number | undefined {
  const cursor = parseCursor(x.args.text(index));
  if (cursor === undefined) x.out.error("ERR invalid cursor");
  return cursor;
}

function parseCursor(text: string): number | undefined {
  const match = /^([+-]?)(\d*)$/.exec(text);
  if (match === null) return undefined;
  const [, sign, digits = ""] = match;
  const significant = digits.replace(/^0+/, "");
  if (significant.length > 20 || (sign !== "" && digits === "")) return undefined;
  const size = BigInt(significant);
  if (size >= 2n ** 64n) return undefined;
  return Number(BigInt.asUintN(64, sign === "-" ? -size : size));
}

/**
 * Reads the options MATCH and COUNT, starting at argument `first`. `own` names the extra option that this
 * command accepts: TYPE for SCAN, NOVALUES for HSCAN, NOSCORES for ZSCAN. Replies with an error and returns
 * undefined on invalid input.
 */
export function readScanOptions(
  x: Execution,
  first: number,
  own: "type" | "novalues" | "noscores" | undefined,
): ScanOptions | undefined {
  const { args } = x;
  const found: ScanOptions = { glob: undefined, count: 10, kind: undefined, hasValues: true };
  for (let i = first; i < args.count; i++) {
    const hasNext = i + 1 < args.count;
    if (hasNext && args.is(i, "count")) {
      const count = readInteger(x, ++i);
      if (count === undefined) return undefined;
      if (count < 1) return rejectSyntax(x);
      found.count = Math.min(Number(count), x.state.limits.scanCountMax);
    } else if (hasNext && args.is(i, "match")) {
      found.glob = readPattern(x, ++i);
      if (found.glob === undefined) return undefined;
    } else if (hasNext && own === "type" && args.is(i, "type")) {
      found.kind = kindNamed(args.text(++i));
    } else if ((own === "novalues" || own === "noscores") && args.is(i, own)) {
      found.hasValues = false;
    } else if (x.state.rules.redis8Replies && args.is(i, "novalues")) {
      return reject(x, "ERR NOVALUES option can only be used in HSCAN");
    } else return rejectSyntax(x);
  }
  return found;
}

/** Whether ZSCAN has the option NOSCORES. The options before it have one argument each. */
export function hasNoScores(args: Arguments): boolean {
  for (let i = 3; i < args.count; i += 2) if (args.is(i, "noscores")) return true;
  return false;
}

/** The options for scanning a key that does not exist. As in Redis, the given options are then not checked. */
export const emptyScanOptions: ScanOptions = { glob: undefined, count: 1, kind: undefined, hasValues: true };
