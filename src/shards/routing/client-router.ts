import { crossSlot } from "../../engine/executor/slot-check.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { ownerOf } from "../../protocol/shard-map.ts";
import { ADMIT, HOLD } from "../../server/admission.ts";
import type { ClientRouter, Connection } from "../../server/connection/connection.ts";
import type { ShardParts } from "../parts.ts";
import { Forwarder } from "./forwarder.ts";
import type { Gate } from "./gate.ts";
import type { Guests } from "./guests.ts";
import { BlockingJob } from "./jobs/blocking.ts";
import { WaitJob } from "./jobs/broadcast.ts";
import { bytesOf, createJob, describe } from "./jobs/create.ts";
import type { Job } from "./jobs/job.ts";
import type { Slots } from "./jobs/single.ts";
import { maySpread } from "./jobs/spread.ts";
import { boundCommandOf } from "./jobs/transaction.ts";
import type { Links } from "./links.ts";
import { Placement } from "./placement.ts";
import { clusterRefusal, movedError } from "./redirection.ts";

/** See `Router.route`. */
type Verdict = boolean | string | undefined;

/**
 * Routes the commands of clients. A command goes directly to this member's replica if this shard serves its
 * slots, they are not about to move, and no forwarded command precedes it. All others go through a link, if
 * need be to this same member, because only then can they be kept in order and sent again.
 */
export class ShardRouter implements ClientRouter {
  readonly #parts: ShardParts;
  readonly #gate: Gate;
  readonly #guests: Guests;
  readonly #links: Links;
  readonly #placement = new Placement();

  constructor(parts: ShardParts, { gate, guests, links }: { gate: Gate; guests: Guests; links: Links }) {
    this.#parts = parts;
    this.#gate = gate;
    this.#guests = guests;
    this.#links = links;
  }

  isDirect({ state }: Connection, slot: number): boolean {
    const { first, last, split, parent } = this.#parts.own.state.ownership;
    const isServed = slot >= first && slot < (split?.first ?? last + 1) && parent === undefined;
    return isServed && state.forwarding?.isBusy !== true;
  }

