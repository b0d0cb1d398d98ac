import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { limits } from "../../src/base/limits.ts";
import { wholeNodeLimits } from "../shards/plan.ts";
import { drawnLimits } from "./low-limits.ts";
import type { RunSize } from "./options.ts";

/** The limits that `drawLimits` does not lower, by reason. */
const fixed: Readonly<Record<string, string>> = {
  "A duration or rate, from which the deadlines of the checkers and of other members derive": `
    shutdownMsMax clientRequestMsMax wallClockOffMsMax clusterTimeSlew idleTimeEntryMs wallClockSteadyMs
    wallClockUnsteadyMs sleepMsMin watchAloneMsMax snapshotSilenceMsMax snapshotRetryMs stateCheckIntervalPerCost
    readLeasePromiseMs peerGreetingMsMax peerAliveMs peerSilentTicksMax heldMessageMsMax feedBacklogMs hungCommandFactor
    hungCommandMsMin longPauseMs loggedPauseMs progressCheckMs stallMs largeRevisionKeptMs splitFrozenMsMax
    splitPreparedMsMax linkRenewalMs diskRetryMsMax sessionTtlMsMax leaseMsMax lockCheckMsMax returnRecordMs
    scriptMsMax reducedScriptMsMin throttleFactorMin throttleFactorMax vitalsPeriodMs slowPeriods slowWriteMs
    startLeaderWaitMs startUsersWaitMs indexPollMs indexPauseMsMax slowPollMicros`,
  "A time slice that does no work at 0 ms, and that no other value ends in simulated time": "imageMsPerTurn",
  "Part of a file format, a protocol or the replicated state": `
    argumentsAnnouncedMax unauthenticatedArgumentsMax unauthenticatedBulkBytesMax databases databasesMax deadlineMsMax
    configurationBytesMax peerLineBytesMax peerAnswerBytesMax refusalBytesMax snapshotFrameBytesMax logPayloadBytesMax
    smallFileBytesMax shardsMax splitsMax restoreRevisionsMin stringBytesMax filterBytesMax fieldDeadlineMsMax
    listedLockKeysMax`,
  "A measurement or share of the host's memory, disk or descriptors, which are not simulated": `
    filesKept connectionsKept clientBytes cacheWritesShare pendingWritesShare heapBytesMin stackBytesMin programBytesMax programStepBytes
    containerBufferShare containerRelayShare containerBytesSafe retentionDiskShare retentionSnapshotFactor
    retentionFreeBytesMin retentionFillBytesPerSecond retentionReleaseMs connectionsGuaranteed containerRefuseShare lowSpaceShare
    lowSpaceShareBytes lowSpaceBytesMin`,
  "The size of a buffer, on which no result depends":
    "logZeroWriteBytes spareFrameBytesMax spareBitopBytesMax inputSpareBytes",
  "The valid range of a setting": "clientsBytesMin configBytesMax intendedVotersMax etcdRaisedOperationsMax",
  "Lowered by greedy-client.ts or etcd/slicing.ts": "sessionsMax etcdElementsPerSlice etcdChangedBytesAtOnce",
};
const listed = Object.values(fixed).flatMap((names) => names.trim().split(/\s+/));

async function limitsReadBy(size: RunSize): Promise<string[]> {
  const script = join(import.meta.dirname, "limit-reads-main.js");
  const { stdout } = await promisify(execFile)(process.execPath, [script, JSON.stringify(size)]);
  return stdout.split(" ");
}

test("each listed limit exists, and is not drawn", () => {
  assert.deepEqual(
    listed.filter((name) => !(name in limits) || drawnLimits.includes(name)),
    [],
  );
});

for (const [kind, size] of [
  ["programs", { seconds: 1, voters: 2, clients: 2, programs: 3, applications: 5 }],
  ["shards", { seconds: 1, voters: 1, shards: 2 }],
] as const)
  test(`each limit that a run with ${kind} reads is lowered by some seeds, or has a reason not to be`, async () => {
    const read = await limitsReadBy(size);
    assert.ok(read.length > 100, `${read.length} limits were read`);
    const known = [...drawnLimits, ...Object.keys(wholeNodeLimits), ...listed];
    assert.deepEqual(
      read.filter((name) => !known.includes(name)),
      [],
      "add them to low-limits.ts",
    );
  });
