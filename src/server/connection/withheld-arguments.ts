import { Arguments } from "../../protocol/arguments.ts";
import { BulkList } from "../../protocol/bulk-list.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";
import { encodeCall } from "../../replica/caller.ts";
import { redacted } from "../../settings/secret-arguments.ts";

/**
 * Keeps the passwords in a transaction out of the log. Only the client's connection executes a command such as AUTH,
 * so its arguments stay here, and the log gets `AUTH (redacted) index`.
 */
export class WithheldArguments {
  /** The transaction's databases and commands, as they are logged. */
  readonly logged: BulkList = new BulkList();
  readonly #originals: Buffer[] = [];

  constructor(queued: BulkList) {
    const args = new Arguments();
    queued.scan((bytes, from, to, index) => {
      // Databases and commands alternate.
      if (index % 2 === 0) this.logged.add(bytes, from, to);
      else {
        readWholeCommand(bytes, from, args);
        const logged = this.#withhold(commandOf(args), args);
        this.logged.add(logged.bytes, logged.from, logged.to);
      }
      return true;
    });
  }

  /** Returns the arguments that the client sent for a command of `logged`. */
  restore({ secret }: Command, args: Arguments): Arguments {
    if (secret === undefined) return args;
    const original = new Arguments();
    readWholeCommand(this.#originals[Number(args.text(args.count - 1))]!, 0, original);
    return original;
  }

  #withhold({ secret, fullName }: Command, args: Arguments): Arguments {
    if (secret === undefined) return args;
    const index = this.#originals.push(Buffer.from(args.bytes.subarray(args.from, args.to))) - 1;
    return encodeCall([...fullName.toUpperCase().split("|"), redacted, index]);
  }
}
