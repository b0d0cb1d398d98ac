import assert from "node:assert/strict";
import type { Prng } from "../../../sim/prng.ts";
import type { Job, KvClient } from "../../../src/client/index.ts";
import { startWorker } from "../../client/workers.ts";
import { until } from "../../support/until.ts";
import { dayMs, hourMs, type Work } from "./work.ts";

const queue = "orders";
const groups = ["mails", "billing"];
const jobsPerWorkerMax = 4;

/** The progress of one job in one group. */
interface Progress {
  readonly id: string;
  readonly group: string;
  state: "waiting" | "delayed" | "running" | "dead" | "finished" | "canceled";
  /** The attempts that count, and all calls of a handler. */
  attempts: number;
  calls: number;
  /** Whether the delay outlasts the test. */
  readonly isDistant: boolean;
}

type Outcome = "finish" | "fail" | "refuse" | "hang";

/** Background jobs in two groups. Each finished job appends its ID to the list that is named after the group. */
export class JobWork implements Work {
  readonly #random: Prng;
  readonly #all: Progress[] = [];
  /** The violations that handlers have found. A worker would treat an exception as a failed attempt. */
  readonly #violations: string[] = [];

  constructor(random: Prng) {
    this.#random = random;
  }

  async step(client: KvClient): Promise<void> {
    const random = this.#random;
    if (this.#all.length === 0)
      for (const group of groups) await client.call("XGROUP", "CREATE", queue, group, 0, "MKSTREAM");
    const group = random.pick(groups);
    // The workers always have a backlog, because an idle one might tidy up what a busy one leaves behind.
    if (this.#where("waiting", group).filter(({ calls }) => calls === 0).length <= jobsPerWorkerMax) {
      await this.#add(client, random.pick([3, 70, 70]), random.chance(0.2) ? dayMs : hourMs);
      await this.#add(client, jobsPerWorkerMax + 1 + random.below(4), 0);
    }
    await this.#work(client, group);
    if (random.chance(0.5)) await this.#cancel(client);
    if (random.chance(0.3)) await this.#retry(client);
  }

  handOver(): void {
    for (const job of this.#where("delayed")) if (!job.isDistant) job.state = "waiting";
  }

  async observe(client: KvClient): Promise<void> {
    const jobs = client.jobs(queue);
    const needed = this.#all.filter(({ state }) => ["waiting", "delayed", "running"].includes(state));
    assert.deepEqual(this.#violations, []);
    assert.equal(await jobs.size(), new Set(idsOf(needed)).size);
    const letters = await jobs.deadLetters.range().toArray();
    assert.deepEqual(
      letters.map(({ fields }) => `${fields.job} ${fields.group} ${fields.attempts}`).sort(),
      this.#where("dead")
        .map(({ id, group, attempts }) => `${id} ${group} ${attempts}`)
        .sort(),
    );
    for (const group of groups) {
      assert.deepEqual((await client.list(group).range()).sort(), idsOf(this.#where("finished", group)));
      const states = ["waiting", "delayed", "running", "dead"] as const;
      const counts = states.map((state) => [state, this.#where(state, group).length]);
      assert.deepEqual(await jobs.counts(group), Object.fromEntries(counts), group);
    }
  }

  async finish(client: KvClient): Promise<void> {
    for (let i = 0; i < 10; i++) await this.#cancel(client);
    for (const job of this.#where("running")) job.state = "waiting";
    for (const group of groups) {
      const handler = (job: Job<unknown>): Promise<void> => this.#finish(this.#begin(job, group), job);
      await using _ = startWorker(client, queue, handler, { concurrency: 20 }, group);
      await until(() => this.#where("waiting", group).length === 0).catch(() =>
        assert.fail(`${this.#where("waiting", group).length} due jobs of the group ${group} have not run`),
      );
    }
  }

  #where(state: Progress["state"], group?: string): Progress[] {
    return this.#all.filter((job) => job.state === state && (group ?? job.group) === job.group);
  }

  async #add(client: KvClient, count: number, delay: number): Promise<void> {
    const adding = Array.from({ length: count }, (_, i) => client.jobs(queue).add(i, { delay }));
    const state = delay > 0 ? "delayed" : "waiting";
    for (const id of await Promise.all(adding))
      for (const group of groups)
        this.#all.push({ id, group, state, attempts: 0, calls: 0, isDistant: delay === dayMs });
  }

  /** Runs a worker for a few jobs. It then stops in order, unless its last job hangs. */
  async #work(client: KvClient, group: string): Promise<void> {
    const random = this.#random;
    const outcomes = Array.from({ length: random.below(jobsPerWorkerMax) }, () =>
      random.pick<Outcome>(["finish", "fail"]),
    );
    outcomes.push(random.pick<Outcome>(["finish", "finish", "hang", "refuse"]));
    const backoff = random.chance(0.5) ? [hourMs] : [];
    const stop = new AbortController();
    await new Promise<void>((resolve, reject) => {
      const handler = async (job: Job<unknown>): Promise<void> => {
        const [progress, outcome] = [this.#begin(job, group), outcomes.shift()];
        if (outcome === "hang") return new Promise(() => resolve());
        try {
          if (outcome === "finish") return await this.#finish(progress, job);
          if (outcome === "refuse") {
            Object.assign(progress, { state: "waiting", attempts: progress.attempts - 1 });
            await writeToFullStore(client);
          }
          progress.state = job.attempt > backoff.length ? "dead" : "delayed";
          throw new Error("the mail server is down");
        } finally {
          if (outcomes.length === 0) stop.abort();
        }
      };
      const options = { backoff, takeOver: hourMs, signal: stop.signal, onInterrupted: () => {} };
      client.consume(queue, group, handler, options).then(resolve, reject);
    });
  }

  #begin({ id, attempt }: Job<unknown>, group: string): Progress {
    const job = this.#all.find((each) => each.id === id && each.group === group)!;
    if (job.state !== "waiting" || attempt !== job.attempts + 1)
      this.#violations.push(`attempt ${attempt} has started for ${JSON.stringify(job)}`);
    return Object.assign(job, { state: "running", attempts: attempt, calls: job.calls + 1 });
  }

  async #finish(progress: Progress, job: Job<unknown>): Promise<void> {
    await job.done((tx) => tx.add((keys) => keys.list(progress.group).push(job.id)));
    progress.state = "finished";
  }

  /** Cancels a job that no handler has received, or tries to cancel one that has used an attempt. */
  async #cancel(client: KvClient): Promise<void> {
    const { id } = this.#random.pick(this.#all);
    const copies = this.#all.filter((job) => job.id === id);
    const isNew = copies.every(({ calls, state }) => calls === 0 && state !== "canceled");
    if (!isNew && copies.every(({ attempts }) => attempts === 0)) return;
    assert.equal(await client.jobs(queue).cancel(id), isNew, `cancel of ${JSON.stringify(copies)}`);
    if (isNew) for (const job of copies) job.state = "canceled";
  }

  async #retry(client: KvClient): Promise<void> {
    const jobs = client.jobs(queue);
    const [letter] = await jobs.deadLetters.range().toArray();
    if (letter === undefined) return;
    assert.ok(await jobs.retry(letter.id));
    const job = this.#where("dead", letter.fields.group).find(({ id }) => id === letter.fields.job)!;
    Object.assign(job, { state: "waiting", attempts: 0 });
  }
}

function idsOf(jobs: readonly Progress[]): string[] {
  return jobs.map(({ id }) => id).sort();
}

/** Rejects with OOM. The store has space again afterwards. */
async function writeToFullStore(client: KvClient): Promise<void> {
  await client.call("CONFIG", "SET", "maxmemory", 1);
  await client.set("refused", 1).finally(() => client.call("CONFIG", "SET", "maxmemory", 0));
}
