import { writeFileSync } from "node:fs";
import type { Action, Operation, Reply } from "../../sim/history/history.ts";
import { lineOf } from "../../sim/history/history-file.ts";
import type { Numbered, ReplyOutcome } from "../../sim/history/wire.ts";

/** An operation in flight. */
export interface Begun {
  readonly process: string;
  readonly position: number;
  readonly action: Action;
  readonly mode: Operation["mode"];
  readonly node: string;
  readonly number: Numbered | undefined;
  readonly start: number;
}

/** The requests and replies of the clients in one round, and the effects that users would have noticed. */
export class HistoryLog {
  readonly operations: Operation[] = [];
  readonly counts: Record<Operation["outcome"], number> = { known: 0, unknown: 0, failed: 0 };
  /** Counts of unexpected errors, by their first word. */
  readonly errors: Map<string, number> = new Map();
  longestMs = 0;

  /** The time in whole µs, from a single clock. */
  static now(): number {
    return Math.floor(performance.now() * 1000);
  }

  end({ number, ...begun }: Begun, result: ReplyOutcome): void {
    const end = HistoryLog.now() + 1;
    const reply: Reply = result.outcome === "known" ? result.reply : null;
    this.operations.push({ ...begun, ...number, outcome: result.outcome, reply, end });
    this.counts[result.outcome]++;
    if (result.outcome === "known") this.longestMs = Math.max(this.longestMs, (end - begun.start) / 1000);
    else this.failed(result.error);
  }

  failed(error: string): void {
    const [code = ""] = error.split(" ", 1);
    this.errors.set(code, (this.errors.get(code) ?? 0) + 1);
  }

  save(path: string): void {
    writeFileSync(path, this.operations.map((one) => `${lineOf(one)}\n`).join(""));
  }
}
