import { limits } from "../../base/limits.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/row.ts";
import type { Connection } from "./connection.ts";
import type { ReplyQueue } from "./reply-queue.ts";

/**
 * Carries out the commands that a connection answers by itself (PING, CLIENT, MULTI …), so that their replies come in the order of
 * the client's commands: a local command waits for the replies before it, or its own reply is held until those are given.
 */
export class LocalCommands {
  /** A local command runs as a part of EXEC. It must answer at once, since the reply to EXEC is being written. */
  isWithinExec = false;
  readonly #connection: Connection;
  readonly #replies: ReplyQueue;
  /** Ends the statistics of a command that answers later. */
  #onAnswer: (() => void) | undefined;

  constructor(connection: Connection, replies: ReplyQueue) {
    this.#connection = connection;
    this.#replies = replies;
  }

  /** Carries out a command as a part of EXEC, or WATCH when the replica says that the state may be read. */
  perform(command: Command, args: Arguments): void {
    const { out, server } = this.#connection;
    // Replies to prompt commands (PING, SELECT) are as short as the request. INFO or COMMAND may answer far more.
    const isLong = command.route === "local" && !server.isPrompt(command);
    if (isLong && out.ownReplyBytes > limits.transactionOwnReplyBytesMax) {
      out.error(tooMuchAskedFor);
      return;
    }
    const before = out.length;
    this.isWithinExec = true;
    out.begins(command, args);
    server.perform(this.#connection, command, args);
    out.ends(command, args);
    this.isWithinExec = false;
    if (isLong) out.ownReplyBytes += out.length - before;
  }

  /** Carries out a command that the client has sent. False: it has to wait until the commands before it are answered. */
  performInTurn(command: Command, args: Arguments): boolean {
    const connection = this.#connection;
    const { out, server } = connection;
    const isEarly = connection.isWaiting;
    if (isEarly && !(server.isPrompt(command) && this.mayReplyEarly)) return false;
    const before = out.length;
    connection.state.lastCommand = command.fullName;
    out.begins(command, args);
    server.perform(connection, command, args);
    if (isEarly || !connection.isWaiting) out.ends(command, args);
    else this.#onAnswer = out.endsLater(command, args);
    if (isEarly) this.#replies.hold(before);
    return true;
  }

  /** Whether a command may be answered now, although the replica has not answered the commands before it. */
  get mayReplyEarly(): boolean {
    return this.#connection.state.replyMode === "on" && !this.#replies.isFull;
  }

  /** The connection itself has written a reply, from `before` on. Holds it back while earlier replies are still to come. */
  replied(before: number): void {
    if (this.#connection.isWaiting) this.#replies.hold(before);
  }

  /** All replies are given, also that of a command that answered later. */
  answered(): void {
    this.#onAnswer?.();
    this.#onAnswer = undefined;
  }
}

const tooMuchAskedFor: string = `TOO_LARGE INFO, COMMAND and their like may answer ${limits.transactionOwnReplyBytesMax} bytes in a transaction: ask outside of it`;
