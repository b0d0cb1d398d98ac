import { assert } from "./assert.ts";
import { clientLimits } from "./limits/clients.ts";
import { commandLimits } from "./limits/commands.ts";
import { dataLimits } from "./limits/data.ts";
import { lockLimits } from "./limits/locks.ts";
import { memberLimits } from "./limits/members.ts";
import { programLimits } from "./limits/programs.ts";
import { regexLimits } from "./limits/regex.ts";
import { retainedLimits } from "./limits/retained.ts";
import { scriptLimits } from "./limits/scripts.ts";
import { searchLimits } from "./limits/search.ts";
import { shardLimits } from "./limits/shards.ts";
import { storageLimits } from "./limits/storage.ts";
import { writeLimits } from "./limits/writes.ts";

/** All limits of the program. Each is defined and explained in a file in limits/. Names include the unit. */
export const limits: typeof commandLimits &
  typeof dataLimits &
  typeof writeLimits &
  typeof storageLimits &
  typeof clientLimits &
  typeof lockLimits &
  typeof memberLimits &
  typeof regexLimits &
  typeof retainedLimits &
  typeof scriptLimits &
  typeof searchLimits &
  typeof shardLimits &
  typeof programLimits = {
  ...commandLimits,
  ...dataLimits,
  ...writeLimits,
  ...storageLimits,
  ...clientLimits,
  ...lockLimits,
  ...memberLimits,
  ...regexLimits,
  ...retainedLimits,
  ...scriptLimits,
  ...searchLimits,
  ...shardLimits,
  ...programLimits,
};

/**
 * Upper bound on the per-argument overhead in a log entry: the RESP framing, or an encoded database number or
 * revision.
 */
const itemHeaderBytes = 32;

assert(
  limits.commandBytesMax + limits.valueBytesMax / 2 < limits.snapshotFrameBytesMax,
  "the largest stream entry must fit into a frame",
);
assert(
  limits.benchCallersMax < limits.clientOperationsMax,
  "callers must not be refused by their own client",
);
assert(
  limits.drainMsMax + limits.shutdownMsMax + limits.archiveCloseMsMax <= limits.stopWorkMsMax,
  "the steps of a shutdown must fit into its time",
);
assert(limits.elementsPerSlice <= limits.elementsAtOnce, "a sliced command must fill its first slice");
assert(limits.keyBytesMax < limits.copyBytesPerStep, "a key must be copyable in one step");
assert(limits.valueBytesMax < limits.commandBytesMax, "the largest value must fit into a command");
assert(
  2 * limits.elementBytesMax < limits.relayedBytesMax,
  "the largest message must fit into a relay frame",
);
assert(
  limits.passwordBytesMax < limits.unauthenticatedBulkBytesMax,
  "an unauthenticated client must be able to send a password",
);
assert(
  limits.dumpPayloadBytesMax < Math.min(limits.bulkBytesMax, limits.replyBulkBytesMax),
  "the largest DUMP payload must fit into a request and a reply",
);
assert(limits.valueBytesMax < limits.bulkBytesMax, "an oversized bulk string must be skippable");
assert(
  limits.transactionBytesMax +
    limits.watchedBytesMax +
    itemHeaderBytes * (3 * limits.watchedKeysMax + 2 * limits.transactionCommandsMax) <
    Math.min(2 ** 31, limits.longArgumentsBytesMax),
  "a transaction with its watched keys must have 32-bit offsets, and fit into the memory for split writes",
);
assert(
  limits.scriptBytesMax <= limits.scriptsEvaluatedBytesMax,
  "the largest script must fit into the cache of EVAL",
);
assert(
  limits.sessionReplyBytesMax * 2 < limits.sessionBytesMax,
  "a session must be able to store the longest reply",
);
assert(
  limits.sessionBytesMax + 16 * limits.sessionRepliesMax < limits.snapshotFrameBytesMax,
  "a session with its replies must fit into a frame",
);
assert(
  limits.outputHighWaterBytes < limits.outputBytesMax,
  "backpressure must start before a client is disconnected",
);
assert(limits.valueBytesMax <= limits.mgetBytesMax, "the largest value must fit into an MGET reply");
assert(limits.mgetBytesMax < limits.outputBytesMax, "the largest MGET reply must fit into the output buffer");
assert(
  limits.listingBytesMax + 2 * limits.elementBytesMax < limits.outputBytesMax,
  "an oversized reply must be rejected before it overflows the output buffer",
);
assert(limits.outputBytesMax < limits.replyBytesMax, "the client must accept the server's largest reply");
assert(
  limits.batchBytesMax + limits.keyBytesMax + limits.elementBytesMax + 1024 < limits.logPayloadBytesMax,
  "a command with the largest element must fit into an entry",
);
assert(limits.logPayloadBytesMax < limits.logUnstableBytesMax, "the largest entry must fit into the queue");
assert(
  limits.logSegmentBytesMin <= limits.logBallastBytes * 0.8,
  "the ballast must cover one segment and the share reserved for snapshots",
);
assert(limits.logMinFreeBytes < limits.logSegmentBytesMin, "the last segment must have space for deletions");
assert(
  limits.logCopyBytesMax * 2 < limits.logStagingBytes,
  "short payloads must fit into the staging buffer",
);
assert(limits.appendBytesMax < limits.inflightBytesMax, "the in-flight window must allow pipelined appends");
assert(
  limits.itemBytesMax < limits.uncommittedBytesMax,
  "the largest item must fit into the uncommitted entries limit",
);
assert(
  limits.logPayloadBytesMax + 1024 < limits.peerBodyBytesMax,
  "the largest entry must fit into a frame between members",
);
assert(
  limits.inflightBytesMax + limits.peerBodyBytesMax < limits.peerBulkBytesMax,
  "in-flight Raft entries must fit into the peer send buffer",
);
assert(
  limits.snapshotReadBytes <= limits.snapshotPieceBytesMax,
  "one snapshot read must fit into one message",
);
assert(
  limits.readLeaseMs / 0.9 < limits.readLeasePromiseMs / 1.1,
  "a read lease on a slow clock must end before its promises on fast clocks",
);
