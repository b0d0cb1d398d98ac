import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { type TextDecoder, type TextVerb, textLine, textReply } from "../../protocol/text.ts";
import { leaderAddress, mustGoElsewhere, statusLine } from "../cluster/whereabouts.ts";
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

/** Speaks the text protocol on a connection: carries out its verbs, and translates RESP replies into lines. */
export class TextFace {
  readonly #connection: Connection;
  readonly #decoder: TextDecoder;
  /** Position in `out` of the RESP reply to translate next. */
  #mark = 0;
  /** The verb that this reply answers. Kept, since the decoder is at the next line when the reply comes later. */
  #verb: TextVerb = "PING";
  #isTranslating = false;
  #hasHadLine = false;

  constructor(connection: Connection, decoder: TextDecoder) {
    this.#connection = connection;
    this.#decoder = decoder;
  }

  /** Carries out a line. False: the reply to the line before is still to come, and there is one command at a time. */
  carryOut(args: Arguments): boolean {
    const connection = this.#connection;
    this.#hasHadLine = true;
    if (connection.isWaiting) return false;
    if (args.count === 0) {
      this.#ownVerb();
      return true;
    }
    if (this.#isForLeader()) return true;
    this.#mark = connection.out.length;
    this.#verb = this.#decoder.verb;
    if (!dispatch(connection, this.#verb === "AUTH" ? this.#withUser(args) : args)) return false;
    if (connection.isWaiting) this.#awaitReply();
    else this.#translate();
    return true;
  }

  /** All behind AUTH is the password, spaces included, unless its first word is the name of a user. */
  #withUser(args: Arguments): Arguments {
    const { access, settings } = this.#connection.server;
    const [, user = "", password = ""] = /^([^ ]+) (.+)$/s.exec(args.text(1)) ?? [];
    if (!access.users.has(user) || settings.requirepass.startsWith(`${user} `)) return args;
    return encodeArguments(["AUTH", user, password].map((word) => Buffer.from(word, "latin1")));
  }

  /** Whether `out` may hold a reply that is not translated yet. Nothing must be sent then. */
  get isTranslating(): boolean {
    return this.#isTranslating;
  }

  /** The reply to a command that was answered later is complete: translates it. */
  settled(): void {
    this.#isTranslating = false;
    this.#translate();
  }

  /**
   * The client has ended in the middle of a line. The line is not carried out, since `SET a 5` may be half of `SET a 50`.
   * A client that has sent nothing else, such as `printf 'SET a 5' | nc`, is told: it would get no answer at all.
   */
  endedWithinLine(): void {
    if (!this.#hasHadLine) this.error("the last line has no end, so it was not carried out");
  }

  /** Answers an error of the decoder. */
  error(reason: string): void {
    this.#hasHadLine = true;
    this.#connection.out.raw(textLine(`ERROR ${reason}`));
  }

  /** Answers a write with NOT_LEADER if another node leads: the text protocol forwards no writes. False: not such a write. */
  #isForLeader(): boolean {
    const { out, server, state } = this.#connection;
    const { verb } = this.#decoder;
    if ((verb !== "SET" && verb !== "DELETE") || !mustGoElsewhere(server)) return false;
    if (server.mustAuthenticate(state)) return false;
    const leader = leaderAddress(server);
    out.raw(textLine(leader === "" ? "ERROR no leader" : `NOT_LEADER leader=${leader}`));
    return true;
  }

  #awaitReply(): void {
    const { out } = this.#connection;
    // Send the replies from before this command: they need not wait for it.
    if (out.length === this.#mark) this.#connection.sendReplies();
    this.#mark = Math.min(this.#mark, out.length);
    this.#isTranslating = true;
  }

  #translate(): void {
    const { out } = this.#connection;
    out.raw(textReply(this.#verb, out.cut(this.#mark)));
  }

  #ownVerb(): void {
    const { out, server, state } = this.#connection;
    const { verb } = this.#decoder;
    if (verb === "QUIT") {
      this.#connection.closeWhenSent();
    } else if (verb === "HELP") {
      out.raw(textLine(help));
    } else if (server.mustAuthenticate(state)) {
      out.raw(textLine("ERROR NOAUTH Authentication required."));
    } else if (verb === "PING") {
      // Redis clients probe with an inline PING, and expect Redis' line end.
      out.simple("PONG");
    } else if (verb === "STATUS") {
      out.raw(textLine(statusLine(server)));
    } else {
      const leader = leaderAddress(server);
      out.raw(textLine(leader === "" ? "NO_LEADER" : `LEADER ${leader}`));
    }
  }
}