  route(connection: Connection, command: Command, args: Arguments): Verdict {
    const verdict = this.#route(
      connection,
      command,
      args,
      this.#placement.locate(connection.state, command, args),
    );
    this.#placement.clear();
    return verdict;
  }

  blockAgain(connection: Connection, args: Arguments, sinceMs: number, refusal: string): void {
    const place = this.#placement.locate(connection.state, commandOf(args), args);
    const job = new BlockingJob(place, args, this.#parts.server.clock, sinceMs);
    job.resumeAfter(refusal);
    this.#forwarderOf(connection).addRefused(describe(job, connection, place));
    place.clear();
  }

  #route(connection: Connection, command: Command, args: Arguments, place: Placement): Verdict {
    const { own, server } = this.#parts;
    const { state } = connection;
    // Admission control refuses the command, and must not reveal the layout first.
    if (server.mustAuthenticate(state) || server.replica.unavailability?.everything !== undefined)
      return state.forwarding?.isBusy ? false : undefined;
    const redirects = connection.isRedirected;
    if (redirects && isShardChannelCommand(command)) {
      const refusal = clusterRefusal(this.#parts, place.span.addCommand(command, args));
      place.span.clear();
      if (refusal !== undefined) return this.#refuse(connection, command, args, refusal);
    }
    const isQueued = state.transaction !== undefined && place.transaction === undefined;
    if (place.isAnywhere) return isQueued ? undefined : this.#routeKeyless(connection, command, args);
    if (!own.isCurrent) return this.#gate.hold(connection);
    const refusal = redirects ? clusterRefusal(this.#parts, place.span, place.isNumbered) : undefined;
    if (refusal !== undefined) return this.#refuse(connection, command, args, refusal);
    if (isQueued) return undefined;
    const { first, last } = own.state.ownership;
    // A client that follows MOVED would repeat the transaction without its WATCH.
    if (redirects && (place.watched.min < first || place.watched.max > last)) return failWatch(connection);
    return this.#routeData(connection, command, args, place);
  }

  #routeData(connection: Connection, command: Command, args: Arguments, place: Placement): Verdict {
    const { own, directory } = this.#parts;
    const { first, last, split } = own.state.ownership;
    const { min, max, transaction } = place;
    const bound = transaction && boundCommandOf(transaction);
    if (bound !== undefined && !own.state.isSharded) return this.#direct(connection, command, args);
    if (place.isShardWide && this.#spansShards(connection, place))
      return transaction === undefined || !own.state.isSharded
        ? this.#forward(connection, command, args, transaction && { min: first, max: last })
        : this.#refuse(connection, command, args, crossSlot);
    const isOwn = min >= first && max <= last;
    const isMoving = split !== undefined && (max >= split.first || place.isShardWide);
    const isEarly = connection.state.forwarding?.isBusy === true && command.route !== "local";
    if (isOwn && (bound !== undefined || !(isMoving || isEarly)))
      return this.#direct(connection, command, args);
    const spreads = maySpread(place.command) && !connection.isRedirected;
    const isDivided = !isOwn && !spreads && max > ownerOf(directory.map, min)!.last;
    if (isDivided && !place.isNumbered) return this.#refuse(connection, command, args, crossSlot);
    if (bound !== undefined)
      return `ERR '${bound.fullName}' cannot be part of a transaction on the keys of another shard: send it on its own`;
    // A link cannot carry push messages.
    if (command.name === "watchkeys")
      return this.#refuse(connection, command, args, movedError(directory.map, min));
    if (max < 0) return this.#forward(connection, command, args, { min: first, max: first });
    // A numbered write may have been applied before a split separated its keys. Each of their shards then has its reply.
    return this.#forward(connection, command, args, { min, max: place.isNumbered && !spreads ? min : max });
  }

  /** WAIT concerns the shards that the client has written to. All other commands without keys are executed here. */
  #routeKeyless(connection: Connection, command: Command, args: Arguments): Verdict {
    const { own } = this.#parts;
    const isWait = command.fullName === "wait" || command.fullName === "waitaof";
    const written = isWait
      ? (connection.state.forwarding as Forwarder | undefined)?.writtenShards
      : undefined;
    if (written === undefined || written.size === 0) return this.#direct(connection, command, args);
    return this.#submit(connection, command, args, () =>
      describe(new WaitJob(bytesOf(args), [own.number, ...written]), connection, this.#placement),
    );
  }

  #direct(connection: Connection, command: Command, args: Arguments): Verdict {
    const { forwarding, transaction } = connection.state;
    const isPrompt = transaction === undefined && this.#parts.server.isPrompt(command);
    if (forwarding?.isBusy && !isPrompt) return false;
    return command.wrappedCommandAt === undefined ? undefined : this.#guests.admit(connection, command, args);
  }

  #forward(connection: Connection, command: Command, args: Arguments, slots: Slots | undefined): Verdict {
    return this.#submit(connection, command, args, () =>
      createJob(this.#parts, connection, this.#placement, args, slots),
    );
  }

  #submit(connection: Connection, command: Command, args: Arguments, create: () => Job): Verdict {
    const { state } = connection;
    const forwarder = this.#forwarderOf(connection);
    // The replica writes its replies directly, so they must all be written before the first forwarded one.
    if (connection.isWaiting && !forwarder.isBusy) return false;
    if (forwarder.isFull) forwarder.hold();
    const decision = forwarder.isFull
      ? HOLD
      : this.#parts.server.admission.decideForwarded(connection, command, args);
    if (decision === HOLD) connection.waitForDrain();
    if (decision !== ADMIT) return decision === HOLD ? false : decision;
    const job = create();
    if (job.isExclusive && connection.isWaiting) return false;
    if (state.transaction !== undefined) {
      state.transaction = undefined;
      state.watched.clear();
    }
    state.lastCommand = command.fullName;
    connection.forwarded(job.mayBlock);
    forwarder.add(job);
    if (job.isExclusive) connection.waitForReplies();
    return true;
  }

  /** As in Redis, a missing permission is reported before a redirection. */
  #refuse(connection: Connection, command: Command, args: Arguments, error: string): Verdict {
    if (connection.isWaiting) return false;
    return this.#parts.server.admission.denialOf(connection, command, args) || error;
  }

  /** Whether a command such as DBSIZE concerns all shards. Redis Cluster clients add up the replies of all shards. */
  #spansShards(connection: Connection, { command }: Placement): boolean {
    const isSummed = connection.state.isClusterAware && summedCommands.has(command.fullName);
    return !connection.isRedirected && !isSummed;
  }

  #forwarderOf(connection: Connection): Forwarder {
    connection.state.forwarding ??= new Forwarder(this.#parts, this.#links, connection);
    return connection.state.forwarding as Forwarder;
  }
}

const summedCommands: ReadonlySet<string> = new Set(["dbsize", "scan", "keys"]);

function isShardChannelCommand({ group, firstKey }: Command): boolean {
  return group === "pubsub" && firstKey > 0;
}

/** Replies to EXEC as if a watched key had changed. */
function failWatch(connection: Connection): boolean {
  const { state, out } = connection;
  if (connection.isWaiting) return false;
  state.transaction = undefined;
  state.watched.clear();
  out.nullArray();
  return true;
}
