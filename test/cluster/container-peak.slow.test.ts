import assert from "node:assert/strict";
import { test } from "node:test";
import { memoryOf, privatePeakBytes } from "../../bench/measure/memory.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { runReported } from "../cli/run-reported.ts";
import { Cluster } from "../support/cluster.ts";
import { requireRight } from "../support/programs.ts";
import { until, workloadTimeoutMs } from "../support/until.ts";

/** The container's memory limit in MiB, and the size of the values in bytes. */
const [limitMiB, valueBytes] = (process.env.KVORUM_TESTS_CONTAINER ?? "256,4000").split(",").map(Number) as [
  number,
  number,
];
const ids = ["n1", "n2", "n3"];
const limitFlags = ["--container-memory", `${limitMiB}mb`];
const connections = 8;
const perRound = Math.min(1_000, Math.ceil(2 ** 19 / valueBytes));
const keysPerRound = connections * perRound;

/**
 * Sets the keys numbered below `count` over several pipelined connections, and stops after a round in which a
 * write was rejected with OOM. Returns the number of keys in the rounds before that.
 */
async function write(cluster: Cluster, id: string, count: number): Promise<number> {
  const clients = await Promise.all(Array.from({ length: connections }, () => cluster.client(id)));
  const value = Buffer.alloc(valueBytes, "v");
  let done = 0;
  for (; done < count; done += keysPerRound) {
    const rounds = clients.map((client, c) => {
      const keys = Array.from({ length: perRound }, (_, i) => `key:${done + c * perRound + i}`);
      client.send(Buffer.concat(keys.map((key) => encodeRequest(["SET", key, value]))));
      return client.replies(perRound);
    });
    if ((await Promise.all(rounds)).flat().some((reply) => String(reply).startsWith("-OOM"))) break;
  }
  for (const client of clients) client.socket.destroy();
  return done;
}

const linux = requireRight(
  process.platform === "linux",
  "read the peak memory of a process",
  "nothing replaces it",
);

test("members stay within their memory limit through writes, snapshots and joins", linux, async (t) => {
  await using cluster = new Cluster(ids);
  const pids = new Map<string, number>();
  const start = (id: string, ...place: string[]): void => {
    const node = cluster.start(id, ...place, ...limitFlags);
    pids.set(id, node.process.pid!);
    void node.ended.then(({ code, stderr }) => {
      if (code !== "SIGKILL") t.diagnostic(`${id} exited with ${code}: ${stderr.slice(-4_000)}`);
    });
  };
  const exceeded: string[] = [];
  const measure = (phase: string): void => {
    const peaks = [...pids.values()].map((pid) => Math.round(memoryOf(pid).peakBytes / 2 ** 20));
    t.diagnostic(`peak MiB after ${phase}: ${peaks.join(" ")}`);
    if (Math.max(...peaks) >= limitMiB) exceeded.push(phase);
  };
  const saveAll = (members: readonly string[], command: string): Promise<unknown> =>
    Promise.all(members.map((id) => cluster.call(id, command)));
  const clear = (id: string): Promise<void> =>
    until(async () => (await cluster.call(id, "FLUSHALL")) === "OK", 50, workloadTimeoutMs);
  const catchUp = (id: string): Promise<void> =>
    until(async () => typeof (await cluster.call(id, "DBSIZE")) === "number", 50, workloadTimeoutMs);
  for (const id of ids) start(id, "--cluster", cluster.list);
  const leader = await cluster.leader("n1");
  const [follower, lagging] = ids.filter((id) => id !== leader) as [string, string];
  await catchUp(leader);

  const countMax = (limitMiB * 2 ** 20) / valueBytes;
  const capacity = await write(cluster, leader, countMax);
  assert.ok(capacity < countMax, "writes are rejected");
  assert.ok(capacity > 0, "some writes are accepted");
  measure(`filling with ${capacity} keys`);

  for (const args of [["status"], ["backup", "full.kvorum"]]) {
    const { code, stderr, status } = await runReported([...args, "-c", cluster.clientsOf(leader)]);
    assert.equal(code, 0, stderr);
    const parts = [memoryOf(pids.get(leader)!).peakBytes, privatePeakBytes(status)];
    const [nodeMiB, commandMiB] = parts.map((bytes) => Math.round(bytes / 2 ** 20)) as [number, number];
    t.diagnostic(`peak MiB of the full leader and kvorum ${args[0]}: ${nodeMiB} + ${commandMiB}`);
    if (nodeMiB + commandMiB >= limitMiB) exceeded.push(`running kvorum ${args[0]} in the same container`);
  }

  // A full store rejects overwrites too, so this phase leaves some memory free.
  await clear(leader);
  await write(cluster, follower, 0.85 * capacity);
  for (const id of [leader, follower]) {
    await saveAll(ids, "BGSAVE");
    await write(cluster, id, 0.85 * capacity);
  }
  measure("overwriting during snapshots");

  await saveAll([follower, lagging], "BGSAVE");
  await clear(leader);
  await write(cluster, leader, countMax);
  measure("replacing all data during snapshots");

  await cluster.kill(lagging);
  await clear(leader);
  await write(cluster, leader, 0.85 * capacity);
  // The second snapshot deletes the log before the first, so both nodes below have to receive a snapshot.
  for (let i = 0; i < 2; i++) {
    await cluster.call(leader, "SET", "between", "snapshots");
    await until(async () => (await cluster.call(leader, "SAVE")) === "OK", 50, workloadTimeoutMs);
  }
  start(lagging);
  start("n4", "--join", cluster.peersOf(leader));
  await write(cluster, leader, countMax);
  for (const id of [lagging, "n4"]) await catchUp(id);
  measure("restarting and joining");
  assert.equal(exceeded[0], undefined, `the limit was exceeded while ${exceeded[0]}`);
});
