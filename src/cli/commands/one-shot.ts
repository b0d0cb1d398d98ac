import { type Command, Option } from "commander";
import { UsageError } from "../../base/errors.ts";
import { blocks, isAboutKeys } from "../../client/api/call.ts";
import { commandNamed } from "../../protocol/commands/table.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { callCluster, openClient } from "../../remote/cluster-client.ts";
import { explainDenial } from "../../remote/connection-errors.ts";
import { visible } from "../../remote/escape.ts";
import { dial } from "../../remote/server-connection.ts";
import type { Target } from "../../remote/target.ts";
import { ReportedError } from "../failure.ts";
import { type Printer, printAll, printer, write } from "../print/output.ts";
import { isStreamCommand, refuseUnsupported } from "../shell/stream-commands.ts";
import { Streams } from "../shell/streams.ts";
import { addTargetOptions, targetOf } from "../target.ts";

interface OneShot {
  readonly name: string;
  readonly summary: string;
  readonly args: string;
  /** The example shown in the help text, without the leading "kvorum". */
  readonly example: string;
}

/**
 * Server commands that are available as subcommands, as in `kvorum get KEY`. All other server commands are
 * sent with `kvorum call`.
 */
const oneShots: readonly OneShot[] = [
  { name: "get", summary: "Print the value of a key", args: "<key>", example: "get greeting" },
  {
    name: "set",
    summary: "Set the value of a key",
    args: "<key> <value> [options...]",
    example: "set greeting 'hello world' EX 60",
  },
  { name: "del", summary: "Delete keys", args: "<key...>", example: "del greeting counter" },
  {
    name: "exists",
    summary: "Count how many of the keys exist",
    args: "<key...>",
    example: "exists greeting",
  },
  { name: "incr", summary: "Add one to the integer in a key", args: "<key>", example: "incr counter" },
  {
    name: "expire",
    summary: "Set the TTL of a key in seconds",
    args: "<key> <seconds> [options...]",
    example: "expire greeting 60",
  },
  {
    name: "ttl",
    summary: "Print the remaining TTL of a key in seconds",
    args: "<key>",
    example: "ttl greeting",
  },
  {
    name: "keys",
    summary: "List the keys that match a pattern",
    args: "<pattern>",
    example: "keys 'user:*'",
  },
  { name: "ping", summary: "Check that a server replies", args: "[message]", example: "ping" },
  {
    name: "info",
    summary: "Print the state and statistics of a server",
    args: "[section...]",
    example: "info memory",
  },
];

export function addOneShotCommands(program: Command): void {
  for (const { name, summary, args, example } of oneShots) {
    const row = commandNamed(name);
    const command = program.command(`${name} ${args}`).description(summary);
    const syntax =
      row === undefined ? "" : `\nAs in Redis: ${`${name.toUpperCase()} ${row.syntax}`.trim()}\n`;
    addOneShotOptions(command)
      .addHelpText("after", `${syntax}\nExample:\n  kvorum ${example}`)
      .action(async (...given: unknown[]) => {
        const words = given.slice(0, command.registeredArguments.length).flat() as (string | undefined)[];
        await callOnce([name, ...words.filter((word) => word !== undefined)], command.opts());
      });
  }
  addOneShotOptions(program.command("call <command> [args...]"))
    .description("Send any command to a server and print its reply")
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
  const ask = isAboutKeys(words) && !blocks(words) ? askCluster : askServer;
  const print = printer(options.json === true);
  const reply = await (isStreamCommand(bytes) ? stream(target, bytes, print) : ask(target, words, timeoutMs));
  if (reply === undefined) return;
  if (!(reply instanceof ReplyError)) return print(reply);
  await write(process.stderr, `kvorum: ${visible(explainDenial(reply.message))}\n`);
  throw new ReportedError(reply.message);
}

async function askCluster(target: Target, words: readonly string[], timeoutMs: number): Promise<Reply> {
  // Read from the leader, which has just responded. Another node might hang, and that takes seconds to
  // detect.
  const client = await openClient(target, { timeoutMs, readFrom: "leader" });
  try {
    return await callCluster(client, words);
  } finally {
    await client.close();
  }
}

async function askServer(target: Target, words: readonly string[], timeoutMs: number): Promise<Reply> {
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
  const line = await dial(target, { callMs: 0 });
  await line.close();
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
