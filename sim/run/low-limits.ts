import { limits } from "../../src/base/limits.ts";
import { Prng } from "../prng.ts";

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
  quickBytesMax: [16],
  receiveBytes: [64],
  spareReplyBytesMax: [0],
  // Metrics and estimates
  errorCodesMax: [1],
  errorCodeBytesMax: [4],
  logKindsMax: [2],
  writeTimesMax: [4],
  pausesMax: [2],
  signaturesMax: [1],
  slotSpansMax: [2],
  commitTimesMax: [2],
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
  marginBytesMin: [100],
  userStatsMax: [1],
  recentWaiterKeysMax: [1],
  recentWaiterBytesMax: [16],
  sparePagesMax: [0, 1],
  spareSegmentsMax: [0],
  scriptsEvaluatedMax: [1, 2],
  scriptsEvaluatedBytesMax: [256],
  compiledBytesMax: [4_096],
  leaseHoldersKept: [1],
  changesPerPart: [2],
  etcdPartOfResponseBytes: [256],
  etcdSpareBytesMax: [0],
  indexStepsPerSlice: [1],
  searchStepsPerSlice: [1],
  indexMsPerTick: [0],
  indexBacklogStepsMax: [1],
  indexMarkBytesMax: [1],
  indexFailuresListed: [1],
  indexFailureBytesMax: [4],
  searchDeletedKeyBytes: [16],
  // Log
  logCacheBytesMax: [65_536, 4_194_304],
  logGroupBytesMax: [1_024],
  logGroupPartsMax: [4],
  logStagingBytes: [16_384],
  logCopyBytesMax: [64],
  logReadBytes: [4_096],
  logMarkBytes: [512],
  replayBytes: [512],
  replayMsMax: [20],
  logSegmentBytesMin: [2_048],
  logBallastStepBytes: [4_096],
  retentionSteps: [1],
  archiveRequestsMax: [1],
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
  snapshotPieceBytes: [300, 2_000],
  copyBytesPerStep: [128],
  // Shards
  peerGreetingsMax: [4],
  peerUrgentBytesMax: [1_024],
  sharedBytesMax: [32],
  sharedBatchMax: [2],
  linkDialsMax: [1],
  linkIdleMs: [1_000],
  sweptBytesPerCommand: [256],
  mergeDeferredKeysMax: [4],
  countUpdateBytes: [16],
};

/**
 * Limits at which a client would get an error or miss a message. The low value is just enough for the simulated
 * clients, so a run fails if a member counts too much, or does not subtract what has been released.
 */
