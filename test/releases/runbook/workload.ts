import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import type { Job, KvClient } from "../../../src/client/index.ts";
import { type StartedWorker, startWorker } from "../../client/workers.ts";
import { until } from "../../support/until.ts";

/** Hash tags in the first, second and last quarter of the slots. */
const tags = ["{b}", "{c}", "{a}"];
/** A queue whose workers run all the time. */
const liveQueue = "{a}live";
/** A queue whose workers run only between the steps, so that its jobs are outstanding during each. */
const heldQueue = "{b}held";
type Queue = typeof liveQueue | typeof heldQueue;
const group = "g";
/** A restart can use an attempt, and must not make a job a dead letter. */
const workerOptions = { takeOver: 5_000, backoff: Array.from({ length: 100 }, () => 100) };
const roundPauseMs = 200;

/** The writes and jobs of two clients, each of another release, and a model of what they must result in. */
export class Workload {
  readonly #current: KvClient;
  readonly #clients: readonly [KvClient, KvClient];
  readonly #workers: StartedWorker[];
  /** The number of jobs that must run, by queue. Each job has its ordinal as its payload. */
  readonly #added = { [liveQueue]: 0, [heldQueue]: 0 };
  /** The IDs of the jobs that do not become due during the test. */
  readonly #distant: string[] = [];
  readonly #writing: Promise<void>;
  #rounds = 0;
  #batches = 0;
  #isRunning = true;

  constructor(previous: KvClient, current: KvClient) {
    this.#current = current;
    this.#clients = [previous, current];
    this.#workers = this.#clients.map((client) => work(client, liveQueue));
    this.#writing = Promise.all([this.#write(), ...this.#workers.map(({ ended }) => ended)]).then(() => {});
    this.#writing.catch(() => {});
  }

  /** Resolves after some more rounds of writes, or rejects with the first error. */
  progress(): Promise<void> {
    const target = this.#rounds + 2;
    return Promise.race([this.#writing, until(() => this.#rounds >= target || !this.#isRunning)]);
  }

  /** Adds jobs with both clients. A worker then runs briefly, as a canary does, of the release that will not finish them. */
  async addJobs(): Promise<void> {
    const canary = this.#clients[++this.#batches % 2]!;
    for (const client of this.#clients) {
      await Promise.all(Array.from({ length: 100 }, () => this.#add(client, heldQueue, 3_000)));
      this.#distant.push(await client.jobs(heldQueue).add(0, { delay: 86_400_000 }));
    }
    await Promise.all(Array.from({ length: 50 }, (_, i) => this.#add(this.#clients[i % 2]!, heldQueue, 0)));
    const stop = new AbortController();
    const once = (job: Job<number>): Promise<unknown> => finish(heldQueue, job).finally(() => stop.abort());
    await canary.consume(heldQueue, group, once, { ...workerOptions, signal: stop.signal });
  }

  /** Checks that no write is lost or repeated, and that the workers of one release finish every due job exactly once. */
  async check(): Promise<void> {
    await this.progress();
    await this.#checkResults(liveQueue);
    await using _ = work(this.#clients[(this.#batches + 1) % 2]!, heldQueue);
    await this.#checkResults(heldQueue);
    const counts = await this.#current.jobs(heldQueue).counts(group);
    assert.deepEqual(counts, { waiting: 0, delayed: this.#distant.length, running: 0, dead: 0 });
  }

  /** Cancels the jobs that have waited through all steps. */
  async cancelDistantJobs(): Promise<void> {
    const jobs = this.#current.jobs(heldQueue);
    for (const id of this.#distant.splice(0)) assert.equal(await jobs.cancel(id), true);
    assert.equal((await jobs.counts(group)).delayed, 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isRunning = false;
    for (const worker of this.#workers) await worker[Symbol.asyncDispose]();
    await this.#writing;
  }

  async #checkResults(queue: Queue): Promise<void> {
    const keys = Array.from({ length: this.#added[queue] }, (_, i) => resultKey(queue, i + 1));
    const read = async (): Promise<unknown[]> => (await this.#current.call("MGET", ...keys)) as unknown[];
    // The assertion below explains a timeout.
    await until(async () => !(await read()).includes(null), 100).catch(() => {});
    const results = await read();
    const [never, once] = [null, "1"].map((value) => results.filter((result) => result === value).length);
    assert.equal(
      once,
      keys.length,
      `of ${keys.length} jobs in ${queue}, ${once} ran once, and ${never} never`,
    );
  }

  /** Each reply shows whether an earlier write was lost or applied twice. */
  async #write(): Promise<void> {
    for (; this.#isRunning; this.#rounds++) {
      for (const [at, client] of this.#clients.entries()) {
        const replies = await Promise.all(tags.map((tag) => client.call("INCR", `${tag}counter`)));
        assert.deepEqual(
          replies,
          tags.map(() => 2 * this.#rounds + at + 1),
        );
        await this.#add(client, liveQueue, 100 * (this.#rounds % 3));
      }
      await setTimeout(roundPauseMs);
    }
  }

  #add(client: KvClient, queue: Queue, delay: number): Promise<string> {
    return client.jobs(queue).add(++this.#added[queue], { delay });
  }
}

function work(client: KvClient, queue: Queue): StartedWorker {
  return startWorker<number>(
    client,
    queue,
    (job) => finish(queue, job),
    { ...workerOptions, concurrency: 50 },
    group,
  );
}

function finish(queue: Queue, job: Job<number>): Promise<unknown> {
  return job.done((tx) => tx.increment(resultKey(queue, job.payload)));
}

function resultKey(queue: Queue, ordinal: number): string {
  return `${queue}-result:${ordinal}`;
}
