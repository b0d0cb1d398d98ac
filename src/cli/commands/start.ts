import { type Command, Option, type OptionValues } from "commander";
import { UsageError } from "../../base/errors.ts";
import type { RunningNode } from "../../node/node.ts";
import type { NodeConfig } from "../../node/node-config.ts";
import type { Logger } from "../../platform/logger.ts";
import type { MemoryShare } from "../../server/memory/container.ts";
import { ConfigError } from "../../settings/config-error.ts";
import type { MemberRole } from "../../supervisor/member-config.ts";
import { type OpenPort, portsMessage, recordingPorts } from "../cluster/open-ports.ts";
import { exitSoon, onStopSignals } from "../cluster/stop-signals.ts";
import { exitCodeOf, exitCodes } from "../failure.ts";
import { advancedHeading } from "../help.ts";
import { banner, ownCommand, printBanner } from "../print/banner.ts";
import { colorsFor, ignoreOutputErrors } from "../print/output.ts";

/** Registers `kvorum start`. `addOptions` adds a flag for each setting. */
export function addStartCommand(program: Command, addOptions: (command: Command) => Command): void {
  addOptions(program.command("start"))
    .optionsGroup(advancedHeading)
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
    .usage("[FILE] [options]")
    .addHelpText(
      "after",
      "\nExamples:\n  kvorum start --data ./data/n1\n  kvorum start --memory --listen 127.0.0.1:7000\n  kvorum start --shards 4\n  kvorum start redis.conf --port 7000\n\nDurations also accept a unit, as in 1m. For complete configurations, see docs/operations/production.md.",
    )
    .action((_options: unknown, command: Command) =>
      start(command).then(
        () => exitSoon(exitCodes.done),
        (error: unknown) => {
          exitSoon(exitCodeOf(error));
          throw error;
        },
      ),
    );
}

async function start(command: Command): Promise<void> {
  const { readConfigOf } = await import("../setting-options.ts");
  const { config: machine, refusals, warnings, notes } = await readConfigOf(command);
  if (refusals.length > 0) throw new ConfigError(refusals);
  const options = command.opts();
  const role: MemberRole | undefined = options.shardMember && JSON.parse(options.shardMember);
  const config =
    role === undefined
      ? machine
      : (await import("../../supervisor/member-config.ts")).memberConfig(machine, role);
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
    if (!config.memory) await warnOfShards(config.data, logger);
    return runNode(config, logger, options);
  }
  const { runMachine } = await import("../shards/run-machine.ts");
  await runMachine(config, logger, {
    removedExitCode: removedExitCodeOf(options.removedExitCode),
    readyFile: options.readyFile,
    rejoinMarker: options.rejoinMarker,
  });
}

/** Warns if the directory also has members of other shards, which a single node leaves down. */
async function warnOfShards(data: string, logger: Logger): Promise<void> {
  const { systemDisk } = await import("../../platform/disk/disk-system.ts");
  const files = new (await import("../../supervisor/machine-files.ts")).MachineFiles(systemDisk, data);
  const shards: number[] = [];
  // The node itself explains a directory that cannot be read.
  for (const shard of await files.shards().catch(() => []))
    if (await files.hasData(shard).catch(() => true)) shards.push(shard);
  for (const shard of shards)
    logger.error(
      `${data} has a member of shard ${shard}, which this process does not run: add --shards ${shards.length + 1}`,
    );
}

/** Runs a node in this process. `member` is given if a supervisor has started it. */
async function runNode(
  config: NodeConfig,
  logger: Logger,
  options: OptionValues,
  member?: { readonly role: MemberRole; readonly machine: NodeConfig },
): Promise<void> {
  const { NodeRunner } = await import("../../supervisor/node-runner.ts");
  const { systemPlatform } = await import("../../platform/platform.ts");
  const { tuneGarbageCollector } = await import("../../platform/gc-tuning.ts");
  tuneGarbageCollector();
  const ports = new Set<OpenPort>();
  const runner = new NodeRunner({
    config,
    logger,
    platform: { ...systemPlatform, net: recordingPorts(systemPlatform.net, ports) },
    member: member && { shard: member.role.shard, machineData: member.machine.data },
    removedExitCode: removedExitCodeOf(options.removedExitCode),
    resetsDefaultUser: options.resetDefaultUser === true,
    rejoinMarker: options.rejoinMarker,
    onAccess: (access) => process.send?.(access, () => {}),
  });
  await runner.start();
  const isSupervised = member !== undefined && process.send !== undefined;
  const stop = onStopSignals(logger, () => runner.stop(), member !== undefined);
  if (isSupervised) stopWithParent(stop);
  if (member?.role.containerBytes !== undefined)
    process.on("message", (share: MemoryShare) => runner.node.resize(share));
  if (await runner.node.ready) {
    logger.info(portsMessage(ports));
    // With a callback, `send` does not throw if the parent has just died.
    if (isSupervised) process.send?.("ready", () => {});
    else announce(runner.node, config, ports);
  }
  await runner.untilStopped();
  logger.info("stopped");
}

function removedExitCodeOf(text: string = String(exitCodes.failed)): number {
  if (/^\d+$/.test(text) && Number(text) <= 255) return Number(text);
  throw new UsageError(`--removed-exit-code: expected a number from 0 to 255, got ${JSON.stringify(text)}`);
}

function announce(node: RunningNode, config: NodeConfig, ports: Iterable<OpenPort>): void {
  const program = ownCommand();
  const greeting = { config, address: node.address, ports, pid: process.pid, program };
  printBanner(banner(greeting, colorsFor(process.stdout)), "Ctrl-C stops it.");
}

/** Stops the node when its supervisor exits, because Ctrl-C could no longer reach it. */
function stopWithParent(stop: () => void): void {
  if (!process.connected) stop();
  process.once("disconnect", stop);
  process.channel?.unref();
}
