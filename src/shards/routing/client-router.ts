import { assert } from "../../base/assert.ts";
import { crossSlot, slotsMoving } from "../../engine/executor/slot-check.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { isSummedByClients, maySpread } from "../../protocol/commands/sharding.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { ownerOf } from "../../protocol/shard-map.ts";
import { HOLD, holdUntil } from "../../replica/hold.ts";
import { ADMIT, type Decision } from "../../server/admission.ts";
import type { Connection } from "../../server/connection/connection.ts";
import { mayQueue } from "../../server/connection/local-commands.ts";
import { EXECUTE, type Routing, type RoutingVerdict, TAKEN } from "../../server/connection/routing.ts";
import { discardAsChanged, holdsExec } from "../../server/connection/transactions.ts";
import type { ShardParts } from "../parts.ts";
import type { ForeignSessions } from "./foreign-sessions.ts";
import { Forwarder } from "./forwarder.ts";
import type { Gate } from "./gate.ts";
import { BlockingJob } from "./jobs/blocking.ts";
import { WaitJob } from "./jobs/broadcast.ts";
import { bytesOf, createJob, describe } from "./jobs/create.ts";
import type { Job } from "./jobs/job.ts";
import { PublishJob } from "./jobs/publish.ts";
import type { RequestBlock } from "./jobs/request-block.ts";
import type { Slots } from "./jobs/single.ts";
import { boundCommandOf } from "./jobs/transaction.ts";
import { isRetryable } from "./link-protocol.ts";
import type { Links } from "./links.ts";
import { MessageBarrier } from "./message-barrier.ts";
import { Placement } from "./placement.ts";
import type { PublishingScripts } from "./publishing-scripts.ts";
import { movedError, movedForCluster } from "./redirection.ts";
import { Redirector } from "./redirector.ts";
import type { Sharing } from "./sharing.ts";

/** The components that the routers of all clients share. */
interface RouterParts extends ShardParts {
  readonly gate: Gate;
  readonly foreignSessions: ForeignSessions;
  readonly links: Links;
  readonly block: RequestBlock;
  readonly sharing: Sharing;
  readonly publishingScripts: PublishingScripts;
}

/**
 * Routes the commands of one client. A command goes directly to this member's replica if this shard serves its
 * slots, they are not about to move, and no forwarded command precedes it. All others go through a link, if
 * need be to this same member, because only then can they be kept in order and sent again.
 */
export class ClientRouter implements Routing {
  forwarding: Forwarder | undefined = undefined;
  readonly #parts: RouterParts;
  readonly #connection: Connection;
  readonly #redirector: Redirector;
  /** A copy of the blocking command that the replica has, in case a split moves its keys. */
  #blocked: { readonly args: Arguments; readonly sinceMs: number } | undefined;
  /** The number of outstanding replies up to the last one that is complete only if the cluster has one shard. */
  #repliesOfOneShard = 0;
  #barrier: MessageBarrier | undefined;

  constructor(parts: RouterParts, connection: Connection) {
    this.#parts = parts;
    this.#connection = connection;
    this.#redirector = new Redirector(parts, connection);
  }

  get isActive(): boolean {
    return this.#parts.own.state.isActive || this.forwarding?.isBusy === true;
  }

  isDirect(slot: number): boolean {
    const { own, server } = this.#parts;
    return (
      own.state.isStable(slot) && this.forwarding?.isBusy !== true && !server.clusterClients.redirectsAll
    );
  }

