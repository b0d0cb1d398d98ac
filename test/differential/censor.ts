import { commandNamed } from "../../src/protocol/commands/table.ts";
import { Book, enableReplies } from "./book.ts";
import { type Conversation, lower, type Step, step, type Turn } from "./conversation.ts";
import { setsExpired } from "./deadlines.ts";
import { isOmitted } from "./exceptions.ts";
import type { Probe } from "./probes.ts";

/**
 * Filters out commands whose results are known to differ or are random (exceptions.ts). Tracks the state of
 * each connection to interpret its commands.
 */
export class Censor {
  readonly #books = new Map<number, Book>();

  /** Returns whether the command may be sent next on this connection, and if so records it. */
  admits(connection: number, said: Step): boolean {
    const book = this.#bookOf(connection);
    // Data sent after QUIT may make the OS discard its reply along with the connection.
    if (book.isClosed) return false;
    const isExec = book.isInTransaction && said.args.length === 1 && lower(said.args[0]) === "exec";
    const writes = isExec ? book.queuedWrites : book.isInTransaction ? 0 : writesOf(said);
    const watching = this.#watching().filter((b) => !(isExec && b === book));
    const seen = writes === 0 ? 0 : Math.max(0, ...watching.map((b) => b.writesWatched + writes));
    if (isOmitted(said, book, seen)) return false;
    for (const one of watching) one.writesWatched += writes;
    book.send(said);
    if (book.isInTransaction) book.queuedWrites += writesOf(said);
    return true;
  }

  /**
   * Returns whether a turn other than a plain pipeline may come next, and if so records its effect on the
   * connections.
   */
  admitsProbe(turn: Probe): boolean {
    if ((turn.kind === "expiry" || turn.kind === "pop") && this.#watching().length > 0) return false;
    this.#bookOf(turn.connection).send(step("DISCARD"));
    if (turn.kind === "kill") this.#books.delete(turn.connection);
    return true;
  }

  /** Ends a turn: silenced connections get replies again, and closed ones are replaced. */
  endTurn(connection: number): void {
    const book = this.#bookOf(connection);
    if (book.isClosed) this.#books.delete(connection);
    else if (book.areRepliesOff) for (const said of enableReplies) book.send(said);
  }

  #watching(): Book[] {
    return [...this.#books.values()].filter((book) => book.isWatching);
  }

  #bookOf(connection: number): Book {
    const book = this.#books.get(connection) ?? new Book();
    this.#books.set(connection, book);
    return book;
  }
}

/** Whether the censor would have allowed the whole conversation. */
export function isAdmitted(conversation: Conversation): boolean {
  const censor = new Censor();
  return conversation.every((turn) => admitsTurn(censor, turn));
}

function admitsTurn(censor: Censor, turn: Turn): boolean {
  if (turn.kind !== "pipeline") return censor.admitsProbe(turn);
  const admitted = turn.steps.every((said) => censor.admits(turn.connection, said));
  censor.endTurn(turn.connection);
  return admitted;
}

function writesOf({ args }: Step): number {
  if (!commandNamed(lower(args[0]))?.isWrite) return 0;
  return setsExpired(args) ? 2 : 1;
}
