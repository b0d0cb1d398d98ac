import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { KvClient } from "../../src/client/api/client.ts";
import { step } from "../support/step.ts";
import { testSize } from "../support/test-size.ts";
import { until } from "../support/until.ts";
import { neighbors, tenantDatabase } from "./neighbors.ts";
import { configuration, PageCluster, password } from "./page-cluster.ts";
import { search } from "./search.ts";
import { etcdClient, uses } from "./uses.ts";

const members = [1, 2, 3];
/** Enough data that a start takes longer than a login. */
const megabytes = testSize(40, 1_000);
/** The process takes 80 MiB, and the initial data most of the rest. A container's default limit is half of its memory. */
const limit = testSize(`maxmemory: ${85 + megabytes}mb`, `container-memory: ${2 * (85 + megabytes)}mb`);
const pauseMs = 20;

test("no request of the seven uses, and no query, fails beside a cache burst and a full database, during a rolling restart and after a leader kill", async (t) => {
  await using cluster = new PageCluster();
  // The status would warn of limits above maxmemory.
  const scaled = configuration.replaceAll(/\d+mb/g, "16mb");
  const yaml = `${scaled}  - ${tenantDatabase} 2mb noeviction\nrest-listen: 10.0.0.1:8079\n${limit}\n`;
  await cluster.start(yaml);
  const at = (port: number): string[] => members.map((n) => cluster.local(`10.0.0.${n}:${port}`));
  const ca = readFileSync(join(cluster.folder.path, "tls/ca.crt"));
  const addresses = { redis: at(6379), etcd: at(2379), rest: at(8079), ca };

  await using admin = new KvClient({ addresses: addresses.redis, password, tls: { ca }, timeout: 60_000 });
  const value = "x".repeat(1_000);
  for (let batch = 0; batch < megabytes; batch++)
    await admin.send([
      "MSET",
      ...Array.from({ length: 1_000 }, (_, n) => [`old:${batch}:${n}`, value]).flat(),
    ]);
  const root = etcdClient(addresses.etcd[0]!, ca, "root", password);
  const role = await root.role("metadata").create();
  await role.grant({ permission: "Readwrite", range: root.range({ prefix: "files/" }) });
  root.close();

  const failures = new Map<string, number>();
  const progress: { rounds: number }[] = [];
  let isRunning = true;
  t.after(() => {
    isRunning = false;
  });
  for (const [username, { database, rules, brokenConnection, open }] of Object.entries({
    ...uses,
    search,
    ...neighbors,
  })) {
    const own = `secret-of-${username}`;
    await admin.send(["ACL", "SETUSER", username, "on", `>${own}`, `db=${database}`, ...rules.split(" ")]);
    const onError = ({ message }: Error): void => {
      const failure = `${username}: ${message}`;
      if (isRunning && !brokenConnection?.test(message))
        failures.set(failure, (failures.get(failure) ?? 0) + 1);
    };
    const application = await open({ ...addresses, database, username, password: own, onError });
    t.after(() => void application.close());
    for (const work of application.workers) {
      const done = { rounds: 0 };
      progress.push(done);
      void (async () => {
        for (let round = 1; isRunning; round++) {
          await work(round).then(() => done.rounds++, onError);
          await sleep(pauseMs);
        }
      })();
    }
  }

  /** Waits until a member may be stopped, and each worker has succeeded since. */
  const settle = async (): Promise<void> => {
    await cluster.untilStatus("1 member may fail: 3 of 3");
    const before = progress.map(({ rounds }) => rounds);
    await until(() => failures.size > 0 || progress.every(({ rounds }, i) => rounds > before[i]! + 1), 50);
  };
  const restart = async (n: number, end: "stop" | "kill"): Promise<void> => {
    await cluster.members.get(n)![end]();
    cluster.startMember(n, yaml);
    await cluster.members.get(n)!.sees(/serves on/);
    await settle();
  };
  /** Waits until the cache has evicted keys, and the tenant is full. */
  const untilFull = async (): Promise<void> => {
    const evicted = /^database0:.*evicted_keys=[1-9]/m;
    const full = new RegExp(`^database${tenantDatabase}:.*almost_full=1`, "m");
    const isFull = (info: string): boolean => evicted.test(info) && full.test(info);
    await until(async () => failures.size > 0 || isFull(await cluster.call("info", "databases")), 200);
  };
  const withoutFailures = (name: string, run: () => Promise<void>): Promise<void> =>
    step(t, name, async () => {
      await run();
      assert.deepEqual(failures, new Map());
    });
  await withoutFailures("while the databases fill up", () => untilFull().then(settle));
  for (const n of members) await withoutFailures(`while n${n} restarts`, () => restart(n, "stop"));
  await withoutFailures("after the leader is killed", async () => {
    const { leader } = JSON.parse(await cluster.call("status", "--json"));
    await restart(Number(leader.slice(1)), "kill");
    await untilFull();
  });
  isRunning = false;

  assert.deepEqual(
    (await cluster.call("info", "databases")).match(/^database\d+(?=:.*evicted_keys=[1-9])/gm),
    ["database0"],
  );
  for (const member of cluster.members.values())
    assert.doesNotMatch(member.stderr, /unknown user|secret-of-/);
  t.diagnostic(`${progress.reduce((sum, { rounds }) => sum + rounds, 0)} rounds`);
});
