import { isLoopback, parseAddress } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import { addQueued } from "../../engine/executor/transaction.ts";
import { defaultUser } from "../../engine/state/users/users.ts";
import type { Stream } from "../../platform/net/net.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { BulkList } from "../../protocol/bulk-list.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { shardScopeOf } from "../../protocol/commands/sharding.ts";
import { acknowledgeJobIfWritableSource, acknowledgeJobSource } from "../../protocol/job-scripts.ts";
import type { Subscriptions } from "../../pubsub/subscriptions.ts";
import type { Tracker } from "../../pubsub/tracker.ts";
import type { EarlyLogin } from "../access/early-clients.ts";
import type { KeyWatches } from "./key-watches.ts";
import { slotOf } from "./redirect.ts";
import type { LinkReceiver, Routing } from "./routing.ts";
import { Watches } from "./watches.ts";

/** How the connections of a port differ from those of ordinary Redis clients. */
export interface PortRules {
  /** Whether another member has authenticated the client, possibly as a user that this one does not know yet. */
  readonly isPreauthenticated?: boolean;
  /** Whether a follower passes commands to its leader even with `redirect moved`. */
  readonly neverRedirects?: boolean;
  /** Whether this is the port for Redis Cluster clients. */
  readonly isForClusterClients?: boolean;
  /** Whether this is the published port (see `isPublishedPort`), whose clients reach all members at theirs. */
  readonly isPublished?: boolean;
  readonly ignoresIdleTimeout?: boolean;
  /** Set if the connection is a link, over which another member forwards commands. */
  readonly link?: LinkReceiver;
}

/** The per-connection state (database, name, user, MULTI queue …), including what CLIENT LIST shows. */
export class ClientState {
  readonly id: number;
  readonly port: PortRules;
  /** Whether the client gets MOVED, and commands such as DBSIZE concern only this shard, as in Redis Cluster. */
  readonly hasClusterSemantics: boolean;
  readonly ignoresRedirects: boolean;
  readonly addressesOneMember: boolean;
  readonly isPolling: boolean;
  readonly remoteAddress: string;
  readonly localAddress: string;
  /** The path of the Unix domain socket through which the client is connected, if any. */
  readonly socketPath: string | undefined;
  readonly connectedMs: number;
  /** When the client last sent data, in monotonic ms with a resolution of 100 ms. */
  lastActiveMs: number;
  /** The selected database. */
  db = 0;
  name = "";
  libraryName = "";
  libraryVersion = "";
  isAuthenticated = false;
  /** Set while the authentication rests on users that may be outdated. */
  earlyLogin: EarlyLogin | undefined;
  /** The user whose permissions apply to the client. */
  user: string = defaultUser;
  /** Full name of the last command. */
  lastCommand = "NULL";
  /** Whether the client has sent READONLY, as Redis Cluster clients do on connections to replicas. */
  isReadonly = false;
  /** Whether the client has chosen a read mode. Otherwise it follows the setting `read-mode`. */
  hasOwnReadMode = false;
  /** Whether the client has sent a command that is typical of Redis Cluster clients, such as CLUSTER SLOTS or READONLY. */
  isClusterAware = false;
  /** Whether the client has sent CLUSTER NODES, SLOTS or SHARDS. */
  hasSlotMap = false;
  /** Whether the commands so far are those with which `redis-cli --cluster` begins. */
  #beginsAsClusterTool = false;
  /** Undefined at a node without a peer port. */
  routing: Routing | undefined;
  /** Whether the client has sent CLIENT CAPA redirect. */
  followsRedirects = false;
  /** Whether the client has asked for topology pushes. */
  followsTopology = false;
  /** Whether a MULTI of this connection has succeeded. */
  hasUsedMulti = false;
  noEvict = false;
  noTouch = false;
  /** Whether the client has sent MONITOR. */
  isMonitor = false;
  /**
   * Set by CLIENT REPLY. "skip" suppresses the reply to the next command, and "skipping" that of the running
   * one.
   */
  replyMode: "on" | "off" | "skip" | "skipping" = "on";
  /** The total number of bytes that were read from the client. */
  receivedBytes = 0;
  /** The open transaction between MULTI and EXEC, otherwise undefined. */
  transaction: Transaction | undefined;
  /** The keys watched with WATCH. EXEC aborts if one of them has changed. */
  readonly watched: Watches = new Watches();
  /** The client's WATCHKEYS subscriptions, which push key changes to it. */
  keyWatches: KeyWatches | undefined;

