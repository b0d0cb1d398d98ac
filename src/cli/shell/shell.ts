import { createInterface, type Interface } from "node:readline";
import { Writable } from "node:stream";
import type { Colors } from "picocolors/types.js";
import { limits } from "../../base/limits.ts";
import { version } from "../../base/version.ts";
import { systemClock } from "../../platform/clock.ts";
import type { Reply } from "../../protocol/reply.ts";
import { requiresPassword } from "../../remote/connection-errors.ts";
import type { Target } from "../../remote/target.ts";
import { describe } from "../failure.ts";
import { colorsFor, type Printer, printAll } from "../print/output.ts";
import { complete } from "./completion.ts";
import { ShellConnection } from "./connection.ts";
import { help } from "./help.ts";
import { columnsOf, showHints } from "./hint-line.ts";
import { isWorthKeeping, type ShellHistory } from "./history.ts";
import { splitLine, upper } from "./words.ts";

export interface ShellOptions {
  readonly target: Target;
  readonly print: Printer;
  readonly history: ShellHistory;
  readonly verbose: boolean;
}

/** The shell prints a command's duration if it exceeds this. */
const slowMs = 500;

/** Runs the interactive shell on a terminal. Resolves when the user exits. */
export async function runShell(options: ShellOptions): Promise<void> {
  const shell = new Shell(options);
  await shell.connect();
  await shell.run();
}

class Shell {
  readonly #options: ShellOptions;
  readonly #connection: ShellConnection;
  readonly #colors: Colors = colorsFor(process.stdout);
  /** Lines that have been entered but not yet executed. */
  readonly #lines: string[] = [];
  #readline!: Interface;
  #isWorking = false;
  #isLeaving = false;

