import { assert } from "../../base/assert.ts";
import { crossSlot, slotsMoving, streamsMoving } from "../../engine/executor/slot-check.ts";
import { defaultUser } from "../../engine/state/users/users.ts";
import type { Stream } from "../../platform/net/net.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { HOLD } from "../../replica/hold.ts";
import { unblockLocal, unblockWaiting } from "../../server/commands/client/client.ts";
import { Transaction } from "../../server/connection/client-state.ts";
import type { Connection, Port } from "../../server/connection/connection.ts";
import { dispatch, refreshFastPath } from "../../server/connection/dispatch.ts";
import {
  EXECUTE,
  type LinkReceiver,
  type Routing,
  type RoutingVerdict,
} from "../../server/connection/routing.ts";
import type { ShardParts } from "../parts.ts";
import type { ForeignSessions } from "./foreign-sessions.ts";
import type { Gate } from "./gate.ts";
import type { LinkNumbering, SessionPrefix } from "./link-numbering.ts";
import {
  isRetryable,
  linkCommand,
  linkService,
  memberUnfit,
  positionFrame,
  probeFrame,
  refusalType,
  scriptIsReadOnly,
  unknownSlots,
} from "./link-protocol.ts";
import { LinkWatches } from "./link-watches.ts";
import type { Acceptor } from "./pipe.ts";
import { Placement } from "./placement.ts";
import { movedError } from "./redirection.ts";

/** The components that the receiving ends of all links share. */
interface ReceiverParts {
  readonly gate: Gate;
  readonly foreignSessions: ForeignSessions;
  readonly numbering: LinkNumbering;
}

/** Accepts links on the peer port. Returns the acceptor, for links within the process. */
export function serveLinks(parts: ShardParts, shared: ReceiverParts): Acceptor {
  const { server, network, requests } = parts;
  const accept = (stream: Stream, isRemote: boolean): Connection => {
    const { connection } = new LinkPort(parts, shared, stream, isRemote);
    connection.state.name = "kvorum-link";
    server.access.logIn(connection.state, defaultUser);
    return connection;
  };
  network.onTunnel(linkService, (stream) => accept(stream, true));
  requests.onAction("ping", () => ({ runId: server.parts.runId }));
  requests.onAction("unblock", async ({ id, isError }) => {
    const link = server.clients.get(Number(id));
    if (!(link?.state.port instanceof LinkPort)) return { outcome: false };
    if (unblockLocal(link, isError === true)) return { outcome: true };
    return { outcome: link.mayWait && (await unblockWaiting(link, isError === true)) };
  });
  return (stream) => accept(stream, false);
}

/**
 * The receiving end of a link. It executes commands like any connection, but never forwards them. A command
 * that it refuses is sent again, so it must not execute a later command on the same key. A freeze may be canceled,
 * and a merge may bring the slots here. Two rules therefore apply:
 *
 * - During a split, each moving slot has at most one outstanding command.
 * - After a freeze or a refusal, all commands are refused until the sender has seen that and sends LINK RESUME.
 */
