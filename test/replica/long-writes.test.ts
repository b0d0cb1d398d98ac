import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { limits } from "../../src/base/limits.ts";
import { Engine } from "../../src/engine/engine.ts";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { MemoryReplica } from "../../src/replica/memory.ts";
import { DurableRun, MortalClock, TestClient } from "../support/replica/durable-run.ts";
import { until } from "../support/until.ts";

/** Resolves in the first event loop iteration in which an entry is partly applied. */
async function halfway({ durable }: DurableRun): Promise<void> {
  await until(() => !durable.member.isBetweenEntries, 0);
}

/**
 * A clock that, from some point on, makes everything appear slow, so each slice of a long write gets its own
 * event loop iteration.
 */
class SlowClock extends MortalClock {
  isSlow = false;
  #passedMs = 0;

  pass(ms: number): void {
    this.#passedMs += ms;
  }

  override monotonicMs(): number {
    if (this.isSlow) this.#passedMs += limits.applyMsPerTurn;
    return super.monotonicMs() + this.#passedMs;
  }
}

/** Small slices, so that a few thousand elements take many of them. */
Object.assign(limits, { elementsAtOnce: 50, elementsPerSlice: 50 });
const many = 3_000;
const names = (from: number): string[] => Array.from({ length: many }, (_, i) => `m${from + i}`);
const union: readonly string[] = ["SUNIONSTORE", "t", "a", "b"];
const unionCount = `:${many * 1.5}\r\n`;

async function fill(client: TestClient): Promise<void> {
  await client.call("SADD", "a", ...names(0));
  await client.call("SADD", "b", ...names(many / 2));
  await client.call("SADD", "t", "before");
}

async function started(disk: SimDisk): Promise<{ run: DurableRun; clock: SlowClock }> {
  const clock = new SlowClock();
  const run = await DurableRun.start(disk, { clock });
  return { run, clock };
}

test("while a long write is applied, reads see the state before it", async () => {
  const { run, clock } = await started(new SimDisk({ seed: 1 }));
  await fill(run.client());
  clock.isSlow = true;
  let isDone = false;
  const writing = run
    .client()
    .call(...union)
    .finally(() => {
      isDone = true;
    });
  const reader = run.client();
  const seen: string[] = [];
  while (!isDone) seen.push(await reader.call("SCARD", "t"));
  assert.equal(await writing, unionCount);
  const before = seen.filter((count) => count === ":1\r\n").length;
  assert.ok(before >= 3, `${before} reads`);
  assert.deepEqual([...new Set(seen)].slice(1), seen.at(-1) === ":1\r\n" ? [] : [unionCount]);
  assert.equal(await reader.call("SCARD", "t"), unionCount);
  await run.close();
});

test("a member that is killed while it applies a long write has all of it after its start", async () => {
  const disk = new SimDisk({ seed: 1 });
  const { run, clock } = await started(disk);
  const client = run.client();
  await fill(client);
  clock.isSlow = true;
  void Promise.all([run.client().call("INCR", "n"), client.call(...union), run.client().call("INCR", "n")]);
  await halfway(run);
  run.die();
  const again = await DurableRun.start(disk.crash("all-lost"));
  assert.equal(await again.client().call("SCARD", "t"), unionCount);
  assert.equal(await again.client().call("GET", "n"), "$1\r\n2\r\n");
  await again.close();
});

test("if the disk fails while a long write is applied, its entry is still applied whole and once", async () => {
  const { run, clock } = await started(new SimDisk({ seed: 1 }));
  const client = run.client();
  await fill(client);
  clock.isSlow = true;
  const replies = [["INCR", "n"], union, ["INCR", "n"]].map((words) => run.client().call(...words));
  const { member } = run.durable;
  await halfway(run);
  run.durable.failed(new Error("the disk is gone"));
  const answers = await Promise.all(replies);
  for (const reply of answers.slice(1)) assert.match(reply, /^-UNKNOWN_OUTCOME/);
  await until(() => member.isBetweenEntries, 0);
  client.readMode = "stale";
  assert.equal(await client.call("GET", "n"), "$1\r\n2\r\n");
  assert.equal(await client.call("SCARD", "t"), unionCount);
  run.die();
});

test("a node without a log runs a long write concurrently with reads, and all other writes after it", async () => {
  const engine = new Engine([1, 2]);
  const clock = new SlowClock();
  const member = new MemoryReplica(engine, clock);
  const client = (): TestClient => new TestClient({ member });
  await fill(client());
  await client().call("SET", "gone", "1", "PX", "100000");
  clock.isSlow = true;
  const order: string[] = [];
  const said = (...words: string[]): Promise<void> =>
    client()
      .call(...words)
      .then((reply) => {
        order.push(`${words[0]} ${reply.trimEnd()}`);
      });
  const all = [said(...union), said("SCARD", "t"), said("SADD", "t", "later"), said("SCARD", "a")];
  // A key that has expired by now is removed after the write, and a read of it waits for that.
  clock.pass(100_000);
  all.push(said("GET", "gone"));
  await Promise.all(all);
  const [first, second, third, ...others] = order;
  assert.deepEqual([first, second], ["SCARD :1", `SCARD :${many}`]);
  assert.equal(third, `SUNIONSTORE :${many * 1.5}`);
  assert.deepEqual(others.sort(), ["GET $-1", "SADD :1"]);
  const hash = stateHash(engine);
  await member.close();
  assert.equal(stateHash(engine), hash);
});
