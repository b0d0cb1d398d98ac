import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { formatAddress } from "../../../src/base/address.ts";
import { KvClient } from "../../../src/client/api/client.ts";
import { engineVersionMax } from "../../../src/engine/version.ts";
import { whileBlocked } from "../../support/blocked-workers.ts";
import { runKvorum } from "../../support/command-line.ts";
import { oldRelease, previous, requirePreviousRelease } from "../../support/old-release.ts";
import { RawClient } from "../../support/server/raw-client.ts";
import { ShardedProcesses } from "../../support/sharded-processes.ts";
import { outputOf } from "../../support/sharded-tools.ts";
import { TemporaryFolder } from "../../support/temporary-folder.ts";
import { until } from "../../support/until.ts";
import { checkApplication, createApplication, finishJobs } from "./application.ts";

/** Hash tags in the first, second and last quarter of the slots. */
const tags = ["{b}", "{c}", "{a}"];

/** Writes several data types in rounds. Each reply shows whether an earlier write was lost or applied twice. */
class Load {
  rounds = 0;
  readonly #client: KvClient;
  readonly #writing: Promise<void>;
  #isRunning = true;

  constructor(client: KvClient) {
    this.#client = client;
    this.#writing = this.#write();
    this.#writing.catch(() => {});
  }

