import { type AddHelpTextPosition, Command, Help } from "commander";

/** The heading in the help for options that most clusters do not need. */
export const advancedHeading = "Advanced options:";

const columns = 80;
/** A longer option has a line of its own, so that the descriptions of all others keep enough space. */
const termColumnsMax = 24;

/** A command whose help, and that of its subcommands, fits into 80 columns. */
export class NarrowCommand extends Command {
  override createCommand(name?: string): Command {
    return new NarrowCommand(name);
  }

  override createHelp(): Help {
    return new NarrowHelp();
  }

  override addHelpText(
    position: AddHelpTextPosition,
    text: Parameters<Command["addHelpText"]>[1] | string,
  ): this {
    if (typeof text !== "string") return super.addHelpText(position, text);
    return super.addHelpText(position, text.split("\n").map(wrapLine).join("\n"));
  }
}

class NarrowHelp extends Help {
  override prepareContext({ helpWidth = columns }: { helpWidth?: number }): void {
    this.helpWidth = Math.min(helpWidth, columns);
  }

  /** The long list of top-level commands has only their names. */
  override subcommandTerm(command: Command): string {
    return command.parent?.parent ? super.subcommandTerm(command) : command.name();
  }

  override padWidth(command: Command, helper: Help): number {
    return Math.min(super.padWidth(command, helper), termColumnsMax);
  }

  override formatItem(term: string, termWidth: number, description: string, helper: Help): string {
    if (term.length <= termWidth || description === "")
      return super.formatItem(term, termWidth, description, helper);
    return `  ${term}\n${super.formatItem("", termWidth, description, helper)}`;
  }
}

/** Wraps a paragraph. An indented line is an example, and stays valid in a shell. */
function wrapLine(line: string): string {
  if (line.length <= columns) return line;
  const help = new Help();
  if (!line.startsWith(" ")) return help.boxWrap(line, columns);
  // An option stays on the line of its value.
  const words = line.trim().replace(/(--\S+) (?!-)/g, "$1\0");
  const wrapped = help.boxWrap(words, columns - 6).replaceAll("\0", " ");
  return `  ${wrapped.replaceAll("\n", " \\\n    ")}`;
}
