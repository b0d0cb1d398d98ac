/**
 * A logger with three levels: error (an operator must act), info (an infrequent state change) and debug (for
 * developers). The CLI provides an implementation based on pino.
 */
export interface Logger {
  error(message: string): void;
  info(message: string): void;
  debug(message: string): void;
  /** Whether debug logging is enabled. Check this before building an expensive message. */
  readonly isDebugging?: boolean;
}

export const silentLogger: Logger = { error() {}, info() {}, debug() {} };

/**
 * Wraps a logger that an embedding program has provided. Errors that it throws are dropped, so that logging never stops a node.
 */
export function unfailing(logger: Logger): Logger {
  const tell = (level: "error" | "info" | "debug") => (message: string) => {
    try {
      logger[level](message);
    } catch {}
  };
  return {
    error: tell("error"),
    info: tell("info"),
    debug: tell("debug"),
    get isDebugging() {
      return logger.isDebugging === true;
    },
  };
}
