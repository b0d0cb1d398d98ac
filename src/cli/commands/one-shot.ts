import { type Command, Option } from "commander";
import { UsageError } from "../../base/errors.ts";
import { blocks, isAboutKeys } from "../../client/api/call.ts";
import { commandNamed } from "../../protocol/commands/named.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { explainDenial } from "../../remote/connection-errors.ts";
import { visible } from "../../remote/escape.ts";
import { callClusterOnce } from "../../remote/single-call.ts";
import type { Target } from "../../remote/target.ts";
import { ReportedError } from "../failure.ts";
import { type Printer, printAll, printer, write } from "../print/output.ts";
import { isStreamCommand, refuseUnsupported } from "../shell/stream-commands.ts";
import { addTargetOptions, targetOf } from "../target.ts";

interface OneShot {
  readonly name: string;
  readonly args: string;
  /** The example shown in the help text, without the leading "kvorum". */
  readonly example: string;
}

/**
 * Server commands that are available as subcommands, as in `kvorum get KEY`. All other server commands are
 * sent with `kvorum call`.
 */
const oneShots: readonly OneShot[] = [
  { name: "get", args: "<key>", example: "get greeting" },
  { name: "set", args: "<key> <value> [options...]", example: "set greeting 'hello world' EX 60" },
  { name: "del", args: "<key...>", example: "del greeting counter" },
  { name: "exists", args: "<key...>", example: "exists greeting" },
  { name: "incr", args: "<key>", example: "incr counter" },
  { name: "expire", args: "<key> <seconds> [options...]", example: "expire greeting 60" },
  { name: "ttl", args: "<key>", example: "ttl greeting" },
  { name: "keys", args: "<pattern>", example: "keys 'user:*'" },
  { name: "ping", args: "[message]", example: "ping" },
  { name: "info", args: "[section...]", example: "info memory" },
];

export function addOneShotCommand(program: Command, _addOptions: unknown, name: string): void {
  const { args, example } = oneShots.find((one) => one.name === name)!;
  const syntax = `${name.toUpperCase()} ${commandNamed(name)!.syntax}`.trim();
  const command = addOneShotOptions(program.command(`${name} ${args}`))
    .addHelpText("after", `\nAs in Redis: ${syntax}\n\nExample:\n  kvorum ${example}`)
    .action((): Promise<void> => {
      const words = command.processedArgs.flat().filter((word) => word !== undefined);
      return callOnce([name, ...words], command.opts());
    });
}

export function addCallCommand(program: Command): void {
  addOneShotOptions(program.command("call <command> [args...]"))
    .addHelpText("after", "\nExamples:\n  kvorum call CONFIG GET maxmemory\n  kvorum call SUBSCRIBE news")
    .action((name: string, args: string[], options: Record<string, unknown>) =>
      callOnce([name, ...args], options),
    );
}

export function addOneShotOptions(command: Command): Command {
  return addTargetOptions(command)
    .addOption(
      new Option("-t, --timeout <SECONDS>", "how long to wait for the reply; 0 waits forever").default(
        "30",
        "30",
      ),
    )
    .option("--json", "print the reply as JSON");
}

/**
 * Sends one command and prints its reply; an error reply goes to standard error. A non-blocking key command
 * may be routed to any cluster member. Every other command goes to the first reachable server.
 * SUBSCRIBE and MONITOR print messages until the process is interrupted.
 */
export async function callOnce(
  words: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const bytes = words.map((word) => Buffer.from(word));
  refuseUnsupported(bytes);
  const target = targetOf(options);
  const timeoutMs = timeoutMsOf(options.timeout);
  const ask = isAboutKeys(words) && !blocks(words) ? callClusterOnce : askServer;
  const print = printer(options.json === true);
  const reply = await (isStreamCommand(bytes) ? stream(target, bytes, print) : ask(target, words, timeoutMs));
  if (reply === undefined) return;
  if (!(reply instanceof ReplyError)) return print(reply);
  await write(process.stderr, `kvorum: ${visible(explainDenial(reply.message))}\n`);
  throw new ReportedError(reply.message);
}

async function askServer(target: Target, words: readonly string[], timeoutMs: number): Promise<Reply> {
  const { dial } = await import("../../remote/server-connection.ts");
  const line = await dial(target, { callMs: timeoutMs });
  try {
    return await line.call(words);
  } finally {
    await line.close();
  }
}

/** Prints the messages of a stream command for as long as any are expected. Resolves with an error reply, if any. */
async function stream(
  target: Target,
  words: readonly Buffer[],
  print: Printer,
): Promise<ReplyError | undefined> {
  const { dial } = await import("../../remote/server-connection.ts");
  const line = await dial(target, { callMs: 0 });
  await line.close();
  const { Streams } = await import("../shell/streams.ts");
  const streams = new Streams((messages) => printAll(print, messages));
  const error = await streams.send(line.address, target, words);
  await streams.ended();
  return error;
}

function timeoutMsOf(text: unknown): number {
  const seconds = Number(text);
  if (!/^\d+(\.\d+)?$/.test(String(text)) || seconds > 1_000_000) {
    throw new UsageError(`--timeout: expected seconds, got ${JSON.stringify(text)}`);
  }
  return Math.round(seconds * 1000);
}
