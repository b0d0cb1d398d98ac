import { KvClientError } from "../errors.ts";
import { forCommand } from "../operations/failed-call.ts";
import { optionsOfKind } from "../options/operation-options.ts";
import { type RedisSetWord, setOptionsIn } from "../options/set-options.ts";
import type { Bulk, Command, Conditions, Key, Revised, SetConditions, Value } from "./commands.ts";
import * as commands from "./commands.ts";
import { type Comparison, IfConditions, type KeyFact } from "./conditional.ts";
import { documentsIn, type TransactionDocuments } from "./json-transaction.ts";
import type { AsBytes, Keyspace, Unrevised } from "./keyspace.ts";
import type { As, OperationOptions, Runner } from "./runner.ts";

/**
 * Commands that are executed atomically, with no other client's command in between. Each method adds one
 * command. A condition applies only to its own command: if it does not hold, the others are still executed.
 */
export class Transaction<R extends readonly unknown[] = []> {
  readonly #runner: Runner;
  readonly #name: (key: Key) => Key;
  readonly #inside: (runner: Runner) => Keyspace;
  readonly #commands: Command<unknown>[];

  /**
   * `name` adds the key prefix. `inside` creates a keyspace with the same prefix that sends its commands to
   * the given runner. The transaction appends its commands to `list`.
   */
  constructor(
    runner: Runner,
    name: (key: Key) => Key,
    inside: (runner: Runner) => Keyspace,
    list: Command<unknown>[] = [],
  ) {
    this.#runner = runner;
    this.#name = name;
    this.#inside = inside;
    this.#commands = list;
  }

