import { constants } from "node:os";

/**
 * As PID 1 in a container, a process receives only the signals that it has a handler for. Install one, so
 * that Ctrl-C and `docker stop` terminate every command, with the conventional exit code of 128 + signal
 * number.
 */
if (process.pid === 1) {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    process.on(signal, () => {
      const isOnlyHandler = process.listenerCount(signal) === 1;
      if (isOnlyHandler) process.exit(128 + constants.signals[signal]);
    });
}
