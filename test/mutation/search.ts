import type { Failure, Trial, TrialResult } from "./trial.ts";

export interface SearchOptions {
  run(trial: Trial): Promise<TrialResult>;
  /** Called when a test fails with this mutant alone, and passes without it. */
  onCaught(id: string, failure: Failure): void;
  /** Called for a file that fails without any mutant, and so cannot catch one. */
  onUnusable(failure: Failure): void;
  /** Called with the file and the reason when a test is skipped, usually because a program is missing. */
  onSkipped(reason: string): void;
}

/**
 * Finds the tests that catch each mutant. All uncaught mutants are active at once, so a file that passes has to run
 * only once, however many they are. If a test fails, it is repeated with parts of the mutants that it has executed.
 * A mutant that another one happens to hide is reported as a survivor.
 */
export class Search {
  /** The mutants that no test has caught, each with the files that executed it. */
  readonly survivors: Map<string, Set<string>>;
  /** The files that have passed with all survivors, or are unusable. */
  readonly finishedFiles: Set<string> = new Set();
  readonly #options: SearchOptions;

  constructor(ids: readonly string[], options: SearchOptions) {
    this.survivors = new Map(ids.map((id) => [id, new Set()]));
    this.#options = options;
  }

  /** Runs files that can share a process. Several calls can run concurrently. */
  async test(files: readonly string[], timeoutMs: number): Promise<void> {
    let remaining = files;
    while (remaining.length > 0 && this.survivors.size > 0) {
      const trial = { files: remaining, active: [...this.survivors.keys()], timeoutMs };
      const { failure, executed, skipped } = await this.#run(trial);
      for (const reason of skipped) this.#options.onSkipped(reason);
      let finished = failure === undefined ? remaining.length : remaining.indexOf(failure.file);
      if (failure !== undefined) {
        // Top-level code runs once per process, so the mutants of earlier files are suspects too.
        const suspects = [...new Set([...executed.values()].flat().reverse())];
        if (!(await this.#explain(failure, suspects, timeoutMs))) finished++;
      }
      for (const file of remaining.slice(0, finished)) this.finishedFiles.add(file);
      remaining = remaining.slice(finished);
    }
  }

  /** Returns true if a suspect has been caught, so that the failed file must run again with the others. */
  async #explain(failure: Failure, suspects: readonly string[], timeoutMs: number): Promise<boolean> {
    // A test may depend on the earlier tests of its file, so the whole file is the second attempt.
    for (const test of failure.test.length > 0 ? [failure.test, []] : [[]]) {
      if (suspects.some((id) => !this.survivors.has(id))) return true;
      const trial = { files: [failure.file], test, active: [], timeoutMs };
      const startMs = performance.now();
      const control = await this.#run(trial);
      if (control.failure === undefined) {
        // A test that is close to the limit without a mutant must not time out by chance.
        trial.timeoutMs = Math.max(timeoutMs, 3 * (performance.now() - startMs));
        // Most failures come from the mutant that was executed last. Later tests may catch those that were not executed.
        if (await this.#bisect(trial, [...new Set([...suspects, ...this.survivors.keys()])], 1)) return true;
      } else if (test.length === 0) this.#options.onUnusable(control.failure);
    }
    return false;
  }

  /** Looks for one suspect that fails the trial by itself, first among those before the index `middle`. */
  async #bisect(trial: Trial, suspects: readonly string[], middle: number): Promise<boolean> {
    for (const active of [suspects.slice(0, middle), suspects.slice(middle)]) {
      if (active.length === 0) continue;
      const { failure, executed } = await this.#run({ ...trial, active });
      if (failure === undefined) continue;
      const ids = executed.get(failure.file) ?? [];
      if (ids.length === 1) {
        if (this.survivors.delete(ids[0]!)) this.#options.onCaught(ids[0]!, failure);
        return true;
      }
      const ordered = [...new Set([...ids.toReversed(), ...active])];
      if (ids.length === 0) this.#options.onUnusable(failure);
      else if (await this.#bisect(trial, ordered, ids.length >> 1)) return true;
    }
    return false;
  }

  async #run(trial: Trial): Promise<TrialResult> {
    const result = await this.#options.run(trial);
    for (const [file, ids] of result.executed) for (const id of ids) this.survivors.get(id)?.add(file);
    return result;
  }
}
