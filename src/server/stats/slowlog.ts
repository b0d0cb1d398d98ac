import { limits } from "../../base/limits.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { ClientState } from "../connection/client-state.ts";

/** An entry of the slow log. Its strings are latin1. */
export interface SlowLogEntry {
  readonly id: number;
  readonly wallMs: number;
  readonly micros: number;
  /** The command's arguments, truncated as in Redis. */
  readonly words: readonly string[];
  readonly remoteAddress: string;
  readonly clientName: string;
}

/** The latest slow commands, for SLOWLOG. */
export class SlowLog {
  /** Entries by id. Ids only grow, so the oldest entry is the first. */
  readonly #entries: Map<number, SlowLogEntry> = new Map();
  #nextId = 0;

  get length(): number {
    return this.#entries.size;
  }

  add(
    wallMs: number,
    micros: number,
    { secret }: Command,
    args: Arguments,
    state: ClientState,
    entriesMax: number,
  ): void {
    const { remoteAddress, name } = state;
    const id = this.#nextId++;
    const words = shownArguments(args, secret);
    this.#entries.set(id, { id, wallMs, micros, words, remoteAddress, clientName: name });
    for (const oldest of this.#entries.keys()) {
      if (this.#entries.size <= entriesMax) break;
      this.#entries.delete(oldest);
    }
  }

  /** Up to `count` entries, the latest first. */
  latest(count: number): SlowLogEntry[] {
    const found: SlowLogEntry[] = [];
    const first = this.#nextId - Math.min(count, this.length);
    for (let id = this.#nextId - 1; id >= first; id--) found.push(this.#entries.get(id)!);
    return found;
  }

  reset(): void {
    this.#entries.clear();
  }
}

/** The arguments to show. If there are too many, the last one says how many were omitted. */
function shownArguments(args: Arguments, secret: Command["secret"]): string[] {
  const { count } = args;
  const shownCount = count > limits.slowlogArguments ? limits.slowlogArguments - 1 : count;
  const words: string[] = [];
  for (let i = 0; i < shownCount; i++)
    words.push(isSecret(args, i, secret) ? "(redacted)" : shownArgument(args, i));
  if (shownCount < count) words.push(`... (${count - shownCount} more arguments)`);
  return words;
}

function shownArgument(args: Arguments, index: number): string {
  const start = args.start[index]!;
  const more = args.lengthOf(index) - limits.slowlogArgumentBytes;
  if (more <= 0) return args.text(index);
  const head = args.bytes.toString("latin1", start, start + limits.slowlogArgumentBytes);
  return `${head}... (${more} more bytes)`;
}

/** Whether an argument must be redacted because it is a password or the accompanying user name. */
export function isSecret(args: Arguments, index: number, secret: Command["secret"]): boolean {
  if (secret === undefined || secret === "all") return secret === "all" && index > 0;
  const { keyword, count } = secret;
  for (let i = Math.max(1, index - count); i < index; i++) if (args.is(i, keyword)) return true;
  return false;
}
