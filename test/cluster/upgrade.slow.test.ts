import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { limitsOf } from "../../src/engine/replicated-limits.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { bundled } from "../support/bundled.ts";
import { Cluster } from "../support/cluster.ts";
import { firstRelease, oldRelease, requireRelease, secondRelease } from "../support/old-release.ts";
import { until } from "../support/until.ts";

/** This release with one more command: SHOUT. */
const laterProgram = bundled([join(import.meta.dirname, "new-command-program.js")]);

const needsRelease = requireRelease(
  firstRelease,
  "test/replica/leader-entries.slow.test.ts has members that know less",
);
const ids = ["n1", "n2", "n3"];
const longValue = "v".repeat(limitsOf(1).elementBytesMax + 1);

/** A client that increments a counter, each time from the value in the last reply, until it is stopped. */
class Counter {
  readonly #client: KvClient;
  readonly #done: Promise<void>;
  #isOpen = true;
  count = 0;

  constructor(addresses: readonly string[]) {
    this.#client = new KvClient([...addresses]);
    this.#done = this.#run();
  }

  async #run(): Promise<void> {
    while (this.#isOpen) {
      const next = Number(await this.#client.call("INCR", "count"));
      assert.equal(next, this.count + 1, "each write is applied once, and none is lost");
      this.count = next;
    }
  }

  /** Resolves when the counter has advanced. */
  async progresses(): Promise<void> {
    const from = this.count;
    await Promise.race([this.#done, until(() => this.count >= from + 20, 10)]);
  }

  async close(): Promise<void> {
    this.#isOpen = false;
    await this.#done;
    await this.#client.close();
  }
}

test("members of the first release are replaced one by one while clients write", needsRelease, async () => {
  await using cluster = new Cluster(ids);
  cluster.program = oldRelease(firstRelease);
  for (const id of ids) cluster.start(id);
  const inTwoMinutes = String(Date.now() + 120_000);
  assert.equal(await cluster.call("n1", "SET", "before", "v", "PXAT", inTwoMinutes), "OK");
  assert.equal(await cluster.call("n1", "SET", "quiet", "v"), "OK");
  const counter = new Counter(ids.map((id) => cluster.clientsOf(id)));
  await counter.progresses();

  cluster.program = laterProgram;
  for (const id of ids) {
    assert.equal(await cluster.call(id, "SET", `while ${id} is old`, "v", "PXAT", inTwoMinutes), "OK");
    assert.equal(await cluster.stop(id), 0);
    cluster.start(id);
    await cluster.serving(id);
    await counter.progresses();
    // The old members cannot apply a command that they do not know.
    const reply = String(await cluster.call(id, "SHOUT", "quiet"));
    if (id === ids.at(-1)) assert.equal(reply, "1");
    else assert.match(reply, /^-ERR 'shout' needs a newer release than n\d runs: upgrade n\d first$/);
    // Nor can they hold a value over 8 MiB.
    const taken = String(await cluster.call(id, "SET", "large", longValue));
    if (id === ids.at(-1)) assert.equal(taken, "OK");
    else
      assert.match(taken, /^-ERR 'set of \d+ bytes' needs a newer release than n\d runs: upgrade n\d first$/);
    await counter.progresses();
  }
  for (const id of ids) await cluster.logs(id, new RegExp(`upgraded to engine version ${engineVersionMax}:`));
  await counter.progresses();
  await counter.close();

  assert.equal(await cluster.call("n1", "GET", "quiet"), "V");
  for (const id of ids) {
    assert.equal(await cluster.call(id, "GET", "count"), String(counter.count));
    for (const key of ["before", ...ids.map((one) => `while ${one} is old`)])
      assert.equal(await cluster.call(id, "PEXPIRETIME", key), Number(inTwoMinutes), key);
  }

  // An old release cannot join any more, and says why.
  cluster.program = oldRelease(firstRelease);
  cluster.start("n4", "--join", cluster.clientsOf("n1"));
  await cluster.logs("n4", /not a member yet: .*n4 runs an older release of kvorum than this cluster allows/);
});

const needsSecondRelease = requireRelease(
  secondRelease,
  "test/scripts/determinism.slow.test.ts raises the engine version",
);

test(
  "members of the second release are replaced one by one, and scripts change their limits at one entry",
  needsSecondRelease,
  async () => {
    await using cluster = new Cluster(ids);
    cluster.program = oldRelease(secondRelease);
    for (const id of ids) cluster.start(id);
    const depth =
      "local most local function f(n) most = n f(n + 1) end pcall(f, 1) return redis.call('rpush', KEYS[1], most)";
    const library =
      "#!lua name=lib\nredis.register_function('add', function(keys) return redis.call('hincrby', keys[1], 'n', 1) end)";
    assert.equal(await cluster.call("n1", "FUNCTION", "LOAD", library), "lib");
    const sha = String(await cluster.call("n1", "SCRIPT", "LOAD", depth));
    const counter = new Counter(ids.map((id) => cluster.clientsOf(id)));
    const write = async (id: string) => {
      assert.equal(typeof (await cluster.call(id, "EVALSHA", sha, "1", "depths")), "number");
      assert.equal(typeof (await cluster.call(id, "FCALL", "add", "1", "hash")), "number");
      assert.match(String(await cluster.call(id, "XADD", "stream", "*", "member", id)), /^\d+-\d+$/);
      await counter.progresses();
    };

    cluster.program = undefined;
    for (const id of ids) {
      await write(id);
      assert.equal(await cluster.stop(id), 0);
      cluster.start(id, "--cluster", cluster.list, "--state-check-interval", "1");
      await cluster.serving(id);
      await counter.progresses();
    }
    for (const id of ids)
      await cluster.logs(id, new RegExp(`upgraded to engine version ${engineVersionMax}:`));
    await write("n1");
    await counter.close();

    for (const id of ids) {
      const depths = (await cluster.call(id, "LRANGE", "depths", "0", "-1")) as string[];
      assert.deepEqual(depths.slice(0, 3), Array(3).fill(depths[0]));
      assert.ok(Number(depths[0]) < 3_000 && Number(depths[3]) > 16_384, String(depths));
      assert.equal(await cluster.call(id, "HGET", "hash", "n"), "4");
      assert.equal(await cluster.call(id, "XLEN", "stream"), 4);
      assert.equal(await cluster.call(id, "GET", "count"), String(counter.count));
    }
  },
);
