import type { Colors } from "picocolors/types.js";
import { nearestName } from "../../base/nearest-name.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { topLevelCommands } from "../../protocol/commands/table.ts";
import { findNamed, titleOf, topNames } from "./command-words.ts";

/** The text for `help`, `help SET` or `help CONFIG GET`. */
export function help(words: readonly string[], columns: number, colors: Colors): string {
  if (words.length === 0) return overview(columns, colors);
  const named = findNamed(words);
  if (named !== undefined) return about(named.command, colors);
  const meant = nearestName(words[0]!, topNames);
  const hint = meant === undefined ? "`help` lists all" : `did you mean ${meant}?`;
  return `There is no command ${words.join(" ").toUpperCase()}: ${hint}`;
}

function about(command: Command, colors: Colors): string {
  const usage = `${colors.bold(titleOf(command))} ${colors.dim(command.syntax)}`.trimEnd();
  const details = `${command.group} · since ${command.since} · ${command.complexity}`;
  const children = command.children.map(
    (child) => `  ${`${titleOf(child)} ${child.syntax}`.trim()}\n      ${colors.dim(child.summary)}`,
  );
  return [usage, `  ${command.summary}`, `  ${colors.dim(details)}`, ...children].join("\n");
}

function overview(columns: number, colors: Colors): string {
  const lines = ["Server commands (`help SET` explains one):"];
  for (const [group, names] of groupsOf()) {
    lines.push(`  ${colors.bold(group)}`, ...wrap(names, columns).map((line) => `    ${line}`));
  }
  return [
    ...lines,
    "Shell commands:",
    "  help [COMMAND]   clear   exit",
    "Tab completes, the arrow keys browse the history, Ctrl-C interrupts, Ctrl-D exits.",
  ].join("\n");
}

function groupsOf(): Map<string, string[]> {
  const groups = new Map<string, string[]>();
  for (const { group, name } of topLevelCommands) {
    groups.set(group, [...(groups.get(group) ?? []), name.toUpperCase()]);
  }
  return groups;
}

/** Joins words into lines that fit the terminal width. */
function wrap(words: readonly string[], columns: number): string[] {
  const lines = [""];
  for (const word of words) {
    const last = lines.at(-1)!;
    if (last === "") lines[lines.length - 1] = word;
    else if (last.length + word.length + 5 < columns) lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(word);
  }
  return lines;
}
