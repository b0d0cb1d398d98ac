import { limits } from "../../base/limits.ts";
import { parseKeyRange } from "../../engine/state/history/range-arguments.ts";
import type { Timer } from "../../platform/clock.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import { catchUp } from "../../replica/caller.ts";
import type { KeyRange, Watch, WatchEnd } from "../../watches/contract.ts";
import {
  endText,
  KeyWatches,
  noChanges,
  partEncoderOf,
  type WatchStarted,
  writeChanges,
} from "../connection/key-watches.ts";
import type { ClientContext, LocalHandler } from "../context.ts";
import { blockingTimer } from "../long-timer.ts";
import { notAnInteger, syntaxError, timeoutProblem } from "./parsing.ts";

/** CHANGES long-polls for key changes. WATCHKEYS pushes them until UNWATCHKEYS. */
export const changesHandlers: Readonly<Record<string, LocalHandler>> = { changes, watchkeys, unwatchkeys };

/**
 * CHANGES PREFIX prefix | FROM key [TO key] [SINCE revision] [TIMEOUT milliseconds]
 *
 * Replies as soon as a key has changed after the revision, with the revision for the next request and the
 * changes in order. On timeout the list is empty. A client that keeps polling misses nothing, even if it
 * switches members. Without SINCE, the timeout starts once change history is enabled, so that the client
 * can continue from the returned revision.
 */
function changes(client: ClientContext, args: Arguments): void {
  const { out, late, server } = client;
  const request = parseWatchRequest(client, args, true);
  if (typeof request === "string") {
    out.error(request);
    return;
  }
  const { range, since, timeoutMs } = request;
  let watch: Watch | undefined;
  let received = noChanges;
  let timer: Timer | undefined;
  const answer = (): void => {
    // Report the revision that the watch has reached, which may lag the store's. Otherwise the client would
    // skip changes.
    const known =
      watch !== undefined && watch.upTo >= 0 ? watch.upTo : (since ?? server.replica.store.revision);
    out.array(2);
    out.integer(received.changes.at(-1)?.revision ?? known);
    out.rawParts(writeChanges(out, received));
  };
  late.block(since === undefined ? 0 : timeoutMs, answer, () => {
    watch?.close();
    timer?.cancel();
  });
  whenReached(client, since, answer, (from) => {
    watch = server.watches.watch(range, from, {
      begun() {
        if (since === undefined && timeoutMs > 0)
          timer = blockingTimer(server, timeoutMs, () => late.unblockFrom(answer));
      },
      changed(batch) {
        received = batch;
        late.unblockFrom(answer);
        return true;
      },
      encodePart: partEncoderOf(out.protocol),
      ended: (end) => late.unblockFrom(answer, () => out.error(endText(end))),
    });
  });
}

/**
 * WATCHKEYS PREFIX prefix | FROM key [TO key] [SINCE revision]
 *
 * Replies with the watch ID and the revision after which changes are pushed. Each push message contains
 * `changes`, the ID, the revision from which the client could resume at another member, and the changes in
 * the format of CHANGES.
 */
function watchkeys(client: ClientContext, args: Arguments): void {
  const { out, state, late, server } = client;
  const request = parseWatchRequest(client, args, false);
  const refusal = typeof request === "string" ? request : watchRefusal(client, request.range);
  if (typeof request === "string" || refusal !== "") {
    out.error(refusal);
    return;
  }
  state.keyWatches ??= new KeyWatches(client);
  const { keyWatches } = state;
  /**
   * The ID of the watch while it is starting, then 0. If the client is unblocked meanwhile, the watch is
   * removed.
   */
  let startingId = 0;
  // A stopping member ends the wait, and the client must then try another one.
  const interrupted = (): void =>
    out.error("TRYAGAIN the watch was interrupted while starting: send it again");
  // Block the client, because the database's history may first have to be enabled through a log entry.
  late.block(0, interrupted, () => keyWatches.remove(startingId));
  whenReached(client, request.since, interrupted, (from) => {
    startingId = keyWatches.add(request.range, from, (begun) => {
      const oldest = server.replica.store.history.firstKnown(state.db);
      const outcome =
        from > 0 && from < oldest ? { reason: "compacted" as const, next: from, oldest } : begun;
      if (!("reason" in outcome)) startingId = 0;
      late.unblockFrom(interrupted, () => answerWatch(out, outcome));
    });
  });
}

