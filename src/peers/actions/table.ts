import type { ShardInfo, ShardMember, Tombstones } from "../../protocol/shard-map.ts";
import type { ShardOperation } from "../../protocol/shard-operation.ts";
import type { SplitReport } from "../../protocol/split-report.ts";
import type { Assignments, MachineReport } from "./machines.ts";
import type {
  ChangeTimes,
  ClientFilter,
  ClientVerification,
  KeyId,
  PortAccess,
  RdbExtent,
} from "./members.ts";
import type {
  ConflictQuery,
  ConflictReply,
  ImportPart,
  ImportPosition,
  MergePlan,
  MergeProgress,
  MoveProgress,
  MoveRequest,
  RebalanceRequest,
  ShardMemory,
  SplitPlan,
  SplitProgress,
} from "./operations.ts";

/**
 * All actions: the requests that members and supervisors send to a member of any shard. Names and fields are sent
 * as JSON between releases, so they must not change. The previous release ignores a new field, and rejects a new
 * action. Add an action if ignoring a field would be unsafe.
 *
 * An action that is sent to a shard must be idempotent, because a slow member makes the next one execute it too.
 */
interface Actions {
  // Discovery and monitoring
  ping: AtMember<Empty, { runId: string }>;
  exchange: AtMember<MapReport, MapReport>;
  members: AtLeader<Empty, { members: readonly ShardMember[] }>;
  load: AtMember<Empty, { commandsPerSecond: number }>;
  "member-load": AtMember<Empty, { commandsPerSecond: number }>;

  // From supervisors
  home: AtMember<Empty, { seeds: string[] }>;
  report: AtLeader<{ report: MachineReport; known: Assignments | undefined }, Assignments>;
  access: AtMember<Empty, PortAccess>;

  // From the SHARD command to the controller
  operation: AtLeader<Empty, ControllerStatus>;
  "preview-split": AtLeader<SplitPoint, SplitReport>;
  "start-split": AtLeader<Start & SplitPoint & { isForced?: boolean }, ControllerStatus>;
  /** The name under which release 0.6.0 sends "start-split" unless it is forced. */
  "start-checked-split": AtLeader<Start & SplitPoint & { isForced?: boolean }, ControllerStatus>;
  "start-merge": AtLeader<Start & { shard?: number | undefined; force?: boolean }, ControllerStatus>;
  "start-rebalance": AtLeader<Start & RebalanceRequest, ControllerStatus>;
  /** The name under which release 0.6.0 sends "start-rebalance" with `voters`. */
  "start-full-rebalance": AtLeader<Start & RebalanceRequest, ControllerStatus>;
  "cancel-operation": AtLeader<{ id: number }, ControllerStatus>;

  // Splits
  "check-split": AtMember<Empty, Empty>;
  conflicts: AtMember<ConflictQuery, ConflictReply>;
  memory: AtMember<{ cut?: number }, ShardMemory>;
  split: AtLeader<SplitPlan, SplitProgress>;
  "cancel-split": AtMember<Ticket, SplitProgress>;
  "catch-up": AtMember<Empty, { isCaughtUp: boolean; keys: number } & ClientVerification>;
  "get-ready": AtMember<Empty, Empty>;
  release: AtMember<Ticket, { isReleased: boolean }>;

  // Merges
  merge: AtLeader<MergePlan, MergeProgress>;
  "cancel-merge": AtMember<Ticket, MergeProgress>;
  "merge-outcome": AtLeader<Ticket, { isReleased: boolean | undefined }>;
  "begin-import": AtLeader<
    Ticket & {
      shard: number;
      first: number;
      last: number;
      sequence: number;
      bytes: number;
      engineVersion?: number;
    },
    { isOpen: boolean; isSwept: boolean }
  >;
  "import-part": AtLeader<ImportPart, ImportPosition>;
  "end-import": AtLeader<Ticket & { isReleased: boolean }, { merged: Tombstones }>;
  "cluster-time": AtLeader<Empty, { timeMs: number; wallAheadMs: number }>;
  /** Release 0.6.0 merges only if the reply has `isSupported`. */
  tombstones: AtLeader<Empty, { merged: Tombstones | undefined; isSupported: true }>;

  // Rebalancing
  "move-member": AtLeader<MoveRequest, MoveProgress>;
  transfer: AtLeader<{ id: string }, Empty>;
  "cluster-clients": AtMember<Empty, { areKnown: boolean }>;
  depart: AtMember<
    { undo?: boolean; isFinal?: boolean; hasClusterClients?: boolean },
    { isDrained?: boolean }
  >;

