import { limits } from "../../base/limits.ts";
import { wrongLockName } from "../../engine/commands/coordination/locks.ts";
import type { Timer } from "../../platform/clock.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { commandNamed } from "../../protocol/commands/table.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { WatchEnd, Watcher } from "../../watches/contract.ts";
import type { ClientContext, LocalHandler } from "../context.ts";
import { integerAt, notAnInteger, syntaxError, timeoutProblem } from "./reading.ts";
import { writerFor } from "./write-for-client.ts";

/** The one subcommand of LOCK that waits. The engine has the others. */
export const lockHandlers: Readonly<Record<string, LocalHandler>> = { "lock|acquire": acquire };

/** LOCK ACQUIRE name lease [TIMEOUT milliseconds]: answers the token; null: the time is over. */
function acquire(client: ClientContext, args: Arguments): void {
  const refusal = problemOf(args) || refusalOf(client, args);
  if (refusal !== "") {
    client.out.error(refusal);
    return;
  }
  const timeoutMs = args.count === 4 ? 0 : Number(integerAt(args, 5));
  void new LockWait(client).run([args.copyOf(2), args.copyOf(3)], timeoutMs);
}

function problemOf(args: Arguments): string {
  if (args.lengthOf(2) > limits.lockNameBytesMax) return wrongLockName;
  if (integerAt(args, 3) === undefined) return notAnInteger;
  if (args.count === 4) return "";
  return args.count === 6 && args.is(4, "timeout") ? timeoutProblem(args, 5) : syntaxError;
}

/** Dispatch takes a local command for no write. ACQUIRE is refused wherever TRY would be, as for a user with -@write. */
function refusalOf(client: ClientContext, args: Arguments): string {
  const { server } = client;
  return (
    server.access.refusalOf(client, tryLock, args) ||
    server.replica.trouble?.growth ||
    (server.isOverMemory(tryLock, args) ? "OOM command not allowed when used memory > 'maxmemory'." : "")
  );
}

/**
 * A client that waits for a lock. Its place is a key, so the wait outlives a leader. If this member fails, the place stays, and the
 * client finds it again at another member.
 */
class LockWait {
  readonly #client: ClientContext;
  /** The time is over, or the client does not wait any more. */
  #isOver = false;
  #timer: Timer | undefined;
  #wake: (end?: WatchEnd) => void = () => {};

  constructor(client: ClientContext) {
    this.#client = client;
  }

  /** `words` are the name and the lease. */
  async run(words: readonly Buffer[], timeoutMs: number): Promise<void> {
    const { out, late } = this.#client;
    let reply: Reply = unblocked;
    const answer = (): void => {
      if (reply instanceof ReplyError) out.error(reply.message);
      else if (reply === null) out.null();
      else out.integer(reply as number);
    };
    // The timeout is not that of `block`, since its answer has to wait until the place is given up.
    late.block(0, answer, () => this.#end());
    if (timeoutMs > 0) this.#endAfter(timeoutMs);
    reply = await this.#wait(words);
    late.unblockFrom(answer);
  }

  async #wait(words: readonly Buffer[]): Promise<Reply> {
    const write = writerFor(this.#client);
    while (!this.#isOver) {
      const reply = await write(join, words);
      if (!Array.isArray(reply)) return reply;
      if (this.#isOver) break;
      const [revision, ...keys] = reply as [number, ...Buffer[]];
      const end = await this.#untilOneGoes(keys, revision);
      if (end?.reason === "cut-off") return cutOff;
      if (end?.reason === "refused") return new ReplyError(end.message);
    }
    return write(leave, words);
  }

  /** Waits until one of the keys leaves the queue behind a revision, a watch ends, or the wait is over. */
  async #untilOneGoes(keys: readonly Buffer[], revision: number): Promise<WatchEnd | undefined> {
    const { server, state } = this.#client;
    const watcher: Watcher = {
      begun() {},
      changed: ({ changes }) => {
        if (changes.some((change) => change.state?.lease === undefined)) this.#wake();
        return true;
      },
      ended: (why) => this.#wake(why),
    };
    const woken = new Promise<WatchEnd | undefined>((resolve) => {
      this.#wake = resolve;
    });
    const watches = keys.map((from) => {
      const to = Buffer.concat([from, Buffer.alloc(1)]);
      return server.watches.watch({ db: state.db, from, to }, revision + 1, watcher);
    });
    const end = await woken;
    for (const watch of watches) watch.close();
    return end;
  }

  #endAfter(ms: number): void {
    this.#timer = this.#client.server.clock.after(Math.min(ms, timerMsMax), () => {
      if (ms > timerMsMax) this.#endAfter(ms - timerMsMax);
      else this.#end();
    });
  }

  #end(): void {
    this.#isOver = true;
    this.#timer?.cancel();
    this.#wake();
  }
}

const tryLock = commandNamed("lock|try")!;
const join = commandNamed("lock|join")!;
const leave = commandNamed("lock|leave")!;
const unblocked = new ReplyError(
  "UNBLOCKED the wait was ended: send LOCK ACQUIRE again, or give up with LOCK RELEASE",
);
const cutOff = new ReplyError(
  "CLUSTERDOWN this member has no leader: the lease keeps its place, send LOCK ACQUIRE to another one",
);
/** The longest delay of a timer of Node.js. */
const timerMsMax = 2 ** 31 - 1;
