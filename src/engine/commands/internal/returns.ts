import { u48Max } from "../../../base/numbers.ts";
import { undoLaterPops } from "../../executor/blocked/holding.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { keyRefusal } from "../../executor/slot-check.ts";
import { databaseOf, nowhere } from "../../state/returns/place.ts";
import type { Destination } from "../../state/returns/source-records.ts";
import { scoreOf } from "../../state/waiters/reply-cursor.ts";
import { placeAt, spanOf } from "../../state/waiters/waiter.ts";
import { kinds } from "../../storage/trees/head.ts";
import type { Span } from "../../storage/trees/item.ts";
import { insertReturned, type PoppedElement } from "../list/put-back.ts";
import { syntaxError } from "../shared/errors.ts";
import { putBack, type Restore } from "../shared/popped-elements.ts";
import { addBack } from "../sorted-set/blocking.ts";
import { numberAt } from "./waits.ts";

/**
 * Internal commands with which a member puts back elements whose reply it could not send (../../state/returns/README.md):
 *
 *     KVORUM TRACK key deadline [place deadline]                     replies with a ticket for the key and its fallback
 *     KVORUM RETURN key ticket LEFT | RIGHT revision-index element …   puts list elements back, given in the order of their pops
 *     KVORUM RETURN key ticket SCORES score member …                 puts members of a sorted set back
 *     KVORUM RETURN key ticket                                       ends the ticket
 *
 * RETURN replies with 1 if it has put them back, 0 if they are dropped, and null if the ticket has expired.
 */
export const returnCommands: EngineCommands = {
  "kvorum|track": { run: track, since: 11, allocates: "request", event: "none" },
  "kvorum|return": { run: returnElements, since: 11, allocates: "elements", event: ["list", "lpush"] },
};

const keyAt = 2;

function track(x: Execution): void {
  const { state, args, out } = x;
  const deadline = Number(args.text(3));
  const fallback = readFallback(x);
  if (!Number.isFinite(deadline) || (args.count > 4 && fallback === undefined)) {
    out.error(syntaxError);
    return;
  }
  const ticket = state.context.revision;
  state.returns.addTicket(ticket, { place: placeAt(x, keyAt), deadline, fallback });
  // The ticket is the revision of this write.
  x.changed = true;
  out.integer(ticket);
}

/** Returns the fallback of KVORUM TRACK, or undefined if it is missing or invalid. */
function readFallback({ state, args }: Execution): Destination | undefined {
  if (args.count !== 6 || !state.rules.fallbackReturns) return undefined;
  const [place, deadline] = [args.text(4), Number(args.text(5))];
  const isPlace = place === nowhere || databaseOf(place) < state.settings.databases;
  return isPlace && Number.isFinite(deadline) ? { place, deadline } : undefined;
}

function returnElements(x: Execution): void {
  const { state, args, out } = x;
  const ticket = numberAt(args, 3);
  if (args.count === 4) {
    x.changed = state.returns.hasTicket(ticket);
    if (x.changed) state.returns.removeTicket(ticket);
    out.ok();
    return;
  }
  const restore =
    args.count < 7 || args.count % 2 === 0
      ? undefined
      : args.is(4, "scores")
        ? readMembers(x)
        : readElements(x);
  const refusal = restore === undefined ? syntaxError : keyRefusal(state, args, keyAt, x.db);
  if (refusal !== "") out.error(refusal);
  else if (!state.returns.hasTicket(ticket)) out.null();
  else if (!putBack(x, keyAt, args.is(4, "scores") ? kinds.zset : kinds.list, ticket, restore!))
    out.integer(0);
  else {
    state.waiters.presence.restored(state.revision + 1, state.waiters.hasReady);
    out.integer(1);
  }
}

/** Returns the function that inserts the list elements of KVORUM RETURN, or undefined if they are invalid. */
function readElements(x: Execution): Restore | undefined {
  const { args } = x;
  const isLeft = args.is(4, "left");
  const elements: PoppedElement[] = [];
  for (let i = 5; i < args.count; i += 2) {
    const [revision = 0, index = 0] =
      /^(\d{1,15})-(\d{1,10})$/.exec(args.text(i))?.slice(1).map(Number) ?? [];
    if (revision === 0 || revision > u48Max) return undefined;
    elements.push({ pop: { isLeft, revision, index }, value: spanOf(x, i + 1) });
  }
  return (restoring) => {
    undoLaterPops(x, keyAt, elements[0]!.pop.revision);
    return insertReturned(x, keyAt, elements, restoring);
  };
}

/** Like `readElements`, for the members of a sorted set. */
function readMembers(x: Execution): Restore | undefined {
  const { args } = x;
  const members: [Span, number][] = [];
  for (let i = 5; i < args.count; i += 2) members.push([spanOf(x, i + 1), scoreOf(args.text(i))]);
  return members.some(([, score]) => Number.isNaN(score))
    ? undefined
    : (restoring) => addBack(x, keyAt, members, restoring);
}
