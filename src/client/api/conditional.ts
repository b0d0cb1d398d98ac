import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { KvClientError } from "../errors.ts";
import { type Command, isSome, type Key, resultOf, type Value } from "./commands.ts";
import type { OperationOptions, Runner } from "./runner.ts";
import type { Transaction } from "./transaction.ts";

/**
 * The key attribute that a condition compares:
 *
 *     version   the number of writes since the key was created; 0 if it does not exist
 *     revision  the revision of its last write, as returned by `getWithRevision`
 *     created   the revision that created it
 *     lease     the ID of the lease it is attached to; 0 if none
 */
export type KeyFact = "version" | "revision" | "created" | "lease";
export type Comparison = "=" | "!=" | "<" | "<=" | ">" | ">=";

/**
 * The result of a conditional transaction. `held` says whether the conditions held, and so whether `results`
 * belongs to the `do` or the `else` branch.
 */
export type Decision<Then extends readonly unknown[], Else extends readonly unknown[]> =
  { readonly held: true; readonly results: Then } | { readonly held: false; readonly results: Else };

/** Creates an empty transaction that appends its commands to `commands`. */
type Begin = (commands: Command<unknown>[]) => Transaction;

/**
 * The conditions of a transaction, all of which must hold. `do` specifies the commands to execute in that
 * case.
 */
export class IfConditions {
  readonly #runner: Runner;
  readonly #name: (key: Key) => Key;
  readonly #begin: Begin;
  readonly #words: RequestArgument[] = ["IF"];

  constructor(runner: Runner, name: (key: Key) => Key, begin: Begin) {
    this.#runner = runner;
    this.#name = name;
    this.#begin = begin;
  }

  /** Adds another condition. Takes the same arguments as `Transaction.if`. */
  and(key: Key, state: "present" | "absent"): this;
  and(key: Key, fact: "value", comparison: Comparison, value: Value): this;
  and(key: Key, fact: KeyFact, comparison: Comparison, number: number | bigint): this;
  and(key: Key, fact: string, comparison?: string, operand?: Value): this {
    if (this.#words.length > 1) this.#words.push("AND");
    if (fact === "present" || fact === "absent")
      this.#words.push(this.#name(key), "VERSION", fact === "present" ? ">" : "=", 0);
    else {
      const isNumber = fact === "value" && (typeof operand === "number" || typeof operand === "bigint");
      this.#words.push(this.#name(key), isNumber ? "NUMBER" : fact, comparison ?? "", operand ?? "");
    }
    return this;
  }

  /**
   * Specifies the commands to execute if all conditions hold:
   *
   *     .do((tx) => tx.increment("sold").increment("stock", -1))
   */
  do<Then extends readonly unknown[]>(
    operations: (tx: Transaction) => Transaction<Then>,
  ): ConditionalTransaction<Then> {
    const words = [...this.#words];
    const commands: Command<unknown>[] = [{ kind: "read", words, convert: isSome }];
    return new ConditionalTransaction<Then>(this.#runner, this.#begin, commands, operations);
  }
}

/** A transaction that executes one of two branches, depending on its conditions. */
export class ConditionalTransaction<
  Then extends readonly unknown[],
  Else extends readonly unknown[] = readonly [],
> {
  readonly #runner: Runner;
  readonly #begin: Begin;
  /** IF followed by the `do` commands, then optionally ELSE followed by the `else` commands. */
  readonly #commands: Command<unknown>[];
  /** The index of ELSE in `#commands`. */
  readonly #elseIndex: number;

  constructor(
    runner: Runner,
    begin: Begin,
    commands: Command<unknown>[],
    operations: (tx: Transaction) => Transaction<Then>,
  ) {
    this.#runner = runner;
    this.#begin = begin;
    this.#commands = commands;
    this.#add(operations, "do");
    this.#elseIndex = commands.length;
  }

  /** Specifies the commands to execute if a condition does not hold. By default, there are none. */
  else<Other extends readonly unknown[]>(
    operations: (tx: Transaction) => Transaction<Other>,
  ): ConditionalTransaction<Then, Other> {
    this.#commands.length = this.#elseIndex;
    this.#commands.push({ kind: "read", words: ["ELSE"], convert: () => undefined });
    this.#add(operations, "else");
    return this as unknown as ConditionalTransaction<Then, Other>;
  }

  /**
   * Executes the transaction exactly once, even if it has to be resent. `results` has one result per command
   * of the branch that was executed. Rejects with `KvClientError` like `Transaction.commit`.
   */
  async commit(options?: OperationOptions): Promise<Decision<Then, Else>> {
    const all = await this.#runner.runAll([...this.#commands], options);
    const held = all[0] as boolean;
    const taken = held ? all.slice(1, this.#elseIndex) : all.slice(this.#elseIndex + 1);
    const results = (taken as readonly (() => unknown)[]).map((result) => result());
    return { held, results } as unknown as Decision<Then, Else>;
  }

  #add(operations: (tx: Transaction) => Transaction<readonly unknown[]>, method: "do" | "else"): void {
    const list: Command<unknown>[] = [];
    const transaction = this.#begin(list);
    if (operations(transaction) !== transaction)
      throw new KvClientError(
        "ERR",
        `${method}: expected a function that adds to its transaction and returns it: (tx) => tx.set("a", 1)`,
      );
    for (const command of list) this.#commands.push(convertedLater(command));
  }
}

/**
 * Defers the conversion of a command's reply. Commands in the skipped branch reply with null, which not every
 * converter accepts, so `commit` converts only the executed branch.
 */
function convertedLater(command: Command<unknown>): Command<() => unknown> {
  return { ...command, convert: (reply: Reply) => () => resultOf(command, reply) };
}