  route(command: Command, args: Arguments): RoutingVerdict {
    const place = placement.locate(this.#connection.state, command, args);
    const verdict = this.#route(command, args, place);
    placement.clear();
    return verdict;
  }

  submittedForAllKeys(): void {
    if (!this.#parts.own.state.isSharded && !this.#isRedirected)
      this.#repliesOfOneShard = this.#connection.outstandingReplies;
  }

  submittedBlocking(args: Arguments): void {
    this.#blocked = { args: args.copyToKeep(), sinceMs: this.#parts.server.clock.monotonicMs() };
  }

  answered(): void {
    if (this.#blocked !== undefined && this.#connection.outstandingReplies === 1) this.#blocked = undefined;
    if (this.#repliesOfOneShard === 0) return;
    this.#repliesOfOneShard--;
    // Part of the reply may have been sent, so an error cannot replace it.
    if (this.#parts.own.state.isSharded && !this.#connection.isGone)
      this.#connection.destroy(
        "the cluster was split during its command on all keys, which covered only one shard",
      );
  }

  takeRefused(error: string): boolean {
    const connection = this.#connection;
    const blocked = this.#blocked;
    const isRetried = this.#isRedirected ? error.startsWith(slotsMoving) : isRetryable(error);
    if (blocked === undefined || !isRetried) return false;
    this.#blocked = undefined;
    // A canceled blocking command gets no reply.
    if (connection.isClosing) {
      connection.answered();
      return true;
    }
    const place = placement.locate(connection.state, commandOf(blocked.args), blocked.args);
    const job = new BlockingJob(place, blocked.args, this.#parts.server.clock, blocked.sinceMs);
    job.resumeAfter(error);
    this.#forwarder().addRefused(describe(job, connection, place));
    place.clear();
    return true;
  }

  /** A blocked cluster client is sent to the leader. A plain client has no other member to go to. */
  depart(): boolean {
    const { own, server, directory } = this.#parts;
    const args = this.#blocked?.args;
    const { port } = this.#connection.state;
    if (!this.#isRedirected || !(own.state.isSharded || port.isForClusterClients)) return false;
    if (args === undefined) return this.forwarding?.redirectBlocked() === true;
    if (own.leads || own.leaderPeer === undefined) return false;
    // The cached map may still name this member as the leader, so refresh it for later redirects.
    void directory.refresh(own.number);
    const { min } = placement.locate(this.#connection.state, commandOf(args), args);
    placement.clear();
    server.replica.waiting.dismiss(this.#connection, movedForCluster(this.#parts, min));
    return true;
  }

  #route(command: Command, args: Arguments, place: Placement): RoutingVerdict {
    const { own, server } = this.#parts;
    const { state } = this.#connection;
    // Admission control refuses the command, and must not reveal the layout first.
    if (
      server.access.isUnauthenticated(state) ||
      server.access.early.lacksUsers ||
      !server.replica.availability.hasData
    )
      return this.forwarding?.isBusy ? HOLD : EXECUTE;
    if (this.#isPlainAndForeign(command, place)) return this.#forward(command, args, place.span);
    const redirects = this.#redirects(place);
    if (this.#isRedirected && isShardChannelCommand(command)) {
      const refusal = this.#redirector.refusalOf(place.span.addCommand(command, args));
      place.span.clear();
      if (refusal !== undefined) return this.#refuse(command, args, refusal);
    }
    const isQueued = state.transaction !== undefined && place.transaction === undefined;
    if (!isQueued && this.#awaitsMessages(place)) return HOLD;
    if (place.isAnywhere && !this.#repeats(place))
      return isQueued ? EXECUTE : this.#routeKeyless(command, args);
    // Wait instead of redirecting: the gate resumes the command as soon as a merge has transferred its slot.
    if (!own.isCurrent || (redirects && own.state.isArriving(place.max)))
      return this.#parts.gate.hold(this.#connection);
    const refusal = redirects ? this.#redirector.refusalOf(place.span, place.isNumbered) : undefined;
    if (refusal !== undefined) return this.#refuse(command, args, refusal);
    const mustMove = server.clusterClients.redirectsAll && this.#connection.stream.ignoresRedirects !== true;
    if (mustMove && !place.span.isEmpty)
      return this.#refuse(command, args, movedForCluster(this.#parts, place.min));
    if (isQueued) return EXECUTE;
    const { first, last } = own.state.ownership;
    // A client that follows MOVED would repeat the transaction without its WATCH.
    if (redirects && (place.watched.min < first || place.watched.max > last)) return this.#failWatch();
    const verdict = this.#routeData(command, args, place);
    // A transaction with a command such as CLIENT SETNAME cannot be forwarded.
    if (verdict === EXECUTE && place.max >= 0 && !own.state.isStable(place.max))
      assert(
        place.transaction && boundCommandOf(place.transaction),
        "a command on a moving slot uses a link",
      );
    return verdict;
  }

  whenDelivered(): Promise<void> | undefined {
    return this.#barrier?.whenDelivered();
  }

  /** Whether the command must wait, because its Pub/Sub messages could overtake the client's earlier ones. */
  #awaitsMessages(place: Placement): boolean {
    const { command, transaction } = place;
    if ((command.publishes ?? command.script ?? transaction) === undefined || this.#redirects(place))
      return false;
    this.#barrier ??= new MessageBarrier(this.#parts, this.#connection);
    return !this.#barrier.admits(place);
  }

  /** Whether this is a single-key command for another shard, to which no special rule applies. */
  #isPlainAndForeign({ isPlain }: Command, { span }: Placement): boolean {
    const { own, server } = this.#parts;
    const { first, last } = own.state.ownership;
    return (
      isPlain &&
      !span.isEmpty &&
      (span.min < first || span.min > last) &&
      this.#connection.state.transaction === undefined &&
      !this.#isRedirected &&
      own.isCurrent &&
      !server.clusterClients.redirectsAll
    );
  }

  #routeData(command: Command, args: Arguments, place: Placement): RoutingVerdict {
    const { own, directory } = this.#parts;
    const { first, last, split } = own.state.ownership;
    const { min, max, transaction } = place;
    const bound = transaction && boundCommandOf(transaction);
    if (bound !== undefined && !own.state.isSharded) return this.#direct(command, args);
    if (place.isShardWide && this.#spansShards(place))
      return transaction === undefined || !own.state.isSharded
        ? this.#forward(command, args, transaction && { min: first, max: last })
        : this.#refuse(
            command,
            args,
            `${crossSlot}: a command in the transaction needs all shards, so send it on its own`,
          );
    // A cluster client still takes this member for a master, so the shard that has its slots executes the command.
    if (place.isShardWide && place.command.isLogged && own.state.phase === "merged" && bound === undefined)
      return this.#forward(command, args, { min: first, max: first });
    const repeats = this.#repeats(place);
    if (repeats && bound !== undefined)
      return `ERR '${bound.fullName}' cannot be part of a transaction that needs all shards: send it on its own`;
    const isOwn = min >= first && max <= last;
    const isMoving = split !== undefined && (max >= split.first || place.isShardWide);
    const isEarly = this.forwarding?.isBusy === true && command.route !== "local";
    if (isOwn && (bound !== undefined || !(isMoving || isEarly || repeats)))
      return this.#direct(command, args);
    const spreads = (maySpread(place.command) || command.hasKeysOption) && !this.#redirects(place);
    const isDivided = !isOwn && !spreads && max > ownerOf(directory.map, min)!.last;
    if (isDivided && !place.isNumbered) return this.#refuse(command, args, crossSlot);
    if (bound !== undefined)
      return `ERR '${bound.fullName}' cannot be part of a transaction on the keys of another shard: send it on its own`;
    if (command.sharding.pushes) return this.#refuse(command, args, movedError(directory.map, min));
    if (max < 0) return this.#forward(command, args, { min: first, max: first });
    // A numbered write may have been applied before a split separated its keys. Each of their shards then has its reply.
    return this.#forward(command, args, { min, max: place.isNumbered && !spreads ? min : max });
  }

  /** WAIT concerns the shards that the client has written to. All other commands without keys are executed here. */
  #routeKeyless(command: Command, args: Arguments): RoutingVerdict {
    const { own } = this.#parts;
    if (this.forwarding?.isBusy && mayQueue(command))
      return this.#submit(command, args, () => new PublishJob(this.#connection, command, args.copy()));
    const written = command.sharding.scope === "written" ? this.forwarding?.writtenShards : undefined;
    if (written === undefined || written.size === 0) return this.#direct(command, args);
    return this.#submit(command, args, () =>
      describe(
        new WaitJob(command, bytesOf(args), [own.number, ...written], this.#parts.directory),
        this.#connection,
        placement,
      ),
    );
  }

  #direct(command: Command, args: Arguments): RoutingVerdict {
    const { transaction } = this.#connection.state;
    const isPrompt = transaction === undefined && this.#connection.local.isPrompt(command);
    if (this.forwarding?.isBusy && !isPrompt) return HOLD;
    return this.#parts.foreignSessions.admit(this.#connection, command, args);
  }

  #forward(command: Command, args: Arguments, slots: Slots | undefined): RoutingVerdict {
    const { transaction, watched } = placement;
    const { first, last } = this.#parts.own.state.ownership;
    // This member watches the missing keys of its own shard, and the job copies their revisions.
    if (transaction !== undefined && watched.min >= first && watched.max <= last) {
      if (holdsExec(this.#connection, transaction)) return HOLD;
      if (typeof transaction.caughtUp === "string") return this.#refuse(command, args, transaction.caughtUp);
    }
    return this.#submit(command, args, () =>
      createJob(this.#parts, this.#connection, placement, args, slots),
    );
  }

  #submit(command: Command, args: Arguments, create: () => Job): RoutingVerdict {
    const forwarder = this.#forwarder();
    // The replica writes its replies directly, so they must all be written before the first forwarded one.
    if (this.#connection.isWaiting && !forwarder.isBusy) return HOLD;
    const decision = forwarder.isFull ? forwarder.hold() : this.#admit(command, args);
    if (decision !== ADMIT) return decision;
    const job = create();
    if (placement.scriptPublishes) job.executors = this.#barrier!.publishers;
    if (job.isExclusive && this.#connection.isWaiting) return HOLD;
    // A script publishes at its shard, so its messages would overtake those that wait here.
    if (job.runsScript && forwarder.publishing > 0) return HOLD;
    if (job.trackedKeys !== undefined && !this.#track(job, job.trackedKeys)) return HOLD;
    const { tracker } = this.#connection.state;
    if (tracker?.awaitsAllFlushes && command.flushes !== undefined) job.beforeReply = tracker.beginFlush();
    // EXEC must take the link with the client's watches before `forwarded` ends them.
    forwarder.add(job);
    this.#connection.forwarded(command, job.mayBlock);
    if (job.isExclusive) this.#connection.waitForReplies();
    return TAKEN;
  }

  #admit(command: Command, args: Arguments): Decision {
    const { server } = this.#parts;
    const connection = this.#connection;
    return mayQueue(command)
      ? server.admission.decide(connection, command, args, connection)
      : server.admission.decideForwarded(connection, command, args);
  }

  /** Registers a read for CLIENT TRACKING. Returns false if it must wait until the changes of other shards arrive. */
  #track(job: Job, keys: readonly string[]): boolean {
    const { tracking, clock } = this.#parts.server;
    const connection = this.#connection;
    const opening = tracking.feeds!.open();
    if (opening !== undefined) {
      holdUntil(clock, connection, "tracking", opening);
      return false;
    }
    job.trackedRead = tracking.beginForwarded(connection.state.tracker!, keys);
    // A retry of SESSION ID gets a stored reply, which may be outdated.
    if (placement.isNumbered) for (const key of keys) job.trackedRead.changed.add(key);
    return true;
  }

  /** As in Redis, a missing permission is reported before a redirection. */
  #refuse(command: Command, args: Arguments, error: typeof HOLD | string): RoutingVerdict {
    if (error === HOLD || this.#connection.isWaiting) return HOLD;
    return this.#parts.server.admission.denialOf(this.#connection, command, args) || error;
  }

  /** Whether a command such as DBSIZE concerns all shards. Redis Cluster clients add up the replies of all shards. */
  #spansShards({ command }: Placement): boolean {
    if (this.#isRedirected) return false;
    const { isClusterAware, hasSlotMap, isClusterTool } = this.#connection.state;
    if (!isClusterAware || !isSummedByClients(command)) return true;
    const { clusterClients } = this.#parts.server;
    if (isClusterTool && command.name === "dbsize") return false;
    // Only if cluster clients share the client port is a request for the slot map taken as a sign of one.
    return !hasSlotMap || (clusterClients.address !== undefined && clusterClients.arePortsAdvertised);
  }

  /**
   * Whether the rules of Redis Cluster apply to a command's keys. The port for cluster clients still accepts keys
   * of several slots, because a split sends applications there that have used them so far.
   */
  #redirects({ span }: Placement): boolean {
    return this.#isRedirected && !(span.min < span.max && this.#connection.state.port.isForClusterClients);
  }

  /** Whether all shards must repeat a command of the transaction, such as SCRIPT LOAD. */
  #repeats({ hasRepeats }: Placement): boolean {
    return hasRepeats && !this.#isRedirected;
  }

  /** Whether the client gets MOVED for the keys of other shards, instead of having its commands forwarded. */
  get #isRedirected(): boolean {
    return this.#connection.state.hasClusterSemantics;
  }

  #forwarder(): Forwarder {
    this.forwarding ??= new Forwarder(this.#parts, this.#parts.links, this.#parts.sharing, this.#connection);
    return this.forwarding;
  }

  #failWatch(): RoutingVerdict {
    if (this.#connection.isWaiting) return HOLD;
    discardAsChanged(this.#connection);
    return TAKEN;
  }
}

const placement = new Placement();

function isShardChannelCommand({ group, firstKey }: Command): boolean {
  return group === "pubsub" && firstKey > 0;
}