const margins: Limits<readonly number[]> = {
  // Requests and replies
  keyBytesMax: [128],
  valueBytesMax: [1_048_576],
  elementBytesMax: [65_536],
  argumentsMax: [16_384],
  commandBytesMax: [2_097_152],
  bulkBytesMax: [2_097_152],
  textLineBytesMax: [1_024],
  mgetBytesMax: [1_048_576],
  listingBytesMax: [1_048_576],
  outputBytesMax: [4_194_304],
  multipliedBytesMax: [65_536],
  combinedKeysMax: [4],
  keyPatternBytesMax: [256],
  globStepsMax: [4_096],
  spareGlobSteps: [0],
  channelGlobExtraStepsMax: [4_096],
  atOnceWorkMax: [500_000_000],
  slicedWorkMax: [3_000_000_000],
  // Clients
  clientNameBytesMax: [64],
  trackedPrefixesMax: [1],
  watchedBytesMax: [256],
  watchesBytesMax: [1_048_576],
  subscriptionsMax: [16],
  subscribedBytesMax: [4_096],
  countedChannelBytesMax: [64],
  waitersMax: [256],
  waiterBytesMax: [1_024],
  returnedElementsMax: [1_024],
  poppedRemovalsMax: [16],
  poppedRemovalBytesMax: [1_024],
  movedElementDepthMax: [64],
  deletedLibrariesBytesMax: [1_024],
  leasesMax: [256],
  usersMax: [64],
  userBytesMax: [1_024],
  lockNameBytesMax: [32],
  lockQueueLengthMax: [64],
  // Large values and etcd requests
  dumpElementsMax: [16_384],
  dumpBytesMax: [1_048_576],
  dumpPayloadBytesMax: [1_048_576],
  rdbTextBytesMax: [65_536],
  lcsCellsMax: [64],
  historyValueBytesMax: [16_384],
  historyEntryBytesMax: [1_048_576],
  etcdResponseBytesMax: [1_048_576],
  etcdOperationsMax: [64],
  etcdWorkMin: [100_000_000],
  // Scripts and JSON
  transactionWorkMax: [500_000_000],
  transactionWorkMin: [2_000_000],
  transactionWriteWorkMax: [500_000_000],
  libraryLoadWorkMax: [5_000_000],
  scriptBytesMax: [4_096],
  scriptsBytesMax: [8_192],
  scriptMemoryBytesMax: [1_048_576],
  scriptJsonDepthMax: [8],
  functionMetadataBytesMax: [256],
  documentBytesMax: [16_384],
  jsonDepthMax: [8],
  jsonMatchesMax: [256],
  jsonPathBytesMax: [128],
  jsonFilterDepthMax: [4],
  // Search
  searchIndexesMax: [2],
  searchAliasesMax: [1],
  searchNameBytesMax: [8],
  searchDefinitionBytesMax: [1_024],
  searchDefinitionsHeapBytesMax: [65_536],
  searchWeightFactorMax: [100],
  searchFieldsMax: [9],
  searchPrefixesMax: [3],
  searchDimensionsMax: [9],
  searchPathStepsMax: [1_000_000],
  searchDocumentBytesMax: [4_096],
  searchValuesMax: [64],
  searchFieldWorkMax: [1_000_000],
  searchPieceBytes: [4],
  searchQueryBytesMax: [4_096],
  searchConditionsMax: [256],
  searchDepthMax: [16],
  searchReturnedMax: [8],
  searchResultsMax: [128],
  searchHeapBytesMax: [262_144],
  aggregationArgumentsMax: [512],
  aggregationSortKeysMax: [4],
  aggregationRowStepsMax: [1_000_000],
  cursorsMax: [64],
  cursorBytesMax: [1_048_576],
  cursorIdleMsMax: [2_000],
  // Messages between members
  peerRelayBytesMax: [1_048_576],
  heldMessageBytesMax: [65_536],
  feedBacklogBytesMax: [262_144],
  // The client library
  callsWaitingMax: [256],
  callBytesUnsentMax: [2_097_152],
  clientOperationsMax: [256],
  clientBytesMax: [2_097_152],
  queryConnectionsMax: [2],
  replyDepthMax: [8],
  replyLineBytesMax: [1_024],
  replyBulkBytesMax: [1_048_576],
  replyBytesMax: [4_194_304],
};

/** Limits at which commands get an error, or leases end in a later entry. Programs and the clients of shards expect neither. */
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

/** The names of the limits that a seed can lower. */
export const drawnLimits: readonly string[] = Object.keys({
  ...thresholds,
  ...capacities,
  ...margins,
  ...quotas,
});

/** Lowers most thresholds. The others keep their defaults, because one path can hide another. */
export function drawThresholds(random: Prng): Limits {
  return withWholeSlice(draw(random, thresholds, 0.75));
}

/** Draws the limits of a run: none, a few or half of them are lowered. Quotas are lowered only if the clients accept their errors. */
export function drawLimits(seed: number, acceptsErrors: boolean): Limits {
  const random = new Prng(seed ^ 0x6c696d69);
  const share = random.pick([0, 0.1, 0.5]);
  const values = { ...thresholds, ...capacities, ...margins, ...(acceptsErrors && quotas) };
  return withWholeSlice(draw(random, values, share));
}

/** Returns the part of a run's description that names its lowered limits, if it has any. */
export function describeLimits(lowered: Limits): string[] {
  const words = Object.entries(lowered).map(([name, value]) => `${name} ${value}`);
  return words.length > 0 ? [`limits ${words.join(", ")}`] : [];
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
