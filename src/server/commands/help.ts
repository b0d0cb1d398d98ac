import type { Command } from "../../protocol/commands/definition.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";

/** Writes the reply to a HELP subcommand from the command definitions, in Redis' layout. */
export function writeHelp(out: ReplyWriter, container: Command): void {
  const lines = [`${container.name.toUpperCase()} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`];
  if (container.arity === -1) lines.push("(no subcommand)", `    ${container.summary}.`);
  for (const { name, syntax, summary, isInternal } of container.children) {
    if (name !== "help" && !isInternal)
      lines.push(`${name.toUpperCase()} ${syntax}`.trimEnd(), `    ${summary}.`);
  }
  lines.push("HELP", "    Prints this help.");
  out.array(lines.length);
  for (const line of lines) out.simple(line);
}
