import { stepsPerGeoPoint } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { Span } from "../../storage/trees/item.ts";
import { SortedSet } from "../../structures/collections/sorted-set.ts";
import { readArgument } from "../shared/arguments.ts";
import { syntaxError } from "../shared/errors.ts";
import { openToRead } from "../shared/lookup.ts";
import { addMembers, addOptionAt, addOptions, scoresFor } from "../sorted-set/sorted-sets.ts";
import { distanceOf } from "./area.ts";
import { cellAt, lowerBits, pointOf, scoreOf, stepsMax, upperBits } from "./geohash.ts";
import { readPoint, readUnit, replyDistance, replyPoint } from "./text.ts";

/**
 * Commands on individual members of a geospatial index, which is a sorted set whose scores encode
 * coordinates.
 */
export const geoCommands: EngineCommands = {
  geoadd: { run: geoadd, since: 4, allocates: "elements", event: ["zset", "zadd"] },
  geodist: { run: geodist, since: 4, allocates: "none", event: "none" },
  geohash: { run: geohash, since: 4, allocates: "none", event: "none" },
  geopos: { run: geopos, since: 4, allocates: "none", event: "none" },
};

const zset = new SortedSet();
const member = new Span();
const { nx, xx, ch } = addOptions;

/** GEOADD key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]. */
function geoadd(x: Execution): void {
  const { args, out } = x;
  let options = 0;
  let first = 2;
  for (; first < args.count; first++) {
    const option = addOptionAt(args, first) & (nx | xx | ch);
    if (option === 0) break;
    options |= option;
  }
  const count = (args.count - first) / 3;
  if (!Number.isInteger(count) || count === 0 || (options & (nx | xx)) === (nx | xx)) {
    out.error(syntaxError);
    return;
  }
  const scores = scoresFor(count);
  for (let i = 0; i < count; i++) {
    const point = readPoint(x, first + i * 3);
    if (point === undefined) return;
    scores[i] = scoreOf(point);
  }
  addMembers(x, options, scores, first + 2, 3);
}

/** GEODIST key member1 member2 [M | KM | FT | MI]. */
function geodist(x: Execution): void {
  const { args, out } = x;
  if (args.count > 5) {
    out.error(syntaxError);
    return;
  }
  const meters = args.count === 5 ? readUnit(x, 4) : 1;
  if (meters === undefined || !openToRead(x, zset)) return;
  countPoints(x, 2);
  if (!zset.find(readArgument(x, 2, member))) {
    out.null();
    return;
  }
  const from = pointOf(zset.score);
  if (zset.find(readArgument(x, 3, member)))
    replyDistance(out, distanceOf(from, pointOf(zset.score)) / meters);
  else out.null();
}

/** GEOPOS key [member [member ...]]. */
function geopos(x: Execution): void {
  const { args, out } = x;
  if (!openToRead(x, zset)) return;
  countPoints(x, args.count - 2);
  out.array(args.count - 2);
  for (let i = 2; i < args.count; i++) {
    if (zset.find(readArgument(x, i, member))) replyPoint(x, pointOf(zset.score));
    else out.nullArray();
  }
}

/** GEOHASH key [member [member ...]]. */
function geohash(x: Execution): void {
  const { args, out } = x;
  if (!openToRead(x, zset)) return;
  countPoints(x, args.count - 2);
  out.array(args.count - 2);
  for (let i = 2; i < args.count; i++) {
    if (zset.find(readArgument(x, i, member))) out.bulkText(standardHashOf(zset.score));
    else out.null();
  }
}

/** Adds the CPU cost of finding `count` members of the open index and computing their coordinates. */
function countPoints(x: Execution, count: number): void {
  x.extraWork += count * (zset.elements.searchSteps + stepsPerGeoPoint);
}

const alphabet = "0123456789bcdefghjkmnpqrstuvwxyz";

/**
 * Converts a score to a standard geohash string. The standard covers latitudes up to ±90° and scores only up
 * to about ±85°, so the point is encoded again.
 */
function standardHashOf(score: number): string {
  const { west, south } = cellAt(pointOf(score), stepsMax, 90);
  // Mask to 52 bits: a point at exactly 180° east would overflow by one bit.
  const bits = (upperBits(west, south) & 0xfffff) * 2 ** 32 + lowerBits(west, south);
  let text = "";
  for (let letter = 0; letter < 10; letter++)
    text += alphabet[Math.floor(bits / 2 ** (47 - letter * 5)) % 32]!;
  // An eleventh character would need 55 bits and there are only 52, so it is always "0", as in Redis.
  return `${text}0`;
}
