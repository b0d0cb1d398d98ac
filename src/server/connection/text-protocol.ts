import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { type TextRequestDecoder, type TextVerb, textLine, textReply } from "../../protocol/text.ts";
import { forwardsWrites, leaderAddress, statusLine } from "../cluster/node-status.ts";
import type { Connection } from "./connection.ts";
import { dispatch } from "./dispatch.ts";

const help = `GET key                    VALUE data | NOT_FOUND
SET key value with spaces  OK
DELETE key (or DEL)        OK | NOT_FOUND
WHO_IS_LEADER              LEADER host:port | NO_LEADER
STATUS                     what this node knows of itself
PING                       +PONG
AUTH password              OK
QUIT                       closes the connection`;

/**
 * Implements kvorum's line-based text protocol on a connection: executes its commands and translates their
 * RESP replies into lines.
 */
export class TextProtocol {
  readonly #connection: Connection;
  readonly #decoder: TextRequestDecoder;
  /** Offset in the connection's reply buffer (`out`) of the RESP reply to translate next. */
  #replyOffset = 0;
  /**
   * The command whose reply is pending. It is saved because the decoder may be at the next line when the
   * reply arrives.
   */
  #verb: TextVerb = "PING";
  #isTranslating = false;
  #hasHadLine = false;

  constructor(connection: Connection, decoder: TextRequestDecoder) {
    this.#connection = connection;
    this.#decoder = decoder;
  }

  /**
   * Executes a line. Returns false while the previous reply is outstanding, since only one command runs at a
   * time.
   */
  execute(args: Arguments): boolean {
    const connection = this.#connection;
    this.#hasHadLine = true;
    if (connection.isWaiting) return false;
    if (this.#awaitsUsers(args)) return false;
    if (args.count === 0) {
      this.#executeLocalVerb();
      return true;
    }
    const { verb, endsWithCrlf } = this.#decoder;
    connection.server.inlineWarning.checkCommand(connection.state.remoteAddress, verb, args, endsWithCrlf);
    if (this.#redirectToLeader()) return true;
    this.#replyOffset = connection.out.length;
    this.#verb = verb;
    if (!dispatch(connection, this.#verb === "AUTH" ? this.#withUser(args) : args)) return false;
    if (connection.isWaiting) this.#awaitReply();
    else this.#translate();
    return true;
  }

  /** Holds a line that would be answered without admission control while the member lacks users. */
  #awaitsUsers(args: Arguments): boolean {
    const { server, state } = this.#connection;
    const { verb } = this.#decoder;
    if (args.count > 0 || verb === "QUIT" || verb === "HELP" || !server.access.early.lacksUsers) return false;
    // PING and STATUS report the progress of the start.
    const isPublic = verb === "PING" || (verb === "STATUS" && state.isLocal);
    if (isPublic && !server.access.isUnauthenticated(state)) return false;
    server.access.early.hold(this.#connection);
    return true;
  }

  /**
   * Splits the argument of AUTH into user and password if its first word is a user name. Otherwise all of it
   * is the password, including spaces.
   */
  #withUser(args: Arguments): Arguments {
    const { access, settings } = this.#connection.server;
    const [, user = "", password = ""] = /^([^ ]+) (.+)$/s.exec(args.text(1)) ?? [];
    if (!access.users.has(user) || settings.requirepass.startsWith(`${user} `)) return args;
    return encodeArguments(["AUTH", user, password].map((word) => Buffer.from(word, "latin1")));
  }

  /** Whether `out` may contain an untranslated reply, which must not be sent. */
  get isTranslating(): boolean {
    return this.#isTranslating;
  }

  /** Translates the reply of a command that was answered later. */
  settled(): void {
    this.#isTranslating = false;
    this.#translate();
  }

  /**
   * Handles input that ends in the middle of a line. The line is not executed, since `SET a 5` may be a
   * truncated `SET a 50`. A client that has sent nothing else, such as `printf 'SET a 5' | nc`, gets an error
   * rather than no reply at all.
   */
  endedWithinLine(): void {
    if (!this.#hasHadLine) this.error("the last line was not executed: it must end with a newline");
  }

  /** Writes an error line. */
  error(reason: string): void {
    this.#hasHadLine = true;
    const { server, state, out } = this.#connection;
    server.inlineWarning.checkError(state.remoteAddress, reason);
    out.raw(textLine(`ERROR ${reason}`));
  }

  /**
   * Replies NOT_LEADER to a write if another node leads, since the text protocol does not forward writes.
   * Returns whether it replied.
   */
  #redirectToLeader(): boolean {
    const { out, server, state } = this.#connection;
    const { verb } = this.#decoder;
    if ((verb !== "SET" && verb !== "DELETE") || !forwardsWrites(server)) return false;
    // No leader has all keys of a sharded cluster, so the command is routed like that of a Redis client.
    if (server.replica.store.shard.isSharded) return false;
    if (server.access.early.lacksUsers || state.earlyLogin?.check || server.access.isUnauthenticated(state))
      return false;
    const leader = leaderAddress(server, state.port);
    out.raw(textLine(leader === "" ? "ERROR no leader" : `NOT_LEADER leader=${leader}`));
    return true;
  }

  #awaitReply(): void {
    const { out } = this.#connection;
    // Send the replies from before this command: they need not wait for it.
    if (out.length === this.#replyOffset) this.#connection.sendReplies();
    this.#replyOffset = Math.min(this.#replyOffset, out.length);
    this.#isTranslating = true;
  }

  #translate(): void {
    const { out } = this.#connection;
    out.raw(textReply(this.#verb, out.cut(this.#replyOffset)));
  }

  #executeLocalVerb(): void {
    const { out, server, state } = this.#connection;
    const { verb } = this.#decoder;
    if (verb === "QUIT") {
      this.#connection.close("whenSent");
    } else if (verb === "HELP") {
      out.raw(textLine(help));
    } else if (server.access.isUnauthenticated(state)) {
      out.raw(textLine("ERROR NOAUTH Authentication required."));
    } else if (verb === "PING") {
      // Redis clients probe with an inline PING, and expect a RESP reply ending in CRLF.
      out.simple("PONG");
    } else if (verb === "STATUS") {
      out.raw(textLine(statusLine(server)));
    } else {
      const leader = leaderAddress(server, this.#connection.state.port);
      out.raw(textLine(leader === "" ? "NO_LEADER" : `LEADER ${leader}`));
    }
  }
}
