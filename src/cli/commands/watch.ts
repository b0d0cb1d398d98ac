import type { Command } from "commander";
import type { KeyChange } from "../../client/coordination/watch.ts";
import { openClient } from "../../remote/cluster-client.ts";
import { quoted, visible } from "../../remote/escape.ts";
import { write } from "../print/output.ts";
import { addTargetOptions, targetOf } from "../target.ts";

export function addWatchCommand(program: Command): void {
  addTargetOptions(program.command("watch <prefix>"))
    .option("--initial", "print the existing keys first")
    .option("--json", "print each change as a line of JSON")
    .addHelpText("after", "\nExample:\n  kvorum watch flags/ --initial")
    .action((prefix: string, options: Record<string, unknown>) => watch(prefix, options));
}

async function watch(prefix: string, options: Readonly<Record<string, unknown>>): Promise<void> {
  await using client = await openClient(targetOf(options), { timeoutMs: 0 });
  const print = options.json === true ? JSON.stringify : lineOf;
  for await (const change of client.watch(prefix, { initial: options.initial === true, onInterrupted }))
    await write(process.stdout, `${print(change)}\n`);
}

function onInterrupted({ message }: Error): void {
  void write(
    process.stderr,
    `kvorum: the watch is interrupted, and resumes when a member is reachable: ${visible(message)}\n`,
  );
}

function lineOf({ type, key, keyBytes, value, collection }: KeyChange): string {
  const name = keyBytes === undefined ? visible(key) : quoted(keyBytes);
  if (type === "delete") return `delete ${name}`;
  return `set ${name} ${collection === undefined ? visible(value!) : `(${collection})`}`;
}
