import { type CommandFilter, lookUp } from "../../backups/replay/command-filter.ts";
import { EntryCommands } from "../../backups/replay/entry-commands.ts";
import { EntryTimes } from "../../backups/replay/entry-times.ts";
import { type Base, entriesText, isoTime } from "../../backups/replay/history.ts";
import { type LoggedCommand, loggedCommands } from "../../engine/executor/logged-commands.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Entry } from "../../raft/types.ts";
import { redact } from "../../settings/secret-arguments.ts";
import type { LogLines } from "./log-lines.ts";
import { write } from "./output.ts";

/** What `kvorum dump-log` prints. All bounds are inclusive. */
export interface LogSelection {
  readonly shard: number | undefined;
  readonly from: number;
  readonly to: number;
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly filter: CommandFilter | undefined;
  /** A search by command, key or time covers all shards, and assembles the commands that were logged in parts. */
  readonly isSearch: boolean;
  readonly lines: LogLines;
}

/** Output is flushed in chunks of about this many characters. */
const chunkLength = 65_536;

/** Prints the selected entries of one shard, respecting backpressure from standard output. */
export class LogPrinter {
  readonly #selection: LogSelection;
  readonly #shard: number | undefined;
  readonly #times: EntryTimes;
  readonly #commands = new EntryCommands();
  #buffered = "";
  #printedIndex = 0;
  /** The time of the last entry that had one. */
  #wallMs = 0;
  /** The range of the entries that were read, selected or not. */
  #firstIndex = 0;
  #lastIndex = 0;
  #firstWallMs = 0;
  #hasOutput = false;

  /** `shard` is undefined if there is only one. */
  constructor(selection: LogSelection, bases: readonly Base[], shard: number | undefined) {
    this.#selection = selection;
    this.#times = new EntryTimes(bases);
    this.#shard = shard;
  }

  get hasOutput(): boolean {
    return this.#hasOutput;
  }

  /** Describes the entries that were read, such as "entries 1 to 9 of shard 2, from TIME to TIME". */
  describeRange(): string {
    const entries = this.#firstIndex === 0 ? "0 entries" : entriesText(this.#firstIndex, this.#lastIndex);
    const shard = this.#shard === undefined ? "" : ` of shard ${this.#shard}`;
    const times =
      this.#firstWallMs === 0 ? "" : `, from ${isoTime(this.#firstWallMs)} to ${isoTime(this.#wallMs)}`;
    return `${entries}${shard}${times}`;
  }

  /** Must be called for each entry, selected or not. */
  async print(entry: Entry): Promise<void> {
    const { from, to, sinceMs, untilMs, filter, isSearch, lines } = this.#selection;
    const { index, kind, payload } = entry;
    if (index <= this.#printedIndex && kind !== entryKinds.base)
      await this.#add(lines.truncated(index), index - 1);
    const wallMs = this.#times.next(entry) ?? this.#wallMs;
    this.#wallMs = wallMs;
    this.#firstWallMs ||= wallMs;
    this.#firstIndex ||= index;
    this.#lastIndex = index;
    const isSelected = index >= from && index <= to && wallMs >= sinceMs && wallMs <= untilMs;
    const shown = { entry, wallMs, shard: this.#shard };
    if (kind === entryKinds.commands) {
      for (const command of isSearch ? this.#commands.read(payload) : loggedCommands(payload))
        if (isSelected && filter?.matches(command.words) !== false)
          await this.#add(lines.entry(shown, withoutPasswords(command)), index);
    } else if (isSelected && filter === undefined) await this.#add(lines.entry(shown), index);
  }

  async flush(): Promise<void> {
    const text = this.#buffered;
    this.#buffered = "";
    if (text !== "") await write(process.stdout, text);
  }

  async #add(line: string, index: number): Promise<void> {
    this.#printedIndex = index;
    this.#hasOutput = true;
    this.#buffered += `${line}\n`;
    if (this.#buffered.length >= chunkLength) await this.flush();
  }
}

/** Redacts the passwords that releases before 0.4.0 logged as part of a transaction. */
function withoutPasswords(logged: LoggedCommand): LoggedCommand {
  const command = lookUp(logged.words);
  if (command?.secret === undefined || command.route !== "local") return logged;
  const texts = redact(logged.words.map((word) => word.toString("latin1")));
  return { ...logged, words: texts.map((text) => Buffer.from(text, "latin1")) };
}
