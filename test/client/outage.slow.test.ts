import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { KvClient } from "../../src/client/api/client.ts";
import type { KvClientError } from "../../src/client/errors.ts";
import { Cluster } from "../support/cluster.ts";
import { reservePort } from "../support/ports.ts";
import { until } from "../support/until.ts";

const entryPoint = join(import.meta.dirname, "../../src/client/index.js");

/** Runs a program whose `client` has no reachable member, and returns its output. It must exit by itself. */
async function runWithoutCluster(program: string, options = "{}"): Promise<string> {
  const source = `import { KvClient } from ${JSON.stringify(entryPoint)};
    const client = new KvClient("127.0.0.1:${await reservePort()}", ${options});
    ${program}`;
  const args = ["--input-type=module", "-e", source];
  return (await promisify(execFile)(process.execPath, args, { timeout: 20_000 })).stdout.trim();
}

test("a waiting call keeps the process alive during an outage, until the client is closed", async () => {
  const calls = [
    `client.watch("x").ready`,
    `client.config("x")`,
    `client.subscribe("x").next()`,
    `client.election("x").leaders().next()`,
    `client.service("x").instances().next()`,
    `(async () => { for (;;) await client.connect().catch((e) => { if (e.code === "CLOSED") throw e; }); })()`,
  ];
  const close = `setTimeout(() => { console.log("alive"); client.close(); }, 1_000).unref();`;
  for (const call of calls)
    assert.equal(await runWithoutCluster(`${close} ${call}.catch(() => {});`), "alive", call);
});

test("an idle client and ended iterations let the process exit during an outage", async () => {
  await runWithoutCluster(`await client.get("x", { timeout: 100 }).catch(() => {});`, "{ cache: true }");
  await runWithoutCluster(`const signal = AbortSignal.timeout(300);
    await Promise.all([client.watch("x", { signal }).next(), client.subscribe("x", { signal }).next()]);`);
});

test("config and consume report an outage at startup once", async () => {
  const client = new KvClient(`127.0.0.1:${await reservePort()}`, { timeout: 100 });
  const reports: string[] = [];
  const options = (name: string): { onInterrupted(): void } => ({ onInterrupted: () => reports.push(name) });
  const calls = Promise.allSettled([
    client.config("x", options("config")),
    client.consume("q", "g", options("loop")).next(),
    client.consume("q", "g", () => {}, options("worker")),
  ]);
  await until(() => reports.length >= 3);
  // The outage lasts for several more retries, which must not be reported.
  await sleep(1_500);
  client.destroy();
  await calls;
  assert.deepEqual(reports.sort(), ["config", "loop", "worker"]);
});

test("without a quorum, errors name the missing leader and connect() finds the remaining member", async () => {
  const ids = ["n1", "n2", "n3"];
  await using cluster = await Cluster.start(...ids);
  const addresses = ids.map((id) => cluster.clientsOf(id));
  await using earlier = new KvClient({ addresses });
  await earlier.set("k", "v");
  const leader = await cluster.leader("n1");
  const [follower, survivor] = ids.filter((id) => id !== leader) as [string, string];
  for (const id of [leader, follower]) await cluster.kill(id);
  using probe = await cluster.client(survivor);
  await until(async () => /^-CLUSTERDOWN no leader/.test(String(await probe.call("GET", "k"))));
  await using client = new KvClient({ addresses });
  await using single = new KvClient({ addresses: addresses.toReversed() });
  const blamesLeader = ({ message, cause }: KvClientError): boolean => {
    assert.match(message, /no leader/);
    return (cause as KvClientError).code === "CLUSTERDOWN";
  };
  const options = { timeout: 1_500 };
  await Promise.all([
    ...[client, single, earlier].map((one) => assert.rejects(one.set("k", "w", options), blamesLeader)),
    ...[client, earlier].map((one) => assert.rejects(one.get("k", options), blamesLeader)),
    client.connect(),
    new Promise<KvClientError>(
      (onInterrupted) => void earlier.config("x", { onInterrupted }).catch(() => {}),
    ),
    sleep(500).then(() => single.connect()),
  ]);
});
