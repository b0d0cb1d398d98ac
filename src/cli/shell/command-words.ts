import type { Command } from "../../protocol/commands/definition.ts";
import { commandNamed, topLevelCommands } from "../../protocol/commands/table.ts";

/** The command at the start of an input line, and the number of words in its name (2 for a subcommand). */
export interface NamedCommand {
  readonly command: Command;
  readonly nameWords: number;
}

/**
 * Looks up the command that `words` start with: "config|get" for ["CONFIG", "GET", …], or "config" if the
 * second word is not a subcommand.
 */
export function findNamed(words: readonly string[]): NamedCommand | undefined {
  const name = words[0]?.toLowerCase() ?? "";
  const command = commandNamed(name);
  // Reject names like "config|get": the command table uses them for subcommands, but users cannot type them.
  if (command === undefined || name.includes("|")) return undefined;
  const second = words[1]?.toLowerCase();
  const child = command.children.find((row) => row.name === second);
  return child === undefined ? { command, nameWords: 1 } : { command: child, nameWords: 2 };
}

/** Returns a command's name as a user types it, such as "CONFIG GET". */
export function titleOf(command: Command): string {
  return command.fullName.replace("|", " ").toUpperCase();
}

export const topNames: readonly string[] = topLevelCommands.map((command) => command.name.toUpperCase());

/** Splits a command's syntax string into single words and whole bracketed groups. */
export function syntaxParts(syntax: string): string[] {
  const parts: string[] = [];
  let depth = 0;
  for (const word of syntax.match(/[[\]<>]|[^\s[\]<>]+/g) ?? []) {
    if (depth === 0) parts.push(word);
    else parts[parts.length - 1] += withSeparator(parts.at(-1)!, word);
    if (word === "[" || word === "<") depth++;
    if (word === "]" || word === ">") depth--;
  }
  return parts;
}

/**
 * Returns `word` with a leading space, unless it directly follows an opening bracket or is a closing one, as
 * in "[NX | XX]".
 */
function withSeparator(before: string, word: string): string {
  const touches = /[[<]$/.test(before) || word === "]" || word === ">";
  return touches ? word : ` ${word}`;
}

/** Returns the keywords in a syntax string, such as NX and EX. */
export function tokensOf(syntax: string): string[] {
  return syntax.match(/(?<![\w-])[A-Z][A-Z-]+(?![\w-])/g) ?? [];
}
