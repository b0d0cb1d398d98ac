import { KvorumError } from "../base/errors.ts";

/** Why and where reading the log failed. */
export interface LogFault {
  readonly file: string;
  readonly offset: number;
  /** Sequence number and log index of the record at that offset; undefined if unknown. */
  readonly sequence: number | undefined;
  readonly index: number | undefined;
  readonly reason: string;
  /** True if the log is not corrupt but belongs to another cluster or was written by a newer release. */
  readonly isForeign: boolean;
  /** Set if a newer release wrote the segment or the record. */
  readonly kind?: "newerRelease" | undefined;
}

/** Error that aborts a log scan and carries the fault. */
export class LogDamage extends Error {
  override readonly name = "LogDamage";
  readonly fault: LogFault;

  constructor(fault: LogFault) {
    super(describeFault(fault));
    this.fault = fault;
  }
}

/** Formats a fault as one line: file, offset, record sequence number, log index and reason. */
export function describeFault({ file, offset, sequence, index, reason }: LogFault): string {
  const locationParts = [`offset ${offset}`];
  if (sequence !== undefined) locationParts.push(`record ${sequence}`);
  if (index !== undefined) locationParts.push(`index ${index}`);
  return `${file}, ${locationParts.join(", ")}: ${reason}`;
}

/** Creates the startup error for a log with this fault. */
export function startupError(fault: LogFault, directory: string): KvorumError {
  const { kind } = fault;
  if (fault.isForeign)
    return new KvorumError("ERR", `the log is not this node's: ${describeFault(fault)}`, { kind });
  return new KvorumError("ERR", `the log is corrupt: ${describeFault(fault)}. ${corruptionHelp(directory)}`, {
    kind,
  });
}

/**
 * Recovery advice to append to an error about a corrupt data directory. The failed startup has not modified
 * any file.
 */
export function corruptionHelp(directory: string): string {
  const advice = "restore a backup, or rejoin the cluster with an empty directory";
  return `Nothing was changed. "kvorum check ${directory}" shows more; ${advice}`;
}
