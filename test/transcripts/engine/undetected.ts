const onlySlices = "It decides when a long command yields, and is not added to any step count.";
const onlyProposals = "It decides what a member proposes or accepts, not how an entry is applied.";
const needsGrowthLimit = "It has no effect without KVORUM SCRIPTGROWTH, which version 8 lacks.";

/** The weights and replay rules whose mutation changes no transcript, with their released values and the reason. */
export const undetected: Readonly<Record<string, string>> = {
  "stepsPerShortElement = 400": onlySlices,
  "stepsPerRevokedKey = 8000": onlySlices,
  "stepsPerLegacyOperation = 20000": onlyProposals,

  "collections = 4": "No code reads it: the commands have `since: 4`.",
  "history = 5": "The engine does not read it: the commands have `since: 5`.",
  "applications = 7": "In the engine it only affects RESTORE and scripts, which version 1 lacks.",
  "longCommands = 8": onlyProposals,
  "storedSettings = 8": onlyProposals,
  "snapshotFormat8 = 8": "It selects the format of snapshot files, which transcripts do not write.",
  "leasesSurviveOutages = 8": onlyProposals,
  "shards = 8": onlyProposals,
  "scriptPageLimits = 9": onlyProposals,
  "scriptGrowthLimits = 9": onlyProposals,
  "copyGrowthLimits = 9": needsGrowthLimit,
  "deliveryGrowthLimits = 9": needsGrowthLimit,
  "linkSessions = 9": onlyProposals,
  "savedAccesses = 11": "It decides what snapshot files include, which transcripts do not write.",
};
