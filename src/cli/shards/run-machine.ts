import { formatAddress } from "../../base/address.ts";
import { version } from "../../base/version.ts";
import { removeIfExists } from "../../log/file-helpers.ts";
import type { NodeConfig } from "../../node/node-config.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import type { Logger } from "../../platform/logger.ts";
import { LossyOutput } from "../../platform/lossy-output.ts";
import { systemPlatform } from "../../platform/platform.ts";
import { systemProcess } from "../../platform/process.ts";
import { homeShard } from "../../protocol/shard-map.ts";
import { containerBytesOf } from "../../server/memory/container.ts";
import { ClientRelay } from "../../supervisor/client-relay.ts";
import { touch } from "../../supervisor/erase.ts";
import { failureOf } from "../../supervisor/machine-failure.ts";
import { MachineSupervisor } from "../../supervisor/supervisor.ts";
import { systemLauncher } from "../../supervisor/system-launcher.ts";
import { portLines } from "../cluster/open-ports.ts";
import { plannedPorts } from "../cluster/planned-ports.ts";
import { onStopSignals } from "../cluster/stop-signals.ts";
import { ReportedError } from "../failure.ts";
import { lossText, textOfLine } from "../logger.ts";
import { ownCommand, printBanner } from "../print/banner.ts";
import { colorsFor } from "../print/output.ts";

export interface RunOptions {
  readonly removedExitCode: number;
  /** A file that exists from when all members have first been ready until the supervisor stops. */
  readonly readyFile: string | undefined;
  readonly rejoinMarker: string | undefined;
}

/** Runs `kvorum start --shards` until a signal arrives, or until no member is left that can run. */
export async function runMachine(
  config: NodeConfig,
  logger: Logger,
  { removedExitCode, readyFile, rejoinMarker }: RunOptions,
): Promise<void> {
  if (readyFile !== undefined) await removeIfExists(systemDisk, readyFile);
  const output = new LossyOutput(process.stderr, (lines, code) => logger.error(lossText(lines, code)));
  const isRaw = !process.stderr.isTTY;
  let end = (_failure?: Error): void => {};
  const ended = new Promise<Error | undefined>((resolve) => {
    end = resolve;
  });
  let [hasBanner, isMarkedReady] = [false, false];
  const check = (): void => {
    const { processes } = supervisor.members;
    const failure = failureOf(supervisor.members, config.memory, removedExitCode);
    if (failure !== undefined) end(failure);
    if (isMarkedReady || failure !== undefined || [...processes.values()].some(({ isReady }) => !isReady))
      return;
    if (!hasBanner) printBanner(machineBanner(config, [...processes.keys()]), "Ctrl-C stops all members.");
    hasBanner = true;
    if (supervisor.awaitsAssignments) return;
    isMarkedReady = true;
    if (readyFile !== undefined)
      touch(systemDisk, readyFile).catch(({ message }: Error) => logger.error(`--ready-file: ${message}`));
  };
  const supervisor: MachineSupervisor = new MachineSupervisor({
    config,
    logger,
    platform: systemPlatform,
    launcher: systemLauncher({
      config,
      args: process.argv.slice(2),
      environment: process.env,
      onOutput: (id, line) =>
        output.write(isRaw ? `${line}\n` : `${id} ${textOfLine(line, process.stderr)}\n`),
    }),
    homeRestart: "always",
    rejoinMarker,
    relay: new ClientRelay(config, systemPlatform),
    containerBytes: containerBytesOf(config.server, systemProcess),
    onChange: check,
  });
  onStopSignals(logger, async () => end());
  await supervisor.start().then(check, end);
  const failure = await ended;
  // Assignments that arrive during the shutdown must not create the file.
  isMarkedReady = true;
  const [isClean] = await Promise.all([
    supervisor.stop(),
    readyFile !== undefined && removeIfExists(systemDisk, readyFile).catch(() => {}),
  ]);
  if (failure !== undefined) throw failure;
  if (!isClean) throw new ReportedError("a member did not stop cleanly");
  logger.info("stopped");
}

function machineBanner(config: NodeConfig, shards: readonly number[]): string {
  const { id, host, port, memory, data, sharding, place } = config;
  const hasHome = shards.includes(homeShard);
  const { bold } = colorsFor(process.stdout);
  const address = formatAddress({ host, port });
  const connect = formatAddress(place.join ?? { host, port });
  const next = hasHome ? "list" : "rebalance";
  return `
${bold(`kvorum ${version}`)} ${hasHome ? `serves on ${bold(address)}` : "runs the members that the cluster assigns to it"} (machine ${id}, pid ${process.pid})
Each shard's member is a process. Shard 0 uses port ${port}, shard 1 port ${port + sharding!.portStep}, and so on.
${memory ? "Everything is kept in memory: it is gone when this process stops." : `Data is kept in ${data}.`}${portLines(plannedPorts(config, shards), [{ host, port }])}

Try next:
  ${ownCommand()} shard ${next} -c ${connect}
`;
}
