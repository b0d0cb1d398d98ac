import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import type { ClientState, Transaction } from "../../../server/connection/client-state.ts";
import { multiRequest, watchedRequest } from "../link-protocol.ts";
import { forEachCommand } from "../placement.ts";
import { elementsOf, errorReply, numberOf } from "../reply-frames.ts";
import { SingleJob, type Slots } from "./single.ts";

const okReply = Buffer.from("+OK\r\n");

/** WATCH. The shard replies with the revisions of the keys, and the client's connection keeps them. */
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
    const refusal = watched.add(db, args, (_, key) => revisions.get(key.toString("latin1"))!);
    super.accept(refusal === "" ? okReply : errorReply(refusal));
  }
}

/** A whole transaction: its watched keys, MULTI, the queued commands and EXEC. */
export class TransactionJob extends SingleJob {
  readonly #state: ClientState;
  /** The database that is selected after the transaction, if it contains SELECT or another local command. */
  readonly #db: number | undefined;

  constructor(slots: Slots, exec: Arguments, state: ClientState, transaction: Transaction) {
    const requests = [...state.watched.all.map(watchedRequest), multiRequest(slots.max)];
    forEachCommand(transaction, (_, { bytes, from, to }) => requests.push(bytes.subarray(from, to)));
    requests.push(exec.bytes.subarray(exec.from, exec.to));
    super(slots, Buffer.concat(requests));
    this.#state = state;
    this.#db = transaction.hasLocalCommands ? transaction.db : undefined;
    this.skipped = transaction.count;
    this.isExclusive = transaction.hasLocalCommands;
    this.changesSettings = transaction.hasLocalCommands;
  }

  override accept(reply: Buffer): void {
    if (this.#db !== undefined && numberOf(reply) >= 0) this.#state.db = this.#db;
    super.accept(reply);
  }
}

/** Returns the first queued command that would act on the link or its member instead of the client's, if any. */
export function boundCommandOf(transaction: Transaction): Command | undefined {
  let bound: Command | undefined;
  if (transaction.hasLocalCommands)
    forEachCommand(transaction, (command) => {
      if (command.route === "local" && !portable.has(command.fullName)) bound ??= command;
    });
  return bound;
}

/** The local commands that have the same effect at any member. */
const portable: ReadonlySet<string> = new Set(["select", "ping", "echo", "time", "publish", "spublish"]);
