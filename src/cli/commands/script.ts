import { limits } from "../../base/limits.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { ReportedError } from "../failure.ts";
import { type Printer, write } from "../print/output.ts";
import { linesOf } from "../shell/lines.ts";
import { dial, type ServerConnection } from "../shell/server-connection.ts";
import { splitLine, upper } from "../shell/words.ts";
import { refuseStreams } from "../streams.ts";
import type { Target } from "../target.ts";

/**
 * Sends the commands on standard input, one per line, and prints their replies in order. Commands are
 * pipelined, and each reply is printed as soon as it arrives. Error replies are printed like any other reply
 * and set the exit code to 1.
 */
export async function runScript(target: Target, print: Printer): Promise<void> {
  // The loop below rethrows stdin errors. This listener prevents an unhandled "error" event before the loop
  // starts.
  process.stdin.on("error", () => {});
  const line = await dial(target, {
    callMs: 0,
    // End the loop below, which may be waiting for the next line.
    onLost: (error) => void process.stdin.destroy(error),
  });
  const run = new ScriptRun(line, print);
  try {
    for await (const text of linesOf(process.stdin, limits.commandBytesMax)) {
      if (!(await run.line(text))) break;
    }
    await run.finish();
  } finally {
    await line.close();
  }
}

class ScriptRun {
  readonly #server: ServerConnection;
  readonly #print: Printer;
  #lineNumber = 0;
  #errors = 0;
  #waiting = 0;
  /** Settles when the replies to all commands sent so far have been printed. */
  #printed: Promise<void> = Promise.resolve();

  constructor(server: ServerConnection, print: Printer) {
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
    if (/^(?:QUIT|EXIT)$/.test(upper(words[0]))) return false;
    refuseStreams(words);
    this.#waiting++;
    const reply = this.#server.call(words);
    this.#printed = this.#printed.then(async () => this.#printNext(await reply));
    // Avoid unhandled rejections. The error is thrown when #printed is awaited, which may be later.
    this.#printed.catch(() => {});
    reply.catch(() => {});
    if (this.#waiting >= limits.scriptCallsMax) await this.#printed;
    return true;
  }

  async finish(): Promise<void> {
    await this.#printed;
    if (this.#errors > 0) throw new ReportedError(`${this.#errors} commands failed`);
  }

  async #printNext(reply: Reply): Promise<void> {
    this.#waiting--;
    if (reply instanceof ReplyError) this.#errors++;
    await this.#print(reply);
  }
}
