import { limits } from "../../base/limits.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { commands } from "../../protocol/commands/table.ts";
import { localHandlers, promptHandlers } from "../commands/index.ts";
import type { LocalHandler } from "../context.ts";
import type { Connection } from "./connection.ts";
import type { ReplyQueue } from "./reply-queue.ts";
import type { WithheldArguments } from "./withheld-arguments.ts";

/**
 * Executes the commands that the server handles itself (PING, CLIENT, MULTI …), keeping replies in command
 * order: a command either waits for the earlier replies, or its own reply is held until they are written.
 */
export class LocalCommands {
  /**
   * Whether a local command is running as part of EXEC. It must then reply immediately, since the reply to
   * EXEC is being written.
   */
  isWithinExec = false;
  /** Set while a transaction with passwords is in flight. No later command is decoded meanwhile. */
  withheld: WithheldArguments | undefined = undefined;
  readonly #connection: Connection;
  readonly #replies: ReplyQueue;

  constructor(connection: Connection, replies: ReplyQueue) {
    this.#connection = connection;
    this.#replies = replies;
  }

  /**
   * Executes a local command when the replication layer calls back: as part of EXEC, after the client's
   * earlier writes (PUBLISH), or once the data is ready to be read (WATCH).
   */
  perform(command: Command, logged: Arguments): void {
    const args = this.withheld?.restore(command, logged) ?? logged;
    const { out, link } = this.#connection;
    if (link?.skipsMessages && command.publishes !== undefined) {
      out.raw(skippedMessage);
      return;
    }
    // Local replies within a transaction have a total size limit. Commands such as PING and SELECT are
    // exempt, since their replies are no longer than the request. INFO or COMMAND may return far more.
    const isLong = command.route === "local" && !this.isPrompt(command);
    if (isLong && out.ownReplyBytes > limits.transactionOwnReplyBytesMax) {
      out.error(repliesTooLarge);
      return;
    }
    const before = out.length;
    this.isWithinExec = true;
    out.observer.onStart(command, args, this.#connection.state.db);
    this.#execute(command, args);
    out.observer.onEnd(command, args);
    this.isWithinExec = false;
    if (isLong) out.ownReplyBytes += out.length - before;
  }

  /**
   * Executes a command received from the client. Returns false if it has to wait for the replies to earlier
   * commands.
   */
  performInOrder(command: Command, args: Arguments): boolean {
    const connection = this.#connection;
    const { out } = connection;
    const isEarly = connection.isWaiting;
    if (isEarly && !(this.isPrompt(command) && this.mayReplyEarly)) return false;
    const before = out.length;
    connection.state.beginLocalCommand(command.fullName, args.count);
    out.observer.onStart(command, args, connection.state.db);
    this.#execute(command, args);
    if (isEarly || !connection.isWaiting) out.observer.onEnd(command, args);
    else out.observer.onDefer(command, args);
    if (isEarly) this.#replies.hold(before);
    return true;
  }

  /** Must be called after each reply of the replication layer that may be the one to EXEC. */
  answered(): void {
    const { isWaiting, late } = this.#connection;
    if (!isWaiting) this.withheld = undefined;
    late.continueExec();
  }

  /** Whether a command may be answered while replies to earlier commands are outstanding. */
  get mayReplyEarly(): boolean {
    return this.#connection.state.replyMode === "on" && !this.#replies.isFull;
  }

  /** Holds the locally written reply that starts at offset `before`, if earlier replies are outstanding. */
  replied(before: number): void {
    if (this.#connection.isWaiting) this.#replies.hold(before);
  }

  #execute(command: Command, args: Arguments): void {
    const handler = handlersById[command.id];
    if (handler === undefined) this.#connection.out.error(`ERR ${command.fullName} is not available here`);
    else handler(this.#connection, args, command);
  }

  /**
   * Whether a local command may run while replies to earlier commands are outstanding. False while MONITOR is
   * active, since monitors must see commands in order, each with its database.
   */
  isPrompt({ fullName }: Command): boolean {
    return promptHandlers[fullName] !== undefined && !this.#connection.server.monitors.isActive;
  }
}

/**
 * Whether a local command (PUBLISH, SPUBLISH) can be queued in the replication layer after the client's
 * earlier writes. This preserves their order without stalling a pipeline that mixes the two.
 */
export function mayQueue({ publishes }: Command): boolean {
  return publishes !== undefined;
}

const handlersById: readonly (LocalHandler | undefined)[] = commands.map((c) => localHandlers[c.fullName]);
const skippedMessage: Buffer = Buffer.from("-ERR the sender of the transaction publishes this message\r\n");
const repliesTooLarge: string = `TOO_LARGE INFO, COMMAND and their like may answer ${limits.transactionOwnReplyBytesMax} bytes in a transaction: ask outside of it`;
