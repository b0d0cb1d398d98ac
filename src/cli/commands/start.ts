import { type Command, Option, type OptionValues } from "commander";
import { KvorumError, UsageError } from "../../base/errors.ts";
import type { Removal } from "../../node/membership.ts";
import type { RunningNode } from "../../node/node.ts";
import type { NodeConfig } from "../../node/node-config.ts";
import type { Logger } from "../../platform/logger.ts";
import { LossyOutput } from "../../platform/lossy-output.ts";
import { homeShard } from "../../protocol/shard-map.ts";
import { ConfigError } from "../../settings/config-error.ts";
import type { Rejoin } from "../cluster/rejoin.ts";
import { onStopSignals } from "../cluster/stop-signals.ts";
import { exitCodeOf, exitCodes, RemovedError } from "../failure.ts";
import { banner, ownCommand } from "../print/banner.ts";
import { colorsFor, ignoreOutputErrors } from "../print/output.ts";
import { type MemberRole, memberConfig, removedExitCodes } from "../shards/member-config.ts";

/**
 * Registers `kvorum start`. `addOptions` adds a flag for each setting, but only when this command is being
 * run.
 */
export function addStartCommand(program: Command, addOptions: (command: Command) => Command): void {
  addOptions(program.command("start"))
    .addOption(
      new Option("--supervised", "report readiness over IPC, and stop when the parent exits").hideHelp(),
    )
    .addOption(
      new Option("--shard-member <JSON>", "run as a member that a supervisor has started").hideHelp(),
    )
    .option(
      "--reset-default-user",
      "reset the default user on all members to all permissions and the requirepass password",
    )
    .addOption(
      new Option(
        "--rejoin-marker <FILE>",
        "create FILE once the node is a member; while it is missing, a removed node erases its data directory and joins again",
      ).env("KVORUM_REJOIN_MARKER"),
    )
    .addOption(
      new Option(
        "--ready-file <FILE>",
        "with --shards, create FILE once all members have loaded their data, and delete it when stopping",
      ).env("KVORUM_READY_FILE"),
    )
    .addOption(
      new Option(
        "--removed-exit-code <CODE>",
        "exit with this code instead of 1 if the node is no longer a member of its cluster",
      ).env("KVORUM_REMOVED_EXIT_CODE"),
    )
    .description("Run one node, or with --shards this machine's member of each shard")
    .addHelpText(
      "after",
      "\nExamples:\n  kvorum start --data ./data/n1\n  kvorum start --memory --listen 127.0.0.1:7000\n  kvorum start --shards 4",
    )
    .action((_options: unknown, command: Command) => start(command).catch(exitSoon));
}

/** Delay before a failed process is forced to exit, so that its error message can be written. */
const exitDelayMs = 1_000;

/**
 * Rethrows a failure and schedules a forced exit, so that a supervisor sees the exit code even if a socket or
 * timer was left open.
 */
function exitSoon(error: unknown): never {
  setTimeout(() => process.exit(exitCodeOf(error)), exitDelayMs).unref();
  throw error;
}

async function start(command: Command): Promise<void> {
  const { readConfigOf } = await import("../setting-options.ts");
  const { config: machine, refusals, warnings, notes } = await readConfigOf(command);
  if (refusals.length > 0) throw new ConfigError(refusals);
  const options = command.opts();
  const role: MemberRole | undefined = options.shardMember && JSON.parse(options.shardMember);
  const config = role === undefined ? machine : memberConfig(machine, role);
  // Imported only here, so that the other commands start faster.
  const { createLogger } = await import("../logger.ts");
  ignoreOutputErrors();
  const logger = createLogger(config.loglevel, config.id);
  if (role !== undefined) return runNode(config, logger, options, { role, machine });
  // Log warnings at error level, because the operator believes that the setting is in effect.
  for (const warning of warnings) logger.error(warning);
  for (const note of notes) logger.info(note);
  if (config.loglevel === "error" && notes.length > 0)
    logger.error("some options were not applied as written: `kvorum config check` lists them");
  if (config.sharding === undefined) {
    if (!config.memory && options.supervised !== true) await warnOfShards(config.data, logger);
    return runNode(config, logger, options);
  }
  const { runMachine } = await import("../shards/run-machine.ts");
  await runMachine(config, logger, {
    removedExitCode: removedExitCodeOf(options.removedExitCode),
    readyFile: options.readyFile,
  });
}

/** Warns if the directory also has members of other shards, which a single node leaves down. */
async function warnOfShards(data: string, logger: Logger): Promise<void> {
  const files = new (await import("../shards/machine-files.ts")).MachineFiles(data);
  // The node itself explains a directory that cannot be read.
  for (const shard of await files.shards().catch(() => []))
    if (await files.hasData(shard))
      logger.error(`${data} has a member of shard ${shard}, which this process does not run: add --shards 1`);
}

