import { limits } from "../../src/base/limits.ts";
import type { Prng } from "../prng.ts";

/** A value for some of the limits. */
export type Limits<Value = number> = { readonly [Name in keyof typeof limits]?: Value };

/** Values at which small data takes the paths of large data. None of these limits may change a reply. */
const thresholds: Limits<readonly number[]> = {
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

/** Small queues, buffers and steps of background work. They delay commands, but reject none. */
const capacities: Limits<readonly number[]> = {
  // Connections
  turnMsMax: [0],
  outputSpareBytes: [0],
  argumentsKept: [16],
  quickArgumentsMax: [2],
  subscribersFlushedPerTurn: [1],
  // Replication
  proposalBytesMax: [2_000, 20_000],
  pendingWorkMsMax: [0.05],
  partsInFlight: [1],
  longWritesMax: [1],
  bulkBlockBytes: [512],
  lagMarks: [4],
  // Engine
  expiredPerTurn: [1],
  migratedPerWrite: [4],
  nodesFreedPerWrite: [1],
  nodesFreedPerTick: [4],
  evictedPerCommand: [1, 4],
  evictionCandidatesMax: [16],
  recentWaiterKeysMax: [1],
  recentWaiterBytesMax: [16],
  // Log
  logCacheBytesMax: [8_192, 65_536],
  logGroupBytesMax: [1_024],
  logGroupPartsMax: [4],
  logStagingBytes: [16_384],
  logCopyBytesMax: [64],
  logReadBytes: [4_096],
  logMarkBytes: [512],
  replayBytes: [512],
  replayMsMax: [20],
  // Snapshots
  chunkBytes: [512],
  imageRecordsPerTurn: [4],
  imageRecordsPerStep: [1],
  imagePendingBytesMax: [4_096],
  snapshotReadBytes: [4_096],
  snapshotSyncBytes: [4_096],
  snapshotWindowBytes: [1_024],
  snapshotBytesPerSecond: [1_048_576],
  snapshotSendBytesPerSecond: [1_048_576],
  stateHashHeldBytes: [1_024],
};

/** Limits at which commands get an error, or leases end in a later entry. Programs expect neither. */
const quotas: Limits<readonly number[]> = {
  expiredPerEntry: [1, 4],
  expiredPerTick: [4],
  watchedKeysMax: [0],
  transactionCommandsMax: [4],
  transactionBytesMax: [300, 2_000],
  sessionRepliesMax: [3],
  sessionReplyBytesMax: [64],
  sessionBytesMax: [256],
  sessionsBytesMax: [512],
  longArgumentsBytesMax: [8_192],
  trackedBytesMax: [512],
};

/** Lowers most thresholds. The others keep their defaults, because one path can hide another. */
export function drawThresholds(random: Prng): Limits {
  return withWholeSlice(draw(random, thresholds, 0.75));
}

/** Draws the limits of an ordinary run: none, a few or half of them are lowered. */
export function drawLimits(random: Prng, hasPrograms: boolean): Limits {
  const share = random.pick([0, 0.1, 0.5]);
  return withWholeSlice(draw(random, { ...thresholds, ...capacities, ...(!hasPrograms && quotas) }, share));
}

function draw(random: Prng, values: Limits<readonly number[]>, share: number): Limits {
  return Object.fromEntries(
    Object.entries(values).flatMap(([name, low]) => (random.chance(share) ? [[name, random.pick(low)]] : [])),
  );
}

/** A sliced command must fill its first slice. */
function withWholeSlice(drawn: Limits): Limits {
  const { elementsPerSlice, elementsAtOnce } = { ...limits, ...drawn };
  return elementsPerSlice <= elementsAtOnce ? drawn : { ...drawn, elementsPerSlice: elementsAtOnce };
}
