import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { mayBeNumbered, numberedArguments } from "../../protocol/commands/families/session.ts";
import { shardScopeOf } from "../../protocol/commands/sharding.ts";
import { SlotSpan } from "../../protocol/commands/slot-span.ts";
import { arityFits, commandOf, execCommand } from "../../protocol/commands/table.ts";
import { keySlot } from "../../protocol/key-slot.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";
import type { ClientState, Transaction } from "../../server/connection/client-state.ts";

/** The slot that stands for the home shard, whose first slot it always is. */
const homeSlot = 0;

/** Determines which slots a command needs. The object is reused, and is valid until the next call of `locate`. */
export class Placement {
  /** The slots of the command's keys, or for EXEC those of the queued commands. */
  readonly span: SlotSpan = new SlotSpan();
  /** The slots of the keys that EXEC watches. */
  readonly watched: SlotSpan = new SlotSpan();
  /** Whether the command, or one in the transaction, concerns all keys or scripts of a shard. */
  isShardWide = false;
  /** Whether the transaction contains a command that all shards repeat after EXEC. */
  hasRepeats = false;
  /** Whether the command or transaction runs a script that may publish. `MessageBarrier` sets it. */
  scriptPublishes = false;
  /** Whether the command has the prefix SESSION ID. */
  isNumbered = false;
  /** The command and its arguments without the prefix SESSION ID. */
  command: Command = execCommand;
  args: Arguments = new Arguments();
  /** The transaction that the command executes; undefined unless it is EXEC. */
  transaction: Transaction | undefined;
  readonly #inner = new Arguments();

  /** Whether any member can execute the command. */
  get isAnywhere(): boolean {
    return this.span.isEmpty && this.watched.isEmpty && !this.isShardWide;
  }

  get min(): number {
    return Math.min(this.span.min, this.watched.min);
  }

  get max(): number {
    return Math.max(this.span.max, this.watched.max);
  }

  locate(state: ClientState, command: Command, args: Arguments): this {
    this.span.clear();
    this.watched.clear();
    this.isShardWide = false;
    this.hasRepeats = false;
    this.scriptPublishes = false;
    this.transaction = undefined;
    this.command = command;
    this.args = args;
    this.isNumbered = command.prefix === "session";
    if (this.isNumbered && !this.#unwrap(command.numbered)) return this;
    const { transaction } = state;
    if (this.command !== execCommand) this.#add(this.command, this.args, transaction?.db ?? state.db);
    else if (transaction?.isBroken === false) this.#addTransaction(state, transaction);
    return this;
  }

  /** Drops the references to the command, which may be large. */
  clear(): void {
    this.#inner.clear();
    this.args = this.#inner;
    this.transaction = undefined;
  }

  /** Returns false if the wrapped command is invalid. Admission control then refuses it. */
  #unwrap(command: Command | undefined): boolean {
    if (command === undefined || command.isInternal || !mayBeNumbered(command)) return false;
    const args = numberedArguments(this.args, this.#inner);
    if (!arityFits(command, args.count)) return false;
    this.command = command;
    this.args = args;
    return true;
  }

  #add(command: Command, args: Arguments, db: number): void {
    const scope = shardScopeOf(command, db);
    if (scope === "shards") this.isShardWide = true;
    else if (scope === "home") this.span.add(homeSlot);
    else if (scope === "keys") this.span.addCommand(command, args);
  }

  #addTransaction(state: ClientState, transaction: Transaction): void {
    this.transaction = transaction;
    let usesScriptCache = false;
    forEachCommand(transaction, (command, args, db) => {
      if (command.sharding.repeatsAfterExec) this.hasRepeats = true;
      else if (command.sharding.scope === "shards" && command.fullName.startsWith("script|"))
        usesScriptCache = true;
      else this.#add(command, args, db);
    });
    this.isShardWide ||= usesScriptCache;
    for (const { db, key } of state.watched.all) this.watched.add(db === 0 ? keySlot(key) : homeSlot);
  }
}

/** Visits the queued commands of a transaction. `args` is valid only during the call. */
export function forEachCommand(
  { queued }: Transaction,
  visit: (command: Command, args: Arguments, db: number) => void,
): void {
  const args = new Arguments();
  let db = 0;
  queued.scan((bytes, from, to, index) => {
    // Databases and commands alternate.
    if (index % 2 === 0) db = Number(bytes.toString("latin1", from, to));
    else {
      readWholeCommand(bytes, from, args);
      visit(commandOf(args), args, db);
    }
    return true;
  });
}