  /** The client's Pub/Sub subscriptions; undefined until its first SUBSCRIBE. */
  subscriptions: Subscriptions | undefined;

  /** The client's CLIENT TRACKING options; undefined until it sends that command. */
  tracker: Tracker | undefined;

  /** `redirects` is set with `redirect moved`. */
  constructor(id: number, port: PortRules, stream: Stream, nowMs: number, redirects: boolean) {
    this.id = id;
    this.port = port;
    this.ignoresRedirects = stream.ignoresRedirects === true;
    this.addressesOneMember = stream.addressesOneMember === true;
    this.isPolling = stream.isPolling === true;
    this.hasClusterSemantics =
      port.isForClusterClients === true || (redirects && !port.neverRedirects && !stream.ignoresRedirects);
    this.remoteAddress = stream.remoteAddress;
    this.localAddress = stream.localAddress;
    this.socketPath = stream.socketPath;
    this.connectedMs = nowMs;
    this.lastActiveMs = nowMs;
  }

  /** Records the full name of a local command that is about to be executed. */
  beginLocalCommand(name: string, argumentCount: number): void {
    const previous = this.lastCommand;
    if (name === "info")
      this.#beginsAsClusterTool = argumentCount === 1 && (previous === "NULL" || previous === "auth");
    else if (name === "cluster|nodes") this.#beginsAsClusterTool &&= previous === "info";
    this.lastCommand = name;
  }

  /**
   * Whether the client has sent only AUTH, INFO and CLUSTER NODES, as `redis-cli --cluster` does. That tool then sends
   * DBSIZE to every master, and keeps the address that it was given instead of the one in the slot map.
   */
  get isClusterTool(): boolean {
    return this.#beginsAsClusterTool && this.lastCommand === "cluster|nodes";
  }

  /** Whether the client is connected through a loopback address or a Unix domain socket. */
  get isLocal(): boolean {
    return this.socketPath !== undefined || isLoopback(parseAddress(this.remoteAddress)?.host ?? "");
  }

  get isSubscribed(): boolean {
    return this.subscriptions !== undefined && this.subscriptions.size > 0;
  }

  /** Whether CLIENT REPLY or CLIENT CACHING affects the next command. */
  get hasCommandOptions(): boolean {
    return this.replyMode !== "on" || this.tracker?.isNextChosen === true;
  }

  /** Advances CLIENT REPLY SKIP and resets CLIENT CACHING after a command. */
  advanceCommandOptions(out: { muted: boolean }): void {
    const keepsCaching = this.transaction !== undefined || this.lastCommand.startsWith("client|");
    if (this.tracker !== undefined && !keepsCaching) this.tracker.isNextChosen = false;
    if (this.replyMode === "on" || this.replyMode === "off") return;
    this.replyMode = this.replyMode === "skip" ? "skipping" : "on";
    out.muted = this.replyMode === "skipping";
  }

  endTransaction(): void {
    this.transaction = undefined;
    this.watched.clear();
  }

  endKeyWatches(): void {
    this.keyWatches?.close();
    this.keyWatches = undefined;
  }

  /** The memory used by this state and the connection object. */
  get heldBytes(): number {
    const names = this.name.length + this.libraryName.length + this.libraryVersion.length;
    const subscriptions = (this.subscriptions?.heldBytes ?? 0) + (this.tracker?.prefixBytes ?? 0);
    const commands = (this.transaction?.heldBytes ?? 0) + (this.routing?.forwarding?.heldBytes ?? 0);
    const watches = this.watched.heldBytes + (this.port.link?.watches.heldBytes ?? 0);
    return limits.clientBytes + names + subscriptions + commands + watches;
  }
}

