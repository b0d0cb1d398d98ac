import { limits } from "../../base/limits.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { dial, type ServerConnection } from "../../remote/server-connection.ts";
import type { Target } from "../../remote/target.ts";
import { ReportedError } from "../failure.ts";
import { type Printer, printAll, write } from "../print/output.ts";
import { ConnectionState } from "../shell/connection-state.ts";
import { linesOf } from "../shell/lines.ts";
import { isStreamCommand, refuseUnsupported } from "../shell/stream-commands.ts";
import { Streams } from "../shell/streams.ts";
import { splitLine, upper } from "../shell/words.ts";

/**
 * Sends the commands on standard input, one per line, and prints their replies in order. Commands are
 * pipelined, and each reply is printed as soon as it arrives. Error replies are printed like any other reply
 * and set the exit code to 1. Subscriptions and MONITOR continue after the end of the input.
 */
export async function runScript(target: Target, print: Printer): Promise<void> {
  // The loop below rethrows stdin errors. This listener prevents an unhandled "error" event before the loop
  // starts.
  process.stdin.on("error", () => {});
  // Ends the loop below, which may be waiting for the next line.
  const onLost = (error: Error): void => void process.stdin.destroy(error);
  const line = await dial(target, { callMs: 0, onLost });
  const streams = new Streams((messages) => printAll(print, messages), onLost);
  const run = new ScriptRun(line, streams, new ConnectionState(target), print);
  try {
    for await (const text of linesOf(process.stdin, limits.commandBytesMax)) {
      if (!(await run.line(text))) break;
    }
    await run.finish();
  } finally {
    streams.close();
    await line.close();
  }
}

class ScriptRun {
  readonly #server: ServerConnection;
  readonly #streams: Streams;
  readonly #state: ConnectionState;
  readonly #print: Printer;
  #lineNumber = 0;
  #errors = 0;
  #waiting = 0;
  /** Settles when the replies to all commands sent so far have been printed. */
  #printed: Promise<void> = Promise.resolve();

  constructor(server: ServerConnection, streams: Streams, state: ConnectionState, print: Printer) {
    this.#streams = streams;
    this.#state = state;
    this.#server = server;
    this.#print = print;
  }

  /** Sends one input line. Resolves with false if the line ends the script (QUIT or EXIT). */
  async line(bytes: Buffer): Promise<boolean> {
    this.#lineNumber++;
    const words = splitLine(bytes);
    if (words === undefined) {
      this.#errors++;
      await write(process.stderr, `kvorum: line ${this.#lineNumber}: unbalanced quotes\n`);
      return true;
    }
    if (words.length === 0) return true;
    const name = upper(words[0]);
    const isLast = name === "QUIT" || name === "EXIT";
    if (isLast || name === "RESET") this.#streams.close();
    if (isLast) return false;
    await (isStreamCommand(words) ? this.#stream(words) : this.#send(words));
    return true;
  }

  async finish(): Promise<void> {
    await this.#printed;
    await this.#streams.ended();
    if (this.#errors > 0) throw new ReportedError(`${this.#errors} commands failed`);
  }

  async #stream(words: readonly Buffer[]): Promise<void> {
    // The earlier commands may change the user or begin a transaction, and their replies are printed first.
    await this.#printed;
    refuseUnsupported(words, this.#state.isInTransaction);
    const error = await this.#streams.send(this.#server.address, this.#state.target, words);
    if (error !== undefined) await this.#printReply(error);
  }

  async #send(words: readonly Buffer[]): Promise<void> {
    refuseUnsupported(words);
    this.#waiting++;
    const reply = this.#server.call(words);
    this.#printed = this.#printed.then(async () => this.#complete(words, await reply));
    // Avoid unhandled rejections. The error is thrown when #printed is awaited, which may be later.
    this.#printed.catch(() => {});
    reply.catch(() => {});
    if (this.#waiting >= limits.scriptCallsMax) await this.#printed;
  }

  #complete(words: readonly Buffer[], reply: Reply): Promise<void> {
    this.#waiting--;
    this.#state.track(words, reply);
    return this.#printReply(reply);
  }

  async #printReply(reply: Reply): Promise<void> {
    if (reply instanceof ReplyError) this.#errors++;
    await this.#print(reply);
  }
}