  // Users, settings and functions
  "locate-users": AtMember<Empty, { peer: string; digest: Digest; settings: Digest; functions: Digest }>;
  "engine-version": AtLeader<Empty, { version: number }>;
  "compare-users": AtLeader<Empty, Empty>;
  "copy-users": AtLeader<Empty, { shards: readonly number[] }>;
  "copy-settings": AtLeader<Empty, { shards: readonly number[] }>;
  reconcile: AtLeader<Empty, { difference: string }>;
  "set-script-time": AtLeader<{ ms: number }, Empty>;
  "apply-changes": AtMember<{ times: ChangeTimes }, { isBehind: boolean }>;

  // Forwarded commands and notifications
  session: AtMember<{ id: number }, { ttlMs?: number | undefined; owner?: string; isElsewhere?: true }>;
  unblock: AtMember<Unblock, { outcome: boolean | string }>;
  inspectScript: AtMember<{ digest: string }, { publishes: boolean | undefined }>;
  awaitDelivery: AtMember<Empty, Empty>;
  "record-keyspace-events": AtMember<Empty, Empty>;
  "record-changed-keys": AtMember<Empty, Empty>;

  // CLIENT, HOTKEYS and OBJECT IDLETIME, with or without shards
  listClients: AtMember<
    Recipient & { filter: ClientFilter; fromId: number },
    { lines: string; nextId?: number }
  >;
  killClients: AtMember<Recipient & { filter: ClientFilter }, { killed: number }>;
  unblockClient: AtMember<Recipient & Unblock, { outcome?: boolean | string }>;
  hotKeys: AtMember<Recipient & { words: readonly string[]; protocol: number }, { reply: string }>;
  "last-read": AtMember<
    { keys: readonly KeyId[] },
    { readTimes?: readonly (number | null | undefined)[]; restartedMs?: number }
  >;

  // SYNC
  rdbProbe: AtMember<Empty, { extent: RdbExtent; peer: string }>;
  rdbOpen: AtMember<Empty, { id: string; extent: RdbExtent }>;
  rdbRead: AtMember<{ id: string; sequence: number }, { isDone: true } | { isDone?: never; chunk: string }>;
  rdbClose: AtMember<{ id: string }, Empty>;
}

/** An action that any member executes. */
interface AtMember<Request, Reply> {
  readonly request: Readonly<Request>;
  readonly reply: Readonly<Reply>;
}

/** An action that only the leader of a shard executes. */
interface AtLeader<Request, Reply> extends AtMember<Request, Reply> {
  readonly needsLeader: true;
}

type Empty = Record<string, never>;
/** Identifies an attempt to split or merge. */
type Ticket = { ticket: number };
/** Identifies a request to start an operation, which may arrive more than once. */
type Start = { token: string };
/** The member that must execute the action. Its address may belong to another one by now. */
type Recipient = { member: string };
type SplitPoint = { shard?: number | undefined; slot?: number | undefined };
type Unblock = { id: number; isError: boolean };
/** Undefined if the member cannot reconcile that kind of state. */
type Digest = string | undefined;
type ControllerStatus = { operation: ShardOperation | undefined; machines: readonly string[] };
/** The shard map of the member `id` of the shard `from`. It is empty until that shard has its slots. */
type MapReport = { from?: number; id?: string; shards?: readonly ShardInfo[]; merged?: Tombstones };

export type ActionName = keyof Actions;
export type RequestOf<Name extends ActionName> = Actions[Name]["request"];
export type ReplyOf<Name extends ActionName> = Actions[Name]["reply"];

type NamesWith<Shape> = { [Name in ActionName]: Actions[Name] extends Shape ? Name : never }[ActionName];
export type LeaderActionName = NamesWith<{ needsLeader: true }>;
export type ClientActionName = NamesWith<{ request: Recipient }>;
export type OperationActionName = NamesWith<{ reply: ControllerStatus }>;

/** The request of an action as an argument list. It is optional if no field is required. */
export type ActionArguments<Name extends ActionName> =
  [fields: RequestOf<Name>] | (Empty extends RequestOf<Name> ? [] : never);

/** Sends an action to a recipient that is already chosen. */
export type AskAction = <Name extends ActionName>(
  action: Name,
  fields: RequestOf<Name>,
) => Promise<ReplyOf<Name>>;
