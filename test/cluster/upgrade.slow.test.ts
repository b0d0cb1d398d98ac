import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { bundled } from "../support/bundled.ts";
import { Cluster } from "../support/cluster.ts";
import { oldRelease, previous, requirePreviousRelease } from "../support/old-release.ts";
import { until } from "../support/until.ts";

/** This release with one more command: SHOUT. */
const laterProgram = bundled([join(import.meta.dirname, "new-command-program.js")]);

const needsRelease = requirePreviousRelease(
  "test/replica/leader-entries.slow.test.ts has members that know less",
);
const ids = ["n1", "n2", "n3"];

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

test(
  "members of the previous release are replaced one by one while clients write",
  needsRelease,
  async () => {
    await using cluster = new Cluster(ids);
    cluster.program = oldRelease();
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
      await counter.progresses();
    }
    for (const id of ids)
      await cluster.logs(id, new RegExp(`upgraded to engine version ${engineVersionMax}:`));
    await counter.progresses();
    await counter.close();

    assert.equal(await cluster.call("n1", "GET", "quiet"), "V");
    for (const id of ids) {
      assert.equal(await cluster.call(id, "GET", "count"), String(counter.count));
      for (const key of ["before", ...ids.map((one) => `while ${one} is old`)])
        assert.equal(await cluster.call(id, "PEXPIRETIME", key), Number(inTwoMinutes), key);
    }

    // The previous release cannot join any more, and says why.
    cluster.program = oldRelease();
    cluster.start("n4", "--join", cluster.clientsOf("n1"));
    await cluster.logs(
      "n4",
      /not a member yet: .*n4 runs an older release of kvorum than this cluster allows/,
    );
  },
);

test("a member with a lower hold is refused, and both sides name the remedy", needsRelease, async () => {
  await using cluster = new Cluster(ids);
  const held = ["--cluster", cluster.list, "--engine-version-max", String(previous.engineVersion - 1)];
  cluster.program = oldRelease();
  for (const id of ids) cluster.start(id, ...held);
  for (const id of ids) await cluster.call(id, "INCR", "count");

  cluster.program = undefined;
  await cluster.stop("n1");
  cluster.start("n1");
  for (const id of ["n1", "n2"])
    await cluster.logs(id, /n2 holds the engine version below 12: remove its engine-version-max and upgrade/);
  assert.equal(await cluster.call("n2", "INCR", "count"), 4);

  for (const id of ["n2", "n3"]) await cluster.kill(id);
  for (const id of ["n2", "n3"]) cluster.start(id);
  assert.equal(await cluster.call("n1", "INCR", "count"), 5);
});