/** Commands that were queued since MULTI. */
export class Transaction {
  /** The database and the RESP bytes of each command, as in the log. */
  readonly queued: BulkList = new BulkList();
  count = 0;
  /** Total size of the commands. */
  bytes = 0;
  /** The database for the next queued command, which a queued SELECT changes. */
  db: number;
  /** Cluster slot of the first key in the queued commands; -1 if they name no key. */
  slot = -1;
  /** Whether any queued command, such as SELECT or PUBLISH, is executed by the connection. */
  hasLocalCommands = false;
  /** Whether one of those may read or change the connection's state. Later commands then wait for the reply to EXEC. */
  usesConnectionState = false;
  /** Whether one of those may contain a password. */
  hasSecrets = false;
  /** Whether any queued command may write. If so, CLIENT PAUSE WRITE delays EXEC. */
  mayWrite = false;
  /** Whether any queued command has the denyoom flag. If so, EXEC is rejected above maxmemory. */
  denyOom = false;
  /** Whether the first command can finish a job: it is the script of `KvClient`, or a write to a stream that needs no memory. */
  #beginsWithAcknowledgment = false;
  /** The estimated bytes that the commands after the acknowledgment add. It is Infinity if their requests do not bound that. */
  growthBytes = 0;
  /** Whether admission control has granted memory to the whole transaction, so that none of its scripts gets OOM. */
  hasMemory = false;
  /** Whether any queued command concerns every shard, as DBSIZE does. */
  isShardWide = false;
  /** The branch of a conditional transaction (IF … ELSE) for the next queued command; "" before IF. */
  branch: "" | "if" | "else" = "";
  /** Whether a WATCH has failed, or a command was rejected while being queued. If so, EXEC executes nothing. */
  isBroken = false;
  /** Whether this member has applied the writes that were acknowledged before EXEC, or the error that prevented that. */
  caughtUp: boolean | string = false;

  constructor(db: number) {
    this.db = db;
  }

  get heldBytes(): number {
    return this.queued.capacity;
  }

  /**
   * Whether the transaction may add data to a full store, within the `DrainAllowance`. That applies to one that
   * acknowledges a job and then continues with IF. Redis has no IF, so the transactions of its clients get OOM.
   */
  get mayDrain(): boolean {
    return this.#beginsWithAcknowledgment && this.branch !== "";
  }

  queue(command: Command, args: Arguments, mayWrite: boolean): void {
    if (this.count === 0) this.#beginsWithAcknowledgment = mayAcknowledge(command, args);
    else if (this.#beginsWithAcknowledgment) this.growthBytes += growthOf(command, args);
    addQueued(this.queued, this.db, args.bytes, args.from, args.to);
    this.count++;
    this.isShardWide ||= shardScopeOf(command, this.db) === "shards";
    this.bytes += args.to - args.from;
    if (this.slot < 0) this.slot = slotOf(command, args);
    if (command.denyOom) this.denyOom = true;
    if (mayWrite) this.mayWrite = true;
    if (command.route !== "local" && command.route !== "transaction") return;
    this.hasLocalCommands = true;
    this.hasSecrets ||= command.secret !== undefined;
    this.usesConnectionState ||=
      this.hasSecrets || command.sharding.scope !== "any" || command.insideMulti === "select";
  }

  /**
   * Applies a queued SELECT to the commands queued after it. If `database` is an error string, the SELECT is
   * invalid and changes nothing.
   */
  select(database: number | string): void {
    if (typeof database === "number") this.db = database;
  }
}

/** Any other script could add data without bound, or get OOM while the rest of its transaction is executed. */
function mayAcknowledge({ inner: { isWrite, denyOom, script, group } }: Command, args: Arguments): boolean {
  if (script === undefined) return isWrite && !denyOom && group === "stream";
  return jobScripts.some((source) => args.lengthOf(1) === source.length && args.text(1) === source);
}

const jobScripts: readonly string[] = [acknowledgeJobSource, acknowledgeJobIfWritableSource];

function growthOf({ inner: { denyOom, script, growth } }: Command, args: Arguments): number {
  if (!denyOom && script === undefined) return 0;
  return denyOom && growth === "request" ? args.to - args.from : Number.POSITIVE_INFINITY;
}
