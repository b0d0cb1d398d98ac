import { limits } from "../../base/limits.ts";
import { copyToKeep } from "../../base/memory/allocations.ts";
import { wrongLockName } from "../../engine/commands/coordination/locks.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { commandNamed } from "../../protocol/commands/table.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { Blocked, type LockQueue, waitForLock } from "../../watches/wait.ts";
import type { ClientContext, LocalHandler } from "../context.ts";
import { blockingTimer } from "../long-timer.ts";
import { notAnInteger, syntaxError, timeoutProblem } from "./parsing.ts";

/** The only blocking subcommand of LOCK. The engine implements the others. */
export const lockHandlers: Readonly<Record<string, LocalHandler>> = { "lock|acquire": acquire };

/** LOCK ACQUIRE name lease [TIMEOUT milliseconds]: returns the fencing token, or null on timeout. */
function acquire(client: ClientContext, args: Arguments): void {
  // LOCK ACQUIRE is not flagged as a write, so apply the checks of LOCK TRY, which is. A user with the ACL
  // rule -@write may then run neither.
  const refusal = problemOf(args) || client.server.admission.refusalOfWrite(client, tryLock, args);
  if (refusal !== "") {
    client.out.error(refusal);
    return;
  }
  const timeoutMs = args.count === 4 ? 0 : Number(args.integer(5));
  void block(client, copyToKeep(args.text(2)), copyToKeep(args.text(3)), timeoutMs);
}

function problemOf(args: Arguments): string {
  if (args.lengthOf(2) > limits.lockNameBytesMax) return wrongLockName;
  if (args.integer(3) === undefined) return notAnInteger;
  if (args.count === 4) return "";
  return args.count === 6 && args.is(4, "timeout") ? timeoutProblem(args, 5) : syntaxError;
}

/** Blocks the client until it holds the lock, the timeout expires, or CLIENT UNBLOCK ends the wait. */
async function block(client: ClientContext, name: Buffer, lease: Buffer, timeoutMs: number): Promise<void> {
  const { out, late, server } = client;
  let reply: Reply = unblocked;
  const answer = (): void => {
    if (reply instanceof ReplyError) out.error(reply.message);
    else if (reply === null) out.null();
    else out.integer(reply as number);
  };
  const waiting = new AbortController();
  const stop = (): void => waiting.abort(unblocked);
  // The timeout is not passed to `late.block`, because the timeout reply must wait until the lease has left
  // the lock's queue.
  const timer = timeoutMs > 0 ? blockingTimer(server, timeoutMs, stop) : undefined;
  late.block(0, answer, () => {
    timer?.cancel();
    stop();
  });
  reply = await wait(client, name, lease, waiting.signal);
  late.unblockFrom(answer);
}

/**
 * Adds the lease to the lock's wait queue, and resolves with the reply to LOCK ACQUIRE. The queue entry is
 * stored as a replicated key, so it survives a leader change. If this member fails, the client can retry at
 * another member and keep its position.
 */
async function wait(client: ClientContext, name: Buffer, lease: Buffer, signal: AbortSignal): Promise<Reply> {
  const { admission, watches } = client.server;
  const call = admission.callerFor(client);
  const queue: LockQueue<Reply> = {
    db: client.state.db,
    async attempt() {
      const reply = await call(["lock", "join", name, lease]);
      if (!Array.isArray(reply)) return reply;
      const [revision, ...keys] = reply as [number, ...Buffer[]];
      return new Blocked(keys, revision);
    },
    hasLeft: ({ state }) => state?.lease === undefined,
  };
  const end = await waitForLock(watches, queue, signal);
  if (end.reason === "done") return end.result;
  if (end.reason === "aborted") return call(["lock", "leave", name, lease]);
  return end.reason === "refused" ? new ReplyError(end.message) : noLeader;
}

const tryLock = commandNamed("lock|try")!;
const unblocked = new ReplyError(
  "UNBLOCKED the wait was ended: send LOCK ACQUIRE again, or give up with LOCK RELEASE",
);
const noLeader = new ReplyError(
  "CLUSTERDOWN this member has no leader: the lease keeps its place, send LOCK ACQUIRE to another one",
);
