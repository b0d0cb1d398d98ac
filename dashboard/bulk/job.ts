import type { Value } from "../../src/http/api.ts";
import { call, Failure, isError } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { login } from "../cluster/login.ts";
import { batchesOf, scanKeys } from "../keys/scan.ts";
import type { Bytes } from "../parts/bytes.ts";
import { Signal } from "../parts/signal.ts";

const redrawIntervalMs = 250;
const retryDelayMs = 500;

/**
 * Work on many keys, with one request at a time. It continues in the background while another view is shown,
 * but never as another user. A stopped job can continue, and a failed one cannot. A temporary failure is retried
 * until the job is stopped.
 */
export abstract class Job extends Signal {
  readonly db: number;
  readonly startedMs = Date.now();
  status: "running" | "stopped" | "complete" | "failed" = "stopped";
  error: unknown;
  /** The temporary failure of the last step, if any. */
  obstacle: Failure | undefined;
  /** The approximate progress from 0 to 1, if it is known. */
  progress: number | undefined;
  #steps = this.steps();
  #credentials = login.credentials;
  /** Whether `#work` is running, which it still does while a stopped job awaits its last reply. */
  #isWorking = false;

  constructor(db: number) {
    super();
    this.db = db;
  }

  /** Starts or continues the job. */
  run(): void {
    if (this.status !== "stopped") return;
    this.#credentials = login.credentials;
    this.status = "running";
    if (!this.#isWorking) void this.#work();
    this.changed();
  }

  /** Stops the job at once. The reply to a request that has been sent still counts. */
  stop(): void {
    if (this.status !== "running") return;
    this.status = "stopped";
    this.changed();
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    const timer = setInterval(() => this.changed(), redrawIntervalMs);
    while (this.status === "running") {
      await this.#step();
      if (this.#credentials !== login.credentials) this.stop();
    }
    clearInterval(timer);
    this.#isWorking = false;
    this.changed();
  }

  async #step(): Promise<void> {
    try {
      if ((await this.#steps.next()).done) this.status = "complete";
      this.obstacle = undefined;
    } catch (error) {
      if (error instanceof Failure && error.isTemporary) {
        this.obstacle = error;
        this.#steps = this.steps();
        await new Promise((resolve) => setTimeout(resolve, retryDelayMs));
      } else {
        this.status = "failed";
        this.error = error;
      }
    }
  }

  /**
   * Does the work, and yields wherever it may stop, but not before its first request has succeeded. After a temporary
   * failure it is called again, and must not count anything twice. A scan then starts over, because its cursor is valid
   * only in one process.
   */
  protected abstract steps(): AsyncGenerator<void, void>;

  /**
   * Yields the matching keys in batches, and an empty batch for a SCAN without matches. Updates `progress`
   * after each batch, if the user may execute DBSIZE.
   */
  protected async *scan(pattern: Bytes, type = ""): AsyncGenerator<readonly Bytes[], void> {
    const total = Number(await call(cluster.base, this.db, "DBSIZE").catch(() => 0));
    let examined = 0;
    this.progress &&= 0;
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
