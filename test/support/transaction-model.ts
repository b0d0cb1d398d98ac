/** The commands of the client whose transactions are modeled. UNKNOWN is rejected when it is queued. */
const ownCommands = [
  ...["WATCH k", "UNWATCH", "MULTI", "EXEC", "DISCARD", "RESET"],
  ...["SELECT 1", "UNKNOWN", "INCR k", "DEL k", "FLUSHDB"],
];

/** What happens outside that client: commands of a second one in database 0, and the end of the key's TTL. */
export const events: readonly string[] = ["other INCR k", "other DEL k", "other INCR unrelated", "expiry"];

/** Yields all sequences of up to `lengthMax` commands and events. */
export function* transactionSequences(lengthMax: number): Generator<string[]> {
  yield [];
  if (lengthMax > 0)
    for (const rest of transactionSequences(lengthMax - 1))
      for (const step of [...ownCommands, ...events]) yield [step, ...rest];
}

/** The transactions of one Redis connection, on the key "k" of databases 0 and 1. Replies are text, as in `Send`. */
export class TransactionModel {
  /** The key's value in each database, or 0 if it is missing. */
  readonly #values: number[];
  /** Whether the key of database 0 still has its initial TTL. */
  #hasTtl: boolean;
  #db = 0;
  /** The databases in which the key is watched. */
  readonly #watched = new Set<number>();
  #isChanged = false;
  #queue: string[] | undefined;
  #isAborted = false;

  /** If the key `exists`, it has the value 1 in database 0. */
  constructor(exists: boolean) {
    this.#values = [Number(exists), 0];
    this.#hasTtl = exists;
  }

  /** Applies one of `events`. */
  apply(event: string): void {
    if (event === "other INCR k") this.#write(0, this.#values[0]! + 1);
    if (event === "other DEL k" || (event === "expiry" && this.#hasTtl)) this.#write(0, 0);
  }

  reply(command: string): string {
    const queue = this.#queue;
    switch (command) {
      case "WATCH k":
        if (queue !== undefined) return "-ERR";
        this.#watched.add(this.#db);
        return "OK";
      case "MULTI":
        this.#queue ??= [];
        return queue === undefined ? "OK" : "-ERR";
      case "EXEC": {
        if (queue === undefined) return "-ERR";
        const refusal = this.#isAborted ? "-EXECABORT" : this.#isChanged ? "null" : undefined;
        this.#endTransaction();
        return refusal ?? queue.map((queued) => this.#execute(queued)).join();
      }
      case "DISCARD":
        if (queue === undefined) return "-ERR";
        this.#endTransaction();
        return "OK";
      case "RESET":
        this.#endTransaction();
        this.#db = 0;
        return "RESET";
      case "UNKNOWN":
        this.#isAborted = queue !== undefined;
        return "-ERR";
      default:
        return queue?.push(command) ? "QUEUED" : this.#execute(command);
    }
  }

  #execute(command: string): string {
    const value = this.#values[this.#db]!;
    if (command === "UNWATCH") this.#unwatch();
    else if (command === "SELECT 1") this.#db = 1;
    else this.#write(this.#db, command === "INCR k" ? value + 1 : 0);
    return command === "INCR k" ? `${value + 1}` : command === "DEL k" ? `${Math.sign(value)}` : "OK";
  }

  #write(db: number, value: number): void {
    this.#isChanged ||= this.#watched.has(db) && value !== this.#values[db];
    this.#values[db] = value;
    if (db === 0 && value === 0) this.#hasTtl = false;
  }

  #unwatch(): void {
    this.#watched.clear();
    this.#isChanged = false;
  }

  #endTransaction(): void {
    this.#unwatch();
    this.#queue = undefined;
    this.#isAborted = false;
  }
}