  constructor(options: ShellOptions) {
    this.#options = options;
    this.#connection = new ShellConnection(options.target, {
      notice: (text) => this.#notice(text),
      messages: (messages) => this.#printMessages(messages),
    });
  }

  async connect(): Promise<void> {
    const address = await this.#connection
      .connect()
      .catch((error: unknown) => this.#connectWithPassword(error));
    this.#say(
      `kvorum ${version}, connected to ${address}. Type help for a list of commands, Ctrl-D to exit.`,
    );
  }

  async run(): Promise<void> {
    this.#readline = createInterface({
      input: process.stdin,
      output: process.stdout,
      terminal: true,
      completer: complete,
      history: await this.#loadHistory(),
      historySize: limits.historyLines,
      removeHistoryDuplicates: true,
    });
    showHints(this.#readline, this.#colors);
    this.#readline
      .on("line", (line) => this.#typed(line))
      // readline keeps its own list for the arrow keys. Remove lines with passwords from it too.
      .on("history", (lines) => void (isWorthKeeping(lines[0] ?? "") || lines.shift()))
      .on("SIGINT", () => this.#interrupt());
    this.#prompt();
    await new Promise<void>((resolve) => this.#readline.once("close", resolve));
    // After Ctrl-D the cursor is still on the prompt line, so start a new line.
    if (!this.#isLeaving) this.#say("");
    this.#isLeaving = true;
    this.#connection.interrupt();
    await this.#connection.close();
  }

  async #connectWithPassword(error: unknown): Promise<string> {
    if (!requiresPassword(error) || this.#options.target.password !== undefined) throw error;
    const password = await promptHidden("Password: ");
    if (password === undefined) throw error;
    this.#connection.usePassword(password);
    return this.#connection.connect();
  }

  async #loadHistory(): Promise<string[]> {
    try {
      return await this.#options.history.load();
    } catch (error) {
      this.#notice(`the history cannot be saved: ${(error as Error).message}`);
      return [];
    }
  }

  #typed(line: string): void {
    this.#options.history.add(line);
    this.#lines.push(line);
    // Apply backpressure to a long paste: stop reading until the queued lines have been executed.
    if (this.#lines.length >= limits.historyLines) this.#readline.pause();
    void this.#work();
  }

  async #work(): Promise<void> {
    if (this.#isWorking) return;
    this.#isWorking = true;
    for (let line = this.#lines.shift(); line !== undefined; line = this.#lines.shift()) {
      if (!this.#isLeaving) await this.#execute(line).catch((error: unknown) => this.#printError(error));
    }
    this.#isWorking = false;
    this.#prompt();
  }

  async #execute(line: string): Promise<void> {
    const words = splitLine(line);
    if (words === undefined) {
      this.#say(this.#colors.red("unbalanced quotes"));
      return;
    }
    switch (upper(words[0])) {
      case "":
        return;
      case "EXIT":
      case "QUIT":
        this.#isLeaving = true;
        this.#readline.close();
        return;
      case "CLEAR":
        process.stdout.write("\x1b[H\x1b[2J\x1b[3J");
        return;
      case "HELP":
      case "?":
        this.#say(help(words.slice(1).map(String), columnsOf(process.stdout), this.#colors));
        return;
      default:
        await this.#ask(words);
    }
  }

  async #ask(words: readonly Buffer[]): Promise<void> {
    const beganMs = systemClock.monotonicMs();
    const wasStreaming = this.#connection.isStreaming;
    const reply = await this.#connection.run(words);
    if (reply !== undefined) await this.#options.print(reply);
    if (this.#connection.isStreaming && !wasStreaming)
      this.#notice("Reading messages... (press Ctrl-C to stop)");
    const tookMs = systemClock.monotonicMs() - beganMs;
    if (tookMs > slowMs) this.#notice(`(${(tookMs / 1000).toFixed(2)} s)`);
  }

  /**
   * Handles Ctrl-C: abandons the running command and ends subscriptions and MONITOR. If there are none, it clears
   * the input line, or exits if that is empty.
   */
  #interrupt(): void {
    if (this.#isWorking) {
      this.#lines.length = 0;
      this.#connection.interrupt();
    } else if (this.#connection.isStreaming) {
      this.#connection.interrupt();
      this.#notice("stopped reading messages");
    } else if (this.#readline.line === "") {
      this.#readline.close();
    } else {
      this.#readline.write(null, { ctrl: true, name: "e" });
      this.#readline.write(null, { ctrl: true, name: "u" });
    }
  }

  #prompt(): void {
    if (this.#isLeaving) return;
    this.#readline.setPrompt(this.#connection.prompt);
    this.#readline.prompt();
  }

  #notice(text: string): void {
    this.#abovePrompt(() => this.#say(this.#colors.dim(text)));
  }

  #printMessages(messages: readonly Reply[]): Promise<void> {
    return this.#abovePrompt(() => printAll(this.#options.print, messages));
  }

  /** Calls `print`. If the prompt is showing, the output replaces it and the prompt is redrawn below. */
  #abovePrompt<T>(print: () => T): T {
    if (this.#readline === undefined || this.#isWorking || this.#isLeaving) return print();
    // Input that has wrapped occupies several rows, and readline moves up by as many before it redraws.
    const { rows } = this.#readline.getCursorPos();
    process.stdout.write(`${"\x1b[A".repeat(rows)}\r\x1b[J`);
    const result = print();
    process.stdout.write("\n".repeat(rows));
    this.#readline.setPrompt(this.#connection.prompt);
    this.#readline.prompt(true);
    return result;
  }

  #printError(error: unknown): void {
    this.#say(this.#colors.red(describe(error, this.#options.verbose).trimEnd()));
  }

  #say(text: string): void {
    process.stdout.write(`${text}\n`);
  }
}

/** Prompts for a line without echoing it. Resolves with undefined if the user cancels. */
function promptHidden(question: string): Promise<string | undefined> {
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  const readline = createInterface({ input: process.stdin, output: nowhere, terminal: true, historySize: 0 });
  process.stdout.write(question);
  return new Promise((resolve) => {
    readline.once("line", resolve);
    // "close" also fires after a line was entered, but by then the promise is already resolved.
    readline.once("close", () => resolve(undefined));
    readline.once("SIGINT", () => readline.close());
    readline.once("line", () => readline.close());
    readline.once("close", () => process.stdout.write("\n"));
  });
}
