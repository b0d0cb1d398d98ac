import { commandsById } from "../../engine/commands/index.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";

/**
 * Checks whether memory is over maxmemory. Computing the memory in use takes longer than a small write, so
 * one computation grants a credit for requests that are certain to fit. It is repeated when the credit is
 * used up or the event loop iteration ends. At most one command therefore exceeds the limit, as if memory
 * were computed before each.
 */
export class MemoryLimit {
  readonly #freeBytes: () => number;
  /** The bytes of requests that are certain to fit. */
  #credit = 0;
  /** The limit for which the credit was given: CONFIG SET may change it. */
  #limitBytes = 0;

  constructor(roomBytes: () => number) {
    this.#freeBytes = roomBytes;
  }

  /** Whether the limit is exceeded, so that a command that may allocate memory has to be refused. */
  isExceeded(limitBytes: number, command: Command, args: Arguments): boolean {
    const bytes = growsWithRequest(command) ? args.to - args.from + smallBytes : Number.POSITIVE_INFINITY;
    if (bytes <= this.#credit && limitBytes === this.#limitBytes) {
      this.#credit -= bytes;
      return false;
    }
    const freeBytes = this.#freeBytes();
    this.#limitBytes = limitBytes;
    this.#credit = Math.max(0, freeBytes / growthMax - bytes);
    return freeBytes < 0;
  }

  /** Drops the credit at the end of an event loop iteration, since the memory in use may have changed. */
  forget(): void {
    this.#credit = 0;
  }
}

/** Added to the length of each request, so that the shortest ones count for enough. */
const smallBytes = 64;
/**
 * A request that stores its own bytes takes at most this many times its counted length: records have headers and fixed
 * sizes, and each has an entry in the index.
 */
const growthMax = 4;

/**
 * Whether the request's length bounds the memory that the command allocates. This is false for COPY, which
 * duplicates a stored value, and for EXEC, which executes other commands.
 */
export function growsWithRequest({ id }: Command): boolean {
  return commandsById[id]?.allocates === "request";
}
