import { UsageError } from "../base/errors.ts";
import type { FollowControl, FollowStatus } from "../migrate/follow/contract.ts";
import { formatKeyCount } from "../migrate/report.ts";
import { systemFiles } from "../platform/disk/files.ts";
import { exitCodes } from "./failure.ts";

/** The interval between status lines at a terminal, where each replaces the last, and in a log. */
const terminalIntervalMs = 250;
const logIntervalMs = 5_000;
/** The import counts as caught up while its lag is below this. */
const caughtUpMs = 1_000;
const largeKeysShown = 3;
const eraseLine = "\r\u001b[2K";

/** Prints the status of `kvorum import --follow` on standard error, and receives the request to finish. */
export class FollowConsole implements FollowControl {
  readonly #finishFile: string | undefined;
  readonly #asJson: boolean;
  readonly #isTerminal: boolean;
  readonly #readsInput: boolean;
  #isRequested = false;
  #deletion: { readonly file: string | undefined; isConfirmed: boolean } | undefined;
  /** The state in the last line, or "" if that was not a status. */
  #state = "";
  #printedMs = 0;

  constructor(finishFile: string | undefined, asJson: boolean) {
    if (finishFile !== undefined && systemFiles.exists(finishFile))
      throw new UsageError(`--finish-file: ${finishFile} already exists: remove it first`);
    this.#finishFile = finishFile;
    this.#asJson = asJson;
    this.#isTerminal = process.stderr.isTTY === true && !asJson;
    // With a finish file this may be a background job, which would be suspended if it read from the terminal.
    this.#readsInput = this.#isTerminal && process.stdin.isTTY === true && finishFile === undefined;
  }

  get isFinishRequested(): boolean {
    this.#isRequested ||= this.#finishFile !== undefined && systemFiles.exists(this.#finishFile);
    return this.#isRequested;
  }

  start(): void {
    process.on("exit", exitAsFailed);
    // This handler is never removed, so that a repeated signal cannot kill the process before its report.
    process.on("SIGUSR2", () => {
      this.#isRequested = true;
    });
    // Enter has no effect during a full pass, where it is more likely an accident.
    if (this.#readsInput)
      process.stdin.on("data", (input) => {
        const line = String(input).trim();
        // A mistyped confirmation must not finish the import.
        if (this.#deletion !== undefined && line !== "") this.#deletion.isConfirmed ||= line === "delete";
        else this.#isRequested ||= this.#state !== "";
      });
  }

  stop(): void {
    process.off("exit", exitAsFailed);
    if (this.#readsInput) process.stdin.destroy();
    if (this.#isTerminal) process.stderr.write(eraseLine);
  }

  notice(message: string): void {
    this.#state = "";
    const line = this.#asJson ? JSON.stringify({ message }) : message;
    process.stderr.write(`${this.#isTerminal ? eraseLine : ""}${line}\n`);
  }

  requestConfirmation(message: string, keys: number): void {
    // The count keeps a leftover file from confirming another deletion.
    const file = this.#finishFile === undefined ? undefined : `${this.#finishFile}.delete-${keys}`;
    this.#deletion = { file, isConfirmed: false };
    if (file !== undefined) this.notice(`${message}; to confirm it now, create ${file}`);
    else this.notice(this.#readsInput ? `${message}; to confirm it now, enter "delete"` : message);
  }

  get isDeletionConfirmed(): boolean {
    const { file, isConfirmed = false } = this.#deletion ?? {};
    return file === undefined ? isConfirmed : systemFiles.exists(file);
  }

  status(status: FollowStatus): void {
    if (this.#state === "")
      this.notice(`following changes; to finish, stop the application's writes, then ${this.#howToFinish}`);
    const state = status.lagMs < caughtUpMs ? "caught up" : "catching up";
    const intervalMs = this.#isTerminal ? terminalIntervalMs : logIntervalMs;
    if (state === this.#state && performance.now() - this.#printedMs < intervalMs) return;
    this.#state = state;
    this.#printedMs = performance.now();
    const line = this.#asJson
      ? JSON.stringify({ state, ...status })
      : `${state}${describeDeferred(status)}: ${describe(status)}`;
    process.stderr.write(
      this.#isTerminal ? eraseLine + line.slice(0, process.stderr.columns || undefined) : `${line}\n`,
    );
  }

  get #howToFinish(): string {
    if (this.#finishFile !== undefined) return `create ${this.#finishFile}`;
    return this.#readsInput ? "press Enter" : `send SIGUSR2 to process ${process.pid}`;
  }
}

/** Other commands exit with 0 if their output is closed. Here, that would claim that the copy is complete. */
function exitAsFailed(): void {
  process.exitCode = exitCodes.failed;
}

function describeDeferred({ deferredKeys, keptKeys }: FollowStatus): string {
  if (deferredKeys === 0) return "";
  const overwrites = keptKeys > 0 ? ` and overwrite ${keptKeys}` : "";
  return `, but the finish will delete ${formatKeyCount(deferredKeys)}${overwrites} in the destination`;
}

function describe({ pendingKeys, lagMs, finishMs, failedKeys, largeKeys }: FollowStatus): string {
  const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;
  const parts = [
    `${formatKeyCount(pendingKeys)} pending, lag ${seconds(lagMs)}, about ${seconds(finishMs)} to finish`,
  ];
  if (failedKeys > 0) parts.push(`${failedKeys} not copied`);
  if (largeKeys.length > 0)
    parts.push(`${largeKeys.length} large: ${largeKeys.slice(0, largeKeysShown).join(", ")}`);
  return parts.join("; ");
}
