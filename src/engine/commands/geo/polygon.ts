import { atan2, cos, sin } from "../../../base/math/trigonometry.ts";
import { type Bounds, type Point, radians } from "./geohash.ts";

/**
 * The polygon of GEOSEARCH BYPOLYGON. As in Valkey, its edges are straight lines in the plane of longitude and
 * latitude, so they do not cross the antimeridian.
 */
export class Polygon {
  /** The mean of the vertices on the sphere. Distances are measured from it. */
  readonly center: Point;
  readonly bounds: Bounds;
  readonly #longitudes: Float64Array;
  readonly #latitudes: Float64Array;

  constructor(longitudes: Float64Array, latitudes: Float64Array) {
    this.#longitudes = longitudes;
    this.#latitudes = latitudes;
    this.center = meanOf(longitudes, latitudes);
    this.bounds = {
      west: minOf(longitudes),
      south: minOf(latitudes),
      east: maxOf(longitudes),
      north: maxOf(latitudes),
    };
  }

  get vertices(): number {
    return this.#longitudes.length;
  }

  /** Applies the even-odd rule to a ray from the point to the east. */
  contains({ longitude, latitude }: Point): boolean {
    const xs = this.#longitudes;
    const ys = this.#latitudes;
    let crossings = 0;
    for (let i = 0; i < xs.length; i++) {
      const previous = (i || xs.length) - 1;
      if (ys[i]! > latitude === ys[previous]! > latitude) continue;
      const offset = ((xs[previous]! - xs[i]!) * (latitude - ys[i]!)) / (ys[previous]! - ys[i]!);
      if (xs[i]! + offset > longitude) crossings++;
    }
    return crossings % 2 === 1;
  }
}

function meanOf(longitudes: Float64Array, latitudes: Float64Array): Point {
  let [x, y, z] = [0, 0, 0];
  longitudes.forEach((longitude, i) => {
    const parallelRadius = cos(latitudes[i]! * radians);
    // `cos` is defined only up to 90 degrees.
    x += parallelRadius * sin((90 - Math.abs(longitude)) * radians);
    y += parallelRadius * sin(longitude * radians);
    z += sin(latitudes[i]! * radians);
  });
  return { longitude: atan2(y, x) / radians, latitude: atan2(z, Math.sqrt(x * x + y * y)) / radians };
}

function minOf(values: Float64Array): number {
  return values.reduce((a, b) => Math.min(a, b));
}

function maxOf(values: Float64Array): number {
  return values.reduce((a, b) => Math.max(a, b));
}
