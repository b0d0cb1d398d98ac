import { assert } from "./assert.ts";
import { clientLimits } from "./limits/clients.ts";
import { commandLimits } from "./limits/commands.ts";
import { dataLimits } from "./limits/data.ts";
import { lockLimits } from "./limits/locks.ts";
import { memberLimits } from "./limits/members.ts";
import { programLimits } from "./limits/programs.ts";
import { scriptLimits } from "./limits/scripts.ts";
import { storageLimits } from "./limits/storage.ts";
import { writeLimits } from "./limits/writes.ts";

/** Every bound of the program. Each stands with its reason in a file of limits/. Units are in the names. */
export const limits: typeof commandLimits &
  typeof dataLimits &
  typeof writeLimits &
  typeof storageLimits &
  typeof clientLimits &
  typeof lockLimits &
  typeof memberLimits &
  typeof scriptLimits &
  typeof programLimits = {
  ...commandLimits,
  ...dataLimits,
  ...writeLimits,
  ...storageLimits,
  ...clientLimits,
  ...lockLimits,
  ...memberLimits,
  ...scriptLimits,
  ...programLimits,
};

/** More than what stands around an argument in RESP, and more than a database or a revision in it takes. */
const itemHeaderBytes = 32;

assert(
  limits.valueBytesMax + limits.keyBytesMax + 1024 < limits.snapshotFrameBytesMax,
  "a largest record must fit into a frame",
);
assert(
  limits.benchCallersMax < limits.clientOperationsMax,
  "callers must not be refused by their own client",
);
assert(limits.keyBytesMax < limits.copyBytesPerStep, "a key is copied at once");
assert(limits.valueBytesMax < limits.commandBytesMax, "a largest value must fit into a command");
assert(limits.elementBytesMax < limits.itemBytesMax, "a largest element must fit into a log entry");
assert(limits.passwordBytesMax < limits.strangerBulkBytesMax, "a stranger must be able to give a password");
assert(limits.commandBytesMax < limits.bulkBytesMax, "a bulk beyond a command must be skippable");
assert(
  limits.transactionBytesMax + limits.watchedBytesMax + itemHeaderBytes * limits.itemArgumentsMax <
    limits.itemBytesMax,
  "a transaction must fit into one item, with the keys that it compares",
);
assert(
  7 + 3 * limits.watchedKeysMax + 2 * limits.transactionCommandsMax < limits.itemArgumentsMax,
  "a transaction is one command with its watched keys and its commands as arguments, maybe behind SESSION ID",
);
assert(limits.sessionReplyBytesMax * 2 < limits.sessionBytesMax, "a session can keep a longest reply");
assert(
  limits.sessionBytesMax + 16 * limits.sessionRepliesMax < limits.snapshotFrameBytesMax,
  "a session with its replies must fit into a frame",
);
assert(limits.outputHighWaterBytes < limits.outputBytesMax, "back pressure comes before cutting off");
assert(limits.valueBytesMax <= limits.mgetBytesMax, "a largest value must be answerable by MGET");
assert(limits.mgetBytesMax < limits.outputBytesMax, "largest values must be answerable");
assert(
  limits.listingBytesMax + limits.commandBytesMax < limits.outputBytesMax,
  "a listing is refused before its connection is closed",
);
assert(limits.outputBytesMax < limits.replyBytesMax, "what a server sends at most, the client must take");
assert(limits.commandBytesMax < limits.callBytesUnsentMax, "a largest command must be sendable");
assert(limits.itemBytesMax < limits.logPayloadBytesMax, "a largest item must fit into an entry");
assert(limits.logPayloadBytesMax < limits.logUnstableBytesMax, "a largest entry must fit into the queue");
assert(
  limits.logSegmentBytesMin <= limits.logBallastBytes * 0.8,
  "the ballast can become a segment, and leaves room for a snapshot",
);
assert(limits.logLastRoomBytes < limits.logSegmentBytesMin, "the last segment takes deletions");
assert(
  limits.logCopyBytesMax * 2 < limits.logStagingBytes,
  "short payloads must fit into the staging buffer",
);
assert(limits.appendBytesMax < limits.inflightBytesMax, "messages follow each other without waiting");
assert(limits.itemBytesMax < limits.uncommittedBytesMax, "a largest item can be proposed");
assert(
  limits.logPayloadBytesMax + 1024 < limits.peerBodyBytesMax,
  "a largest entry must fit into a frame between members",
);
assert(
  limits.inflightBytesMax + limits.peerBodyBytesMax < limits.peerBulkBytesMax,
  "what the core sends ahead has room",
);
assert(
  limits.snapshotReadBytes <= limits.snapshotPieceBytesMax,
  "what is read at a time is sent in one piece",
);