class LinkPort implements Port, Routing, LinkReceiver {
  readonly link: LinkReceiver = this;
  readonly inlineProtocol = "redis";
  readonly isPreauthenticated = true;
  readonly neverRedirects = true;
  readonly ignoresIdleTimeout = true;
  readonly watches: LinkWatches;
  readonly isActive = true;
  skipsMessages = false;
  probe: LinkReceiver["probe"] = undefined;
  readonly connection: Connection;
  readonly #parts: ShardParts;
  readonly #gate: Gate;
  readonly #foreignSessions: ForeignSessions;
  readonly #numbering: LinkNumbering;
  readonly #prefix: SessionPrefix;
  /** The refusal with which a departure ends the blocked command. */
  #dismissal: string = memberUnfit;
  /** Whether the sender is another member, which can choose a different receiver. */
  readonly #isRemote: boolean;
  /** Whether a command was refused with `memberUnfit`, and the sender has not acknowledged that yet. */
  #wasUnfit = false;
  /** Whether the commands belong to several clients, so that none may wait for a split or merge. */
  #isShared = false;
  /** Whether the current number came with LINK READ. */
  #expectsRead = false;
  /** The shard for which the link was opened. A learner leaves it when it founds a new one. */
  #shard = 0;
  /** The highest slot that the open transaction needs. With a command such as FLUSHALL, its keys do not show it. */
  #transactionSlot = 0;
  /** The value of `Ownership.lastMerged` when the last command on the whole shard was accepted. */
  #lastMerged: number | undefined;
  #user: string = defaultUser;
  /** The value of `Gate.freezes` that the sender has acknowledged; -1 after a refusal. */
  #freezes = 0;
  /** The moving slots that outstanding commands use; undefined if they may use any. */
  #busySlots: Set<number> | undefined;
  /** The split to which `#busySlots` refers. */
  #ticket = 0;
  /** Called by the answer to the probe in flight, and by the answer to the probe that follows it. */
  readonly #onAnswer: (() => void)[] = [];
  readonly #onNextAnswer: (() => void)[] = [];

  constructor(
    parts: ShardParts,
    { gate, foreignSessions, numbering }: ReceiverParts,
    stream: Stream,
    isRemote: boolean,
  ) {
    this.#parts = parts;
    this.#isRemote = isRemote;
    this.#gate = gate;
    this.#foreignSessions = foreignSessions;
    this.#numbering = numbering;
    this.watches = new LinkWatches(parts.random);
    this.connection = parts.server.acceptLink(this, stream);
    this.connection.state.routing = this;
    this.#prefix = numbering.register(this.connection);
  }

  dispatch(connection: Connection, args: Arguments): boolean {
    if (args.is(0, linkCommand)) return this.#control(connection, args);
    // The sender has authenticated the client, whatever this member would require of a new connection.
    connection.state.user = this.#user;
    connection.state.isAuthenticated = true;
    this.#dismissal = memberUnfit;
    const { pending } = this.#prefix;
    // Admission control then refuses all writes, and reads must not be logged either.
    const skipsLog = pending !== undefined && connection.state.transaction === undefined && this.#isReadOnly;
    connection.request.sessionPrefix = skipsLog ? undefined : pending;
    const isAccepted = dispatch(connection, args);
    if (isAccepted && connection.state.transaction === undefined) this.#prefix.pending = undefined;
    return isAccepted;
  }

