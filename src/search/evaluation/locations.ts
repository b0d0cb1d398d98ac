import type { Circle } from "../query.ts";

/**
 * Returns the number under which a location is indexed. The earth is divided into rows of equal latitude, and the numbers
 * of one row grow from west to east, so a circle covers one range in each row that it touches.
 */
export function cellOf(longitude: number, latitude: number): number {
  return rowOf(latitude) * rowWidth + longitude;
}

/** Returns inclusive ranges of cells that together cover a circle. */
export function cellsCovering({ longitude, latitude, meters }: Circle): [min: number, max: number][] {
  const angle = meters / earthRadiusMeters;
  const height = angle / radians + roundingMargin;
  const [south, north] = [rowOf(Math.max(latitude - height, -90)), rowOf(Math.min(latitude + height, 90))];
  if (Math.abs(latitude) + height >= 90) return [[south * rowWidth - 180, north * rowWidth + 180]];
  const width = Math.asin(Math.sin(angle) / Math.cos(latitude * radians)) / radians + roundingMargin;
  const [west, east] = [longitude - width, longitude + width];
  const ranges: [number, number][] = [];
  for (let row = south * rowWidth; row <= north * rowWidth; row += rowWidth) {
    ranges.push([row + Math.max(west, -180), row + Math.min(east, 180)]);
    if (west < -180) ranges.push([row + west + 360, row + 180]);
    if (east > 180) ranges.push([row - 180, row + east - 360]);
  }
  return ranges;
}

export function isInCircle(circle: Circle, longitude: number, latitude: number): boolean {
  return metersBetween(circle.longitude, circle.latitude, longitude, latitude) <= circle.meters;
}

/** Returns the distance between two locations, by the haversine formula. */
export function metersBetween(
  longitude1: number,
  latitude1: number,
  longitude2: number,
  latitude2: number,
): number {
  const byLatitude = Math.sin(((latitude2 - latitude1) * radians) / 2);
  const byLongitude = Math.sin(((longitude2 - longitude1) * radians) / 2);
  const scale = Math.cos(latitude2 * radians) * Math.cos(latitude1 * radians);
  const haversine = Math.min(1, byLatitude * byLatitude + scale * byLongitude * byLongitude);
  return 2 * earthRadiusMeters * Math.asin(Math.sqrt(haversine));
}

function rowOf(latitude: number): number {
  return Math.floor(latitude * rowsPerDegree);
}

/** A row is about 5 km high. */
const rowsPerDegree = 20;
/** The difference between the cells of adjacent rows, which exceeds the 360 degrees of one. */
const rowWidth = 512;
const radians = Math.PI / 180;
/** The radius that Redis uses. */
const earthRadiusMeters = 6_372_797.560856;
/** Degrees, about 10 cm. */
const roundingMargin = 1e-6;
