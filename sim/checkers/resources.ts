import { limits } from "../../src/base/limits.ts";
import { penalizedScriptsMax } from "../../src/engine/state/scripts/legacy-script-time.ts";
import { pageBytes } from "../../src/engine/storage/memory/pages.ts";
import { nodeBytesMax } from "../../src/engine/storage/trees/node.ts";
import { commands } from "../../src/protocol/commands/table.ts";
import { type Census, pathOf } from "./census.ts";

/** Bounds by the names of a census. A bound also covers the names that continue its own with `.` or `[`. */
export type Bounds = Readonly<Record<string, number>>;

/**
 * Finds what is larger in `census` than in `initial`, or than its bound if it has one. Returns a description for
 * each such name.
 */
export function excessOf(census: Census, initial: Census, bounds: Bounds): Map<string, string> {
  const excess = new Map<string, string>();
  for (const [name, { size, field }] of census) {
    const initialSize = initial.get(name)?.size ?? 0;
    if (Math.abs(size) <= Math.abs(initialSize) && !(name in bounds)) continue;
    const bound = bounds[name];
    if (bound === undefined ? isCovered(name, bounds) : Math.abs(size) <= bound) continue;
    const expected = bound === undefined ? `a new member has ${initialSize}` : `the bound is ${bound}`;
    const path = pathOf(field.parent);
    excess.set(name, `${name} is ${size}, but ${expected}${path === "" ? "" : ` (referenced by ${path})`}`);
  }
  return excess;
}

