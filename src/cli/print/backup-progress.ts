import type { BackupLocation } from "../../backups/locate.ts";
import { type Clock, systemClock } from "../../platform/clock.ts";

interface Output {
  readonly isTTY?: boolean;
  write(text: string): unknown;
}

/** Reports long work on backups: in a status line on a terminal, and otherwise in a log line every five seconds. */
export class BackupProgress {
  readonly #output: Output;
  readonly #clock: Clock;
  readonly #counts = new Map<string, number>();
  #part: number | undefined;

  constructor(output: Output = process.stderr, clock: Clock = systemClock) {
    this.#output = output;
    this.#clock = clock;
  }

  /** Returns the same location, but counts the files that are listed and read. */
  watch(location: BackupLocation): BackupLocation {
    const { source, archive } = location;
    return {
      ...location,
      source: { open: (path, mode) => source.open(path, mode).finally(() => this.count("read")) },
      archive: archive && {
        forEach: (visit) =>
          archive.forEach(async (file) => {
            this.count("listed");
            await visit(file);
          }),
      },
    };
  }

  /** Counts one file of the current phase. */
  count(action: string): void {
    this.#counts.set(action, (this.#counts.get(action) ?? 0) + 1);
  }

  /** Sets the completed part of the current phase, from 0 to 1. */
  readonly update = (part: number): void => {
    this.#part = part;
  };

  /** Runs one phase, which must print nothing itself. */
  async during<T>(phase: string, task: () => Promise<T>): Promise<T> {
    const output = this.#output;
    this.#counts.clear();
    this.#part = undefined;
    let erase = "";
    const timer = this.#clock.every(output.isTTY ? 300 : 5_000, () => {
      const percent = this.#part === undefined ? [] : [`${Math.floor(100 * this.#part)} %`];
      const counts = Array.from(this.#counts, ([action, count]) => `${count} files ${action}`);
      const text = [phase, ...percent, ...counts].join(", ");
      if (output.isTTY) erase = "\r\u001b[2K";
      output.write(output.isTTY ? `${erase}${text}` : `kvorum: ${text}\n`);
    });
    try {
      return await task();
    } finally {
      timer.cancel();
      if (erase !== "") output.write(erase);
    }
  }
}
