import { letterIdsSource } from "../../src/client/jobs/listing-scripts.ts";
import { retrySource } from "../../src/client/jobs/queue-scripts.ts";
import { Job } from "../bulk/job.ts";
import { type Argument, call, callAll, failureOf, isError } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { login } from "../cluster/login.ts";
import { batchesOf } from "../keys/scan.ts";
import { type Bytes, wire } from "../parts/bytes.ts";
import { Signal } from "../parts/signal.ts";
import { items, shown } from "../parts/text.ts";
import { sibling } from "./queue-data.ts";

export type LetterAction = "Retry" | "Delete";

interface Letters {
  readonly db: number;
  readonly queue: Bytes;
  /** Undefined for all groups. */
  readonly group: Bytes | undefined;
  /** The ID of the newest dead letter. A job that fails again gets a later one, so it is not retried twice. */
  readonly lastId: string;
}

/** Retries or deletes dead letters, oldest first. */
export class LetterSweep extends Job {
  readonly action: LetterAction;
  done = 0;
  /** The number of dead letters that cannot be retried, by reason. They remain. */
  readonly refused = new Map<string, number>();
  readonly letters: Letters;

  constructor(action: LetterAction, letters: Letters) {
    super(letters.db);
    this.action = action;
    this.letters = letters;
  }

  protected async *steps(): AsyncGenerator<void, void> {
    const { db, queue, group, lastId } = this.letters;
    const dead = sibling(queue, "dead");
    const command = (id: string): Argument[] =>
      this.action === "Retry"
        ? ["EVAL", retrySource, 2, wire(queue), dead, id, "REASON"]
        : ["XDEL", dead, id];
    const filter = group === undefined ? [] : [wire(group)];
    for (let after = "0-0"; after !== ""; yield) {
      const [next, ids] = items(
        await call(cluster.base, db, "EVAL_RO", letterIdsSource, 1, dead, after, lastId, ...filter),
      );
      const [first, ...others] = items(ids).map(shown);
      // The first letter is sent alone, so that a missing permission fails one retry halfway and not a whole batch.
      for (const batch of first === undefined ? [] : [[first], ...batchesOf(others, 50)]) {
        yield;
        const replies = await callAll(cluster.base, db, batch.map(command));
        this.done += replies.filter((reply) => reply === 1).length;
        for (const reason of replies.filter((reply) => typeof reply !== "number")) {
          if (isError(reason)) throw failureOf(reason);
          this.refused.set(shown(reason), 1 + (this.refused.get(shown(reason)) ?? 0));
        }
      }
      after = shown(next);
    }
  }
}

/** The latest sweep. It continues while another view is shown, and only one runs at a time. */
class Sweeps extends Signal {
  latest: LetterSweep | undefined;

  constructor() {
    super();
    login.onLogout(() => this.replace(undefined));
  }

  get isRunning(): boolean {
    return this.latest?.status === "running";
  }

  /** Stops the latest sweep, and starts `sweep`. */
  replace(sweep: LetterSweep | undefined): void {
    this.latest?.stop();
    this.latest = sweep;
    sweep?.listen(() => this.changed());
    void sweep?.run();
    this.changed();
  }
}

export const sweeps = new Sweeps();
