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
  /** Changes the level, for CONFIG SET loglevel. A logger without this method keeps its level. */
  setLevel?(level: LogLevel): void;
}

/** The log verbosity. "silent" is meant for tests and benchmarks. */
export type LogLevel = "error" | "info" | "debug" | "silent";

export const silentLogger: Logger = { error() {}, info() {}, debug() {} };

/**
 * Wraps a logger supplied by an embedding program and ignores its exceptions, so that logging cannot crash a
 * node.
 */
export function nonThrowing(logger: Logger): Logger {
  const guarded =
    <T>(method: (argument: T) => void) =>
    (argument: T): void => {
      try {
        method(argument);
      } catch {}
    };
  return {
    error: guarded((message: string) => logger.error(message)),
    info: guarded((message: string) => logger.info(message)),
    debug: guarded((message: string) => logger.debug(message)),
    get isDebugging() {
      return logger.isDebugging === true;
    },
    ...(logger.setLevel && { setLevel: guarded((level: LogLevel) => logger.setLevel?.(level)) }),
  };
}
