import type { CommandFilter } from "../../backups/replay/command-filter.ts";
import { EntryCommands } from "../../backups/replay/entry-commands.ts";
import { EntryTimes } from "../../backups/replay/entry-times.ts";
import type { Base } from "../../backups/replay/history.ts";
import { loggedCommands } from "../../engine/executor/logged-commands.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Entry } from "../../raft/types.ts";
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

  /** `shard` is undefined if there is only one. */
  constructor(selection: LogSelection, bases: readonly Base[], shard: number | undefined) {
    this.#selection = selection;
    this.#times = new EntryTimes(bases);
    this.#shard = shard;
  }

  /** Must be called for each entry, selected or not. */
  async print(entry: Entry): Promise<void> {
    const { from, to, sinceMs, untilMs, filter, isSearch, lines } = this.#selection;
    const { index, kind, payload } = entry;
    if (index <= this.#printedIndex && kind !== entryKinds.base)
      await this.#add(lines.truncated(index), index - 1);
    const wallMs = this.#times.next(entry) ?? this.#wallMs;
    this.#wallMs = wallMs;
    const isSelected = index >= from && index <= to && wallMs >= sinceMs && wallMs <= untilMs;
    const shown = { entry, wallMs, shard: this.#shard };
    if (kind === entryKinds.commands) {
      for (const command of isSearch ? this.#commands.read(payload) : loggedCommands(payload))
        if (isSelected && filter?.matches(command.words) !== false)
          await this.#add(lines.entry(shown, command), index);
    } else if (isSelected && filter === undefined) await this.#add(lines.entry(shown), index);
  }

  async flush(): Promise<void> {
    const text = this.#buffered;
    this.#buffered = "";
    if (text !== "") await write(process.stdout, text);
  }

  async #add(line: string, index: number): Promise<void> {
    this.#printedIndex = index;
    this.#buffered += `${line}\n`;
    if (this.#buffered.length >= chunkLength) await this.flush();
  }
}
