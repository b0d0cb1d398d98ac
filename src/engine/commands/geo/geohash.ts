/**
 * A point on the earth. Its geohash is a sorted set score: the map is halved repeatedly, alternating between
 * longitude and latitude, and each halving gives one bit. After 26 steps a cell is less than a meter wide,
 * and its 52 bits are the score. Nearby cells therefore mostly have nearby scores.
 *
 * Numbers of more than 32 bits are represented as two halves, or as doubles.
 */
export interface Point {
  readonly longitude: number;
  readonly latitude: number;
}

/** A bounding box in degrees. */
export interface Bounds {
  readonly west: number;
  readonly south: number;
  readonly east: number;
  readonly north: number;
}

/** Radians per degree. */
export const radians: number = Math.PI / 180;

/** The latitude limit of the Web Mercator projection, which cannot show the poles. */
export const latitudeMax = 85.05112878;
export const longitudeMax = 180;
/** The precision of a score: how many times the map is halved along each axis. */
export const stepsMax = 26;

/**
 * A cell of the geohash grid, which has 2^`steps` cells along each axis. `west` is its column, counted from
 * the west, and `south` its row, counted from the south.
 */
export interface Cell {
  readonly west: number;
  readonly south: number;
  readonly steps: number;
}

/** Returns the cell that contains a point, in a grid that covers the latitudes from -`limit` to `limit`. */
export function cellAt({ longitude, latitude }: Point, steps: number, limit: number = latitudeMax): Cell {
  const cells = 2 ** steps;
  return {
    west: Math.floor(((longitude + longitudeMax) / (2 * longitudeMax)) * cells),
    south: Math.floor(((latitude + limit) / (2 * limit)) * cells),
    steps,
  };
}

/** Encodes a point as a sorted set score. */
export function scoreOf(point: Point): number {
  return firstScore(cellAt(point, stepsMax));
}

/** Returns the lowest score in a cell or, if `more` is 1, the first score after the cell. */
export function firstScore({ west, south, steps }: Cell, more: 0 | 1 = 0): number {
  return (upperBits(west, south) * 2 ** 32 + lowerBits(west, south) + more) * 4 ** (stepsMax - steps);
}

/** Interleaves the bits of the two cell coordinates, and returns bits 32 and up of the result. */
export function upperBits(west: number, south: number): number {
  return lowerBits(west >>> 16, south >>> 16);
}

export function lowerBits(west: number, south: number): number {
  return ((spread(west) << 1) | spread(south)) >>> 0;
}

/** Moves the lowest 16 bits of `number` to the even bit positions. */
function spread(number: number): number {
  let bits = number & 0xffff;
  bits = (bits | (bits << 8)) & 0x00ff00ff;
  bits = (bits | (bits << 4)) & 0x0f0f0f0f;
  bits = (bits | (bits << 2)) & 0x33333333;
  return (bits | (bits << 1)) & 0x55555555;
}

/** The inverse of `spread`: packs the even bits of `number` into 16 bits. */
function gather(number: number): number {
  let bits = number & 0x55555555;
  bits = (bits | (bits >>> 1)) & 0x33333333;
  bits = (bits | (bits >>> 2)) & 0x0f0f0f0f;
  bits = (bits | (bits >>> 4)) & 0x00ff00ff;
  return (bits | (bits >>> 8)) & 0xffff;
}

/**
 * Decodes a score to the center of its cell. Any score is accepted, even one that GEOADD did not produce:
 * like Redis, this decodes it as a 64-bit integer.
 */
export function pointOf(score: number): Point {
  const lower = score >>> 0;
  const upper = upperHalf(score);
  const south = (gather(lower) | (gather(upper) << 16)) >>> 0;
  const west = (gather(lower >>> 1) | (gather(upper >>> 1) << 16)) >>> 0;
  return {
    longitude: middle(west, longitudeMax),
    latitude: middle(south, latitudeMax),
  };
}

/**
 * Returns bits 32 to 63 of a score converted to a 64-bit integer. A score out of range gives the same result
 * as the CPU's conversion in Redis.
 */
function upperHalf(score: number): number {
  if (score >= 2 ** 64) return 0;
  return score < -(2 ** 63) ? 0x80000000 : Math.floor(Math.trunc(score) / 2 ** 32) >>> 0;
}

function middle(cell: number, limit: number): number {
  const degree = (edge(cell, stepsMax, limit) + edge((cell + 1) >>> 0, stepsMax, limit)) / 2;
  return Math.max(-limit, Math.min(degree, limit));
}

/**
 * Returns the lower edge in degrees of row or column `cell`, on an axis of 2^`steps` cells from -`limit` to
 * `limit`.
 */
export function edge(cell: number, steps: number, limit: number): number {
  return -limit + (cell / (1 << steps)) * (2 * limit);
}
