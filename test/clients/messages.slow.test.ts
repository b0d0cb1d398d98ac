import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { test } from "node:test";
import { Redis } from "ioredis";
import { createClient, createCluster } from "redis";
import { patientCluster } from "../support/clients/leader.ts";
import { Cluster } from "../support/cluster.ts";
import { requireProgram } from "../support/programs.ts";

const ids = ["n1", "n2", "n3"];
const redisCli = requireProgram("redis-cli");

/** A client of some library that has subscribed to "news". */
interface Hearing {
  readonly name: string;
  /** The messages, which are numbers. */
  readonly heard: number[];
  close(): void;
}

async function ioredisPlain(cluster: Cluster, id: string, protocol: 2 | 3): Promise<Hearing> {
  const client = new Redis({ ...cluster.addressOf(id), protocol });
  const heard: number[] = [];
  client.on("message", (_channel, message) => heard.push(numberIn(message)));
  await client.subscribe("news");
  return { name: `ioredis, RESP${protocol}`, heard, close: () => client.disconnect() };
}

async function ioredisCluster(cluster: Cluster): Promise<Hearing> {
  const client = new Redis.Cluster(
    ids.map((id) => cluster.addressOf(id)),
    patientCluster,
  );
  client.on("error", () => {});
  const heard: number[] = [];
  client.on("message", (_channel, message) => heard.push(numberIn(message)));
  await client.subscribe("news");
  return { name: "ioredis.Cluster", heard, close: () => client.disconnect() };
}

async function nodeRedisPlain(cluster: Cluster, id: string, RESP: 2 | 3): Promise<Hearing> {
  const client = createClient({ socket: cluster.addressOf(id), RESP });
  client.on("error", () => {});
  await client.connect();
  const heard: number[] = [];
  await client.subscribe("news", (message) => void heard.push(numberIn(message)));
  return { name: `node-redis, RESP${RESP}`, heard, close: () => client.destroy() };
}

async function nodeRedisCluster(cluster: Cluster): Promise<Hearing> {
  const client = createCluster({ rootNodes: ids.map((id) => ({ socket: cluster.addressOf(id) })) });
  client.on("error", () => {});
  await client.connect();
  const heard: number[] = [];
  await client.subscribe("news", (message) => void heard.push(numberIn(message)));
  return { name: "createCluster", heard, close: () => client.destroy() };
}

async function cli(cluster: Cluster, id: string): Promise<Hearing> {
  const { host, port } = cluster.addressOf(id);
  const child = spawn(redisCli.path, ["-h", host, "-p", String(port), "SUBSCRIBE", "news"]);
  const heard: number[] = [];
  let text = "";
  await new Promise<void>((resolve) => {
    child.stdout.on("data", (chunk: Buffer) => {
      const lines = (text + chunk).split("\n");
      text = lines.pop()!;
      for (const line of lines) {
        if (line === "1") resolve();
        if (/^#\d+$/.test(line)) heard.push(Number(line.slice(1)));
      }
    });
  });
  return { name: "redis-cli", heard, close: () => child.kill() };
}

test("subscribers of every library keep receiving when the leader is killed", redisCli, async (t) => {
  await using cluster = await Cluster.start(...ids);
  const leader = await cluster.leader("n1");
  const [one, other] = ids.filter((id) => id !== leader) as [string, string];
  const steady = [
    await ioredisPlain(cluster, one, 2),
    await ioredisPlain(cluster, other, 3),
    await nodeRedisPlain(cluster, one, 2),
    await nodeRedisPlain(cluster, other, 3),
    await cli(cluster, other),
  ];
  // These choose a node by themselves, which may be the one that dies.
  const choosing = [await ioredisCluster(cluster), await nodeRedisCluster(cluster)];
  const speaker = new Redis(cluster.addressOf(one));
  const hearings = [...steady, ...choosing];
  let sent = 0;
  /** Publishes until these have received a new message. */
  const untilHeard = async (those: readonly Hearing[]): Promise<void> => {
    const from = sent;
    while (!those.every(({ heard }) => (heard.at(-1) ?? -1) >= from)) {
      await speaker.publish("news", `#${sent++}`);
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  };
  try {
    await untilHeard(hearings);
    // The leader learns the counts of the other members a moment later.
    while (String(await cluster.call(leader, "PUBSUB", "NUMSUB", "news")) !== `news,${hearings.length}`);
    assert.deepEqual(await countsByNode(cluster), [hearings.length, hearings.length]);
    await cluster.kill(leader);
    const since = performance.now();
    await untilHeard(steady);
    t.diagnostic(`subscribers of the other nodes heard on after ${Math.round(performance.now() - since)} ms`);
    await cluster.leader(one, leader);
    await untilHeard(steady);
    cluster.start(leader);
    await cluster.serving(leader);
    await untilHeard(hearings);
    for (const { name, heard } of steady) {
      const first = heard[0]!;
      assert.deepEqual(
        heard,
        Array.from({ length: heard.length }, (_, i) => first + i),
        name,
      );
    }
    for (const { name, heard } of choosing)
      assert.deepEqual(
        heard,
        [...new Set(heard)].sort((a, b) => a - b),
        name,
      );
  } finally {
    speaker.disconnect();
    for (const hearing of hearings) hearing.close();
  }
});

/** Asks all nodes for the subscribers and adds them up, as socket.io's adapter does with each library. */
async function countsByNode(cluster: Cluster): Promise<number[]> {
  const first = new Redis.Cluster(
    ids.map((id) => cluster.addressOf(id)),
    patientCluster,
  );
  const second = createCluster({ rootNodes: ids.map((id) => ({ socket: cluster.addressOf(id) })) });
  try {
    await first.ping();
    await second.connect();
    const asked = [
      first.nodes().map((node) => node.call("PUBSUB", "NUMSUB", "news")),
      second.masters.map(async ({ client }) => (await client!).sendCommand(["PUBSUB", "NUMSUB", "news"])),
    ];
    const answers = await Promise.all(asked.map((replies) => Promise.all(replies)));
    return answers.map((replies) =>
      replies.reduce((sum: number, reply) => sum + Number((reply as string[])[1]), 0),
    );
  } finally {
    first.disconnect();
    second.destroy();
  }
}

/** Messages are "#1", "#2" …, so that they look like nothing else that redis-cli prints. */
function numberIn(message: string): number {
  return Number(message.slice(1));
}
