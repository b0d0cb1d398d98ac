import { letterIdsSource } from "../../src/client/jobs/listing-scripts.ts";
import { retrySource } from "../../src/client/jobs/queue-scripts.ts";
import type { Value } from "../../src/http/api.ts";
import { type Group, Removal } from "../bulk/removal.ts";
import { type Argument, call, isError } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { login } from "../cluster/login.ts";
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

const lettersPerRequest = 50;

/** Retries or deletes dead letters, oldest first. */
export class LetterSweep extends Removal {
  readonly action: LetterAction;
  /** The number of dead letters that cannot be retried, by reason. They remain. */
  readonly refused = new Map<string, number>();
  readonly letters: Letters;
  /** The IDs that have been read but not sent, and the ID after which to read more, which is "" at the end. */
  #ids: string[] = [];
  #after = "0-0";

  constructor(action: LetterAction, letters: Letters) {
    super(letters.db);
    this.action = action;
    this.letters = letters;
  }

  protected async nextGroups(): Promise<readonly Group[] | undefined> {
    if (this.#ids.length === 0) {
      if (this.#after === "") return undefined;
      const { db, queue, group, lastId } = this.letters;
      const words = [
        sibling(queue, "dead"),
        this.#after,
        lastId,
        ...(group === undefined ? [] : [wire(group)]),
      ];
      const [next, ids] = items(await call(cluster.base, db, "EVAL_RO", letterIdsSource, 1, ...words));
      this.#ids = items(ids).map(shown);
      this.#after = shown(next);
    }
    return this.#ids.splice(0, lettersPerRequest).map((id) => [id]);
  }

  protected commandOf(ids: Group): Argument[] {
    const { queue } = this.letters;
    const dead = sibling(queue, "dead");
    return this.action === "Retry"
      ? ["EVAL", retrySource, 2, wire(queue), dead, ...ids, "REASON"]
      : ["XDEL", dead, ...ids];
  }

  protected onRefusal(_: Group, reply: Value): readonly Group[] | undefined {
    if (isError(reply)) return undefined;
    this.refused.set(shown(reply), 1 + (this.refused.get(shown(reply)) ?? 0));
    return [];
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
    sweep?.run();
    this.changed();
  }
}

export const sweeps = new Sweeps();
