import type { State } from "../../state/state.ts";
import { replyToWaiter } from "../../state/waiters/replies.ts";
import type { QueuedWaiter } from "../../state/waiters/waiter.ts";
import type { Shares } from "../../state/waiters/waiter-state.ts";
import type { Attempt } from "../engine-command.ts";
import type { Executor } from "../executor.ts";

/** The reply bytes that the current call of `serveWaiters` may still write. */
let replyBytesLeft = 0;
/** The part of `listingBytesMax` with which `replyBytesLeft` starts. */
const replyShare = 1 / 16;

/** Starts counting the replies that one write causes. */
export function beginReplies({ rules, limits }: State): void {
  replyBytesLeft = rules.boundedServing ? limits.listingBytesMax * replyShare : Number.POSITIVE_INFINITY;
}

/**
 * Whether another waiter may get its reply now. One write can unblock thousands of readers of the same data, whose replies
 * are sent only afterwards. Beyond the limit, waiters get offers instead, and a later log entry sends their replies.
 */
export function mayReply(): boolean {
  return replyBytesLeft >= 0;
}

/** Executes a blocked command, and sends its reply. */
export function serveAndReply(executor: Executor, { waiter, key }: QueuedWaiter, shares?: Shares): Attempt {
  let attempt: Attempt = true;
  replyToWaiter(executor.state, waiter, (out) => {
    attempt = executor.serve(waiter, key, out, shares);
    replyBytesLeft -= out.bulkBytes;
    return attempt === true;
  });
  return attempt;
}