function answerWatch(out: ReplyWriter, outcome: WatchStarted | WatchEnd): void {
  if ("reason" in outcome) {
    out.error(endText(outcome));
    return;
  }
  out.map(2);
  out.bulkText("watch");
  out.integer(outcome.id);
  out.bulkText("revision");
  out.integer(outcome.revision);
}

/** Returns the error if the client may not start a watch, or "" if it may. */
function watchRefusal({ out, state, server }: ClientContext, range: KeyRange): string {
  if (out.protocol !== 3)
    return "ERR WATCHKEYS needs RESP3, which HELLO 3 begins. In RESP2, ask for CHANGES again and again";
  if ((state.keyWatches?.size ?? 0) >= limits.clientWatchesMax)
    return `TOO_LARGE the client has reached the limit of ${limits.clientWatchesMax} watches`;
  const refusal = server.watchMemory.refusalOf(state, range);
  return refusal && `TOO_LARGE ${refusal}`;
}

/** UNWATCHKEYS watch: returns 1, or 0 if there is no such watch. */
function unwatchkeys({ out, state }: ClientContext, args: Arguments): void {
  const id = args.integer(1);
  if (id === undefined) out.error(notAnInteger);
  else out.integer(state.keyWatches?.remove(Number(id)) === true ? 1 : 0);
}

interface WatchRequest {
  readonly range: KeyRange;
  /**
   * The last revision that the client has seen (0 in a new store); undefined to watch only future changes.
   */
  readonly since: number | undefined;
  readonly timeoutMs: number;
}

/** Parses the arguments of CHANGES or WATCHKEYS, or returns an error. */
function parseWatchRequest(
  { state, server }: ClientContext,
  args: Arguments,
  takesTimeout: boolean,
): WatchRequest | string {
  // The engine would never enable the history that the watch waits for.
  if (state.db === 0 && server.replica.store.shard.isSharded)
    return "ERR watches cannot use database 0 of a sharded cluster: use one of the databases 1 to 15, which are not split";
  const parsedRange = parseKeyRange(args, 1);
  if (parsedRange === undefined) return syntaxError;
  let since: number | undefined;
  let timeoutMs = 0;
  for (let at = parsedRange.next; at < args.count; at += 2) {
    const isTimeout = takesTimeout && args.is(at, "timeout");
    if (at + 1 === args.count || !(isTimeout || args.is(at, "since"))) return syntaxError;
    const number = args.integer(at + 1);
    const problem = isTimeout ? timeoutProblem(args, at + 1) : "";
    if (problem !== "" || number === undefined || number < 0) return problem || notAnInteger;
    if (isTimeout) timeoutMs = Number(number);
    else since = Number(number);
  }
  return { range: { db: state.db, ...parsedRange.range }, since, timeoutMs };
}

/**
 * Calls `begin` with the first revision to watch (0 means from now on). `blocked` is the callback that was
 * passed to `late.block`, and identifies the waiting command. `since` may come from a member that is ahead of
 * this one, so this member catches up first. If it still lacks that revision, the client gets an error.
 */
function whenReached(
  client: ClientContext,
  since: number | undefined,
  blocked: () => void,
  begin: (from: number) => void,
): void {
  const { late, out, server } = client;
  if (since === undefined) begin(0);
  else if (since <= server.replica.store.revision) begin(since + 1);
  else
    void catchUp(server.replica).then((failure) => {
      if (!late.isBlockedWith(blocked)) return;
      const now = server.replica.store.revision;
      if (since <= now) begin(since + 1);
      else late.unblock(() => out.error(failure || futureRevision(since, now)));
    });
}

function futureRevision(since: number, now: number): string {
  return `COMPACTED revision ${since} has not come: the store was replaced, its last one is ${now}`;
}
