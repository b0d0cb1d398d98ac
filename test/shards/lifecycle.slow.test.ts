import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { GlideClusterClient, Logger } from "@valkey/valkey-glide";
import { Cluster, Redis } from "ioredis";
import { formatAddress } from "../../src/base/address.ts";
import { KvClient } from "../../src/client/api/client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { outputOf } from "../support/sharded-tools.ts";
import { keysInSlots } from "../support/shards.ts";
import { step } from "../support/step.ts";
import { testSize } from "../support/test-size.ts";

type Send = (name: string, ...args: string[]) => Promise<unknown>;

/** One hash tag in each quarter of the slots. */
const tags = [0, 1, 2, 3].map((at) => `{${keysInSlots(4096 * at, 4096 * at + 4095, 1)[0]}}`);

/** Repeats a numbered step until it is stopped or fails. A step is never retried. */
class Loop {
  steps = 0;
  failure: string | undefined;
  #isRunning = true;
  readonly #ended: Promise<void>;

  constructor(name: string, step: (count: number) => Promise<void>) {
    const run = async () => {
      for (; this.#isRunning; this.steps++, await sleep(testSize(200, 50))) await step(this.steps + 1);
    };
    this.#ended = run().catch((error) => {
      this.failure = `${name}: ${error}`;
    });
  }

  stop(): Promise<void> {
    this.#isRunning = false;
    return this.#ended;
  }
}

/** Increments a counter in every shard. Each reply shows that no earlier write was lost or applied twice. */
function counters(name: string, send: Send): Loop {
  return new Loop(name, async (count) => {
    const replies = await Promise.all(tags.map((tag) => send("INCR", tag + name)));
    assert.deepEqual(replies, [count, count, count, count]);
  });
}

/** Passes jobs to a blocked worker, through each shard in turn. */
function queue(name: string, producer: Redis, worker: Redis): Loop {
  return new Loop(name, async (count) => {
    const key = tags[count % tags.length] + name;
    const [job] = await Promise.all([
      worker.blpop(key, 0),
      sleep(100).then(() => producer.rpush(key, count)),
    ]);
    assert.deepEqual(job, [key, String(count)]);
  });
}

test("a cluster grows to four shards, replaces all its machines and shrinks again without an error", async (t) => {
  await using cluster = await ShardedProcesses.start();
  const connect = (machine: string): Redis => {
    // A reconnection would hide that a running machine has closed the connection.
    const client = new Redis({ ...cluster.addressOf(machine), retryStrategy: () => null }).on(
      "error",
      () => {},
    );
    t.after(() => client.disconnect());
    return client;
  };
  const keys = Array.from({ length: testSize(2_000, 100_000) }, (_, at) => `key:${at}`);
  await connect("n1")
    .pipeline(keys.map((key) => ["set", key, key, "EX", 3600]))
    .exec();

  Logger.init("off");
  const addresses = cluster.founders.map((id) => cluster.addressOf(id));
  const ioredis = new Cluster(addresses).on("error", () => {});
  const glide = await GlideClusterClient.createClient({ addresses, requestTimeout: 30_000 });
  const own = new KvClient(addresses.map(formatAddress));
  const loops = new Map([
    [
      "anywhere",
      [
        counters("ioredis Cluster", (name, ...args) => ioredis.call(name.toLowerCase(), ...args)),
        counters("valkey-glide", (...words) => glide.customCommand(words)),
        counters("KvClient", (_, key) => own.increment(key!)),
      ],
    ],
  ]);
  const all = () => [...loops.values()].flat();
  t.after(async () => {
    for (const loop of all()) void loop.stop();
    ioredis.disconnect();
    glide.close();
    await own.close();
  });
  const assertNoFailure = (when: string) =>
    assert.deepEqual(
      all().flatMap(({ failure }) => (failure ? `${when}: ${failure}` : [])),
      [],
    );
  const usePlainClients = (id: string) => {
    const client = connect(id);
    loops.set(id, [
      counters(id, (...words) => client.call(...words)),
      queue(`jobs at ${id}`, client, connect(id)),
    ]);
  };
  const stopClients = async (id: string) => {
    await Promise.all(loops.get(id)!.map((loop) => loop.stop()));
    assertNoFailure(`stopping the clients at ${id}`);
    loops.delete(id);
  };
  const operate = (...args: string[]) =>
    step(t, args.join(" "), async () => {
      outputOf(await cluster.run("shard", ...args));
      const goals = all().map((loop) => ({ loop, steps: loop.steps + tags.length }));
      await cluster.until(() => goals.every(({ loop, steps }) => loop.failure || loop.steps >= steps));
      assertNoFailure(args.join(" "));
    });

  for (const id of cluster.founders) usePlainClients(id);
  for (const shard of ["0", "0", "1"]) await operate("split", shard);
  await cluster.startMachine("n4").sees(/shard rebalance/);
  await operate("rebalance");
  for (const id of ["n5", "n6"]) await cluster.startMachine(id).sees(/shard rebalance/);
  for (const id of cluster.founders) {
    await stopClients(id);
    await operate("rebalance", "--drain", id);
    await cluster.stopMachine(id);
    for (const member of (await cluster.list())[0]!.members)
      if (!loops.has(member.id)) usePlainClients(member.id);
  }
  for (let shards = 4; shards > 1; shards--) await operate("merge");
  for (const id of [...loops.keys()]) await stopClients(id);

  const layout = (await cluster.list()).map(({ members }) =>
    members.map(({ id, kind }) => `${id} ${kind}`).sort(),
  );
  assert.deepEqual(layout, [["n4 voter", "n5 voter", "n6 voter"]]);
  const client = connect("n4");
  assert.deepEqual(await client.mget(keys), keys);
  // Each of the nine counting clients has one key for each tag.
  assert.equal(await client.dbsize(), keys.length + 9 * tags.length);
  assert.match(await client.info("keyspace"), new RegExp(`expires=${keys.length},`));
  assert.equal(await client.mset("a", 1, "b", 2), "OK");
  assert.equal(await client.move("a", 1), 1);
});
