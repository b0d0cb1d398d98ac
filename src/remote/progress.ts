/** Receives the progress of a task that has several phases. */
export interface PhaseProgress {
  /** Starts a phase that reports to `update`. `note` describes a wait before the first report. */
  begin(what: string, note?: string): Promise<void>;
  update(done: number, total: number): void;
  /** Ends the current phase. */
  stop(): void;
}
