import { KvorumError, UsageError } from "../base/errors.ts";
import { ConnectionError, KvClientError } from "../client/errors.ts";
import { originalOf } from "../client/operations/failed-call.ts";
import { DiskError } from "../platform/disk/disk.ts";
import { explainDenial } from "../remote/connection-errors.ts";
import { ConfigError } from "../settings/config-error.ts";
import { RemovedError } from "../supervisor/removed-error.ts";

export const exitCodes = { done: 0, failed: 1, usageError: 2 } as const;

/** A failure that the command has already printed. The program exits with code 1 and prints nothing more. */
export class ReportedError extends Error {
  override readonly name = "ReportedError";
}

/**
 * A child command, such as the one run by `kvorum lock`, has failed. Its exit code becomes this program's
 * exit code.
 */
export class CommandEnded extends ReportedError {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super();
    this.exitCode = exitCode;
  }
}

export function exitCodeOf(error: unknown): number {
  if (error instanceof CommandEnded || error instanceof RemovedError) return error.exitCode;
  const isUsage = error instanceof UsageError || error instanceof ConfigError;
  return isUsage ? exitCodes.usageError : exitCodes.failed;
}

/**
 * Formats an error for the user: one line, or one per listed problem. `verbose` adds the stack trace.
 */
export function describe(error: unknown, verbose: boolean): string {
  const lines = linesOf(error);
  if (verbose && error instanceof Error) lines.push(stackOf(error));
  return lines.map((line) => `${line}\n`).join("");
}

function linesOf(error: unknown): string[] {
  if (error instanceof ReportedError) return [];
  if (error instanceof ConfigError && error.problems.length > 1) {
    const title = `kvorum: the configuration has ${error.problems.length} problems`;
    return [title, ...error.problems.map((problem) => `  ${problem}`)];
  }
  if (error instanceof KvorumError || error instanceof ConnectionError || error instanceof UsageError) {
    return `kvorum: ${error.message}`.split(/\n(?= {2}- )/).map(oneLine);
  }
  if (error instanceof KvClientError) {
    const caveat = error.applied === "maybe" ? "; it may have been executed" : "";
    return [`kvorum: ${oneLine(explainDenial(originalOf(error).message))}${caveat}`];
  }
  if (error instanceof DiskError) return [`kvorum: ${diskFailure(error)}`];
  const message = error instanceof Error ? error.message : String(error);
  return [`kvorum: internal error: ${oneLine(message)} (--verbose shows the stack trace)`];
}

function diskFailure({ code, path, message }: DiskError): string {
  const reason = diskReasons[code];
  return reason === undefined ? `the disk failed: ${message}` : `${path}: ${reason}`;
}

const diskReasons: Readonly<Record<string, string>> = {
  ENOENT: "no such file or directory",
  ENOTDIR: "no such file or directory",
  EISDIR: "it is a directory",
  EACCES: "permission denied: run this as the owner of the file",
  EPERM: "permission denied: run this as the owner of the file",
  EROFS: "the file system is read-only",
  ENOSPC: "the disk is full: free some space, then try again",
  EIO: "I/O error: see the system log; replace the disk, or restore a backup to another one",
  EDQUOT: "the quota is used up: free some space, then try again",
};

function oneLine(message: string): string {
  return message.replace(/\s*\n\s*/g, " ");
}

function stackOf(error: Error): string {
  const { cause } = error;
  return cause instanceof Error ? `${error.stack}\ncaused by ${stackOf(cause)}` : String(error.stack);
}
