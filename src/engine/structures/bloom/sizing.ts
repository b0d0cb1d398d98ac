import { logOfFraction } from "../../../base/math/logarithm.ts";
import { type FilterHeader, type FilterLayer, isStorable, probesFor } from "../../../rdb/bloom/header.ts";

export interface FilterOptions {
  capacity: number;
  errorRate: number;
  expansion: number;
  isScaling: boolean;
}

/**
 * Returns the header of an empty filter, or undefined if it is too large. The error rate of a scaling filter is halved
 * for each layer, so that their sum stays below the requested rate.
 */
export function newHeader({
  capacity,
  errorRate,
  expansion,
  isScaling,
}: FilterOptions): FilterHeader | undefined {
  const layers = withLayer([], capacity, isScaling ? errorRate / 2 : errorRate);
  return layers && { isScaling, expansion, layers };
}

/** Returns the layers of a filter after it has grown for `items` more items, or undefined if that is too large. */
export function layersFor(header: FilterHeader, items: number): readonly FilterLayer[] | undefined {
  let layers: readonly FilterLayer[] | undefined = header.layers;
  for (let left = items; layers !== undefined && header.isScaling;) {
    const last: FilterLayer = layers.at(-1)!;
    left -= last.capacity - last.items;
    if (left <= 0) break;
    layers = withLayer(layers, last.capacity * header.expansion, last.errorRate / 2);
  }
  return layers;
}

function withLayer(
  earlier: readonly FilterLayer[],
  capacity: number,
  errorRate: number,
): readonly FilterLayer[] | undefined {
  if (errorRate === 0) return undefined;
  const bitsPerItem = -logOfFraction(errorRate) / squaredLogOf2;
  const bytes = 8 * Math.ceil(Math.floor(capacity * bitsPerItem) / 64);
  const layers = [
    ...earlier,
    { capacity, items: 0, errorRate, bitsPerItem, probes: probesFor(bitsPerItem), bytes },
  ];
  return isStorable(layers) ? layers : undefined;
}

/** (ln 2)², with the digits that Redis uses. */
const squaredLogOf2 = 0.480453013918201;
