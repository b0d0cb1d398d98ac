import { isatty } from "node:tty";
import { type Command, Option } from "commander";
import { KvorumError } from "../../base/errors.ts";
import type { Node } from "../../node/node.ts";
import type { NodeConfig } from "../../node/node-config.ts";
import type { Logger } from "../../platform/logger.ts";
import { LossyOutput } from "../../platform/lossy-output.ts";
import { ConfigError } from "../../settings/config-error.ts";
import { exitCodeOf, exitCodes } from "../failure.ts";
import { banner, ownCommand } from "../print/banner.ts";
import { colorsFor, ignoreOutputErrors } from "../print/output.ts";

/**
 * Registers `kvorum start`. `addOptions` adds a flag for each setting, but only when this command is being
 * run.
 */
export function addStartCommand(program: Command, addOptions: (command: Command) => Command): void {
  addOptions(program.command("start"))
    .addOption(
      new Option("--supervised", "report readiness over IPC, and stop when the parent exits").hideHelp(),
    )
    .option(
      "--reset-default-user",
      "reset the default user on all members to all permissions and the requirepass password",
    )
    .description("Run one node")
    .addHelpText(
      "after",
      "\nExamples:\n  kvorum start --data ./data/n1\n  kvorum start --memory --listen 127.0.0.1:7000",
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
  const { config, refusals, warnings } = await readConfigOf(command);
  if (refusals.length > 0) throw new ConfigError(refusals);
  // Imported only here, so that the other commands start faster.
  const { createLogger } = await import("../logger.ts");
  const { startNode } = await import("../../node/node.ts");
  ignoreOutputErrors();
  const logger = createLogger(config.loglevel, config.id);
  // Log warnings at error level, because the operator believes that the setting is in effect.
  for (const warning of warnings) logger.error(warning);
  const isSupervised = command.opts().supervised === true && process.send !== undefined;
  const resetsDefaultUser = command.opts().resetDefaultUser === true;
  const current = new Current(await startNode({ ...config, resetsDefaultUser }, logger));
  stopOnSignals(current, logger);
  if (isSupervised) stopWithParent(current);
  if (await current.node.ready) {
    // Pass a callback so that `send` does not throw if the parent has just died. `stopWithParent` handles
    // that case.
    if (isSupervised) process.send?.("ready", () => {});
    else printBanner(current.node, config);
  }
  for (let ending = await current.node.stopped; ending !== undefined; ending = await current.node.stopped) {
    if (!ending.startsAgain) throw new KvorumError("ERR", ending.reason);
    if (current.isStopRequested) break;
    current.node = await startNode(config, logger);
    if (current.isStopRequested) await current.node.stop();
    await current.node.ready;
  }
  logger.info("stopped");
}

/** Holds the node that this process runs, which is replaced when it has to restart (`Ending.startsAgain`). */
class Current {
  node: Node;
  /** Whether the process was asked to stop, in which case the node is not restarted. */
  isStopRequested = false;

  constructor(node: Node) {
    this.node = node;
  }

  stop(): Promise<void> {
    this.isStopRequested = true;
    return this.node.stop();
  }
}

function printBanner(node: Node, config: NodeConfig): void {
  const program = ownCommand();
  const greeting = { config, address: node.address, pid: process.pid, program };
  new LossyOutput(process.stdout).write(banner(greeting, colorsFor(process.stdout)));
}

/** Stops the node when its parent, `kvorum cluster`, exits, because Ctrl-C could no longer reach it. */
function stopWithParent(current: Current): void {
  process.once("disconnect", () => void current.stop());
  process.channel?.unref();
}

/**
 * Installs signal handlers: the first signal stops the node gracefully, and a second one exits immediately.
 */
function stopOnSignals(current: Current, logger: Logger): void {
  let isStopping = false;
  // Node.js exits on SIGHUP even under `nohup`. Without a terminal, ignore SIGHUP as daemons do.
  const hasTerminal = [0, 1, 2].some(isatty);
  if (!hasTerminal)
    process.on("SIGHUP", () => logger.info("SIGHUP ignored: settings are only read at startup"));
  for (const signal of ["SIGINT", "SIGTERM", ...(hasTerminal ? ["SIGHUP" as const] : [])] as const) {
    process.on(signal, () => {
      if (isStopping) process.exit(exitCodes.failed);
      isStopping = true;
      logger.info(`${signal}: answering accepted commands, then stopping; a second signal exits immediately`);
      current.stop().catch((error: unknown) => {
        logger.error(`the stop failed: ${String(error)}`);
        process.exit(exitCodes.failed);
      });
    });
  }
}
