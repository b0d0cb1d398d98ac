import type { Command } from "commander";
import { UsageError } from "../base/errors.ts";

/** Commands whose last argument is a command line of another program. */
const runners: readonly string[] = ["lock", "lease"];
/** Commands whose first argument may be a configuration file, as that of redis-server. */
const fileReaders: readonly string[] = ["start", "check"];
/** Flags whose value redis-server accepts as several arguments, and the arguments that can continue such a value. */
const listFlags: readonly string[] = ["--client-output-buffer-limit", "--latency-tracking-info-percentiles"];
const listItem = /^(?:\d|(?:normal|replica|slave|pubsub)$)/i;

/**
 * Rewrites arguments that Commander would misread. `-h HOST` becomes `--connect HOST`, for compatibility with
 * redis-cli. `--` is inserted before the command run by `kvorum lock` or `kvorum lease`, so that Commander
 * does not parse its options. Flags of redis-server that kvorum also has are joined with their arguments,
 * and `--config` is inserted before a file that follows `start` or `config check`. `help` may name a nested command.
 */
export function normalizeArguments(program: Command, args: readonly string[]): string[] {
  const words = [...args];
  let command = program;
  let operands = 0;
  for (let at = 0; at < words.length && words[at] !== "--"; at++) {
    const word = words[at]!;
    const child = operands === 0 ? childNamed(command, word) : undefined;
    if (child !== undefined) {
      command = child;
      if (fileReaders.includes(word) && takesValue(child, "--config")) insertConfigFlag(words, at + 1);
    } else if (word === "help" && rewriteHelp(command, words, at)) at--;
    else if (isOption(word)) {
      if (word === "-h") words[at] = meaningOfH(command, words[at + 1]);
      if (takesValue(command, "--config")) joinRedisArguments(words, at);
      if (takesValue(command, words[at]!)) at++;
    } else if (++operands === command.registeredArguments.length && runners.includes(command.name()))
      return words.toSpliced(at, 0, "--");
  }
  return words;
}

/** Inserts `--config` if the word at `at` is not a flag. Throws `UsageError` if a flag names a file too. */
function insertConfigFlag(words: string[], at: number): void {
  if (words[at]?.startsWith("-") !== false) return;
  if (words.some((word) => /^--config(?:-file)?(?:=|$)/.test(word)))
    throw new UsageError("there are two configuration files: omit the first argument, or --config");
  words.splice(at, 0, "--config");
}

/** Rewrites the flag at `at` if it is written in a way that only redis-server understands. */
function joinRedisArguments(words: string[], at: number): void {
  const flag = words[at]!;
  if (!listFlags.includes(flag)) return;
  while (listItem.test(words[at + 2] ?? "")) words.splice(at + 1, 2, `${words[at + 1]} ${words[at + 2]}`);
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

/**
 * Replaces the `help` at `at` with `--help` if it names a nested command. Before an unknown command it is removed, so that
 * Commander suggests a similar one. Returns false if nothing was changed.
 */
function rewriteHelp(parent: Command, words: string[], at: number): boolean {
  const [topic, nested] = words.slice(at + 1);
  if (parent.commands.length === 0 || topic === undefined || isOption(topic)) return false;
  const child = childNamed(parent, topic);
  if (child === undefined) words.splice(at, 1);
  else if (nested !== undefined && childNamed(child, nested)) words.splice(at, 3, topic, nested, "--help");
  else return false;
  return true;
}

function isOption(word: string): boolean {
  return /^-[^\d.]/.test(word);
}

function takesValue({ options }: Command, word: string): boolean {
  return options.some(({ short, long, required }) => required && (word === short || word === long));
}
