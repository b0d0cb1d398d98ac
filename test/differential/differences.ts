import { limits } from "../../src/base/limits.ts";
import { type Conversation, pipeline, type Step, step } from "./conversation.ts";
import { readScript } from "./script.ts";

/**
 * An intentional difference between kvorum and Redis 8.8. Each has a row in compatibility.md or limits.md in
 * docs/reference.
 */
export interface KnownDifference {
  /** First column of its row. */
  readonly title: string;
  readonly conversation: Conversation;
  /** The first line of the last reply, or of a probe's result. */
  readonly redis: string;
  readonly kvorum: string;
}

export const knownDifferences: readonly KnownDifference[] = [
  {
    title: `A key over ${count(limits.keyBytesMax)} bytes`,
    conversation: says(step("SET", "k".repeat(limits.keyBytesMax + 1), 1)),
    redis: "+OK",
    kvorum: `-TOO_LARGE key exceeds the limit of ${limits.keyBytesMax} bytes`,
  },
  {
    title: `A value, element, message or other argument over ${count(limits.valueBytesMax)} bytes (64 MiB)`,
    conversation: says(step("SET", "a", Buffer.alloc(limits.valueBytesMax + 1, "x"))),
    redis: "+OK",
    kvorum: `-TOO_LARGE argument exceeds the limit of ${limits.valueBytesMax} bytes: it has ${limits.valueBytesMax + 1}`,
  },
  {
    title: "Digits of a score or coordinate",
    conversation: says(
      step("ZADD", "z", "1579.9218975", "a"),
      step("EVAL", "return {ok = redis.call('ZSCORE', KEYS[1], 'a')}", 1, "z"),
    ),
    redis: "+1579.9218974999999",
    kvorum: "+1579.9218975",
  },
  {
    title: "Equal weights in `SORT … BY … ALPHA LIMIT`",
    conversation: says(
      step("RPUSH", "l", ..."abcdefghij"),
      step(
        "EVAL",
        "return {ok = redis.call('SORT', KEYS[1], 'BY', 'w*', 'ALPHA', 'LIMIT', 0, 3)[1]}",
        1,
        "l",
      ),
    ),
    redis: "+j",
    kvorum: "+a",
  },
  {
    title: "A transaction that takes longer than `busy-reply-threshold`",
    conversation: says(
      step("CONFIG", "SET", "busy-reply-threshold", 20),
      step("SETRANGE", "a", limits.valueBytesMax - 1, "x"),
      step("MULTI"),
      step("COPY", "a", "b"),
      step("COPY", "a", "c"),
      step("COPY", "a", "d"),
      step("EXEC"),
    ),
    redis: "*3",
    kvorum:
      "-EXECABORT Transaction discarded because of: TOO_LARGE the transaction takes longer than 20 ms (busy-reply-threshold): it was stopped and has changed nothing. Split its work, or raise that setting up to 60000",
  },
  {
    title: `A \`KEYS\` or \`SCAN\` pattern over 128 KiB, or a channel pattern over ${count(limits.patternBytesMax)} bytes`,
    conversation: says(step("KEYS", "x".repeat(limits.keyPatternBytesMax + 1))),
    redis: "*0",
    kvorum: `-TOO_LARGE a pattern may have ${limits.keyPatternBytesMax} bytes`,
  },
  {
    title: `A command about the connection or the server with more than ${count(limits.serverCommandArgumentsMax)} arguments or 72 MiB`,
    conversation: says(step("COMMAND", "INFO", ...words(limits.serverCommandArgumentsMax))),
    redis: `*${limits.serverCommandArgumentsMax}`,
    kvorum: `-TOO_LARGE 'command|info' exceeds the limit of ${limits.serverCommandArgumentsMax} arguments or ${limits.serverCommandBytesMax} bytes`,
  },
  {
    title: `The name of a client over ${count(limits.clientNameBytesMax)} bytes`,
    conversation: says(step("CLIENT", "SETNAME", "x".repeat(limits.clientNameBytesMax + 1))),
    redis: "+OK",
    kvorum: `-TOO_LARGE name exceeds the limit of ${limits.clientNameBytesMax} bytes`,
  },
  {
    title: `More than ${count(limits.commandNamesMax)} names for COMMAND INFO or COMMAND DOCS`,
    conversation: says(step("COMMAND", "INFO", ...words(limits.commandNamesMax + 1))),
    redis: `*${limits.commandNamesMax + 1}`,
    kvorum: `-TOO_LARGE at most ${limits.commandNamesMax} commands are described at once`,
  },
  {
    title: `An inline command over ${count(limits.textLineBytesMax)} bytes`,
    conversation: readScript(`raw "ECHO ${"x".repeat(limits.textLineBytesMax)}\\r\\n"`),
    redis: `$${limits.textLineBytesMax}`,
    kvorum: "-ERR Protocol error: too big inline request",
  },
  {
    title: "An expiry time after 2^53 − 1 ms",
    conversation: readScript(`SET a 1 | PEXPIREAT a ${limits.deadlineMsMax + 1} | PEXPIRETIME a`),
    redis: `:${limits.deadlineMsMax + 1}`,
    kvorum: `:${limits.deadlineMsMax}`,
  },
  {
    title: "A bulk string that does not end in CRLF",
    conversation: readScript('raw "*2\\r\\n$3\\r\\nGET\\r\\n$1\\r\\naXY"'),
    redis: "$-1",
    kvorum: "-ERR Protocol error: expected CRLF after bulk",
  },
  {
    title: "`SET key value IFREV revision`",
    conversation: readScript("DEL a | SET a 2 IFREV 1"),
    redis: "-ERR syntax error",
    kvorum: "$-1",
  },
  {
    title: "`XINSERT`",
    conversation: readScript("XADD s 1-1 a b | XDEL s 1-1 | XINSERT s 1-1 a b"),
    redis: "-ERR unknown command 'XINSERT', with args beginning with: 's' '1-1' 'a' 'b' ",
    kvorum: ":1",
  },
  {
    title: "`GETREV`",
    conversation: readScript("SET a 1 | GETREV a"),
    redis: "-ERR unknown command 'GETREV', with args beginning with: 'a' ",
    kvorum: "*2",
  },
  {
    title: "`JSON.GETREV`; `IFREV` and expiry options of `JSON.SET`",
    conversation: readScript("JSON.SET a $ 1 | JSON.GETREV a"),
    redis: "-ERR unknown command 'JSON.GETREV', with args beginning with: 'a' ",
    kvorum: "*2",
  },
  {
    title: "`ACL RESTTOKEN`; the script flag `allow-key-locking`",
    conversation: says(step("EVAL", "#!lua flags=allow-key-locking\nreturn 1", 0)),
    redis: "-ERR Unexpected flag in script shebang: allow-key-locking",
    kvorum: ":1",
  },
  {
    title: "`DELIFEQ`",
    conversation: readScript("SET a 1 | DELIFEQ a 2"),
    redis: "-ERR unknown command 'DELIFEQ', with args beginning with: 'a' '2' ",
    kvorum: ":0",
  },
  {
    title: "`RESTORE` of payloads from Redis up to 8.8 and Valkey up to 9.1",
    conversation: says(step("RESTORE", "a", 0, Buffer.from("AAV2YWx1ZVAATtwIqV/4/Jo=", "base64"))),
    redis: "-ERR DUMP payload version or checksum are wrong",
    kvorum: "+OK",
  },
  {
    title: "`IF`, `ELSE` within MULTI",
    conversation: readScript("SET a 1 | MULTI | IF a NUMBER > 0"),
    redis: "-ERR unknown command 'IF', with args beginning with: 'a' 'NUMBER' '>' '0' ",
    kvorum: "+QUEUED",
  },

  {
    title: "Databases with watched keys that are swapped and swapped back before EXEC",
    conversation: readScript("SET a 1 | WATCH a | @1 SWAPDB 0 1 ; SWAPDB 0 1 | MULTI ; PING ; EXEC"),
    redis: "*-1",
    kvorum: "*1",
  },
  {
    title: "`OBJECT ENCODING` of an integer result of `INCRBYFLOAT`",
    conversation: readScript("SET a 1.5 | INCRBYFLOAT a 0.5 | OBJECT ENCODING a"),
    redis: "$6",
    kvorum: "$3",
  },
  {
    title: "`OBJECT ENCODING` of a value in which `SETBIT` or `BITFIELD` changed nothing",
    conversation: readScript("SET a a | SETBIT a 1 1 | OBJECT ENCODING a"),
    redis: "$3",
    kvorum: "$6",
  },
  {
    title: "`PFCOUNT` of one key",
    conversation: readScript("PFADD a x | WATCH a | PFCOUNT a | MULTI ; EXEC"),
    redis: "*-1",
    kvorum: "*0",
  },
  {
    title: "Settings that have one possible value",
    conversation: readScript('CONFIG SET save "900 1"'),
    redis: "+OK",
    kvorum:
      "-ERR CONFIG SET failed (possibly related to argument 'save') - only an empty value is possible here: snapshots are taken automatically as the log grows",
  },
  {
    title: "An invalid `DEBUG` inside `MULTI`",
    conversation: readScript("MULTI ; DEBUG NONSENSE"),
    redis: "+QUEUED",
    kvorum: "-ERR unknown subcommand or wrong number of arguments for 'NONSENSE'. Try DEBUG HELP.",
  },
];

