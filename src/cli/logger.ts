import pino from "pino";
import type { Logger, LogLevel } from "../platform/logger.ts";
import { LossyOutput } from "../platform/lossy-output.ts";
import { visible } from "../remote/escape.ts";
import { colorsFor } from "./print/output.ts";

/** Creates a logger that writes to standard error: text on a terminal, JSON lines otherwise. */
export function createLogger(level: LogLevel, nodeId: string): Logger {
  const options: pino.LoggerOptions = {
    level,
    base: { node: nodeId },
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label) => ({ level: label }) },
  };
  const { stderr } = process;
  const output = new LossyOutput(stderr, (lines, code) => log.error(lossText(lines, code)));
  // Pino's default destination would exit the process on a write error, and block on a slow reader.
  const log = pino(options, {
    write: (line) => output.write(stderr.isTTY ? `${textOfLine(line, stderr)}\n` : line),
  });
  const logger = {
    error: (message: string) => log.error(message),
    info: (message: string) => log.info(message),
    debug: (message: string) => log.debug(message),
    isDebugging: level === "debug",
    setLevel(next: LogLevel): void {
      log.level = next;
      logger.isDebugging = next === "debug";
    },
  };
  return logger;
}

/**
 * Returns the message that reports how many log lines were dropped. It is logged once the output works again.
 */
export function lossText(lines: number, code: string): string {
  return `${lines} ${lines === 1 ? "line is" : "lines are"} missing here: the log could not be written (${code})`;
}

/**
 * Converts a pino JSON line to readable text: "12:34:56.789 info  a client connected". Any other line, such
 * as a partial one from a killed node, is returned unchanged.
 */
export function textOfLine(line: string, stream: NodeJS.WriteStream): string {
  if (!line.startsWith('{"level":') || !line.trimEnd().endsWith("}")) return line;
  const { level, time, msg } = JSON.parse(line) as { level: string; time: string; msg: string };
  const colors = colorsFor(stream);
  const paint = level === "error" ? colors.red : level === "debug" ? colors.dim : String;
  return `${colors.dim(time.slice(11, 23))} ${paint(`${level.padEnd(5)} ${visible(msg)}`)}`;
}
