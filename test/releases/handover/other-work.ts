import assert from "node:assert/strict";
import type { Prng } from "../../../sim/prng.ts";
import type { KvClient, Turn } from "../../../src/client/index.ts";
import { startWorker } from "../../client/workers.ts";
import { until } from "../../support/until.ts";
import { dayMs, hourMs, type Work } from "./work.ts";

/** A list whose elements workers take with BLPOP. */
export class ListWork implements Work {
  readonly #random: Prng;
  readonly #elements: string[] = [];
  #pushed = 0;

  constructor(random: Prng) {
    this.#random = random;
  }

  async step(client: KvClient): Promise<void> {
    const taking = this.#random.chance(0.5) && takeTask(client);
    const added = Array.from({ length: 1 + this.#random.below(4) }, () => `task ${this.#pushed++}`);
    await client.list("tasks").push(added);
    this.#elements.push(...added);
    if (taking) assert.deepEqual(await taking, this.#elements.shift());
  }

  async observe(client: KvClient): Promise<void> {
    assert.deepEqual(await client.list("tasks").range(), this.#elements);
  }

  async finish(client: KvClient): Promise<void> {
    for (const element of this.#elements.splice(0)) assert.equal(await takeTask(client), element);
  }
}

async function takeTask(client: KvClient): Promise<unknown> {
  await using connection = await client.acquire();
  return ((await connection.call("BLPOP", "tasks", 0)) as unknown[])[1];
}

/** A stream that loops over `consume` read. Each leaves an entry unacknowledged, and returns those that it has prefetched. */
export class StreamWork implements Work {
  readonly #random: Prng;
  readonly #unfinished = new Set<string>();

  constructor(random: Prng) {
    this.#random = random;
  }

  async step(client: KvClient): Promise<void> {
    for (let n = 0; n < 5; n++) this.#unfinished.add(await client.stream("events").add({ n }));
    let left = this.#random.below(4);
    for await (const task of client.consume("events", "readers", { takeOver: hourMs })) {
      if (left-- === 0) break;
      assert.ok(this.#unfinished.delete(task.id), `${task.id} was delivered again`);
      await task.done();
    }
  }

  async observe(client: KvClient): Promise<void> {
    const [group] = (await client.call("XINFO", "GROUPS", "events")) as unknown as Map<string, number>[];
    assert.equal(group!.get("pending")! + group!.get("lag")!, this.#unfinished.size);
  }

  async finish(client: KvClient): Promise<void> {
    for await (const task of client.consume("events", "readers")) {
      assert.ok(this.#unfinished.delete(task.id), `${task.id} was delivered again`);
      await task.done();
      if (this.#unfinished.size === 0) break;
    }
  }
}

/** Transactions that each add a job and count it. The server stops while one is in flight. */
export class OutboxWork implements Work {
  #acknowledged = 0;
  #sent = 0;

  async step(client: KvClient): Promise<void> {
    const number = ++this.#sent;
    await client
      .transaction()
      .increment("outbox:count")
      .add((keys) => keys.jobs("outbox").add(number))
      .commit();
    this.#acknowledged = number;
  }

  async writeUntilStopped(client: KvClient): Promise<never> {
    for (;;) await this.step(client);
  }

  async observe(client: KvClient): Promise<void> {
    const count = Number(await client.get("outbox:count"));
    assert.ok(count >= this.#acknowledged && count <= this.#sent, `${count} of ${this.#sent} transactions`);
    assert.equal((await client.jobs("outbox").size()) + (await client.list("outbox:sent").size()), count);
  }

  async finish(client: KvClient): Promise<void> {
    await using _ = startWorker<number>(client, "outbox", (job) =>
      job.done((tx) => tx.add((keys) => keys.list("outbox:sent").push(job.payload))),
    );
    await until(async () => (await client.jobs("outbox").size()) === 0);
    const sent = await client.list("outbox:sent").range();
    assert.deepEqual(
      sent,
      Array.from(sent, (_, i) => String(i + 1)),
    );
  }
}

/** Locks, some of which are still held at the handover. */
export class LockWork implements Work {
  readonly #random: Prng;
  readonly #held = new Map<string, Turn>();
  #lastToken = 0;

  constructor(random: Prng) {
    this.#random = random;
  }

  async step(client: KvClient): Promise<void> {
    const name = `locks/${this.#random.below(4)}`;
    const lock = this.#held.get(name);
    if (lock === undefined) return void this.#held.set(name, await this.#acquire(client, name));
    await lock.release();
    this.#held.delete(name);
  }

  async observe(client: KvClient): Promise<void> {
    const keys = await client.range("locks/").toArray();
    assert.deepEqual(
      keys.map(({ key, created }) => `${key} ${created}`).sort(),
      [...this.#held.values()].map(({ key, token }) => `${key} ${token}`).sort(),
    );
  }

  async finish(client: KvClient): Promise<void> {
    for (const [name, { key }] of this.#held) {
      assert.equal(await client.lock(name, { wait: 0 }), null, `${name} has two holders`);
      const waiting = this.#acquire(client, name);
      await client.call("LEASE", "REVOKE", BigInt(`0x${key.slice(name.length + 1)}`));
      await (await waiting).release();
    }
    this.#held.clear();
  }

  async #acquire(client: KvClient, name: string): Promise<Turn> {
    const lock = await client.lock(name, { ttl: dayMs });
    assert.ok(lock.token > this.#lastToken, "the fencing token has not increased");
    this.#lastToken = lock.token;
    return lock;
  }
}

/** A configuration, partly in a JSON document and partly in keys. */
export class ConfigWork implements Work {
  readonly #random: Prng;
  readonly #model: Record<"limits" | "flags", Record<string, unknown>> = { limits: {}, flags: { on: true } };
  #exists = false;

  constructor(random: Prng) {
    this.#random = random;
  }

  async step(client: KvClient): Promise<void> {
    const random = this.#random;
    if (!this.#exists) {
      await client.json.set("app", "$", { limits: {} });
      await client.set("app/flags/on", "true");
      this.#exists = true;
    }
    const [section, field] = [random.pick(["limits", "flags"] as const), `field${random.below(3)}`];
    const value = random.pick<unknown>([random.below(100), "007", "größe", false, [1, 2], { depth: 1 }]);
    await using config = await client.config("app");
    await config.set(`${section}/${field}`, value);
    this.#model[section][field] = value;
  }

  async observe(client: KvClient): Promise<void> {
    await using config = await client.config("app");
    assert.deepEqual(structuredClone(config.current), this.#model);
  }

  finish(client: KvClient): Promise<void> {
    return this.step(client);
  }
}
