import { KvorumError } from "../../base/errors.ts";
import type { EntryId } from "../../raft/types.ts";

/**
 * Wraps an exception that the engine threw while applying an entry. It always indicates a bug, and the
 * engine's state must not be served or saved afterwards.
 */
export class ApplyError extends Error {
  override readonly name = "ApplyError";
  /** 1-based position of the command in its entry; 0 if no command was executing. */
  readonly #position: number;
  readonly #command: string;

  constructor(cause: unknown, position: number = 0, command: string = "") {
    super(String(cause).split("\n", 1)[0]!.slice(0, causeLengthMax), { cause });
    this.#position = position;
    this.#command = command;
  }

  /** Returns a one-line error for the operator with the entry, the command and the recovery procedure. */
  inEntry({ index, term }: EntryId): KvorumError {
    const position = this.#position;
    const problem =
      position === 0
        ? `entry ${index} cannot be applied: it failed outside any command (${this.message}); replace this member, or restore a backup if all members fail`
        : `entry ${index} cannot be applied: its command ${position}, ${this.#command}, failed (${this.message}); if all members fail, stop them and run on each: kvorum skip --data DIR --entry ${index} --term ${term} --command ${position}`;
    return new KvorumError("ERR", `${problem} (see ${manual})`, { cause: this.cause });
  }
}

const manual = 'docs/operations/troubleshooting.md, "A command crashes every member"';
/** Maximum length of the cause's message, which may quote client data of any length. */
const causeLengthMax = 200;
