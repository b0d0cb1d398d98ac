import { type Command, CommanderError } from "commander";
import { version } from "../base/version.ts";
import { withoutCredentialsOf } from "../platform/net/url-credentials.ts";
import { describe, exitCodeOf, exitCodes } from "./failure.ts";
import { NarrowCommand } from "./help.ts";
import { normalizeArguments } from "./normalize-arguments.ts";
import { write } from "./print/output.ts";
import { type AddOptions, subcommands } from "./subcommands.ts";
import { usageError } from "./usage-error.ts";

/** Executes a command line. `args` excludes the program name. Resolves with the exit code. */
export async function run(args: readonly string[]): Promise<number> {
  const program = await buildProgram(args);
  try {
    await program.parseAsync(normalizeArguments(program, args), { from: "user" });
    return exitCodes.done;
  } catch (error) {
    // Commander has already printed the error or the help.
    if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.done : exitCodes.usageError;
    const inputs = [...args, ...Object.values(process.env).map(String)];
    await write(
      process.stderr,
      withoutCredentialsOf(inputs, describe(error, program.opts().verbose === true)),
    );
    return exitCodeOf(error);
  }
}

async function buildProgram(args: readonly string[]): Promise<Command> {
  const topic = topicOf(args);
  const program = new NarrowCommand("kvorum")
    .description("A replicated key-value store compatible with Redis")
    .version(version)
    .option("--verbose", "show the stack trace of an error")
    .configureOutput({ outputError: (text, print) => print(`kvorum: ${usageError(text, args, topic)}\n`) })
    .showSuggestionAfterError()
    .exitOverride()
    .addHelpText("after", `\n${examples}`);
  await addSubcommands(program, topic);
  return program.helpCommand("help [command]", "Show the options and examples of a command");
}

/**
 * Defines the subcommand named `topic`. The others get only a name and a description, for the help and for
 * suggestions, because loading them takes longer than most commands take to run.
 */
async function addSubcommands(program: Command, topic: string): Promise<void> {
  for (const [heading, entries] of Object.entries(subcommands)) {
    program.commandsGroup(heading);
    for (const [descriptions, load] of entries)
      for (const [name, description] of Object.entries(descriptions)) {
        if (name === topic) (await load())(program, await settingOptions(name), name);
        else program.command(name);
        program.commands.at(-1)!.description(description);
      }
  }
}

/** Returns the subcommand named on the command line. For `help NAME`, that is NAME. */
function topicOf(args: readonly string[]): string {
  const [first = "", second = ""] = args.filter((arg) => !arg.startsWith("-"));
  return first === "help" ? second : first;
}

async function settingOptions(topic: string): Promise<AddOptions> {
  if (topic !== "start" && topic !== "config") return (command) => command;
  return (await import("./setting-options.ts")).addSettingOptions;
}

const examples = `Example:
  kvorum start --memory            # run a node
  kvorum set greeting "hello"      # in another terminal
  kvorum cli                       # a shell with history and completion

Exit codes: 0 success, 1 failure, 2 usage error.`;
