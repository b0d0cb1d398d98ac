import type { Alarm } from "../base/health.ts";
import type { Relay } from "../peers/contract.ts";
import type { Clock } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import type { Net, Stream, StreamHandler } from "../platform/net/net.ts";
import type { TlsFacts } from "../platform/net/tls-port.ts";
import type { HostProcess, LoopWatch } from "../platform/process.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/row.ts";
import type { PushMessage } from "../protocol/push-message.ts";
import type { ReplyWriter } from "../protocol/reply-writer.ts";
import type { MessageHub } from "../pubsub/hub.ts";
import type { Tracking } from "../pubsub/tracking.ts";
import type { Replica, Request } from "../replica/contract.ts";
import type { Watches } from "../watches/contract.ts";
import type { AccessControl } from "./access/access-control.ts";
import type { Admission } from "./admission.ts";
import type { Backups } from "./backups.ts";
import type { ClientState } from "./connection/client-state.ts";
import type { HeldMemory } from "./connection/held-memory.ts";
import type { LateAnswer } from "./connection/late-answer.ts";
import type { MemoryBudget } from "./memory/budget.ts";
import type { Evictor } from "./memory/evictor.ts";
import type { Monitors } from "./monitors.ts";
import type { Pause } from "./pause.ts";
import type { Settings } from "./settings.ts";
import type { LatencyMonitor } from "./stats/latency.ts";
import type { SlowLog } from "./stats/slowlog.ts";
import type { Stats } from "./stats/stats.ts";

/**
 * A client, as the handlers of local commands see it: PING, HELLO, CLIENT, INFO … A handler writes its reply to `out`, or
 * answers later with `late`. The connection takes care of everything else: reading, the order of replies, back pressure.
 */
export interface ClientContext {
  readonly out: ReplyWriter;
  /** What the client has told its connection. */
  readonly state: ClientState;
  /** Read mode and quorums that the next commands of this client use. */
  readonly request: Request;
  readonly late: LateAnswer;
  /** False within EXEC: a handler must answer at once, since the reply to EXEC is being written. */
  readonly mayAnswerLater: boolean;
  readonly server: ServerContext;

  /** Sends a message that answers no command: behind the replies so far, and never within one. */
  push(message: PushMessage): void;
  /** Closes the connection at once, and logs the reason. */
  disconnect(reason: string): void;
  /** Sends a line that answers no command, in the same way: MONITOR. */
  tell(line: string): void;
  /** The running command is a part of a transaction that may still be undone. */
  readonly mayBeUndone: boolean;
  /** Calls `action` when that transaction is carried out, and not at all if it is undone. */
  whenCommitted(action: () => void): void;
  /** Carries out no more commands, and closes when the replies so far are sent. */
  closeWhenSent(): void;
  /** Answers the commands that were received, then closes. */
  closeWhenAnswered(): void;
  /** Closes at once, without sending what waits. */
  kill(): void;

  /** The connection is closed: a reply would reach no client. */
  readonly isGone: boolean;

  // The rest is what CLIENT LIST, INFO and MEMORY show.
  /** The client waits in BLPOP, WAIT or another command that blocks. */
  readonly isBlocked: boolean;
  /** The client has sent BLPOP or its like, which is not answered yet: the command waits, or is on its way through the log. */
  readonly mayWait: boolean;
  readonly isClosing: boolean;
  readonly memory: Readonly<HeldMemory>;
}

/** The node, as the handlers of local commands see it. */
export interface ServerContext {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly parts: ServerParts;
  readonly settings: Settings;
  readonly stats: Stats;
  readonly budget: MemoryBudget;
  readonly evictor: Evictor;
  readonly slowlog: SlowLog;
  readonly latency: LatencyMonitor;
  readonly loop: LoopWatch;
  readonly backups: Backups;
  readonly watches: Watches;
  readonly access: AccessControl;
  readonly admission: Admission;
  readonly monitors: Monitors;
  readonly pause: Pause;
  readonly messages: MessageHub;
  readonly tracking: Tracking;
  readonly clientMemory: { readonly bytes: number };
  /** Connected clients by id, in the order in which they connected. */
  readonly clients: ReadonlyMap<number, ClientContext>;
  /** Monotonic ms, at most a tenth of a second old. */
  readonly coarseMs: number;
  /** HOST:PORT where clients reach this node. */
  readonly address: string;
  readonly host: string;
  readonly port: number;

  /** Bytes in use: by the empty process, the store and the clients. */
  usedBytes(): number;
  /** How many keys that clients read existed (hits), and how many did not (misses). */
  keyReads(): { readonly hits: number; readonly misses: number };
  resetStats(): void;
  mustAuthenticate(state: ClientState): boolean;
  /** Takes a client, as the ports do. Other front ends bring theirs in here, with the rights and bounds of all clients. */
  accept(stream: Stream): StreamHandler;
}

export interface BackupState {
  /** When the last backup was made, in ms since 1970; 0: never, or not known yet. */
  readonly lastMs: number;
  /** The last attempt succeeded, and no backup is overdue by more than one interval. */
  readonly isOk: boolean;
}

/** What this node knows about the health of each member, itself included. */
export interface HealthView {
  alarmsOf(id: string): readonly Alarm[];
  /** Whether this node has a working connection to the member. */
  isConnected(id: string): boolean;
}

/** What the server needs from the node around it. */
export interface ServerParts {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly net: Net;
  readonly logger: Logger;
  /** Carries what clients publish to the other members; undefined for a node that can have none. */
  readonly relay: Relay | undefined;
  readonly nodeId: string;
  /** Id of the cluster; "" if there is none, or this node does not know it yet. */
  readonly clusterId: () => string;
  /** Voters that must hold a write before it is answered, unless the client sets its own number; 0: a majority. */
  readonly writeQuorum: number;
  /** Random for each start of the node: 40 hexadecimal digits. */
  readonly runId: string;
  readonly process: HostProcess;
  /** The backups that the node makes by itself; undefined: it makes none. */
  readonly scheduledBackups?: BackupState | undefined;
  /** Undefined for a server that is not part of a complete node, as in the simulator. */
  readonly health?: HealthView | undefined;
  /** Undefined without a certificate. */
  readonly tls?: TlsFacts | undefined;
  /** Called by SHUTDOWN. `saves`: take a last snapshot, if there is a disk. */
  readonly requestShutdown: (how: { readonly saves: boolean }) => void;
}

/** The handler of a local command: one that the connection carries out by itself, without the replica. */
export type LocalHandler = (client: ClientContext, args: Arguments, command: Command) => void;
