const onlySlices = "It decides when a long command yields, and is not added to any step count.";
const onlyProposals = "It decides what a member proposes or accepts, not how an entry is applied.";
const onlyIndexing = "It paces the work on the content of a search index, which is not replicated.";
const needsGrowthLimit = "It has no effect without KVORUM SCRIPTGROWTH, which version 8 lacks.";

/** The weights and replay rules whose mutation changes no transcript, with their released values and the reason. */
export const undetected: Readonly<Record<string, string>> = {
  "engine/costs.ts: stepsPerShortElement = 400": onlySlices,
  "engine/costs.ts: stepsPerRevokedKey = 8000": onlySlices,
  "engine/commands/bloom/add.ts: x.state.budget.charge((Math.min(filter.changedWords, filter.chunkCount) * chunkNodeBytes) / 2) = 2":
    "It counts toward `limits.transactionWriteWorkMax`, which a transaction reaches only with 300,000 items.",
  "engine/commands/stream/streams.ts: x.work += workMaxOf(x) / 2 = 2":
    "It is charged only outside transactions, where a trim does not count toward interrupting a log entry.",
  "engine/etcd/range-reader.ts: stepsPerKeyRead = 2": onlySlices,
  "engine/etcd/writes.ts: stepsOfChange = 4": onlySlices,
  "engine/indexes/search-index.ts: this.#steps += (1 + tokens.length) * stepsPerToken = 1": onlyIndexing,
  "engine/indexes/search-index.ts: stepsPerKey = 250": onlyIndexing,
  "engine/indexes/search-index.ts: stepsPerToken = 700": onlyIndexing,
  "engine/indexes/search-index.ts: stepsPerFailure = 5000": onlyIndexing,
  "engine/indexes/content.ts: stepsPerErasedEntry = 200": onlyIndexing,
  "engine/indexes/build.ts: largeSteps = 1000000": onlyIndexing,
  "engine/indexes/indexes.ts: stepsPerMark = 20000": onlyIndexing,
  "engine/indexes/indexes.ts: stepsPerWrittenByte = 1000": onlyIndexing,
  "engine/indexes/views.ts: this.#charge(view, 2 * entryBytes + recordBytes + bytesOfCopy(keyspace, handle)) = 2":
    "It estimates the memory of a running query, which is not replicated.",
  "engine/scripts/pubsub-commands.ts: state.budget.charge(stepsPerMessage + 2 * args.to) = 2":
    "It counts toward `limits.transactionWriteWorkMax`, which a script reaches only with gigabytes of messages.",
  "lua/library/load.ts: spendExtra(budget.rules.hasCalibratedCosts ? 60 * length : 20 * Math.max(length - 5 * textLength, 0)) (2) = 20":
    "Version 7 charges it to `Rules.overdraft`, which no result shows until it is used up.",

  "collections = 4": "No code reads it: the commands have `since: 4`.",
  "history = 5": "The engine does not read it: the commands have `since: 5`.",
  "applications = 7": "In the engine it only affects RESTORE and scripts, which version 1 lacks.",
  "storedSettings = 8": onlyProposals,
  "snapshotFormat8 = 8": "It selects the format of snapshots, whose bytes are not recorded.",
  "leasesSurviveOutages = 8": onlyProposals,
  "scriptPageLimits = 9": onlyProposals,
  "copyGrowthLimits = 9": needsGrowthLimit,
  "deliveryGrowthLimits = 9": needsGrowthLimit,
  "savedAccesses = 11": "It adds the LRU or LFU statistics to snapshots, which are not replicated state.",
  "databaseLimits = 13": onlyProposals,
};
