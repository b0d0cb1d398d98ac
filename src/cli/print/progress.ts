import type { PhaseProgress } from "../../remote/progress.ts";

/** A progress bar. */
export interface Progress {
  readonly update: (done: number, total: number) => void;
  /** Removes the bar from the terminal. */
  readonly stop: () => void;
}

/**
 * Creates a progress bar on standard error. It appears only on a terminal, and only after `momentMs` has
 * elapsed.
 */
export async function progressBar(what: string): Promise<Progress> {
  if (process.stderr.isTTY !== true) return { update() {}, stop() {} };
  const { Format, SingleBar } = await import("cli-progress");
  const bar = new SingleBar({
    format: `${what} {bar} {percentage} %{eta_formatted}`,
    // The library passes a placeholder text until it has an estimate.
    formatTime: (seconds, ...rest) =>
      typeof seconds === "number" ? `, ${Format.TimeFormat(seconds, ...rest)} left` : "",
    barCompleteChar: "█",
    barIncompleteChar: "░",
    clearOnComplete: true,
    hideCursor: true,
    stream: process.stderr,
  });
  const startMs = performance.now();
  let isShown = false;
  return {
    update(done, total) {
      if (!isShown && performance.now() - startMs < momentMs) return;
      if (!isShown) bar.start(total, done);
      isShown = true;
      bar.setTotal(total);
      bar.update(done);
    },
    stop() {
      if (isShown) bar.stop();
      isShown = false;
    },
  };
}

const momentMs = 300;

/** Shows one progress bar per phase of a multi-phase task. */
export class PhaseBars implements PhaseProgress {
  #note: Pick<Progress, "stop"> | undefined;
  #bar: Progress | undefined;

  async begin(what: string, note?: string): Promise<void> {
    this.stop();
    if (note !== undefined) this.#note = progressNote(note);
    this.#bar = await progressBar(what);
  }

  update(done: number, total: number): void {
    this.#note?.stop();
    this.#bar?.update(done, total);
  }

  stop(): void {
    this.#note?.stop();
    this.#bar?.stop();
    this.#bar = undefined;
  }
}

/** Shows a status line on standard error for a task of unknown length. It appears only on a terminal. */
function progressNote(what: string): Pick<Progress, "stop"> {
  if (process.stderr.isTTY !== true) return { stop() {} };
  let isShown = true;
  process.stderr.write(`${what} …`);
  return {
    stop() {
      if (isShown) process.stderr.write("\r\u001b[2K");
      isShown = false;
    },
  };
}
