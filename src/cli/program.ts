import { Command, CommanderError } from "commander";
import { version } from "../base/version.ts";
import { describe, exitCodeOf, exitCodes } from "./failure.ts";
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
    await write(process.stderr, describe(error, program.opts().verbose === true));
    return exitCodeOf(error);
  }
}

async function buildProgram(args: readonly string[]): Promise<Command> {
  const topic = topicOf(args);
  const program = new Command("kvorum")
    .description("A replicated key-value store compatible with Redis")
    .version(version)
    .option("--verbose", "show the stack trace of an error")
    .configureOutput({ outputError: (text, print) => print(`kvorum: ${usageError(text, args, topic)}\n`) })
    .showSuggestionAfterError()
    .exitOverride()
    .addHelpText("after", `\n${examples}`);
  const addOptions = await settingOptions(topic);
  for (const add of await commandsFor(topic)) add(program, addOptions);
  return program;
}

type AddOptions = (command: Command) => Command;
/** Registers one or more subcommands with the program. */
type AddCommand = (program: Command, addOptions: AddOptions) => void;

/**
 * The subcommands in help order, each with a lazy loader. Only the module of the requested command is loaded,
 * because loading all of them takes longer than most commands take to run.
 */
const commands: readonly (readonly [names: string, load: () => Promise<AddCommand>])[] = [
  ["start", async () => (await import("./commands/start.ts")).addStartCommand],
  ["cli", async () => (await import("./cli.ts")).addCliCommand],
  [
    "get set del exists incr expire ttl keys ping info call",
    async () => (await import("./commands/one-shot.ts")).addOneShotCommands,
  ],
  ["cluster", async () => (await import("./commands/cluster.ts")).addClusterCommand],
  ["status", async () => (await import("./commands/status.ts")).addStatusCommand],
  ["watch", async () => (await import("./commands/watch.ts")).addWatchCommand],
  ["lock", async () => (await import("./commands/lock.ts")).addLockCommand],
  ["lease", async () => (await import("./commands/lock.ts")).addLeaseCommand],
  ["member", async () => (await import("./commands/member.ts")).addMemberCommand],
  ["shard", async () => (await import("./commands/shard.ts")).addShardCommand],
  ["transfer", async () => (await import("./commands/member.ts")).addTransferCommand],
  ["config", async () => (await import("./commands/config.ts")).addConfigCommand],
  ["backup", async () => (await import("./commands/backup.ts")).addBackupCommand],
  ["restore", async () => (await import("./commands/restore.ts")).addRestoreCommand],
  ["remove-backups", async () => (await import("./commands/remove-backups.ts")).addRemoveBackupsCommand],
  ["import", async () => (await import("./commands/import.ts")).addImportCommand],
  ["export", async () => (await import("./commands/export.ts")).addExportCommand],
  ["recover", async () => (await import("./commands/recover.ts")).addRecoverCommand],
  ["skip", async () => (await import("./commands/skip.ts")).addSkipCommand],
  ["cert", async () => (await import("./commands/cert.ts")).addCertCommand],
  ["check", async () => (await import("./commands/check.ts")).addCheckCommand],
  ["dump-log", async () => (await import("./commands/dump-log.ts")).addDumpLogCommand],
  ["bench", async () => (await import("./commands/bench.ts")).addBenchCommand],
];

/** Loads the subcommand named `topic`. Loads all subcommands for the general help or an unknown name. */
function commandsFor(topic: string): Promise<AddCommand[]> {
  const named = commands.filter(([names]) => names.split(" ").includes(topic));
  return Promise.all((named.length > 0 ? named : commands).map(([, load]) => load()));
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
  kvorum start --memory            run a node
  kvorum set greeting "hello"      in another terminal
  kvorum cli                       a shell with history, completion and help

Exit codes: 0 success, 1 failure, 2 usage error.`;
