import { limits } from "../../base/limits.ts";
import type { Queued } from "../../engine/executor/transaction.ts";
import { defaultUser } from "../../engine/state/users/users.ts";
import type { Stream } from "../../platform/net/net.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/row.ts";
import type { Subscriptions } from "../../pubsub/subscriptions.ts";
import type { Tracker } from "../../pubsub/tracker.ts";
import type { KeyWatches } from "./key-watches.ts";
import { slotOf } from "./redirect.ts";
import { Watches } from "./watches.ts";

/** What a client has told its connection (database, name, password, MULTI …), and what CLIENT LIST shows about it. */
export class ClientState {
  readonly id: number;
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly connectedMs: number;
  /** When the client last sent something, to a tenth of a second. */
  lastActiveMs: number;
  /** The selected database. */
  db = 0;
  name = "";
  libraryName = "";
  libraryVersion = "";
  isAuthenticated = false;
  /** The user whose rights the client has. */
  user: string = defaultUser;
  /** Full name of the last command. */
  lastCommand = "NULL";
  /** The client has sent READONLY, as clients of Redis Cluster do on connections to replicas. */
  isReadonly = false;
  noEvict = false;
  noTouch = false;
  /** The client has sent MONITOR. */
  isMonitor = false;
  /** Set by CLIENT REPLY. "skip": the next command gets no reply; "skipping": the command that runs now gets none. */
  replyMode: "on" | "off" | "skip" | "skipping" = "on";
  /** Set between MULTI and EXEC. */
  transaction: Transaction | undefined;
  /** Keys of WATCH: EXEC carries out nothing if one of them has changed. */
  readonly watched: Watches = new Watches();
  /** Watches whose changes are pushed to the client: WATCHKEYS. */
  keyWatches: KeyWatches | undefined;

  /** What the client has subscribed to; undefined until its first SUBSCRIBE. */
  subscriptions: Subscriptions | undefined;

  /** What the client has asked for with CLIENT TRACKING; undefined until it does. */
  tracker: Tracker | undefined;

  constructor(id: number, stream: Stream, nowMs: number) {
    this.id = id;
    this.remoteAddress = stream.remoteAddress;
    this.localAddress = stream.localAddress;
    this.connectedMs = nowMs;
    this.lastActiveMs = nowMs;
  }

  get isSubscribed(): boolean {
    return this.subscriptions !== undefined && this.subscriptions.size > 0;
  }

  endKeyWatches(): void {
    this.keyWatches?.close();
    this.keyWatches = undefined;
  }

  /** Memory of the client's state and of its connection object. */
  get heldBytes(): number {
    const names = this.name.length + this.libraryName.length + this.libraryVersion.length;
    const subscriptions = this.subscriptions?.heldBytes ?? 0;
    return (
      limits.clientBytes + names + subscriptions + (this.transaction?.heldBytes ?? 0) + this.watched.heldBytes
    );
  }
}

/** Commands that were queued since MULTI. */
export class Transaction {
  readonly queued: Queued[] = [];
  bytes = 0;
  /** The database that a SELECT among the queued commands has chosen. */
  db: number;
  /** Cluster slot of the first key in the queued commands; -1 if they name no key. */
  slot = -1;
  /** Some queued commands, such as SELECT, are carried out by the connection and may change its state. */
  hasLocalCommands = false;
  /** Some queued commands may write: CLIENT PAUSE WRITE holds up EXEC then. */
  mayWrite = false;
  /** Some queued commands are refused while memory is over maxmemory, and so is this transaction. */
  denyOom = false;
  /** The queued commands stand behind IF, or behind its ELSE; "": IF has not come. */
  branch: "" | "if" | "else" = "";
  /** A command was refused when it was queued: EXEC will answer EXECABORT. */
  isBroken = false;

  constructor(db: number) {
    this.db = db;
  }

  get heldBytes(): number {
    return this.bytes + this.queued.length * queuedBytes;
  }

  queue(command: Command, args: Arguments, mayWrite: boolean): void {
    const bytes = Buffer.from(args.bytes.subarray(args.from, args.to));
    this.queued.push({ db: this.db, bytes });
    this.bytes += bytes.length;
    if (this.slot < 0) this.slot = slotOf(command, args);
    if (command.denyOom) this.denyOom = true;
    if (mayWrite) this.mayWrite = true;
    if (command.route === "local" || command.route === "transaction") this.hasLocalCommands = true;
  }

  /** SELECT was queued: the commands queued after it use this database, unless SELECT will fail. */
  select(database: number | string): void {
    if (typeof database === "number") this.db = database;
  }
}

/** Memory of a queued command beside its bytes: two objects, and often a buffer of its own. */
const queuedBytes = 256;
