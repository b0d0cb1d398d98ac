import { limits } from "../../base/limits.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { redact } from "../../settings/secret-arguments.ts";
import type { Settings } from "../../settings/settings.ts";
import type { ClientState } from "../connection/client-state.ts";
import { shownBytes } from "./shown-bytes.ts";

/** The logs that COMMANDLOG shows, by type. SLOWLOG shows `slow`. */
export type CommandLogs = Readonly<Record<"slow" | "large-request" | "large-reply", CommandLog>>;

export function createCommandLogs(clock: Clock, settings: Settings): CommandLogs {
  return {
    slow: new CommandLog(clock, () => settings.slowlogEntries, limits.slowPollMicros),
    "large-request": new CommandLog(clock, () => settings.largeRequestEntries),
    "large-reply": new CommandLog(clock, () => settings.largeReplyEntries),
  };
}

/** Whether a duration or size must be logged. A negative threshold disables the log. */
export function reachesThreshold(value: number, threshold: number): boolean {
  return value >= threshold && threshold >= 0;
}

/** An entry of a command log. Its strings are latin1. */
export interface CommandLogEntry {
  readonly id: number;
  readonly wallMs: number;
  /** The duration in microseconds, or the size of the request or reply in bytes. */
  readonly value: number;
  /** The command's arguments, truncated as in Redis. */
  readonly words: readonly string[];
  readonly remoteAddress: string;
  readonly clientName: string;
}

/** The latest commands whose duration, request size or reply size reached a threshold. */
export class CommandLog {
  /** The number, sum and maximum of the values that were logged since CONFIG RESETSTAT. */
  totals: LoggedTotals = noTotals;
  readonly #clock: Clock;
  readonly #entriesMax: () => number;
  readonly #pollMin: number;
  /** Entries by id. Ids only grow, so the oldest entry is the first. */
  readonly #entries: Map<number, CommandLogEntry> = new Map();
  #nextId = 0;

  /** The reads of a polling client are logged only if their value reaches `pollMin`. */
  constructor(clock: Clock, entriesMax: () => number, pollMin: number = Number.POSITIVE_INFINITY) {
    this.#pollMin = pollMin;
    this.#clock = clock;
    this.#entriesMax = entriesMax;
  }

  get length(): number {
    return this.#entries.size;
  }

  add(value: number, { flags, isLogged }: Command, args: Arguments, client: ClientState): void {
    if (flags.includes("skip_slowlog") || (client.isPolling && !isLogged && value < this.#pollMin)) return;
    const { count, sum, max } = this.totals;
    this.totals = { count: count + 1, sum: sum + value, max: Math.max(max, value) };
    const { remoteAddress, name: clientName } = client;
    const id = this.#nextId++;
    const words = shownArguments(args);
    this.#entries.set(id, { id, wallMs: this.#clock.wallMs(), value, words, remoteAddress, clientName });
    for (const oldest of this.#entries.keys()) {
      if (this.#entries.size <= this.#entriesMax()) break;
      this.#entries.delete(oldest);
    }
  }

  /** Up to `count` entries, the latest first. */
  latest(count: number): CommandLogEntry[] {
    const found: CommandLogEntry[] = [];
    const first = this.#nextId - Math.min(count, this.length);
    for (let id = this.#nextId - 1; id >= first; id--) found.push(this.#entries.get(id)!);
    return found;
  }

  reset(): void {
    this.#entries.clear();
  }
}

/** The arguments to show. If there are too many, the last one says how many were omitted. */
function shownArguments(args: Arguments): string[] {
  const { count } = args;
  const shownCount = count > limits.slowlogArguments ? limits.slowlogArguments - 1 : count;
  const shown = (i: number): string =>
    shownBytes(args.bytes.subarray(args.start[i], args.end[i]), limits.slowlogArgumentBytes);
  const words = redact(Array.from({ length: shownCount }, (_, i) => shown(i)));
  if (shownCount < count) words.push(`... (${count - shownCount} more arguments)`);
  return words;
}

type LoggedTotals = Readonly<Record<"count" | "sum" | "max", number>>;

export const noTotals: LoggedTotals = { count: 0, sum: 0, max: 0 };
