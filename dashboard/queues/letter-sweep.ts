import { queueFunctions, retrySource } from "../../src/client/jobs/queue-scripts.ts";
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

/** Returns the ID after which to continue, and the IDs of some dead letters in (ARGV[1], ARGV[2]], of the group ARGV[3] if it is given. */
const idsSource = `${queueFunctions}
local ids = {}
local function visit(entry)
  if not ARGV[3] or field(entry, 'group') == ARGV[3] then ids[#ids + 1] = entry[1] end
end
return { scan(KEYS[1], ARGV[1], ARGV[2], 1000, visit), ids }`;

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
      this.action === "Retry" ? ["EVAL", retrySource, 2, wire(queue), dead, id] : ["XDEL", dead, id];
    const filter = group === undefined ? [] : [wire(group)];
    for (let after = "0-0"; after !== ""; yield) {
      const [next, ids] = items(
        await call(cluster.base, db, "EVAL_RO", idsSource, 1, dead, after, lastId, ...filter),
      );
      const [first, ...others] = items(ids).map(shown);
      // The first letter is sent alone, so that a missing permission fails one retry halfway and not a whole batch.
      for (const batch of first === undefined ? [] : [[first], ...batchesOf(others, 50)]) {
        yield;
        const replies = await callAll(cluster.base, db, batch.map(command));
        this.done += replies.filter((reply) => reply === 1).length;
        for (const { error } of replies.filter(isError)) {
          // Only the script's own errors concern a single letter.
          const [, reason] = /^(?:ERR|NOGROUP) (the (?:dead letter|group) .*)/s.exec(error) ?? [];
          if (reason === undefined) throw failureOf({ error });
          this.refused.set(reason, 1 + (this.refused.get(reason) ?? 0));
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
