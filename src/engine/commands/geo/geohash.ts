/**
 * A point on the earth. Its geohash is a sorted set score: the map is halved repeatedly, alternating between
 * longitude and latitude, and each halving gives one bit. After 26 steps a cell is less than a meter wide,
 * and its 52 bits are the score. Nearby cells therefore mostly have nearby scores.
 *
 * Numbers of more than 32 bits are represented as two halves, or as doubles.
 */
export interface Place {
  readonly longitude: number;
  readonly latitude: number;
}

/** The latitude limit of the Web Mercator projection, which cannot show the poles. */
export const latitudeMax = 85.05112878;
export const longitudeMax = 180;
/** How often the map is halved in each direction for a score. */
export const stepsMax = 26;

/**
 * A cell, given by the number of cells west and south of it in a map that was halved `steps` times in each
 * direction.
 */
export interface Cell {
  readonly west: number;
  readonly south: number;
  readonly steps: number;
}

/** The cell that contains a point, in a map whose latitudes end at `limit`. */
export function cellAt({ longitude, latitude }: Place, steps: number, limit: number = latitudeMax): Cell {
  const cells = 2 ** steps;
  return {
    west: Math.floor(((longitude + longitudeMax) / (2 * longitudeMax)) * cells),
    south: Math.floor(((latitude + limit) / (2 * limit)) * cells),
    steps,
  };
}

/** The score of a point. */
export function scoreOf(place: Place): number {
  return firstScore(cellAt(place, stepsMax));
}

/** The lowest score in a cell or, with `more` = 1, the first score after it. */
export function firstScore({ west, south, steps }: Cell, more: 0 | 1 = 0): number {
  return (upperBits(west, south) * 2 ** 32 + lowerBits(west, south) + more) * 4 ** (stepsMax - steps);
}

/** Bits 32 and up of the two numbers interleaved. */
export function upperBits(west: number, south: number): number {
  return lowerBits(west >>> 16, south >>> 16);
}

export function lowerBits(west: number, south: number): number {
  return ((spread(west) << 1) | spread(south)) >>> 0;
}

/** Puts a zero between each two of the lowest 16 bits. */
function spread(number: number): number {
  let bits = number & 0xffff;
  bits = (bits | (bits << 8)) & 0x00ff00ff;
  bits = (bits | (bits << 4)) & 0x0f0f0f0f;
  bits = (bits | (bits << 2)) & 0x33333333;
  return (bits | (bits << 1)) & 0x55555555;
}

/** The opposite of `spread`. */
function gather(number: number): number {
  let bits = number & 0x55555555;
  bits = (bits | (bits >>> 1)) & 0x33333333;
  bits = (bits | (bits >>> 2)) & 0x0f0f0f0f;
  bits = (bits | (bits >>> 4)) & 0x00ff00ff;
  return (bits | (bits >>> 8)) & 0xffff;
}

/**
 * The point that a score represents: the middle of its cell. Every score has one, as in Redis, which uses 64
 * bits of it.
 */
export function placeOf(score: number): Place {
  const lower = score >>> 0;
  const upper = upperHalf(score);
  const south = (gather(lower) | (gather(upper) << 16)) >>> 0;
  const west = (gather(lower >>> 1) | (gather(upper >>> 1) << 16)) >>> 0;
  return {
    longitude: middle(west, longitudeMax),
    latitude: middle(south, latitudeMax),
  };
}

/** Bits 32 to 63 of a score converted to an integer, with the CPU's result for a value that does not fit. */
function upperHalf(score: number): number {
  if (score >= 2 ** 64) return 0;
  return score < -(2 ** 63) ? 0x80000000 : Math.floor(Math.trunc(score) / 2 ** 32) >>> 0;
}

function middle(cell: number, limit: number): number {
  const degree = (edge(cell, stepsMax, limit) + edge((cell + 1) >>> 0, stepsMax, limit)) / 2;
  return Math.max(-limit, Math.min(degree, limit));
}

/** The lower edge of a cell, in degrees. */
export function edge(cell: number, steps: number, limit: number): number {
  return -limit + (cell / 2 ** steps) * (2 * limit);
}
