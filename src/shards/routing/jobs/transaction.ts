import { limits } from "../../../base/limits.ts";
import { denialOf } from "../../../engine/state/users/user.ts";
import type { Random } from "../../../platform/random.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { commandOf } from "../../../protocol/commands/table.ts";
import type { ShardInfo } from "../../../protocol/shard-map.ts";
import { encodeCall } from "../../../replica/caller.ts";
import type { ClientState, Transaction } from "../../../server/connection/client-state.ts";
import type { Connection } from "../../../server/connection/connection.ts";
import { multiRequest, watchedRequest } from "../link-protocol.ts";
import { forEachCommand, type Placement } from "../placement.ts";
import { arrayReply, elementsOf, errorOf, errorReply, isError, numberOf, okReply } from "../reply-frames.ts";
import { BroadcastJob } from "./broadcast.ts";
import type { Part } from "./job.ts";
import { SingleJob, type Slots } from "./single.ts";

/** WATCH. The shard replies with the revisions or tokens of the keys, and the client's connection keeps them. */
export class WatchJob extends SingleJob {
  readonly #state: ClientState;
  readonly #args: Arguments;

  /** `args` must be a copy. */
  constructor(slots: Slots, args: Arguments, state: ClientState) {
    super(slots, args.bytes);
    this.#state = state;
    this.#args = args;
    this.isExclusive = true;
  }

  override accept(reply: Buffer): void {
    const args = this.#args;
    const { watched, db } = this.#state;
    const revisions = new Map(elementsOf(reply).map((revision, i) => [args.text(i + 1), numberOf(revision)]));
    this.hasWatches = [...revisions.values()].some((revision) => revision < 0);
    const refusal = watched.add(db, args, (i) => revisions.get(args.text(i))!);
    super.accept(refusal === "" ? okReply : errorReply(refusal));
  }
}

/** A whole transaction: its watched keys, MULTI, the queued commands and EXEC. */
export class TransactionJob extends SingleJob {
  readonly #client: Connection;
  /** The transaction, if it contains SELECT or another local command. */
  readonly #withLocal: Transaction | undefined;
  /** Whether WATCH or IF decides which commands are executed. */
  readonly #isConditional: boolean;
  /** Whether PUBLISH is sent as a script, so that the shard orders it with the messages of the other scripts. */
  readonly #wrapsPublish: boolean;
  /** The commands that all shards repeat after EXEC, with their positions in the transaction. */
  #repeats: { readonly at: number; readonly job: BroadcastJob }[];

  constructor(slots: Slots, exec: Arguments, client: Connection, place: Placement, random: Random) {
    const transaction = place.transaction!;
    const wrapsPublish = place.scriptPublishes && canWrapPublish(client, transaction);
    const requests = [...client.state.watched.all.map(watchedRequest), multiRequest(slots.max)];
    const repeats: { at: number; job: BroadcastJob }[] = [];
    let [publishes, runsScript] = [false, false];
    const firstAt = requests.length;
    forEachCommand(transaction, (command, args) => {
      const isWrapped = wrapsPublish && command.publishes === "channel";
      const { bytes, from, to } = isWrapped
        ? encodeCall([...publishScript, args.copyOf(1), args.copyOf(2)])
        : args;
      const request = bytes.subarray(from, to);
      publishes ||= command.publishes !== undefined && !isWrapped;
      runsScript ||= command.script !== undefined;
      if (command.sharding.repeatsAfterExec)
        repeats.push({
          at: requests.length - firstAt,
          job: new BroadcastJob(command, Buffer.from(request), random),
        });
      requests.push(request);
    });
    requests.push(exec.bytes.subarray(exec.from, exec.to));
    super(slots, Buffer.concat(requests));
    this.#client = client;
    this.#withLocal = transaction.hasLocalCommands ? transaction : undefined;
    this.skipped = transaction.count;
    this.#repeats = repeats;
    this.#wrapsPublish = wrapsPublish;
    this.isExclusive = transaction.usesConnectionState || repeats.length > 0;
    this.changesSettings = transaction.usesConnectionState;
    this.publishes = publishes;
    this.runsScript = runsScript;
    this.requestBytes += this.#withLocal?.heldBytes ?? 0;
    this.#isConditional = firstAt > 1 || transaction.branch !== "";
  }

  override accept(reply: Buffer): void {
    super.accept(reply);
    if (this.#repeats.length === 0) return;
    // Only commands that have succeeded are repeated. One that IF has skipped has a null reply.
    const replies = elementsOf(reply);
    this.#repeats = this.#repeats.filter(
      ({ at }) => at < replies.length && !isError(replies[at]!) && numberOf(replies[at]!) !== -1,
    );
  }

  override complete(reply: Buffer): Buffer {
    const transaction = this.#withLocal;
    if (transaction === undefined) return reply;
    const result = super.result();
    const isExecuted =
      result === undefined
        ? !this.#isConditional && errorOf(reply).startsWith("UNDER_REPLICATED ")
        : numberOf(result) >= 0;
    if (!isExecuted) return reply;
    const replies = result === undefined ? [] : elementsOf(result);
    this.#performLocal(transaction, replies);
    return isError(reply) ? reply : arrayReply(replies);
  }

  /**
   * Executes commands such as PING and PUBLISH, which the shard has skipped with an error, and replaces their replies.
   * No member of the shard can execute them exactly once, because any may fail.
   */
  #performLocal(transaction: Transaction, replies: Buffer[]): void {
    const { out, state } = this.#client;
    let at = -1;
    out.ownReplyBytes = 0;
    forEachCommand(transaction, (command, args) => {
      const given = replies[++at];
      if ((command.route !== "local" && command.route !== "transaction") || (given && !isError(given)))
        return;
      if (this.#wrapsPublish && command.publishes === "channel") return;
      const before = out.length;
      this.#client.perform(command, args);
      if (out.length > before) replies[at] = out.cut(before);
    });
    if (transaction.usesConnectionState) state.db = transaction.db;
  }

  override plan(map: readonly ShardInfo[]): Part[] {
    return super.result() === undefined ? super.plan(map) : this.#repeats.flatMap(({ job }) => job.plan(map));
  }

  protected override result(): Buffer | undefined {
    return this.#repeats.every(({ job }) => job.result() !== undefined) ? super.result() : undefined;
  }
}

const publishScript = ["EVAL", "return redis.call('PUBLISH', ARGV[1], ARGV[2])", "0"];

/** Whether the client's permissions and the limits of scripts allow `publishScript` in place of each PUBLISH. */
function canWrapPublish({ fastPath: { restrictedUser } }: Connection, transaction: Transaction): boolean {
  if (transaction.bytes > limits.orderedTransactionBytesMax) return false;
  if (restrictedUser === undefined) return true;
  const args = encodeCall(publishScript);
  let isAllowed = true;
  forEachCommand(transaction, ({ publishes }, _, db) => {
    if (publishes === "channel")
      isAllowed &&= denialOf(restrictedUser, commandOf(args), args, db) === undefined;
  });
  return isAllowed;
}

/** Returns the first queued command that would act on the link or its member instead of the client's, if any. */
export function boundCommandOf(transaction: Transaction): Command | undefined {
  let bound: Command | undefined;
  if (transaction.hasLocalCommands)
    forEachCommand(transaction, (command) => {
      if (command.route === "local" && command.sharding.scope !== "any") bound ??= command;
    });
  return bound;
}
