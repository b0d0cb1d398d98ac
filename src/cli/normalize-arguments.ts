import type { Command } from "commander";
import { UsageError } from "./failure.ts";

/** Commands whose last argument is a command line of another program. */
const runners: readonly string[] = ["lock", "lease"];

/**
 * Rewrites arguments that Commander would misread. `-h HOST` becomes `--connect HOST`, for compatibility with
 * redis-cli. `--` is inserted before the command run by `kvorum lock` or `kvorum lease`, so that Commander
 * does not parse its options.
 */
export function normalizeArguments(program: Command, args: readonly string[]): string[] {
  const words = [...args];
  let command = program;
  let operands = 0;
  for (let at = 0; at < words.length && words[at] !== "--"; at++) {
    const word = words[at]!;
    const child = operands === 0 ? childNamed(command, word) : undefined;
    if (child !== undefined) command = child;
    else if (isOption(word)) {
      if (word === "-h") words[at] = meaningOfH(command, words[at + 1]);
      if (takesValue(command, words[at]!)) at++;
    } else if (++operands === command.registeredArguments.length && runners.includes(command.name()))
      return words.toSpliced(at, 0, "--");
  }
  return words;
}

function meaningOfH(command: Command, next: string | undefined): string {
  if (next === undefined || isOption(next) || childNamed(command, next) !== undefined) return "-h";
  if (takesValue(command, "--connect")) return "--connect";
  if (command.commands.length === 0) return "-h";
  throw new UsageError(`-h ${next}: options go after the command, as in kvorum get KEY -h HOST -p PORT`);
}

function childNamed({ commands }: Command, name: string): Command | undefined {
  return commands.find((child) => child.name() === name);
}

function isOption(word: string): boolean {
  return /^-[^\d.]/.test(word);
}

function takesValue({ options }: Command, word: string): boolean {
  return options.some(({ short, long, required }) => required && (word === short || word === long));
}