/** Differences that such a conversation cannot show. Each is tested elsewhere. */
export interface DifferenceElsewhere {
  readonly title: string;
  readonly file: string;
  readonly test: string;
}

export const differencesElsewhere: readonly DifferenceElsewhere[] = [
  {
    title: "`XREADGROUP` whose group and consumer names, times its streams, exceed 1 GiB",
    file: "test/extremes/findings.slow.test.ts",
    test: "XREADGROUP rejects a long consumer name for many streams",
  },
  {
    title: "A `CONFIG SET` value over 1 MiB",
    file: "test/extremes/server.slow.test.ts",
    test: "over-long settings and tracking prefixes are refused",
  },
  {
    title: "A `CLIENT TRACKING` prefix over 65,535 bytes",
    file: "test/extremes/server.slow.test.ts",
    test: "over-long settings and tracking prefixes are refused",
  },
  {
    title: "Payloads of `DUMP`",
    file: "src/engine/commands/dump/dump.test.ts",
    test: "DUMP returns every value that RESTORE accepted, for Redis 5 and later",
  },
  {
    title: `\`DUMP\` or \`RESTORE\` of a value with more than ${count(limits.dumpElementsMax)} elements or 256 MiB`,
    file: "src/engine/commands/dump/dump.test.ts",
    test: "values that are too large or of an unknown type are rejected with a specific error",
  },
  {
    title: `\`DUMP\` or \`RESTORE\` of a stream or a hash with field TTLs that has more than ${count(limits.dumpUnslicedElementsMax)} entries or fields`,
    file: "src/engine/commands/dump/dump-limits.test.ts",
    test: "DUMP and RESTORE reject the same values",
  },
  {
    title: "`CLUSTER` on a member of a cluster",
    file: "test/cluster/discovery.slow.test.ts",
    test: "CLUSTER NODES, SHARDS and INFO tell of one shard, and so do INFO and HELLO",
  },
  {
    title: "Keys of several slots, and `SELECT`, in a cluster",
    file: "test/cluster/discovery.slow.test.ts",
    test: "in a cluster there are databases, and keys of several slots go together",
  },
  {
    title: "A key command on a follower",
    file: "test/cluster/redirect.slow.test.ts",
    test: "by default every node takes every command",
  },
  {
    title: "`READONLY` in a cluster",
    file: "test/cluster/redirect.slow.test.ts",
    test: "answers stale and quorum reads itself, and nothing else",
  },
  {
    title: "`CONSISTENCY`",
    file: "test/cluster/consistency.slow.test.ts",
    test: "a connection says how many voters its writes and reads take, as far as that makes sense",
  },
  {
    title: `A command of more than ${count(limits.argumentsMax)} arguments`,
    file: "src/protocol/request-decoder.test.ts",
    test: "a command with too many arguments is skipped as a whole",
  },
  {
    title: `A transaction of more than ${count(limits.transactionCommandsMax)} commands`,
    file: "test/server/bad-commands.test.ts",
    test: "a transaction over its limits is refused when it is queued",
  },
  {
    title: `More than ${count(limits.watchedKeysMax)} watched keys, or 64 MiB of them`,
    file: "src/server/connection/watches.test.ts",
    test: "too many keys are rejected together, and already watched keys stay watched",
  },
  {
    title: `\`SUNION\`, \`ZINTER\` and similar commands with more than ${count(limits.combinedKeysMax)} keys`,
    file: "src/engine/commands/set/sets.test.ts",
    test: "a set operation with too many keys is rejected and changes nothing",
  },
  {
    title: "Unsent replies over 1 GiB, such as the reply to one `EXEC`",
    file: "test/server/closing.slow.test.ts",
    test: "replies over the limit disconnect only their own client",
  },
  {
    title: `A blocking command (\`BLPOP\`) over ${count(limits.waiterBytesMax)} bytes`,
    file: "src/engine/state/waiters/waiting.test.ts",
    test: "waiters are subject to limits",
  },
  {
    title: `More than ${count(limits.waitersMax)} blocked commands in the cluster`,
    file: "src/engine/state/waiters/waiting.test.ts",
    test: "waiters are subject to limits",
  },
  {
    title: "A blocking command (`BLPOP`) on a follower",
    file: "test/replica/waiting.slow.test.ts",
    test: "clients of all members get elements in the order in which they began to wait",
  },
  {
    title: "A node that is partitioned while a command blocks",
    file: "test/replica/waiting.slow.test.ts",
    test: "a member that is cut off for long answers that the outcome is unknown",
  },
  {
    title: "`WAIT` and `WAITAOF` on a follower",
    file: "test/cluster/replication.slow.test.ts",
    test: "WAIT counts the other members that hold a write, at any node, and gives up in time",
  },
  {
    title: "Writes during `MIGRATE`",
    file: "test/rdb/migrate.test.ts",
    test: "a write during MIGRATE is never lost",
  },
  {
    title: "`MIGRATE` in `MULTI` or a script",
    file: "test/rdb/migrate.test.ts",
    test: "MIGRATE is rejected in a transaction and in a script",
  },
  {
    title: "`REPLICAOF`, `SLAVEOF`, `PSYNC` and `SYNC`",
    file: "test/rdb/sync.test.ts",
    test: "Redis replication is refused with the name of its replacement",
  },
  {
    title: "Moving slots",
    file: "test/shards/split.slow.test.ts",
    test: "a shard and its child are split, and all three survive a restart of every member",
  },
  {
    title: "Offsets in `ROLE` and `INFO`",
    file: "test/cluster/replication.slow.test.ts",
    test: "ROLE and INFO tell a leader from those who follow it, learners too, and where they are",
  },
  {
    title: "`SESSION`",
    file: "test/server/sessions.test.ts",
    test: "a command that is rejected without a sequence number is rejected with one, and can be corrected under the same number",
  },
  {
    title: "`KVORUM`",
    file: "test/cluster/members.slow.test.ts",
    test: "KVORUM refuses what it cannot understand",
  },
  {
    title: "A connection that begins with plain lines and waits for replies",
    file: "test/server/opening.slow.test.ts",
    test: "the client waits for an answer",
  },
  {
    title: `A read of a key over ${count(limits.keyBytesMax)} bytes`,
    file: "test/server/bad-commands.test.ts",
    test: "a key over the limit is absent for a read, and of the longest length it is like any other",
  },
  {
    title: "`MGET` of values over 512 MiB together",
    file: "src/engine/commands/string/strings.test.ts",
    test: "MGET returns up to the maximum value size in total, and rejects more before it writes any reply",
  },
  {
    title: "A database of more than 31 GiB, or of more than 31,000 values over 336 KiB",
    file: "src/engine/storage/memory/demand.test.ts",
    test: "when commands that add data are rejected, EXPIRE and similar commands work, and deleting frees memory",
  },
  {
    title: "The millisecond in which a key expires",
    file: "src/engine/storage/keys/keyspace.slow.test.ts",
    test: "a key is gone from its deadline on, before it is removed",
  },
  {
    title: "`LRANGE`, `HGETALL`, `ZRANGE` and similar replies over 512 MiB",
    file: "src/engine/commands/list/lists.test.ts",
    test: "elements are not popped if they do not fit in one reply",
  },
  {
    title: "Distances that `STOREDIST` stores",
    file: "src/base/math/trigonometry.test.ts",
    test: "values are within a unit in the last place of those of Math",
  },
  {
    title: `\`KEYS\` or \`SCAN\` over more than ${count(limits.keysPerSlice)} keys`,
    file: "src/engine/commands/keys/key-listing.slow.test.ts",
    test: "other commands may make any change between the slices of KEYS",
  },
  {
    title: `A set operation or \`SORT\` that takes more than ${limits.slicedWorkMax / 1e9} s`,
    file: "test/extremes/findings.slow.test.ts",
    test: "set operations reject a large set that is named thousands of times",
  },
  {
    title: `A command without slices that takes more than ${limits.atOnceWorkMax / 1e9} s`,
    file: "src/engine/commands/command-limits.slow.test.ts",
    test: "a command that would take too long is refused before it changes anything",
  },
  {
    title: "`SORT` that sorts by or stores more than 1 GiB through `BY` and `GET`",
    file: "test/extremes/findings.slow.test.ts",
    test: "SORT rejects patterns that multiply its work or its result",
  },
  {
    title: "A pattern with many wildcards on long keys",
    file: "src/engine/commands/keys/scan.test.ts",
    test: "a pattern that costs too much on one key is refused",
  },
  {
    title: "`HLEN` of a hash with fields that have expired",
    file: "src/engine/commands/hash/field-expiry.test.ts",
    test: "from its deadline on, a field is absent for all reads and writes",
  },
  {
    title: "`SAVE`, `BGSAVE` on an in-memory node",
    file: "src/server/commands/node.test.ts",
    test: "SAVE and BGSAVE report that an in-memory node has no disk",
  },
  {
    title: "Keys that expire during `CLIENT PAUSE`",
    file: "src/server/client-pause.test.ts",
    test: "keys are removed at their deadline during a pause",
  },
  {
    title: "`maxmemory-clients` by default",
    file: "src/node/config.test.ts",
    test: "by default all clients together may use a tenth of the memory",
  },
  {
    title: "`maxmemory-clients` in percent",
    file: "test/server/client-memory.test.ts",
    test: "a share is one of the memory there is, whatever maxmemory says",
  },
  {
    title: "`maxmemory`",
    file: "test/server/client-memory.test.ts",
    test: "what clients hold is used memory, and no reason to refuse a write",
  },
  {
    title: "`CLIENT NO-EVICT ON`",
    file: "test/server/client-memory.test.ts",
    test: "who asked for NO-EVICT is spared as long as there are others",
  },
  {
    title: "A client that half-closes its connection during `WAIT`",
    file: "src/server/commands/wait.test.ts",
    test: "a waiting client may send more input, buffered up to a limit, and disconnect without it being executed",
  },
  {
    title: "`DEBUG` without `enable-debug-command`",
    file: "src/server/commands/debug.test.ts",
    test: "DEBUG is disabled unless enabled at startup, except for DEBUG SLEEP",
  },
  {
    title:
      "`OBJECT ENCODING` of a collection after a change to `hash-max-listpack-entries` or a similar setting",
    file: "src/engine/commands/keys/introspect.test.ts",
    test: "OBJECT ENCODING uses this node's limits, but in a transaction those shared by all members",
  },
  {
    title: "`OBJECT FREQ` in a transaction, `OBJECT IDLETIME` in a script that may write",
    file: "src/engine/commands/keys/introspect.test.ts",
    test: "in a transaction no reply depends on member-local state",
  },
  {
    title: "`OBJECT IDLETIME` in a read-only script, such as `EVAL_RO`, in a cluster without an LRU policy",
    file: "test/embedded/idle-time.slow.test.ts",
    test: "OBJECT IDLETIME is 0 in a read-only script, which cannot ask the other members",
  },
  {
    title: `More than ${count(limits.subscriptionsMax)} subscriptions of all clients, or 128 MiB of their names`,
    file: "test/pubsub/delivery.slow.test.ts",
    test: "a message over the limit, and more subscriptions than there may be, are refused",
  },
  {
    title: "`PUBLISH` and `PUBSUB` on a member of a cluster",
    file: "test/pubsub/cluster.slow.test.ts",
    test: "messages reach the subscribers of all members, also after the leader is killed",
  },
  {
    title: "`DEBUG SLEEP`",
    file: "src/server/commands/debug.test.ts",
    test: "a sleeping client does not affect the others",
  },
];

function says(...steps: readonly Step[]): Conversation {
  return [pipeline(0, ...steps)];
}

function words(length: number): string[] {
  return Array.from({ length }, (_, i) => `k${i}`);
}

/** 65,536 */
function count(value: number): string {
  return value.toLocaleString("en");
}
