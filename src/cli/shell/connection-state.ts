import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { Target } from "../../remote/target.ts";
import { upper } from "./words.ts";

/** The state that commands have given a connection. A new connection continues with the same user and database. */
export class ConnectionState {
  target: Target;
  /** Whether MULTI has begun a transaction. */
  isInTransaction = false;
  /**
   * Whether WATCH has been sent for the next transaction. It is "failed" if the last one got an error, which the server
   * forgets after a redirect, and "lost" if its connection has closed since.
   */
  watch: "none" | "sent" | "failed" | "lost" = "none";

  constructor(target: Target) {
    this.target = target;
  }

  /** Updates the state after a command has received its reply. */
  track(words: readonly Buffer[], reply: Reply): void {
    const name = upper(words[0]);
    if ((name === "EXEC" || name === "DISCARD") && this.isInTransaction) this.watch = "none";
    if (name === "EXEC" || name === "DISCARD") this.isInTransaction = false;
    if (name === "RESET" && reply === "RESET") this.#reset();
    this.trackWatch(words, reply);
    if (reply instanceof ReplyError || reply === "QUEUED") return;
    this.target = { ...this.target, ...credentialsOf(words) };
    if (reply !== "OK") return;
    if (name === "MULTI") this.isInTransaction = true;
    if (name === "UNWATCH") this.watch = "none";
    if (name === "SELECT") this.target = { ...this.target, db: Number(words[1]) };
  }

  /** Records a WATCH, whatever its outcome: the next transaction must not be executed without it. */
  trackWatch(words: readonly Buffer[], reply?: Reply): void {
    if (upper(words[0]) === "WATCH" && words.length > 1 && !this.isInTransaction && this.watch !== "lost")
      this.watch = reply instanceof ReplyError ? "failed" : "sent";
  }

  #reset(): void {
    this.isInTransaction = false;
    this.watch = "none";
    this.target = { ...this.target, db: 0, username: undefined, password: undefined };
  }
}

export type Credentials = Pick<Target, "username" | "password">;

/** Returns the credentials of AUTH or HELLO … AUTH, or undefined if the command has none. */
export function credentialsOf(words: readonly Buffer[]): Credentials | undefined {
  const name = upper(words[0]);
  if (name === "AUTH" && words.length === 2) return { username: undefined, password: String(words[1]) };
  let at = name === "HELLO" ? 2 : 0;
  // HELLO's only other option is SETNAME, which takes one argument.
  while (name === "HELLO" && upper(words[at]) === "SETNAME") at += 2;
  if (upper(words[at]) !== "AUTH" || at + 2 >= words.length) return undefined;
  return { username: String(words[at + 1]), password: String(words[at + 2]) };
}
