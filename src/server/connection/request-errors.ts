import type { Arguments } from "../../protocol/arguments.ts";
import { explainAbsence } from "../../protocol/commands/absent.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { arityFits, findSubcommand } from "../../protocol/commands/table.ts";

/**
 * Returns the requested subcommand, or the command itself if it has none. Returns undefined for an unknown
 * subcommand.
 */
export function subcommandOf(top: Command | undefined, args: Arguments): Command | undefined {
  return top !== undefined && top.children.length > 0 && args.count > 1 ? findSubcommand(top, args) : top;
}

/**
 * Returns the error for an unknown command or subcommand or a wrong number of arguments, or "" if the request
 * is well formed. `sent` is the request before `rename-command` was resolved.
 */
export function malformedRequest(
  top: Command | undefined,
  command: Command | undefined,
  args: Arguments,
  sent: Arguments = args,
): string {
  if (top === undefined) return unknownCommand(args);
  if (command === undefined || command.isInternal)
    return unknownSubcommand(top, args, sent === args ? top.name : sent.quoted(0));
  if (arityFits(command, args.count)) return "";
  return command.parsesSubcommand && command !== top
    ? wrongSubcommand(top.name, args)
    : wrongArity(command.fullName);
}

/** Whether the request is a line of HTTP. That may be a cross-protocol attack through a browser, so it gets no reply. */
export function isHttpRequest(args: Arguments): boolean {
  return args.is(0, "post") || args.is(0, "host:");
}

export function wrongArity(fullName: string): string {
  return `ERR wrong number of arguments for '${fullName}' command`;
}

/**
 * The error of Redis for an unknown command, with at most 128 bytes of the name and of the arguments. Libraries detect
 * features by that text, so the explanation for a feature that kvorum does not include follows it.
 */
function unknownCommand(args: Arguments): string {
  let shown = "";
  for (let i = 1; i < args.count && shown.length < 128; i++) {
    shown += `'${args.quoted(i).slice(0, 128 - shown.length)}' `;
  }
  const name = args.quoted(0).slice(0, 128);
  const error = `ERR unknown command '${name}'${args.count === 1 ? "" : `, with args beginning with: ${shown}`}`;
  const explanation = explainAbsence(name.toLowerCase());
  return explanation === undefined ? error : `${error.trimEnd()} (${explanation})`;
}

export function unknownSubcommand(
  parent: Command,
  args: Arguments,
  parentName: string = parent.name,
): string {
  if (parent.parsesSubcommand) return wrongSubcommand(parentName, args);
  const name = upperCaseAscii(parentName);
  return `ERR unknown subcommand '${args.quoted(1).slice(0, 128)}'. Try ${name} HELP.`;
}

/** The error of Redis for a subcommand with a wrong name or a wrong number of arguments. */
export function wrongSubcommand(parent: string, args: Arguments): string {
  const name = upperCaseAscii(parent);
  return `ERR unknown subcommand or wrong number of arguments for '${args.quoted(1).slice(0, 128)}'. Try ${name} HELP.`;
}

/** Leaves other bytes unchanged, because a new name from `rename-command` may be UTF-8. */
function upperCaseAscii(name: string): string {
  return name.replace(/[a-z]+/g, (letters) => letters.toUpperCase());
}
