import { commandsById } from "../../engine/commands/index.ts";
import { requestGrowth } from "../../engine/executor/write-memory.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { type Assessment, isFull } from "./assess.ts";

/**
 * Checks whether memory is over maxmemory. Computing memory use takes longer than a small write, so each
 * computation grants a credit: a number of bytes that are certain to fit. It is recomputed when the
 * credit is used up or the event loop iteration ends. Writes that are not applied yet are covered by
 * reservations.ts.
 */
export class MemoryLimit {
  readonly #reclaim: () => Assessment;
  /** Remaining bytes that are certain to fit without recomputing memory use. */
  #credit = 0;
  /** The maxmemory value for which the credit was computed. CONFIG SET may change the limit. */
  #limitBytes = 0;

  constructor(reclaim: () => Assessment) {
    this.#reclaim = reclaim;
  }

  /** Whether the limit is exceeded, so that a command that may allocate memory has to be refused. It adds `indexBytes` to search indexes. */
  isExceeded(limitBytes: number, command: Command, args: Arguments, indexBytes: number): boolean {
    const bytes = growsWithRequest(command) ? requestGrowth(args) + indexBytes : Number.POSITIVE_INFINITY;
    if (bytes <= this.#credit && limitBytes === this.#limitBytes) {
      this.#credit -= bytes;
      return false;
    }
    const { level, availableBytes } = this.#reclaim();
    this.#limitBytes = limitBytes;
    this.#credit = Math.max(0, availableBytes - bytes);
    return isFull(level);
  }

  /** Drops the credit at the end of an event loop iteration, since the memory in use may have changed. */
  forget(): void {
    this.#credit = 0;
  }
}

/**
 * Whether the request's length bounds the memory that the command allocates. This is false for COPY, which
 * duplicates a stored value, and for EXEC, which executes other commands.
 */
export function growsWithRequest({ id }: Command): boolean {
  return commandsById[id]?.allocates === "request";
}
