import { asin, cos, sin } from "../../../base/math/trigonometry.ts";
import {
  type Bounds,
  type Cell,
  cellAt,
  edge,
  firstScore,
  latitudeMax,
  longitudeMax,
  type Point,
  radians,
  stepsMax,
} from "./geohash.ts";
import { Polygon } from "./polygon.ts";

export type Area = CircleOrBox | Polygon;

/** A circle or a box around a point, with sizes in meters. */
interface CircleOrBox {
  readonly center: Point;
  /** Radius of a circle, or undefined for a box. */
  readonly radius: number | undefined;
  readonly width: number;
  readonly height: number;
}

const earthRadius = 6372797.560856;
/** `distanceOf` is at least `distanceOfLatitudes`, apart from rounding errors that are far below this. */
const marginMeters = 1;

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
export function distanceWithin(area: Area, point: Point): number {
  if (area instanceof Polygon) return area.contains(point) ? distanceOf(area.center, point) : -1;
  const { center, radius, width, height } = area;
  if (radius === undefined) {
    if (distanceOfLatitudes(point.latitude, center.latitude) > height / 2) return -1;
    const beside = { longitude: center.longitude, latitude: point.latitude };
    if (distanceOf(point, beside) > width / 2) return -1;
  } else if (distanceOfLatitudes(point.latitude, center.latitude) > radius + marginMeters) return -1;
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
  const bounds = area instanceof Polygon ? area.bounds : boundsOf(area);
  const center = area instanceof Polygon ? centerCellOfPolygon(area) : centerCellOf(area, bounds);
  const { west, south, steps } = center;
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

function centerCellOf({ center, radius, width, height }: CircleOrBox, bounds: Bounds): Cell {
  const steps = stepsFor(
    center,
    radius ?? Math.sqrt((width / 2) * (width / 2) + (height / 2) * (height / 2)),
  );
  const cell = cellAt(center, steps);
  // Near an edge of its cell, the area may extend beyond the neighbours. Larger cells are used then.
  return steps > 1 && !areNeighboursEnough(cell, bounds) ? cellAt(center, steps - 1) : cell;
}

/** Returns a cell that, with its neighbours, covers a polygon. */
function centerCellOfPolygon({ center, bounds }: Polygon): Cell {
  // The center of a very wide polygon may be outside the geohash grid. Any of the four largest cells will do then.
  if (Math.abs(center.latitude) >= latitudeMax || Math.abs(center.longitude) >= longitudeMax)
    return { west: 0, south: 0, steps: 1 };
  const toCorners = [bounds.west, bounds.east].flatMap((longitude) =>
    [bounds.south, bounds.north].map((latitude) => distanceOf(center, { longitude, latitude })),
  );
  let cell = cellAt(center, stepsFor(center, Math.max(...toCorners)));
  while (cell.steps > 1 && !areNeighboursEnough(cell, bounds)) cell = cellAt(center, cell.steps - 1);
  return cell;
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

/**
 * Returns the bounding box of an area in degrees. Its width is taken at the edge nearer to a pole, which
 * spans more longitude.
 */
function boundsOf({ center: { longitude, latitude }, radius, width, height }: CircleOrBox): Bounds {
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

/** Returns the geohash precision, in bits per coordinate, at which a circle covers only a few cells. */
function stepsFor({ latitude }: Point, radius: number): number {
  if (radius === 0) return stepsMax;
  let steps = -1;
  for (let size = radius; size < mapWidthHalf; size *= 2) steps++;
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
