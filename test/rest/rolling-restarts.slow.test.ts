import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Redis } from "@upstash/redis";
import { formatAddress } from "../../src/base/address.ts";
import { KvClient } from "../../src/client/index.ts";
import { runKvorum } from "../support/command-line.ts";
import { Nginx, nginx } from "../support/nginx.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { testSize } from "../support/test-size.ts";
import { until, workloadTimeoutMs } from "../support/until.ts";

/** Applications behind a real nginx with deploy/nginx.conf. */

const password = "the-password";
const restPort = 8079;

for (const { name, rounds, keys, shards, scheme } of [
  { name: "two shards without TLS", rounds: 1, keys: 10_000, shards: 2, scheme: "http" },
  {
    name: "no shards with TLS",
    rounds: testSize(1, 10),
    keys: testSize(50_000, 1_000_000),
    shards: 0,
    scheme: "https",
  },
] as const)
  test(`rolling restarts under load cause no error and no repeated write: ${name}`, nginx, async (t) => {
    using certificates = new TemporaryFolder();
    const fileOf = (file: string): string => join(certificates.path, file);
    const tlsArgs = [
      ...["--tls-cert-file", fileOf("node.crt"), "--tls-key-file", fileOf("node.key")],
      ...["--tls-ca-cert-file", fileOf("ca.crt"), "--tls-cluster", "yes"],
    ];
    await using cluster = new ShardedProcesses({
      shards,
      args: scheme === "https" ? tlsArgs : [],
      argsOfHost: (host) => ["--rest-listen", `${host}:${restPort}`],
      environment: { KVORUM_REQUIREPASS: password, KVORUM_CLUSTER_SECRET: "the secret of the members" },
    });
    const { founders } = cluster;
    const hosts = founders.map((id) => cluster.addressOf(id).host);
    assert.equal((await runKvorum(["cert", certificates.path, "--host", hosts.join()])).code, 0);
    await Promise.all(founders.map((id) => cluster.startMachine(id).sees(/serves on/)));
    await cluster.untilServing(Math.max(shards, 1));
    await fill(cluster, keys);

    const servers = hosts.map((host) => `${host}:${restPort}`);
    await using proxy = await Nginx.start(scheme, servers);
    // Without retries, the client hides no failure.
    const redis = new Redis({
      url: proxy.url,
      token: password,
      enableTelemetry: false,
      retry: { retries: 0 },
    });
    await using client = new KvClient({
      addresses: founders.map((id) => formatAddress(cluster.addressOf(id))),
      password,
      ...(scheme === "https" && { tls: { ca: readFileSync(fileOf("ca.crt")) } }),
    });
    const page = "x".repeat(1_000);
    const operations: Record<string, (key: string) => Promise<unknown>> = {
      command: (key) => redis.incr(key),
      transaction: (key) => redis.multi().incr(key).get(key).exec(),
      pipeline(key) {
        const pipeline = redis.pipeline();
        for (let i = 0; i < 100; i++) pipeline.set(`key:${i}`, page);
        return pipeline.incr(key).exec();
      },
      client: (key) => client.increment(key),
    };
    const counts = new Map<string, number>();
    const errors: string[] = [];
    let isRunning = true;
    const callers = Object.entries(operations).flatMap(([kind, operation]) =>
      Array.from({ length: kind === "pipeline" ? 1 : 3 }, async (_, at) => {
        const key = `${kind}:${at}`;
        try {
          for (let count = 1; isRunning; count++) {
            await operation(key);
            counts.set(key, count);
          }
        } catch (error) {
          errors.push(`${key}: ${String(error).slice(0, 300)}`);
        }
      }),
    );

    try {
      for (let step = 0; step < rounds * founders.length && errors.length === 0; step++) {
        const at = step % founders.length;
        await cluster.until(async () => (await cluster.run("status", "--check", "availability")).code === 0);
        const before = new Map(counts);
        const { code, stderr } = await cluster.stopMachine(founders[at]!);
        assert.equal(code, 0, stderr);
        const restarted = cluster.startMachine(founders[at]!);
        await until(() => restarted.stdout.includes("serves on"), 50, workloadTimeoutMs);
        await until(
          () => errors.length > 0 || [...counts].every(([key, count]) => count > (before.get(key) ?? 0)),
        );
      }
    } finally {
      isRunning = false;
      await Promise.all(callers);
    }
    assert.deepEqual(errors, [], proxy.recentOutput());
    assert.equal(counts.size, callers.length);
    for (const [key, count] of counts) assert.equal(await redis.get(key), count, key);
    assert.equal(await redis.dbsize(), keys + counts.size);
    t.diagnostic(`counters: ${JSON.stringify(Object.fromEntries(counts))}`);
  });

async function fill(cluster: ShardedProcesses, keys: number): Promise<void> {
  const { host, port } = cluster.addressOf();
  using client = await RawClient.connect(port, host);
  await client.call("AUTH", password);
  for (let first = 0; first < keys; first += 10_000) {
    const sets = Array.from({ length: 10_000 }, (_, i) => ["SET", `key:${first + i}`, "v".repeat(100)]);
    assert.deepEqual(new Set(await client.pipeline(sets)), new Set(["OK"]));
  }
}