/** Runs a node in this process. `member` is given if a supervisor has started it. */
async function runNode(
  config: NodeConfig,
  logger: Logger,
  options: OptionValues,
  member?: { readonly role: MemberRole; readonly machine: NodeConfig },
): Promise<void> {
  const role = member?.role;
  const { startNode } = await import("../../node/node.ts");
  const { tuneGarbageCollector } = await import("../../platform/gc-tuning.ts");
  tuneGarbageCollector();
  const ownExitCode = removedExitCodeOf(options.removedExitCode);
  const exitCodeAfter = async (removal: Removal): Promise<number> =>
    role === undefined ? ownExitCode : memberExitCode(role.shard, config.data, removal);
  const isSupervised = (options.supervised === true || role !== undefined) && process.send !== undefined;
  const isHome = (role?.shard ?? homeShard) === homeShard;
  const resetsDefaultUser = isHome && options.resetDefaultUser === true;
  const rejoin = isHome ? await rejoinOf(options.rejoinMarker, config) : undefined;
  const launch = async (given: NodeConfig): Promise<RunningNode> => {
    const node = await startNode(given, logger).catch(async (error: Error) => {
      throw (await isOutdatedCopy(config))
        ? new RemovedError(error.message, await exitCodeAfter("unconfirmed"))
        : error;
    });
    rejoin?.mark(node).catch((error: unknown) => logger.error(`--rejoin-marker: ${String(error)}`));
    if (member !== undefined && !config.memory)
      import("../shards/markers.ts")
        .then(({ unmarkWhenAdopted, unmarkWhenPromoted }) =>
          isHome
            ? unmarkWhenPromoted(node, config.data, config.id)
            : unmarkWhenAdopted(node, member.machine.data, member.role.shard),
        )
        .catch((error: unknown) =>
          logger.error(`cannot remove the marker of a new member: ${String(error)}`),
        );
    return node;
  };
  const current = new Current(await launch({ ...config, resetsDefaultUser }));
  onStopSignals(logger, () => current.stop(), role !== undefined);
  if (isSupervised) stopWithParent(current);
  if (role?.containerBytes !== undefined)
    process.on("message", (bytes: number) => current.node.resize(bytes));
  if (await current.node.ready) {
    // Pass a callback so that `send` does not throw if the parent has just died. `stopWithParent` handles
    // that case.
    if (isSupervised) process.send?.("ready", () => {});
    else printBanner(current.node, config);
  }
  for (let ending = await current.node.stopped; ending !== undefined; ending = await current.node.stopped) {
    if (ending.removal === "confirmed" && rejoin?.isAllowed) {
      logger.info(
        `${config.data} belongs to a member that was removed: erasing it to join the cluster again`,
      );
      await rejoin.erase();
    } else if (ending.removal !== undefined)
      throw new RemovedError(ending.reason, await exitCodeAfter(ending.removal));
    else if (!ending.startsAgain) throw new KvorumError("ERR", ending.reason);
    if (current.isStopRequested) break;
    current.node = await launch(config);
    if (current.isStopRequested) await current.node.stop();
    await current.node.ready;
  }
  logger.info("stopped");
}

/** Returns the exit code that tells a supervisor what to do with a removed member, whose directory is `data`. */
async function memberExitCode(shard: number, data: string, removal: Removal): Promise<number> {
  const { MachineFiles } = await import("../shards/machine-files.ts");
  if (shard === homeShard && !(await new MachineFiles(data).isHomeProvisional()))
    return removedExitCodes.keep;
  // After a failure the member is restarted, and asks for a confirmation again.
  return removal === "confirmed" ? removedExitCodes.erase : exitCodes.failed;
}

function removedExitCodeOf(text: string = String(exitCodes.failed)): number {
  if (/^\d+$/.test(text) && Number(text) <= 255) return Number(text);
  throw new UsageError(`--removed-exit-code: expected a number from 0 to 255, got ${JSON.stringify(text)}`);
}

async function rejoinOf(
  marker: string | undefined,
  { data, place }: NodeConfig,
): Promise<Rejoin | undefined> {
  if (!marker) return undefined;
  // Without an address to join, the empty directory would become a cluster of its own.
  if (place.listed.size <= 1 && place.join === undefined) return undefined;
  const rejoin = new (await import("../cluster/rejoin.ts")).Rejoin(marker, data);
  await rejoin.prepare();
  return rejoin;
}

/** Whether the data directory is marked as an outdated copy of a member's directory. */
async function isOutdatedCopy({ memory, data }: NodeConfig): Promise<boolean> {
  if (memory) return false;
  const { readIdentity } = await import("../../log/directory/identity.ts");
  const { systemDisk } = await import("../../platform/disk/disk-system.ts");
  const identity = await readIdentity(systemDisk, data).catch(() => undefined);
  return identity?.isOutdatedCopy === true;
}

/** Holds the node that this process runs, which is replaced when it has to restart (`Ending.startsAgain`). */
class Current {
  node: RunningNode;
  /** Whether the process was asked to stop, in which case the node is not restarted. */
  isStopRequested = false;

  constructor(node: RunningNode) {
    this.node = node;
  }

  stop(): Promise<void> {
    this.isStopRequested = true;
    return this.node.stop();
  }
}

function printBanner(node: RunningNode, config: NodeConfig): void {
  const program = ownCommand();
  const greeting = { config, address: node.address, pid: process.pid, program };
  new LossyOutput(process.stdout).write(banner(greeting, colorsFor(process.stdout)));
}

/** Stops the node when its parent, `kvorum cluster` or a supervisor, exits, because Ctrl-C could no longer reach it. */
function stopWithParent(current: Current): void {
  if (!process.connected) void current.stop();
  process.once("disconnect", () => void current.stop());
  process.channel?.unref();
}
