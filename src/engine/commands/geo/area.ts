import { asin, cos, sin } from "../../../base/math/trigonometry.ts";
import {
  type Cell,
  cellAt,
  edge,
  firstScore,
  latitudeMax,
  longitudeMax,
  type Point,
  stepsMax,
} from "./geohash.ts";

/** A circle or a box around a point, with sizes in meters. */
export interface Area {
  readonly center: Point;
  /** Radius of a circle, or undefined for a box. */
  readonly radius: number | undefined;
  readonly width: number;
  readonly height: number;
}

const earthRadius = 6372797.560856;
const radians: number = Math.PI / 180;

/**
 * The great-circle distance between two points in meters (haversine formula). Stored values may depend on its
 * last digit, so it must be identical on all members: see trigonometry.ts.
 */
export function distanceOf(from: Point, to: Point): number {
  const byLongitude = sin((to.longitude * radians - from.longitude * radians) / 2);
  if (byLongitude === 0) return distanceOfLatitudes(from.latitude, to.latitude);
  const [south, north] = [from.latitude * radians, to.latitude * radians];
  const byLatitude = sin((north - south) / 2);
  const square = byLatitude * byLatitude + cos(south) * cos(north) * byLongitude * byLongitude;
  return 2 * earthRadius * asin(Math.sqrt(square));
}

function distanceOfLatitudes(from: number, to: number): number {
  return earthRadius * Math.abs(to * radians - from * radians);
}

/** The distance of a point from the center, or -1 if the point is outside the area. */
export function distanceWithin({ center, radius, width, height }: Area, point: Point): number {
  if (radius === undefined) {
    if (distanceOfLatitudes(point.latitude, center.latitude) > height / 2) return -1;
    const beside = { longitude: center.longitude, latitude: point.latitude };
    if (distanceOf(point, beside) > width / 2) return -1;
  }
  const distance = distanceOf(center, point);
  return radius !== undefined && distance > radius ? -1 : distance;
}

/** A range of sorted set scores, [first, end). */
export interface Scores {
  readonly first: number;
  readonly end: number;
}

/**
 * Returns the score ranges to search for points in an area: that of the center's geohash cell, and those of
 * its eight neighbours that the area overlaps. Unsorted results follow the order of these ranges.
 */
export function scoresWithin(area: Area): Scores[] {
  const bounds = boundsOf(area);
  let steps = stepsFor(area);
  let center = cellAt(area.center, steps);
  // Near an edge of its cell, the area may extend beyond the neighbours. Larger cells are used then.
  if (steps > 1 && !areNeighboursEnough(center, bounds)) {
    steps--;
    center = cellAt(area.center, steps);
  }
  const { west, south } = center;
  const isFine = steps >= 2;
  const extendsTo = {
    south: !isFine || edge(south, steps, latitudeMax) >= bounds.south,
    north: !isFine || edge(south + 1, steps, latitudeMax) <= bounds.north,
    west: !isFine || edge(west, steps, longitudeMax) >= bounds.west,
    east: !isFine || edge(west + 1, steps, longitudeMax) <= bounds.east,
  };
  const found: Scores[] = [scoresOf(center)];
  for (const [east, north] of directions) {
    if (north !== 0 && !(north > 0 ? extendsTo.north : extendsTo.south)) continue;
    if (east !== 0 && !(east > 0 ? extendsTo.east : extendsTo.west)) continue;
    const scores = scoresOf(neighbour(center, east, north));
    // With very large cells, opposite neighbours are the same cell.
    if (found.length === 1 || scores.first !== found.at(-1)!.first) found.push(scores);
  }
  return found;
}

/** The eight neighbouring cells as [east, north] offsets, in the order in which Redis searches them. */
const directions: readonly (readonly [east: number, north: number])[] = [
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
];

function scoresOf(cell: Cell): Scores {
  return { first: firstScore(cell), end: firstScore(cell, 1) };
}

/** Returns the cell at the given east and north offsets. Both coordinates wrap around. */
function neighbour({ west, south, steps }: Cell, east: number, north: number): Cell {
  const mask = 2 ** steps - 1;
  return {
    west: east === 0 ? west : (west + east) & mask,
    south: north === 0 ? south : (south + north) & mask,
    steps,
  };
}

interface Bounds {
  readonly west: number;
  readonly south: number;
  readonly east: number;
  readonly north: number;
}

/**
 * Returns the bounding box of an area in degrees. Its width is taken at the edge nearer to a pole, which
 * spans more longitude.
 */
function boundsOf({ center: { longitude, latitude }, radius, width, height }: Area): Bounds {
  const byLatitude = (radius ?? height / 2) / earthRadius / radians;
  const widest = latitude < 0 ? latitude - byLatitude : latitude + byLatitude;
  const byLongitude = (radius ?? width / 2) / earthRadius / Math.cos(widest * radians) / radians;
  return {
    west: longitude - byLongitude,
    south: latitude - byLatitude,
    east: longitude + byLongitude,
    north: latitude + byLatitude,
  };
}

const mapWidthHalf = 20037726.37;

/** Returns the geohash precision, in bits per coordinate, at which the area covers only a few cells. */
function stepsFor({ center: { latitude }, radius, width, height }: Area): number {
  let size = radius ?? Math.sqrt((width / 2) * (width / 2) + (height / 2) * (height / 2));
  if (size === 0) return stepsMax;
  let steps = -1;
  for (; size < mapWidthHalf; size *= 2) steps++;
  // Cells are narrow near the poles.
  if (Math.abs(latitude) > 66) steps--;
  if (Math.abs(latitude) > 80) steps--;
  return Math.max(1, Math.min(steps, stepsMax));
}

function areNeighboursEnough(center: Cell, bounds: Bounds): boolean {
  const { steps } = center;
  const [east, west] = [neighbour(center, 1, 0), neighbour(center, -1, 0)];
  const [north, south] = [neighbour(center, 0, 1), neighbour(center, 0, -1)];
  return (
    edge(north.south + 1, steps, latitudeMax) >= bounds.north &&
    edge(south.south, steps, latitudeMax) <= bounds.south &&
    edge(east.west + 1, steps, longitudeMax) >= bounds.east &&
    edge(west.west, steps, longitudeMax) <= bounds.west
  );
}
