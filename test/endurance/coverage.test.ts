import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { cases } from "./cases/index.ts";
import { poolLimits } from "./site.ts";

/** The limits that need no case, by reason. */
const unfillable: Readonly<Record<string, string>> = {
  "Bounds one command, request, reply or value. test/extremes reaches those that take memory": `
    keyBytesMax valueBytesMax stringBytesMax filterBytesMax editedBytesMax elementBytesMax mgetBytesMax sparseSketchBytesMax
    bulkBytesMax commandBytesMax itemBytesMax scriptLogLinesMax scriptBytesMax argumentsMax serverCommandArgumentsMax
    serverCommandBytesMax combinedKeysMax argumentsKept argumentsAnnouncedMax unauthenticatedArgumentsMax
    unauthenticatedBulkBytesMax textLineBytesMax openingBytesMax transactionOwnReplyBytesMax lcsCellsMax patternBytesMax
    keyPatternBytesMax historyValueBytesMax historyEntryBytesMax smallCollectionBytesMax listingBytesMax
    etcdResponseBytesMax multipliedBytesMax documentBytesMax jsonMatchesMax jsonPathBytesMax evictionCandidatesMax
    sessionReplyBytesMax waiterBytesMax poppedRemovalBytesMax recentWaiterBytesMax rdbTextBytesMax rdbPackedBytesMax
    dumpElementsMax dumpBytesMax dumpPayloadBytesMax dumpUnslicedElementsMax dumpGroupRowsMax migrateAttemptsMax
    backupReadBytesMax watchAheadRevisionsMax turnBytesMax countedChannelBytesMax orderedTransactionBytesMax
    restBodyBytesMax restCommandsMax commandNamesMax clientNameBytesMax clientIdsMax userBytesMax passwordBytesMax
    configPatternsMax configPatternBytesMax quickArgumentsMax quickBytesMax errorCodeBytesMax lockNameBytesMax indexFailureBytesMax
    overviewIndexesMax listedLeasesMax listedLeaseKeysMax listedLockKeysMax httpBodyBytesMax httpCommandsMax httpReplyBytesMax
    extendedLeasesMax regexBytesMax regexStatesMax scriptMemoryBytesMax scriptStringLengthMax scriptFrameWordsMax
    scriptStackWordsMax functionMetadataBytesMax http2HeaderBytesMax etcdRequestBytesMax etcdOperationsMax
    etcdTotalOperationsMax etcdJsonTokensMax unauthenticatedRequestBytesMax watchRevisionBytesMax hotKeyBytesMax`,
  "Bounds one definition or document of a search index, or one query": `
    searchDefinitionBytesMax searchFieldsMax searchPrefixesMax searchDimensionsMax searchQueryBytesMax
    searchConditionsMax searchReturnedMax searchResultsMax searchNameBytesMax searchDocumentBytesMax
    searchValuesMax searchHeapBytesMax aggregationArgumentsMax aggregationSortKeysMax`,
  "Bounds one record, frame, batch or file": `
    batchBytesMax snapshotFrameBytesMax logPayloadBytesMax logSegmentBytesMax logGroupBytesMax logGroupPartsMax
    logCopyBytesMax smallFileBytesMax archiveFileEntriesMax s3PartsMax stsMessageBytesMax appendBytesMax
    configurationBytesMax peerBodyBytesMax snapshotPieceBytesMax peerLineBytesMax certificateBytesMax peerAnswerBytesMax
    relayedBytesMax refusalBytesMax configBytesMax aclFileBytesMax configIncludesMax sharedCommandsMax sharedBytesMax
    sharedBatchMax`,
  "The valid range of a setting, or a reserve": `
    databasesMax evictionSamplesMax programBytesMax etcdRaisedRequestBytesMax etcdRaisedOperationsMax
    clientsConfiguredMax intendedVotersMax filesKept connectionsKept sparePagesMax hotKeysShownMax`,
  "Filled by a slow disk, link or member, which the simulator covers": `
    imagePendingBytesMax logUnstableBytesMax inflightMessagesMax inflightBytesMax uncommittedBytesMax peerGreetingsMax
    peerUrgentBytesMax peerBulkBytesMax commitTimesMax linkDialsMax`,
  "Filled by the passing of time, or by the node's own output": `
    traceSpansMax httpEventsMax writeTimesMax pausesMax unprintedBytesMax logKindsMax`,
  "Used by an operator's backup, migration, split or merge, and not by the traffic of applications": `
    archiveRequestsMax rdbExportsMax migrateIdleConnectionsMax backupsMax shardsMax splitsMax mergeChangedBytesMax
    mergeDeferredKeysMax splitAttemptsMax`,
  "The share of one connection in subscriptionsMax, which has a case": "unauthenticatedSubscriptionBytesMax",
  "Each entry belongs to one of usersMax users, which has a case": "userStatsMax",
  "Applies only until a starting member has loaded its data": "etcdEarlyBytesMax",
  "Applies in KvClient or a command-line tool": `
    replyLineBytesMax replyBytesMax replyBulkBytesMax clientCacheBytesMax callsWaitingMax callBytesUnsentMax
    clientOperationsMax clientBytesMax scriptCallsMax benchCallersMax benchKeysMax followedNamesBytesMax
    followedElementsBytesMax historyLineCharactersMax historyBytesMax queryConnectionsMax`,
};

const listed = Object.values(unfillable).flatMap((names) => names.trim().split(/\s+/));
const reached = cases.flatMap((one) => [...Object.keys(one.limits ?? {}), ...(one.reaches ?? [])]);

/** Whether a limit is a maximum count or size, and not one of time, work or nesting. */
function isCapacity(name: string): boolean {
  return /(Max|Kept|Remembered)$/.test(name) && !/(Ms|Seconds|Days|Work|Steps|Depth|Factor)Max$/.test(name);
}

test("each capacity has an endurance case, or a reason why clients cannot fill it", () => {
  const known = [...reached, ...Object.keys(poolLimits), ...listed];
  assert.deepEqual(
    Object.keys(limits).filter((name) => isCapacity(name) && !known.includes(name)),
    [],
    "add a case to test/endurance/cases",
  );
});

test("each limit with a reason exists, and has no case", () => {
  assert.deepEqual(
    listed.filter((name) => !(name in limits) || reached.includes(name)),
    [],
  );
});
