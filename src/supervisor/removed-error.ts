import { KvorumError } from "../base/errors.ts";

/**
 * The data directory no longer belongs to a member of its cluster. A special `exitCode` tells a service manager
 * that a restart cannot help.
 */
export class RemovedError extends KvorumError {
  readonly exitCode: number;

  constructor(reason: string, exitCode: number) {
    super("ERR", reason);
    this.exitCode = exitCode;
  }
}
