/** The entry point `kvorum` of the package: the client, without the server. */
export type { Applied } from "../base/errors.ts";
export type { TlsOptions } from "../platform/net/net-connect.ts";
export { type Reply, ReplyError, Verbatim } from "../protocol/reply.ts";
export { KvClient } from "./api/client.ts";
export type { Conditions, Key, Revised, SetConditions, Value } from "./api/commands.ts";
export type {
  Comparison,
  ConditionalTransaction,
  Decision,
  IfConditions,
  KeyFact,
} from "./api/conditional.ts";
export type { KvClientEvent, KvClientEvents, Listener } from "./api/events.ts";
export type { Hash } from "./api/hash.ts";
export type { AddJobOptions, DeadLetter, JobStream } from "./api/job-stream.ts";
export type { DocumentConditions, JsonDocuments, JsonPatch, JsonPath, PathConditions } from "./api/json.ts";
export type { JsonValue } from "./api/json-text.ts";
export type { AsBytes, DeleteOptions, Keyspace, SetOptions } from "./api/keyspace.ts";
export type { Lease } from "./api/lease.ts";
export type { List } from "./api/list.ts";
export type { MemberSet } from "./api/member-set.ts";
export type { Namespace } from "./api/namespace.ts";
export type { Pages } from "./api/pages.ts";
export type { Prefix } from "./api/prefix.ts";
export type { AcquireOptions, As, OperationOptions, ReadOptions, ScanOptions } from "./api/runner.ts";
export { Script, type ScriptOptions } from "./api/script.ts";
export type { RangeOptions, SortedSet } from "./api/sorted-set.ts";
export type { AddOptions, Stream, StreamEntry, StreamRangeOptions } from "./api/stream.ts";
export type { Transaction } from "./api/transaction.ts";
export type { PoolOptions } from "./connection/pool.ts";
export type { ConfigField, ConfigPath } from "./coordination/config-changes.ts";
export type { StandardSchema } from "./coordination/config-schema.ts";
export type { ConsumeOptions, Task } from "./coordination/consumer.ts";
export type { Election } from "./coordination/election.ts";
export type { KeyLease, LeaseOptions } from "./coordination/key-lease.ts";
export type { KeyEntry } from "./coordination/keys.ts";
export type { KeyListing, KeyRangeOptions } from "./coordination/listing.ts";
export type { ConfigOptions, LiveConfig } from "./coordination/live-config.ts";
export type { QueueOptions, Turn } from "./coordination/queue.ts";
export type { Instance, Registration, Service } from "./coordination/service.ts";
export type { KeyChange, KeyWatch, WatchOptions } from "./coordination/watch.ts";
export type { HeldLock } from "./coordination/with-lock.ts";
export { KvClientError, type KvClientErrorCode } from "./errors.ts";
export type { Job } from "./jobs/job.ts";
export type { JobCounts } from "./jobs/queue-scripts.ts";
export type { JobHandler, WorkerOptions } from "./jobs/worker.ts";
export type { GetOrSetOptions, Loader } from "./loading/load.ts";
export type { KvClientStats, OperationMessage } from "./operations/telemetry.ts";
export type { ConsistencyOptions } from "./options/consistency.ts";
export type { KvClientOptions, ReadPolicy } from "./options/options.ts";
export type { Message, SubscribeOptions, Subscription } from "./pubsub/subscription.ts";
