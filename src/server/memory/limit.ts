import { commandsById } from "../../engine/commands/index.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/row.ts";

/**
 * Tells whether memory is over maxmemory. Adding up the memory in use takes longer than a small write, so one sum serves many
 * writes: it gives a credit for requests that are sure to fit. The next sum is made when the credit is used up or the turn is
 * over. So one command at most goes over the limit, as if the sum had been made before each.
 */
export class MemoryLimit {
  readonly #roomBytes: () => number;
  /** Bytes of requests that are sure to fit. */
  #credit = 0;
  /** The limit for which the credit was given: CONFIG SET may change it. */
  #limitBytes = 0;

  constructor(roomBytes: () => number) {
    this.#roomBytes = roomBytes;
  }

  /** Whether a command that may take memory has to be refused, because the limit is passed. */
  isPassed(limitBytes: number, command: Command, args: Arguments): boolean {
    const bytes = growsWithRequest(command) ? args.to - args.from + smallBytes : Number.POSITIVE_INFINITY;
    if (bytes <= this.#credit && limitBytes === this.#limitBytes) {
      this.#credit -= bytes;
      return false;
    }
    const roomBytes = this.#roomBytes();
    this.#limitBytes = limitBytes;
    this.#credit = Math.max(0, roomBytes / growthMax - bytes);
    return roomBytes < 0;
  }

  /** Drops the credit at the end of a turn, since the memory in use may have changed. */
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
 * Whether the length of a request bounds the memory that the command takes. Not so for COPY, which stores a value that is
 * already there, and for EXEC, which carries out other commands.
 */
export function growsWithRequest({ id }: Command): boolean {
  return commandsById[id]?.room === "request";
}