  /**
   * Starts a conditional transaction, which checks keys and then executes one of two branches:
   *
   *     const { held, results } = await client
   *       .transaction()
   *       .if("stock", "value", ">", 0)
   *       .do((tx) => tx.increment("stock", -1).increment("sold"))
   *       .else((tx) => tx.get("next-delivery"))
   *       .commit();
   *
   * If the operand is a number, the value is compared numerically and a missing key counts as 0. Otherwise it
   * is compared bytewise, and a missing key fails every comparison. Add more conditions with `and`.
   */
  if(this: Transaction, key: Key, state: "present" | "absent"): IfConditions;
  if(this: Transaction, key: Key, fact: "value", comparison: Comparison, value: Value): IfConditions;
  if(
    this: Transaction,
    key: Key,
    fact: KeyFact,
    comparison: Comparison,
    number: number | bigint,
  ): IfConditions;
  if(...condition: readonly unknown[]): IfConditions {
    if (this.#commands.length > 0)
      throw new KvClientError("ERR", "if: comes first; put the commands in do and else");
    const begin = (list: Command<unknown>[]): Transaction =>
      new Transaction(this.#runner, this.#name, this.#inside, list);
    const conditions = new IfConditions(this.#runner, this.#name, begin);
    return conditions.and(...(condition as [Key, "present"]));
  }

  get(key: Key, options: AsBytes): Transaction<[...R, Buffer | null]>;
  get(key: Key, options?: As): Transaction<[...R, string | null]>;
  get(key: Key, options: As = {}): Transaction<[...R, Bulk | null]> {
    return this.#add(commands.get<Bulk>(this.#name(key), options.as ?? "text"), options);
  }

  getWithRevision(key: Key, options: AsBytes): Transaction<[...R, Revised<Buffer> | null]>;
  getWithRevision(key: Key, options?: As): Transaction<[...R, Revised<string> | null]>;
  getWithRevision(key: Key, options: As = {}): Transaction<[...R, Revised<Bulk> | null]> {
    return this.#add(commands.getWithRevision<Bulk>(this.#name(key), options.as ?? "text"), options);
  }

  has(key: Key, ...none: readonly never[]): Transaction<[...R, boolean]> {
    return this.#add(commands.exists(this.#name(key)), none[0]);
  }

  ttl(key: Key, ...none: readonly never[]): Transaction<[...R, number | null]> {
    return this.#add(commands.ttl(this.#name(key)), none[0]);
  }

  set(
    key: Key,
    value: Value,
    options: SetConditions & { readonly ifRevision: number },
  ): Transaction<[...R, number | null]>;
  set(key: Key, value: Value, options?: SetConditions & Unrevised): Transaction<[...R, boolean]>;
  set(
    key: Key,
    value: Value,
    word: RedisSetWord,
    ...more: (RedisSetWord | number)[]
  ): Transaction<[...R, boolean]>;
  set(key: Key, value: Value, options: SetConditions): Transaction<[...R, boolean | number | null]>;
  set(
    key: Key,
    value: Value,
    first: SetConditions | RedisSetWord = {},
    ...more: readonly unknown[]
  ): Transaction<[...R, boolean | number | null]> {
    const options = setOptionsIn<SetConditions>(first, more);
    return this.#add(commands.set(this.#name(key), value, options), options);
  }

  delete(key: Key, conditions: Conditions = {}): Transaction<[...R, boolean]> {
    return this.#add(commands.remove(this.#name(key), conditions), conditions);
  }

  increment(key: Key, by: number | bigint = 1, ...none: readonly never[]): Transaction<[...R, number]> {
    return this.#add(commands.increment(this.#name(key), by), none[0]);
  }

  append(key: Key, value: Value, ...none: readonly never[]): Transaction<[...R, number]> {
    return this.#add(commands.append(this.#name(key), value), none[0]);
  }

  /** Sets a key's TTL to `ttlMs` milliseconds. */
  expire(key: Key, ttlMs: number, ...none: readonly never[]): Transaction<[...R, boolean]> {
    return this.#add(commands.expire(this.#name(key), ttlMs), none[0]);
  }

  persist(key: Key, ...none: readonly never[]): Transaction<[...R, boolean]> {
    return this.#add(commands.persist(this.#name(key)), none[0]);
  }

  /** The operations on JSON documents: `client.transaction().json.increment("user:1", "$.visits").commit()`. */
  get json(): TransactionDocuments<R> {
    return documentsIn(this);
  }

  /**
   * Adds one operation that this class has no method for, such as those of hashes and lists:
   *
   *     client.transaction().add((keys) => keys.hash("user:1").increment("visits")).commit()
   */
  add<T>(operation: (keys: Keyspace) => Promise<T>): Transaction<[...R, T]> {
    let added: Promise<never> | undefined;
    const { length } = this.#commands;
    const run = (command: Command<unknown>, options: OperationOptions | undefined): Promise<never> => {
      this.#add(command, options);
      // This promise never settles. The result is returned by `commit`.
      added = new Promise(() => {});
      return added;
    };
    const returned = operation(this.#inside({ isQueuing: true, run, runAll: () => Promise.resolve([]) }));
    if (this.#commands.length === length + 1 && returned === added) return this as never;
    this.#commands.length = length;
    throw new KvClientError(
      "ERR",
      'add: expected a function that returns one operation: (keys) => keys.list("a").push("b")',
    );
  }

  /**
   * Executes the commands and resolves with one result per command. Rejects with `KvClientError`, whose
   * `applied` is "no" if no command was executed, and "yes" if one failed (such as incrementing a non-numeric
   * value) and the others were executed.
   */
  commit(options?: OperationOptions): Promise<R> {
    if (this.#commands.length === 0) return Promise.resolve([] as unknown as R);
    return this.#runner.runAll([...this.#commands], options) as unknown as Promise<R>;
  }

  /**
   * Adds a command. Validates `options` even for methods that have none, since an untyped caller may pass
   * some.
   */
  #add<T>(command: Command<T>, options: object = {}): Transaction<[...R, T]> {
    forCommand(command.words, () => (command.takes ?? optionsOfKind[command.kind]).check(options));
    if ((options as OperationOptions).w !== undefined)
      throw new KvClientError(
        "ERR",
        "w: must be the same for all commands of a transaction; did you mean commit({ w })?",
      );
    this.#commands.push(command);
    return this as unknown as Transaction<[...R, T]>;
  }
}
