import { lower, nameOf, type Step, step } from "./conversation.ts";

/** Cancels CLIENT REPLY OFF and SKIP in any connection state. In a transaction it would only be queued. */
export const enableReplies: readonly Step[] = [step("DISCARD"), step("CLIENT", "REPLY", "ON")];

/**
 * The connection state that a client can know without reading: whether a reply will come, and whether it is
 * between MULTI and EXEC. This follows from the protocol alone, not from the servers' replies.
 */
export class Book {
  /** Nothing was sent yet, so the next command must not be inline: that would select another protocol. */
  isFresh = true;
  isInTransaction = false;
  isWatching = false;
  /** CLIENT REPLY OFF. */
  isSilent = false;
  isClosed = false;
  /** Writes queued after MULTI. The censor maintains this count and the next one. */
  queuedWrites = 0;
  /** Writes by any client since WATCH. */
  writesWatched = 0;
  #skipsNext = false;
  #wasAnswered = true;

  /** Whether the next command would go unanswered. */
  get isMute(): boolean {
    return this.isSilent || this.#skipsNext;
  }

  /** Whether no reply confirms that the last command has been executed. */
  get areRepliesOff(): boolean {
    return !this.isClosed && (this.isMute || !this.#wasAnswered);
  }

  /** Records a sent command and returns whether it gets a reply. */
  send(said: Step): boolean {
    if (this.isClosed) return false;
    this.#wasAnswered = this.#note(said);
    return this.#wasAnswered;
  }

  #note({ args }: Step): boolean {
    this.isFresh = false;
    const skipped = this.#skipsNext;
    this.#skipsNext = false;
    const mode = replyMode(args);
    if (mode !== undefined) return this.#turnReplies(mode);
    const name = lower(args[0]);
    if (args.length === 1) changes.get(name)?.(this);
    if (name === "quit") this.isClosed = true;
    if (name === "watch" && args.length > 1 && !this.isInTransaction) this.isWatching = true;
    return !this.isSilent && !skipped;
  }

  /** Only ON is answered. */
  #turnReplies(mode: string): boolean {
    if (mode === "skip") this.#skipsNext = !this.isSilent;
    else this.isSilent = mode === "off";
    return mode === "on";
  }
}

/** The mode argument of a well-formed CLIENT REPLY. */
function replyMode(args: readonly Buffer[]): string | undefined {
  const mode = lower(args[2]);
  if (args.length !== 3 || nameOf(args) !== "client|reply") return undefined;
  return mode === "on" || mode === "off" || mode === "skip" ? mode : undefined;
}

function leave(book: Book): void {
  if (!book.isInTransaction) return;
  book.isInTransaction = false;
  book.queuedWrites = 0;
  forgetWatched(book);
}

function forgetWatched(book: Book): void {
  book.isWatching = false;
  book.writesWatched = 0;
}

function enter(book: Book): void {
  book.isInTransaction = true;
}

function unwatch(book: Book): void {
  if (!book.isInTransaction) forgetWatched(book);
}

function reset(book: Book): void {
  leave(book);
  forgetWatched(book);
  book.isSilent = false;
}

/** Commands without arguments that change the connection's state. */
const changes: ReadonlyMap<string, (book: Book) => void> = new Map([
  ["multi", enter],
  ["exec", leave],
  ["discard", leave],
  ["unwatch", unwatch],
  ["reset", reset],
]);