function isCovered(name: string, bounds: Bounds): boolean {
  return [...name.matchAll(/[.[]/g)].some(({ index }) => name.slice(0, index) in bounds);
}

/** The limits before a run lowers them. Some bounds hold only for these, because buffers also have minimum sizes. */
const defaults = { ...limits };

/** The bound of names whose values do not measure memory, or that the code allocates once with a constant size. */
const any = Number.POSITIVE_INFINITY;

/**
 * What a member may hold without clients and data, beyond what a new member holds. Before you add a name, check that
 * clients cannot make it grow past the bound. Users can notice large bounds: list those in docs/reference/limits.md.
 */
export function boundsAtRest(nodes: number): Bounds {
  return {
    // Pools.
    "PagePool.spares": limits.sparePagesMax,
    "PagePool.spareBytes": limits.sparePagesMax * pageBytes,
    "SegmentPool.spares": limits.spareSegmentsMax,
    "BufferPool.spareBytes": limits.outputSpareBytes,
    "BufferPool.spares[]": any,
    ...each("ReplyWriter.buffer ReplyWriter.view", limits.spareReplyBytesMax),
    ...each("Slab.bytes Slab.view", defaults.bulkBlockBytes),

    // A structure that has been used keeps a segment or two, so that a key which comes and goes allocates nothing.
    ...each("IndexTable.live IndexTable.segments IndexTable.uses DeadlineHeap.chunks", 2),
    "RecentWaiters.keys": limits.databases,
    "History.used": limits.databases,
    ...each("RecentWaiters.commands RecentReads RecentSpans.reach Accesses.reportBytes", any),
    // Each arena may have used every page number. `arenaBytes` and `tableBytes` measure the pages that they still hold.
    ...each("Arena PagePool.users BorrowedPages.users", any),
    "tables.settings": any,
    // The remaining rows may lie in two leaves and their parent, because only small leaves are merged.
    tableBytes: 3 * nodeBytesMax,
    "tables.scriptTime": 1,
    "tables.scriptGrowth": 1 + limits.databases,
    // What a cluster keeps from engine version 7: the revision of its upgrade, and the scripts that were aborted.
    "tables.etcdMarks": 1,
    "Penalties.byName": penalizedScriptsMax,

    // Reused cursors keep their last position, and the last command.
    ...each("Arguments.start Arguments.end", 4 * defaults.argumentsKept),
    "Arguments.count": defaults.argumentsKept,
    "Arguments.bytes": defaults.itemBytesMax,
    ...each("Span.bytes Span.view Node.bytes Node.view", defaults.itemBytesMax),
    ...each("Node.count Node.offsets Node.prefixBytes Tree.count Tree.path Cause.length", any),

    // Recent observations.
    ...each("WriteTimes.revisions WriteTimes.times", limits.writeTimesMax),
    ...each("LeaseHolders.recent LeaseHolders.older", limits.leaseHoldersKept),
    "LagHistory.marks": defaults.lagMarks,
    "Pauses.periods": limits.pausesMax,
    // The limit is checked before each batch or script adds its signatures.
    "PendingWork.msBySignature": limits.signaturesMax + commands.length,
    "ScriptGrowth.bytesBySignature": limits.signaturesMax + 1,
    "CommitTimes.samples": limits.commitTimesMax,
    "RecentSpans.uses": limits.slotSpansMax,
    // One sample per tick of 100 ms.
    "RecentRevisions.samples": limits.largeRevisionKeptMs / 100 + 1,
    ...each("Usage.spans Usage.others Stats.durations", commands.length),
    "UserStats.users": limits.userStatsMax,
    "Stats.errors": limits.errorCodesMax + 1,
    "Users.compiled": limits.usersMax,
    "Cursors.entries": limits.cursorsMax,
    "Cursors.bytes": limits.cursorBytesMax,
    // Each abort takes one time limit, and removes the offenders whose last abort is two maximum delays ago.
    "Throttle.offenders": 2 * limits.throttleFactorMax,

    // Each member has a session for its writes, and a view of the subscriber counts, which is numbered with one byte.
    ...each("Sessions.byId SessionQueue.heap", nodes),
    "ReplicatedCounts.views": 256,
    // The last batch of each member that has written in this term.
    "MembershipChanges.lastForwarded": nodes,
    // A deposed leader keeps the two entries that it could not log until its next term.
    "Outages.downtimeEntries": 2,
    // A leader also keeps its uncommitted entries in such a ring. The checker of bounds allows 1,000 of them.
    ...each("Inflights.indexes Inflights.sizes", 2 * Math.max(limits.inflightMessagesMax, 1_000)),

    // Deleting keys removes neither log entries nor snapshots. These describe the files, which retention limits.
    "EntryCache.bytes": limits.logCacheBytesMax,
    ...each("EntryCache.entries Runs Segment SegmentChain.segments Retention SnapshotStore.kept", any),
    ...each("Wal.configurations StoredLog.snapshot RecordGroup.bytes RecordGroup.parts", any),
    ...each("Spare.fileBytes SnapshotStore.newestBytes Wal.options DataDirectory.parts Consensus.parts", any),

    // The simulator's observers.
    "Changes.listeners": 2,
    "ObservedEngine.onCommand": any,

    // Totals and maxima since the start, settings, and sums that are reset before their next use.
    ...each(
      "Stats UserUsage Histogram.count Rate.lastCount Pauses.longCount Snapshotter.saves Repair.count",
      any,
    ),
    ...each("DiskSpeed.delays EarlyClients.snapshotBytes", any),
    ...each(
      "Wal.appendedBytes LagHistory.first Holder.lateCount MemoryLimit AccessControl.loadedChangeCount",
      any,
    ),
    ...each(
      "GrowthLimit DatabaseGrowth ReplicatedSettings.leaderPolicy InheritedExcess PagePool.droppedBytes ReplyWriter.bulkBytes History.entryBytes",
      any,
    ),
    ...each("Reservations.reservedBytes Growth EvictionQueue.unmarkedBytes", any),
    ...each("Evictor.ownDatabases Evictor.agreedDatabases", limits.databasesMax),
    ...each("Evictor.creditBytes Slab.expectedBytes WriteMemory UsageReport", any),
    ...each("TransactionBudget.cachedBytes TransactionBudget.compiledBytes", any),
  };
}

/** The additional bounds of a whole node, which has real connections to its peers and to the other shards. */
export function boundsWithShards(nodes: number, shards: number): Bounds {
  return {
    // Connections, and the buffers for their headers. A peer has four lanes.
    "PeerNetwork.incoming": 4 * nodes,
    ...each("Link.duplex Link.lanes", 4),
    ...each("RequestPool.outgoing RequestPool.outgoing[] RequestPool.incoming", nodes),
    ...each("PubSubBridge.links PubSubBridge.gateways", nodes),
    ...each("PeerDecoder.head PeerDecoder.length FrameStream.neededBytes FieldReader.bytes", 256),
    timers: 18 + 2 * nodes,
    // The last observation of each other member.
    "MemberBarrier.silent": nodes,
    ...each("HealthMonitor.received[].alarms HealthMonitor.sent[].alarms", 4 * nodes),
    "WriteDelay.periods": limits.slowPeriods,
    ...each("WriteDelay.disk WriteDelay.loop Vitals.diskSpace", any),

    // The map of shards, and estimates of their sizes.
    ...each("Directory.others Directory.map ShardState.locations tables.shardRecords", shards),
    ...each("tables.shard tables.subscribers", nodes),
    // A component registers once, and some only when there are several shards.
    "ShardState.listeners": 10,
    "ForeignSize.samples": 16,
    tableBytes: 8 * nodeBytesMax,

    // `SharedStateClient` changes one setting, three users and three libraries. Shards remember deletions too.
    "ReplicatedSettings.logged": 1,
    "AccessControl.users": 4,
    ...each("tables.users tables.libraryChanges", 3),
    ...each("Settings.etcdQuotaBytes SelectorRules KeyPatterns Glob", any),

    // The changed subscriber count of `EventClient`'s channel waits for the next script (`ScriptCounts.unsent`).
    "NameMap.values": 1,

    "SummedLogger.kinds": limits.logKindsMax + 1,
    ...each("PeerTraffic PeerStats", any),
  };
}

function each(names: string, bound: number): Bounds {
  return Object.fromEntries(names.split(" ").map((name) => [name, bound]));
}
