import type { Logger, LogLevel } from "../../platform/logger.ts";
import type { NodeConfig } from "../node-config.ts";
import type { HostOptions } from "./options.ts";

const levels: readonly LogLevel[] = ["silent", "error", "info", "debug"];

/**
 * Returns a logger that prefixes messages with the node's ID, and passes those that `loglevel` selects to
 * `target`. Without a target, it prints them to standard error.
 */
export function embeddedLogger({ id, loglevel }: NodeConfig, target: HostOptions["logger"]): Logger {
  let current = loglevel;
  const method =
    (level: Exclude<LogLevel, "silent">) =>
    (message: string): void => {
      if (levels.indexOf(level) > levels.indexOf(current)) return;
      if (target === undefined) console.error(`${id}: ${message}`);
      else target[level](`${id}: ${message}`);
    };
  return {
    error: method("error"),
    info: method("info"),
    debug: method("debug"),
    get isDebugging() {
      return current === "debug";
    },
    setLevel(level) {
      current = level;
    },
  };
}
