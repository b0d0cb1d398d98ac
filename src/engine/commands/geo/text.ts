import { formatDouble } from "../../../base/math/double.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Execution } from "../../executor/execution.ts";
import { reject } from "../shared/errors.ts";
import { readDouble } from "../sorted-set/sorted-sets.ts";
import { latitudeMax, longitudeMax, type Point } from "./geohash.ts";

/**
 * Reads a longitude and a latitude, starting at argument `first`. Replies with an error and returns undefined
 * if they are invalid.
 */
export function readPoint(x: Execution, first: number): Point | undefined {
  const longitude = readDouble(x, first);
  if (longitude === undefined) return undefined;
  const latitude = readDouble(x, first + 1);
  if (latitude === undefined) return undefined;
  if (Math.abs(longitude) <= longitudeMax && Math.abs(latitude) <= latitudeMax)
    return { longitude, latitude };
  return reject(x, `ERR invalid longitude,latitude pair ${sixPlaces(longitude)},${sixPlaces(latitude)}`);
}

/** Formats a number with six decimal places, like `%f` in C. */
function sixPlaces(value: number): string {
  if (!Number.isFinite(value)) return value > 0 ? "inf" : "-inf";
  if (Math.abs(value) >= 1e21) return `${BigInt(value)}.000000`;
  // C rounds ties to the even digit.
  return /^-?\d+\.\d{5}[02468](?=50*$)/.exec(value.toFixed(60))?.[0] ?? value.toFixed(6);
}

const units: ReadonlyMap<string, number> = new Map([
  ["m", 1],
  ["km", 1000],
  ["ft", 0.3048],
  ["mi", 1609.34],
]);

/**
 * Reads a unit of length and returns its size in meters. Replies with an error and returns undefined on
 * invalid input.
 */
export function readUnit(x: Execution, index: number): number | undefined {
  const unit = units.get(x.args.text(index).toLowerCase());
  if (unit === undefined) x.out.error("ERR unsupported unit provided. please use M, KM, FT, MI");
  return unit;
}

/** Writes a distance with four decimal places. */
export function replyDistance(out: ReplyWriter, distance: number): void {
  const scaled = distance * 10_000;
  const below = Math.floor(scaled);
  const left = scaled - below;
  const rounded = left > 0.5 || (left === 0.5 && below % 2 === 1) ? below + 1 : below;
  const digits = String(rounded).padStart(5, "0");
  out.bulkText(`${digits.slice(0, -4)}.${digits.slice(-4)}`);
}

export function replyPoint({ out, state }: Execution, { longitude, latitude }: Point): void {
  const format = state.rules.redis8Replies ? formatDouble : degreesOf;
  out.array(2);
  out.doubleText(format(longitude));
  out.doubleText(format(latitude));
}

/** Formats degrees with up to 17 decimal places, as Redis 7 does. */
function degreesOf(value: number): string {
  const text = value.toFixed(17).replace(/\.?0+$/, "");
  return text === "-0" ? "0" : text;
}
