import { isatty } from "node:tty";
import type { Logger } from "../../platform/logger.ts";
import { exitCodes } from "../failure.ts";
import { oncePerInterrupt } from "../single-interrupt.ts";

/** Installs signal handlers: the first signal calls `stop`, and a second one exits immediately. */
export function onStopSignals(
  logger: Logger,
  stop: () => Promise<void>,
  isSupervised: boolean = false,
): void {
  let isStopping = false;
  // Node.js exits on SIGHUP even under `nohup`. Without a terminal, ignore SIGHUP as daemons do.
  const hasTerminal = [0, 1, 2].some(isatty);
  if (!hasTerminal)
    process.on("SIGHUP", () => logger.info("SIGHUP ignored: settings are only read at startup"));
  for (const signal of ["SIGINT", "SIGTERM", ...(hasTerminal ? ["SIGHUP" as const] : [])] as const) {
    const onSignal = (): void => {
      // A service manager may signal all processes of a machine, and the supervisor then signals its members too.
      if (isStopping && isSupervised) return;
      if (isStopping) process.exit(exitCodes.failed);
      isStopping = true;
      logger.info(`${signal}: answering accepted commands, then stopping; a second signal exits immediately`);
      stop().catch((error: unknown) => {
        logger.error(`the stop failed: ${String(error)}`);
        process.exit(exitCodes.failed);
      });
    };
    process.on(signal, oncePerInterrupt(onSignal));
  }
}