  /** Resolves after some more rounds, or rejects with the first error. */
  progress(): Promise<void> {
    const target = this.rounds + 3;
    return Promise.race([this.#writing, until(() => this.rounds >= target || !this.#isRunning)]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#isRunning = false;
    return this.#writing;
  }

  async #write(): Promise<void> {
    const client = this.#client;
    for (; this.#isRunning; this.rounds++, await sleep(50)) {
      const round = this.rounds + 1;
      for (const tag of tags) {
        const replies = await Promise.all([
          client.call("INCR", `${tag}counter`),
          client.call("RPUSH", `${tag}list`, round),
          client.call("EVAL", "return redis.call('hincrby', KEYS[1], 'n', 1)", 1, `${tag}hash`),
        ]);
        assert.deepEqual(replies, [round, round, round]);
      }
    }
  }
}

/** Writes values whose stored form depends on the engine version, and others that a snapshot has in separate tables. */
async function writeSamples(client: KvClient): Promise<void> {
  for (const tag of tags) {
    const ids = Array.from({ length: 300 }, (_, i) => `${i + 1}-0`);
    await Promise.all(ids.map((id) => client.call("XADD", `${tag}stream`, id, "field", id)));
    await client.call("XDEL", `${tag}stream`, ...ids.filter((_, i) => i % 100 !== 1));
    await client.call("HSETEX", `${tag}fields`, "EX", 3_600, "FIELDS", 1, "field", "value");
    await client.call("JSON.SET", `${tag}document`, "$", '{"n":1}');
    await client.call("JSON.NUMINCRBY", `${tag}document`, "$.n", 1);
  }
}

/** Checks the samples, and that all keys of the load have at least `rounds` writes. */
async function checkData(client: KvClient, rounds: number): Promise<void> {
  for (const tag of tags) {
    const stream = await client.call("XRANGE", `${tag}stream`, "-", "+");
    assert.equal(String(stream), "2-0,field,2-0,102-0,field,102-0,202-0,field,202-0");
    assert.ok(Number(await client.call("HTTL", `${tag}fields`, "FIELDS", 1, "field")) > 0);
    assert.equal(await client.call("JSON.GET", `${tag}document`), '{"n":2}');
    assert.ok(Number(await client.call("GET", `${tag}counter`)) >= rounds);
    assert.equal(await client.call("LINDEX", `${tag}list`, rounds - 1), String(rounds));
  }
}

/** Restores `backups` up to a time with the executable `restorer`, and checks the result with the executable `reader`. */
async function checkRestore(
  backups: string,
  { time, rounds, shards }: { time: string; rounds: number; shards: number },
  restorer: { program?: string },
  reader: { program: string },
): Promise<void> {
  await using copy = new ShardedProcesses({ machines: 1, shards });
  const args = ["restore", backups, "--data", copy.directoryOf("n1"), "--until", time];
  // The restore is refused until the archive has reached that time.
  await until(async () => (await runKvorum(args, restorer)).code === 0, 500).catch(async () =>
    outputOf(await runKvorum(args, restorer)),
  );
  await copy.startMachine("n1", shards, reader).sees(/serves on/);
  await using client = new KvClient(formatAddress(copy.addressOf()));
  await checkData(client, rounds);
  await checkApplication(copy.addressOf(), shards);
}

/** Declares a test that upgrades a cluster under a hold, and returns to the previous release. */
export function testRollback(shards: number): void {
  test(
    `engine-version-max lets a cluster ${shards > 0 ? "with" : "without"} shards return to ${previous.name} under load`,
    requirePreviousRelease("test/shards/version-hold.slow.test.ts checks the engine version"),
    async (t) => {
      using folder = new TemporaryFolder();
      const backups = join(folder.path, "backups");
      // With an LFU policy, snapshots include access statistics.
      const args = "--maxmemory 1gb --maxmemory-policy allkeys-lfu --state-check-interval 1".split(" ");
      await using cluster = new ShardedProcesses({ shards, args });
      // The previous release keeps the variable, as it would after an operator has only changed the program.
      const hold = { KVORUM_ENGINE_VERSION_MAX: String(previous.engineVersion) };
      const old = { program: oldRelease(), environment: hold };
      const held = { environment: { ...hold, KVORUM_BACKUP_DIR: backups, KVORUM_BACKUP_LOG_INTERVAL: "1" } };
      const addresses = cluster.founders.map((id) => cluster.addressOf(id));
      await Promise.all(
        cluster.founders.map((id) => cluster.startMachine(id, shards, old).sees(/serves on/)),
      );
      if (shards > 0) await cluster.untilServing(shards);
      await using client = new KvClient(addresses.map(formatAddress), { timeout: 120_000 });
      await using load = new Load(client);
      await createApplication(cluster.addressOf(), shards);

      const restart = async (
        id: string,
        options: object,
        stop = () => cluster.stopMachine(id) as unknown,
      ) => {
        const others = addresses.filter((_, i) => cluster.founders[i] !== id);
        // The blocked clients are in the snapshot that the member writes when it stops.
        await whileBlocked(others, client, async () => {
          await load.progress();
          await stop();
          await cluster.startMachine(id, shards, options).sees(/serves on/);
          await cluster.until(
            async () => (await cluster.run("status", "--check", "availability")).code === 0,
            500,
          );
        });
        await checkApplication(cluster.addressOf(id), shards);
      };
      const status = async () => JSON.parse(outputOf(await cluster.run("status", "--json")));

      await t.test("the members are upgraded with the hold", async () => {
        for (const id of ["n1", "n2"]) await restart(id, held);
        // The backup that n3 writes at its start then has the samples.
        await writeSamples(client);
        await restart("n3", held);
      });

      if (shards > 0)
        await t.test("a shard is split, and another one is merged", async () => {
          outputOf(await cluster.run("shard", "split", "0"));
          outputOf(await cluster.run("shard", "merge", "1"));
        });

      await t.test("status shows the hold, and passes its check", async () => {
        await cluster.until(async () => (await cluster.run("status", "--check")).code === 0, 500);
        const { engineVersion, canRollBack, members } = (await status()).engineVersionHold;
        assert.deepEqual([engineVersion, canRollBack], [previous.engineVersion, true]);
        assert.equal(members.length, 3 * Math.max(1, shards));
        assert.match(
          outputOf(await cluster.run("status")),
          /^The engine version is held at .*\nTo end the hold/m,
        );
      });

      await t.test(
        "the previous release restores the backups and archive, and opens a restored copy",
        async () => {
          await load.progress();
          const point = { rounds: load.rounds, time: new Date(Date.now() + 1).toISOString(), shards };
          const reader = { program: old.program };
          for (const restorer of [reader, {}]) await checkRestore(backups, point, restorer, reader);
          // Without a target, only the scheduled backups are read.
          outputOf(await runKvorum(["restore", backups, "--data", join(folder.path, "newest")], old));
        },
      );

      await t.test("the members return to the previous release", async () => {
        // After a crash, n1 reads a snapshot and the log after it. The others read their final snapshots.
        assert.equal(await client.call("SAVE"), "OK");
        await restart("n1", old, () => cluster.killMachine("n1"));
        await restart("n2", old);
        // Both releases must have the same state at one of the next indexes.
        for (const address of addresses) await untilStateChecked(cluster, address);
        await restart("n3", old);
        assert.equal((await status()).engineVersionHold, undefined);
        await checkData(client, load.rounds);
      });

      await t.test("without the hold, the upgrade finishes by itself", async () => {
        for (const id of cluster.founders) await restart(id, {});
        const upgraded = `upgraded to engine version ${engineVersionMax}:`;
        for (const machine of cluster.machines.values())
          await cluster.until(() => machine.stderr.split(upgraded).length > Math.max(1, shards));
        await load.progress();
        await checkData(client, load.rounds);
        await finishJobs(cluster.addressOf());
      });
    },
  );
}

/** Waits until a member has passed a comparison of the members' data that began after this call, without a repair. */
async function untilStateChecked(cluster: ShardedProcesses, { host, port }: { host: string; port: number }) {
  using member = await RawClient.connect(port, host);
  const read = async (name: string): Promise<number> => {
    const fields = (await member.call("KVORUM", "STATUS")) as unknown[];
    return Number(fields[fields.findIndex((field) => String(field) === name) + 1]);
  };
  const applied = await read("applied");
  await cluster.until(async () => (await read("state_check_index")) > applied);
  assert.equal(await read("state_repairs"), 0);
}
