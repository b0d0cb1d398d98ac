import { limits } from "../../src/base/limits.ts";
import type { Prng } from "../prng.ts";

type Thresholds<Value> = { readonly [Name in keyof typeof limits]?: Value };

/** Values at which small data takes the paths of large data. None of these limits may change a reply. */
const lowValues: Thresholds<readonly number[]> = {
  // Slices. Simulated time does not pass within an event, so only a time slice of 0 ms ever ends.
  applyMsPerTurn: [0],
  readMsPerTurn: [0],
  elementsAtOnce: [1, 4, 20],
  elementBytesAtOnce: [64, 1_024],
  elementsPerSlice: [1, 3, 10],
  keysPerSlice: [20, 100],
  keysOrderedPerSlice: [20],
  // Encodings
  smallCollectionBytesMax: [32, 128],
  rebuildChangesMin: [2, 20],
  editedBytesMax: [128, 1_024],
  // Batches
  batchBytesMax: [200, 2_000],
  entryWorkMsMax: [0.002, 0.05],
  forwardedCommandsMax: [2, 8],
  forwardedBytesMax: [300],
  sharedCommandsMax: [2],
  // Parts
  wholeArgumentBytesMax: [1_024, 4_096],
  itemBytesMax: [1_024, 4_096],
  partBytes: [200, 2_000],
  // Buffers
  turnBytesMax: [64, 1_024],
  outputFlushBytes: [16, 512],
  outputHighWaterBytes: [64, 2_048],
  heldReplyBytesMax: [1, 600],
};

/** Lowers most thresholds. The others keep their defaults, because one path can hide another. */
export function drawThresholds(random: Prng): Thresholds<number> {
  const drawn: Thresholds<number> = Object.fromEntries(
    Object.entries(lowValues).flatMap(([name, values]) =>
      random.chance(0.75) ? [[name, random.pick(values)]] : [],
    ),
  );
  const { elementsPerSlice, elementsAtOnce } = { ...limits, ...drawn };
  return { ...drawn, elementsPerSlice: Math.min(elementsPerSlice, elementsAtOnce) };
}
