import { constants, fstatSync, openSync, writeSync } from "node:fs";
import { isatty } from "node:tty";
import { limits } from "../base/limits.ts";
import { systemClock, type Timer } from "./clock.ts";

/** Delay before retrying to write buffered output. */
const retryMs = 100;
/** How long an exiting process waits for buffered output to be read. */
const endMsMax = 500;

/**
 * Called when output resumes after lines were dropped, with the number of lines and the system error code.
 */
export type LossListener = (lines: number, code: string) => void;

/**
 * Writes a node's log and startup banner without ever blocking or throwing. Output that cannot be written,
 * because the volume is full or nobody reads the pipe, is buffered in memory up to a limit. Further lines are
 * dropped and counted.
 */
export class LossyOutput {
  readonly #descriptor: number;
  readonly #onLoss: LossListener;
  #buffered: Buffer[] = [];
  #bufferedBytes = 0;
  #lostLines = 0;
  #code = "";
  #timer: Timer | undefined;

  constructor(stream: { readonly fd: number }, onLoss: LossListener = () => {}) {
    this.#descriptor = reopenNonBlocking(stream.fd);
    this.#onLoss = onLoss;
    process.once("exit", () => this.#end());
  }

  /** Writes complete lines, or buffers them if the output is blocked. */
  write(text: string): void {
    const bytes = Buffer.from(text);
    if (this.#bufferedBytes + bytes.length > limits.unprintedBytesMax) {
      this.#lostLines++;
      return;
    }
    this.#buffered.push(bytes);
    this.#bufferedBytes += bytes.length;
    if (this.#timer === undefined) this.#print();
  }

  #print(): void {
    this.#timer = undefined;
    this.#writeBuffered();
    if (this.#bufferedBytes > 0) {
      this.#timer = systemClock.after(retryMs, () => this.#print());
    } else if (this.#lostLines > 0) {
      const lines = this.#lostLines;
      this.#lostLines = 0;
      this.#onLoss(lines, this.#code);
    }
  }

  /** Writes as much buffered output as possible. The next call continues a partially written line. */
  #writeBuffered(): void {
    const bytes = this.#buffered.length === 1 ? this.#buffered[0]! : Buffer.concat(this.#buffered);
    let written = 0;
    try {
      while (written < bytes.length) written += writeSync(this.#descriptor, bytes, written);
    } catch (error) {
      this.#code = (error as NodeJS.ErrnoException).code ?? "unknown reason";
    }
    this.#bufferedBytes = bytes.length - written;
    this.#buffered = this.#bufferedBytes > 0 ? [bytes.subarray(written)] : [];
  }

  /**
   * Flushes at process exit, waiting up to `endMsMax` for a slow reader. The last lines often explain the
   * exit.
   */
  #end(): void {
    this.#timer?.cancel();
    const endMs = systemClock.monotonicMs() + endMsMax;
    while (this.#bufferedBytes > 0) {
      this.#writeBuffered();
      if (this.#bufferedBytes === 0 || this.#code !== "EAGAIN" || systemClock.monotonicMs() > endMs) return;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
    }
  }
}

/**
 * Reopens a pipe or terminal as non-blocking, if the system allows it. Writes then fail instead of blocking
 * the node when nobody reads the pipe or the terminal is stopped with Ctrl-S. Node.js makes pipes
 * non-blocking when it creates `process.stderr`, but other processes that share them may undo that, and
 * terminals stay blocking.
 */
function reopenNonBlocking(descriptor: number): number {
  if (process.platform === "win32") return descriptor;
  if (!isatty(descriptor) && !fstatSync(descriptor).isFIFO()) return descriptor;
  const flags = constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY;
  try {
    return openSync(`/dev/fd/${descriptor}`, flags);
  } catch {
    return descriptor;
  }
}
