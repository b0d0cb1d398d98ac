import { Arguments } from "../../protocol/arguments.ts";
import { BulkList } from "../../protocol/bulk-list.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import {
  decodeRenames,
  originalName,
  type Renames,
  renamedBytesMax,
} from "../../protocol/commands/renames.ts";
import { commands, findCommand } from "../../protocol/commands/table.ts";
import { subcommandOf } from "../connection/request-errors.ts";

/** A request with the original command names. If `top` is undefined, `args` starts with the unknown name. */
interface Resolved {
  readonly top: Command | undefined;
  readonly args: Arguments;
}

/** Applies this member's `rename-command` to requests. The log and other members see only the original names. */
export class RenamedCommands {
  readonly #renames: Renames;
  /** By command ID: whether its name is affected, or it can wrap another command. */
  readonly #isAffected: readonly boolean[];

  constructor(encoded: string) {
    this.#renames = decodeRenames(encoded);
    this.#isAffected = commands.map(
      ({ fullName, children }) =>
        this.#renames.has(fullName) || children.some(({ prefix }) => prefix === "session"),
    );
  }

  /** Whether a request needs `resolve`. `top` is the command that its first argument names without renames. */
  affects(top: Command | undefined): boolean {
    return top === undefined || this.#isAffected[top.id]!;
  }

  resolve(request: Arguments): Resolved {
    const args = this.#withOriginalName(request, 0);
    const top = args && findCommand(args);
    if (args === undefined || top === undefined) return { top: undefined, args: request };
    const at = subcommandOf(top, args)?.wrappedCommandAt ?? args.count;
    const whole = at < args.count ? this.#withOriginalName(args, at) : args;
    if (whole !== undefined) return { top, args: whole };
    const wrapped = new Arguments();
    wrapped.takeRest(args, at);
    return { top: undefined, args: wrapped };
  }

  /** Returns undefined if the name in argument `at` is disabled. */
  #withOriginalName(args: Arguments, at: number): Arguments | undefined {
    if (args.lengthOf(at) > renamedBytesMax) return args;
    const name = args.text(at);
    const original = originalName(this.#renames, name);
    if (original === name) return args;
    if (original === "") return undefined;
    const renamed = new BulkList();
    renamed.addArguments(args, 0, at);
    renamed.addText(original);
    renamed.addArguments(args, at + 1, args.count);
    return renamed.toCommand();
  }
}
