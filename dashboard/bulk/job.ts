import type { Value } from "../../src/http/api.ts";
import { call, isError } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { login } from "../cluster/login.ts";
import { batchesOf, scanKeys } from "../keys/scan.ts";
import type { Bytes } from "../parts/bytes.ts";
import { Signal } from "../parts/signal.ts";

const redrawIntervalMs = 250;

/**
 * Work on many keys, with one request at a time. It continues in the background while another view is shown,
 * but never as another user. A stopped job can continue, and a failed one cannot.
 */
export abstract class Job extends Signal {
  readonly db: number;
  readonly startedMs = Date.now();
  status: "running" | "stopped" | "complete" | "failed" = "stopped";
  error: unknown;
  /** The approximate progress from 0 to 1, if it is known. */
  progress: number | undefined;
  readonly #steps = this.steps();
  #shouldStop = false;

  constructor(db: number) {
    super();
    this.db = db;
  }

  /** Starts or continues the job. Does not reject. */
  async run(): Promise<void> {
    if (this.status !== "stopped") return;
    const { credentials } = login;
    this.status = "running";
    this.#shouldStop = false;
    this.changed();
    const timer = setInterval(() => this.changed(), redrawIntervalMs);
    try {
      while (this.status === "running") {
        if ((await this.#steps.next()).done) this.status = "complete";
        else if (this.#shouldStop || credentials !== login.credentials) this.status = "stopped";
      }
    } catch (error) {
      this.status = "failed";
      this.error = error;
    }
    clearInterval(timer);
    this.changed();
  }

  /** Stops the job after the current request, whose result still counts. */
  stop(): void {
    this.#shouldStop = true;
  }

  /** Does the work, and yields wherever it may stop. */
  protected abstract steps(): AsyncGenerator<void, void>;

  /**
   * Yields the matching keys in batches, and an empty batch for a SCAN without matches. Updates `progress`
   * after each batch, if the user may execute DBSIZE.
   */
  protected async *scan(pattern: Bytes, type = ""): AsyncGenerator<readonly Bytes[], void> {
    const total = Number(await call(cluster.base, this.db, "DBSIZE").catch(() => 0));
    let examined = 0;
    for await (const { keys, scanned } of scanKeys(this.db, pattern, type)) {
      const added = Math.min(scanned, total) - examined;
      for (const batch of keys.length === 0 ? [keys] : batchesOf(keys)) {
        yield batch;
        examined += keys.length === 0 ? added : (added * batch.length) / keys.length;
        if (total > 0) this.progress = Math.min(0.99, examined / total);
      }
    }
  }
}

/** Whether the user may execute the command, but not with these keys. */
export function isKeyDenied(reply: Value): boolean {
  return isError(reply) && /^NOPERM .*permissions to access/.test(reply.error);
}
