import type { CommandHelp, ConsoleInput, ConsoleLine, ConsoleState } from "../../src/http/api.ts";
import { ask, Failure, isError, post, readLines } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { userDatabases } from "../cluster/databases.ts";
import { login } from "../cluster/login.ts";
import { number } from "../parts/format.ts";
import { Signal } from "../parts/signal.ts";
import { shown } from "../parts/text.ts";
import { replyText } from "./reply-text.ts";

export interface Output {
  readonly id: number;
  readonly kind: "command" | "reply" | "push" | "error" | "note";
  readonly text: string;
  /** The prompt at which a command was entered. */
  readonly prompt: string;
}

interface Connection {
  readonly base: string;
  readonly abort: AbortController;
  /** Resolves with the token for sending commands, or with undefined if the connection could not be opened. */
  readonly token: Promise<string | undefined>;
}

/** The bounds of the scrollback, in outputs and characters, and of one output. */
const outputsMax = 500;
const scrollbackLengthMax = 1_000_000;
const outputLengthMax = 200_000;
const redrawIntervalMs = 30;

/** The console's connection, scrollback and history. They outlast the view, but not the login. */
class Session extends Signal {
  outputs: Output[] = [];
  /** The commands entered so far. They may contain passwords, so they are not stored. */
  history: string[] = [];
  commands: readonly CommandHelp[] = [];
  state: ConsoleState = { db: 0, mode: "normal" };
  /** The ID of the member, or "" while there is no connection. */
  member = "";
  /** Why the connection could not be opened. */
  failure: unknown;
  #connection: Connection | undefined;
  #chosenBase = "";
  #queue: string[] = [];
  /** The command that has not been answered yet. */
  #running: { readonly name: string; finish(): void } | undefined;
  #isDraining = false;
  #lastId = 0;
  #length = 0;
  #isRedrawDue = false;

  constructor() {
    super();
    let { credentials } = login;
    login.listen(() => {
      if (credentials === login.credentials) return;
      ({ credentials } = login);
      this.#close();
      this.history = [];
      this.clear();
    });
  }

  get isWaiting(): boolean {
    return this.#running !== undefined;
  }

  get prompt(): string {
    const { db, mode } = this.state;
    return `db ${db}${mode === "transaction" ? " (TX)" : ""}>`;
  }

  /** Returns the connection, and opens one if necessary: to the chosen member if it is reachable. */
  connect(): Connection {
    if (this.#connection !== undefined) return this.#connection;
    const base = cluster.reachable.some((one) => one.base === this.#chosenBase)
      ? this.#chosenBase
      : cluster.base;
    const abort = new AbortController();
    const token = new Promise<string | undefined>((resolve) => void this.#read(base, abort.signal, resolve));
    this.#connection = { base, abort, token };
    return this.#connection;
  }

  /** Replaces the connection, which ends a blocking command, a subscription or a transaction. */
  reconnect(base = this.#chosenBase): void {
    const { isWaiting } = this;
    this.#chosenBase = base;
    this.#close();
    const warning = isWaiting ? " The last command may still have been executed." : "";
    this.#print("note", `Connection reset.${warning}`);
    this.connect();
  }

  /** Executes each line after the previous one has been answered. */
  submit(lines: readonly string[]): void {
    this.#queue.push(...lines);
    this.history = [...this.history, ...lines].slice(-outputsMax);
    if (!this.#isDraining) void this.#drain();
  }

  clear(): void {
    this.outputs = [];
    this.#length = 0;
    this.#redraw();
  }

  async #drain(): Promise<void> {
    this.#isDraining = true;
    for (let line = this.#queue.shift(); line !== undefined; line = this.#queue.shift()) {
      this.#print("command", line);
      try {
        await this.#execute(line);
      } catch (error) {
        this.#print("error", `(error) ${error instanceof Error ? error.message : String(error)}`);
        this.#dropQueue();
      }
      this.#running = undefined;
      this.#redraw();
    }
    this.#isDraining = false;
  }

  async #execute(line: string): Promise<void> {
    const { base, token, abort } = this.connect();
    const name = /\w+/.exec(line)?.[0].toLowerCase() ?? "";
    const answered = new Promise<void>((finish) => {
      this.#running = { name, finish };
    });
    const connection = await token;
    if (connection === undefined)
      throw new Failure("the command was not sent, because there is no connection");
    try {
      await ask(base, "console/input", {
        ...post({ connection, line } satisfies ConsoleInput),
        signal: abort.signal,
      });
    } catch (error) {
      if (!abort.signal.aborted) throw error;
    }
    await answered;
  }

  async #read(base: string, signal: AbortSignal, opened: (token: string | undefined) => void): Promise<void> {
    let reason = "the connection was lost, or output arrived faster than it could be read";
    try {
      await readLines<ConsoleLine>(
        base,
        "console",
        { db: userDatabases.nearest(this.state.db) },
        signal,
        (line) => {
          if (signal.aborted) return;
          if ("closed" in line) reason = line.closed;
          else this.#receive(line);
          if ("opened" in line) opened(line.opened);
        },
      );
    } catch (error) {
      if (!signal.aborted && this.member === "") this.failure = error;
    }
    opened(undefined);
    if (signal.aborted) return;
    if (this.member !== "") {
      const lost = this.state.mode === "transaction" ? " The transaction has ended." : "";
      const unknown = this.isWaiting ? " The last command may still have been executed." : "";
      this.#print(
        "note",
        `Disconnected: ${reason}.${lost}${unknown} The next command opens a new connection.`,
      );
    }
    this.#close();
  }

  #receive(line: ConsoleLine): void {
    this.state = line.state ?? this.state;
    if ("opened" in line) {
      ({ member: this.member, commands: this.commands } = line);
      this.failure = undefined;
      this.#redraw();
    } else if ("reply" in line) {
      this.#print(isError(line.reply) ? "error" : "reply", replyText(line.reply));
      this.#running?.finish();
    } else if ("push" in line) {
      this.#print("push", replyText(line.push));
      // SUBSCRIBE and its relatives have no reply: a push message with their name confirms them.
      if (shown(line.push[0]) === this.#running?.name) this.#running.finish();
    }
  }

  #close(): void {
    this.#connection?.abort.abort();
    this.#connection = undefined;
    this.member = "";
    this.state = { db: this.state.db, mode: "normal" };
    this.#dropQueue();
    this.#running?.finish();
    this.#redraw();
  }

  /** Later commands may depend on one that failed, or on the state of its connection. */
  #dropQueue(): void {
    if (this.#queue.length > 0)
      this.#print("note", `Skipped the remaining commands (${this.#queue.length}).`);
    this.#queue = [];
  }

  #print(kind: Output["kind"], whole: string): void {
    const excess = whole.length - outputLengthMax;
    const text =
      excess > 0 ? `${whole.slice(0, outputLengthMax)}\n… ${number(excess)} more characters` : whole;
    this.outputs.push({ id: ++this.#lastId, kind, text, prompt: this.prompt });
    this.#length += text.length;
    while (this.outputs.length > outputsMax || this.#length > scrollbackLengthMax)
      this.#length -= this.outputs.shift()!.text.length;
    this.#redraw();
  }

  /** Throttles rendering, since MONITOR can send thousands of lines per second. */
  #redraw(): void {
    if (this.#isRedrawDue) return;
    this.#isRedrawDue = true;
    setTimeout(() => {
      this.#isRedrawDue = false;
      this.changed();
    }, redrawIntervalMs);
  }
}

export const session = new Session();
