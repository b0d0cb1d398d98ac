import { homedir } from "node:os";
import { join } from "node:path";
import type { Command } from "commander";
import { addOneShotOptions, callOnce } from "./commands/one-shot.ts";
import { runScript } from "./commands/script.ts";
import { printer } from "./print/output.ts";
import { ShellHistory } from "./shell/history.ts";
import { runShell } from "./shell/shell.ts";
import { targetOf } from "./target.ts";

export function addCliCommand(program: Command): void {
  addOneShotOptions(program.command("cli [command...]"))
    .addHelpText("after", examples)
    .action((words: string[], _options: unknown, command: Command) =>
      runShellOrCommand(words, command.optsWithGlobals()),
    );
}

const examples = `
Examples:
  kvorum cli
  kvorum cli -c 127.0.0.1:7000 SET greeting hello
  printf 'INCR counter\\nGET counter\\n' | kvorum cli`;

async function runShellOrCommand(
  words: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  if (words.length > 0) return callOnce(words, options);
  const target = targetOf(options);
  const print = printer(options.json === true);
  if (!process.stdin.isTTY || !process.stdout.isTTY) return runScript(target, print);
  const history = new ShellHistory(join(homedir(), ".kvorum_history"));
  return runShell({ target, print, history, verbose: options.verbose === true });
}
