import { type Command, CommanderError } from "commander";
import { version } from "../base/version.ts";
import { withoutCredentialsOf } from "../platform/net/url-credentials.ts";
import { describe, exitCodeOf, exitCodes } from "./failure.ts";
import { NarrowCommand } from "./help.ts";
import { normalizeArguments } from "./normalize-arguments.ts";
import { write } from "./print/output.ts";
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
  const addOptions = await settingOptions(topic);
  for (const [heading, add] of await commandsFor(topic)) add(program.commandsGroup(heading), addOptions);
  return program.helpCommand("help [command]", "Show the options and examples of a command");
}

type AddOptions = (command: Command) => Command;
/** Registers one or more subcommands with the program. */
type AddCommand = (program: Command, addOptions: AddOptions) => void;

/**
 * The subcommands under their headings in the help, each with a lazy loader. Only the module of the requested command is loaded,
 * because loading all of them takes longer than most commands take to run.
 */
const groups: Readonly<
  Record<string, readonly (readonly [names: string, load: () => Promise<AddCommand>])[]>
> = {
  "Run nodes:": [
    ["start", async () => (await import("./commands/start.ts")).addStartCommand],
    ["cluster", async () => (await import("./commands/cluster.ts")).addClusterCommand],
    ["config", async () => (await import("./commands/config.ts")).addConfigCommand],
    ["cert", async () => (await import("./commands/cert.ts")).addCertCommand],
  ],
  "Execute commands:": [
    ["cli", async () => (await import("./cli.ts")).addCliCommand],
    [
      "get set del exists incr expire ttl keys ping info call",
      async () => (await import("./commands/one-shot.ts")).addOneShotCommands,
    ],
  ],
  "Coordinate programs:": [
    ["watch", async () => (await import("./commands/watch.ts")).addWatchCommand],
    ["lock", async () => (await import("./commands/lock.ts")).addLockCommand],
    ["lease", async () => (await import("./commands/lock.ts")).addLeaseCommand],
  ],
  "Manage a cluster:": [
    ["status", async () => (await import("./commands/status.ts")).addStatusCommand],
    ["member", async () => (await import("./commands/member.ts")).addMemberCommand],
    ["transfer", async () => (await import("./commands/member.ts")).addTransferCommand],
    ["shard", async () => (await import("./commands/shard.ts")).addShardCommand],
  ],
  "Back up and restore:": [
    ["backup", async () => (await import("./commands/backup.ts")).addBackupCommand],
    ["restore", async () => (await import("./commands/restore.ts")).addRestoreCommand],
    ["remove-backups", async () => (await import("./commands/remove-backups.ts")).addRemoveBackupsCommand],
    ["check", async () => (await import("./commands/check.ts")).addCheckCommand],
    ["dump-log", async () => (await import("./commands/dump-log.ts")).addDumpLogCommand],
  ],
  "Migrate:": [
    ["import", async () => (await import("./commands/import.ts")).addImportCommand],
    ["export", async () => (await import("./commands/export.ts")).addExportCommand],
  ],
  "Repair a cluster:": [
    ["recover", async () => (await import("./commands/recover.ts")).addRecoverCommand],
    ["skip", async () => (await import("./commands/skip.ts")).addSkipCommand],
  ],
  "Other commands:": [["bench", async () => (await import("./commands/bench.ts")).addBenchCommand]],
};

/** Loads the subcommand named `topic`. Loads all subcommands for the general help or an unknown name. */
function commandsFor(topic: string): Promise<(readonly [heading: string, add: AddCommand])[]> {
  const all = Object.entries(groups).flatMap(([heading, commands]) =>
    commands.map(([names, load]) => ({ heading, names, load })),
  );
  const named = all.filter(({ names }) => names.split(" ").includes(topic));
  return Promise.all(
    (named.length > 0 ? named : all).map(async ({ heading, load }) => [heading, await load()] as const),
  );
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