  get #isReadOnly(): boolean {
    return this.#parts.server.replica.unavailability?.everyWrite !== undefined;
  }

  depart(): boolean {
    if (this.#isRemote) this.#parts.server.replica.waiting.dismiss(this.connection, this.#dismissal);
    return this.#isRemote;
  }

  blockedAfter(ids: string): void {
    const { connection } = this;
    this.#dismissal = streamsMoving + ids;
    if (this.probe === undefined) return;
    connection.out.raw(positionFrame(ids));
    connection.progressed();
  }

  /** The sender of a blocked command sends nothing but answers to probes. */
  received(connection: Connection): void {
    if (this.#onAnswer.length === 0) return;
    const answered = this.#onAnswer.splice(0);
    const next = this.#onNextAnswer.splice(0);
    if (!connection.mayWait) return;
    if (next.length > 0) this.#probe(connection, next);
    for (const onConnected of answered) onConnected();
  }

  closed(): void {
    this.watches.clear();
  }

  #probe(connection: Connection, callbacks: readonly (() => void)[]): void {
    if (this.#onAnswer.length > 0) {
      this.#onNextAnswer.push(...callbacks);
      return;
    }
    this.#onAnswer.push(...callbacks);
    connection.out.raw(probeFrame);
    connection.progressed();
  }

  isOwnPrefix(args: Arguments): boolean {
    const { session } = this.#prefix;
    return session > 0 && args.integer(2) === session;
  }

  encodeRefusal(error: string): Buffer | undefined {
    const { session } = this.#prefix;
    const hasExpired = session > 0 && error.startsWith(`NOSESSION session ${session} `);
    return hasExpired || isRetryable(error) ? Buffer.from(`${refusalType}${error}\r\n`, "latin1") : undefined;
  }

  isDirect(slot: number): boolean {
    return !this.#isUnfit() && this.#freezes === this.#gate.freezes && this.#parts.own.state.isStable(slot);
  }

  route(command: Command, args: Arguments): RoutingVerdict {
    const { connection } = this;
    const { state } = connection;
    const place = placement.locate(state, command, args);
    const isQueued = state.transaction !== undefined && place.transaction === undefined;
    // An unfit member also refuses queued commands and their EXEC, so that the whole transaction is sent again.
    this.#wasUnfit = this.#isUnfit();
    const isAnywhere = isQueued || place.isAnywhere;
    let verdict = this.#wasUnfit ? memberUnfit : isAnywhere ? EXECUTE : this.#check(connection, place);
    place.clear();
    if (verdict === EXECUTE && !isQueued && command.script !== undefined)
      verdict = this.#routeScript(command, args);
    if (typeof verdict === "string" && isRetryable(verdict) && !connection.isWaiting) this.#freezes = -1;
    if (verdict !== EXECUTE) return verdict;
    if (!isAnywhere) this.#assertOrder(place.max);
    return this.#foreignSessions.admit(connection, command, args);
  }

  /** Keeps a numbered `no-writes` script out of the log. The sender must know, because it has to delay later writes. */
  #routeScript(command: Command, args: Arguments): RoutingVerdict {
    const { request } = this.connection;
    const { store } = this.#parts.server.replica;
    if (request.sessionPrefix === undefined || !store.isReadOnlyScript(command, args)) return EXECUTE;
    if (command.script === "hash") return scriptIsReadOnly;
    if (this.#expectsRead) request.sessionPrefix = undefined;
    return EXECUTE;
  }

  /** Asserts the two rules for a command that is about to be executed. `slot` is its highest. */
  #assertOrder(slot: number): void {
    const { phase, ownership } = this.#parts.own.state;
    assert(this.#freezes === this.#gate.freezes, "after a freeze, a link executes nothing until LINK RESUME");
    if (ownership.split === undefined || slot < ownership.split.first) return;
    const isClaimed = this.#ticket === ownership.split.ticket && this.#busySlots?.has(slot) !== false;
    assert(phase === "preparing" && isClaimed, "a command on a moving slot has claimed it before the freeze");
  }

  #check(
    connection: Connection,
    { min, max, isShardWide, isNumbered, transaction }: Placement,
  ): RoutingVerdict {
    const { own, directory } = this.#parts;
    const { first, last, split } = own.state.ownership;
    if (this.#freezes !== this.#gate.freezes) return slotsMoving;
    if (isShardWide && own.state.phase === "merged") return slotsMoving;
    if (isShardWide) this.#lastMerged = own.state.ownership.lastMerged;
    if (min >= first && own.state.isArriving(max))
      return this.#isShared ? slotsMoving : this.#gate.hold(connection);
    if (max >= 0 && (min < first || min > last)) return movedError(directory.map, min);
    // The engine may have the reply to a numbered write from before a split separated its keys.
    if (max > last && !isNumbered) return crossSlot;
    if (transaction !== undefined && this.#transactionSlot > last) return crossSlot;
    if (split === undefined || (max < split.first && !isShardWide)) return EXECUTE;
    if (this.#isShared) return slotsMoving;
    if (own.state.phase === "frozen") return this.#gate.hold(connection);
    return this.#claim(connection, split.ticket, min === max && !isShardWide ? min : undefined);
  }

  #isUnfit(): boolean {
    return this.#wasUnfit || this.#shard !== this.#parts.own.number || (this.#isRemote && this.#gate.isUnfit);
  }

  /** Lets a command use a moving slot, by default all of them, unless an outstanding command does. */
  #claim(connection: Connection, ticket: number, slot: number | undefined): RoutingVerdict {
    if (!connection.isWaiting) {
      this.#busySlots = new Set();
      this.#ticket = ticket;
    } else if (ticket !== this.#ticket || slot === undefined || this.#busySlots?.has(slot) !== false)
      return HOLD;
    if (slot === undefined) this.#busySlots = undefined;
    else this.#busySlots?.add(slot);
    return EXECUTE;
  }

  #control(connection: Connection, args: Arguments): boolean {
    if (args.is(1, "next") || args.is(1, "read")) {
      this.#expectsRead = args.is(1, "read");
      this.#prefix.set(args);
    } else if (args.is(1, "forget")) this.#numbering.forget(this.#prefix.session, Number(args.text(2)));
    else if (args.is(1, "session")) return this.#numbering.open(connection, args);
    else if (args.is(1, "seal")) {
      // LINK SLOTS follows, and the sender limits its reply to the slots that the lost link covered.
      this.#lastMerged = this.#parts.own.state.ownership.lastMerged;
      return this.#numbering.seal(connection, args);
    } else return this.#configure(connection, args);
    return true;
  }

  #configure(connection: Connection, args: Arguments): boolean {
    if (args.is(1, "open")) {
      if (args.count > 3) this.probe = (onConnected) => this.#probe(connection, [onConnected]);
      this.watches.isEnabled = args.count > 4;
      return this.#open(connection, Number(args.text(2)));
    }
    if (args.is(1, "as")) this.#actAs(connection, args);
    else if (args.is(1, "shared")) this.#isShared = args.is(2, "1");
    else if (args.is(1, "unwatch")) this.watches.clear();
    else if (args.is(1, "resume")) {
      this.#freezes = this.#gate.freezes;
      this.#wasUnfit = false;
    } else if (args.is(1, "multi")) {
      this.#transactionSlot = Number(args.text(2));
      this.skipsMessages = args.count > 3;
      connection.state.transaction = new Transaction(connection.state.db);
      refreshFastPath(connection);
    } else if (args.is(1, "watched")) {
      const [db, revision] = [Number(args.text(2)), Number(args.text(4))];
      connection.state.watched.restore(this.watches.resolve({ db, key: args.copyOf(3), revision }));
    } else if (!args.is(1, "slots")) connection.destroy(`LINK ${args.text(1)} is unknown`);
    else if (connection.isWaiting) return false;
    else connection.out.integer(this.#coveredSlot());
    return true;
  }

  /** Returns the reply to LINK SLOTS. */
  #coveredSlot(): number {
    const { state } = this.#parts.own;
    const { last, lastMerged } = state.ownership;
    const isMerging =
      state.phase === "merged" || state.isArriving(last + 1) || lastMerged !== this.#lastMerged;
    return isMerging ? unknownSlots : last;
  }

  #open(connection: Connection, shard: number): boolean {
    const { own } = this.#parts;
    const isOwn = own.number === shard;
    const { split } = own.state.ownership;
    const isAboutToServe = isOwn ? own.state.phase === "awaitingRelease" : split?.shard === shard;
    if (isAboutToServe && this.#gate.hold(connection) === HOLD) return false;
    this.#freezes = this.#gate.freezes;
    this.#shard = shard;
    const { out, state } = connection;
    if (!(isOwn && own.isCurrent)) out.error(`LOADING ${own.id} does not serve shard ${shard} at the moment`);
    else if (this.probe === undefined) out.integer(state.id);
    else out.simple(`${state.id} ${this.#parts.server.parts.runId}`);
    return true;
  }

  #actAs(connection: Connection, args: Arguments): void {
    const { state, request, out } = connection;
    this.#user = args.text(2);
    state.user = this.#user;
    out.protocol = Number(args.text(3));
    state.db = Number(args.text(4));
    state.hasOwnReadMode = true;
    request.readMode = args.is(5, "quorum") ? "quorum" : args.is(5, "lease") ? "lease" : "linearizable";
    request.readQuorum = Number(args.text(6));
    request.writeQuorum = Number(args.text(7));
    state.noTouch = args.is(8, "1");
    this.#parts.server.tracking.forwardedWriters.set(out, args.count > 9 ? args.text(9) : "");
    refreshFastPath(connection);
  }
}

const placement = new Placement();
