import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { test } from "node:test";
import { Redis } from "ioredis";
import { createClient, createCluster } from "redis";
import { patientCluster } from "../support/clients/leader.ts";
import { Cluster } from "../support/cluster.ts";
import { requireProgram } from "../support/programs.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];
const redisCli = requireProgram("redis-cli");

/** A client of some library that has subscribed to "news". */
interface Subscriber {
  readonly name: string;
  /** The messages, which are numbers. */
  readonly received: number[];
  close(): void;
}

async function ioredisPlain(cluster: Cluster, id: string, protocol: 2 | 3): Promise<Subscriber> {
  const client = new Redis({ ...cluster.addressOf(id), protocol });
  const received: number[] = [];
  client.on("message", (_channel, message) => received.push(numberIn(message)));
  await client.subscribe("news");
  return { name: `ioredis, RESP${protocol}`, received, close: () => client.disconnect() };
}

async function ioredisCluster(cluster: Cluster): Promise<Subscriber> {
  const client = new Redis.Cluster(
    ids.map((id) => cluster.addressOf(id)),
    patientCluster,
  );
  client.on("error", () => {});
  const received: number[] = [];
  client.on("message", (_channel, message) => received.push(numberIn(message)));
  await client.subscribe("news");
  return { name: "ioredis.Cluster", received, close: () => client.disconnect() };
}

async function nodeRedisPlain(cluster: Cluster, id: string, RESP: 2 | 3): Promise<Subscriber> {
  const client = createClient({ socket: cluster.addressOf(id), RESP });
  client.on("error", () => {});
  await client.connect();
  const received: number[] = [];
  await client.subscribe("news", (message) => void received.push(numberIn(message)));
  return { name: `node-redis, RESP${RESP}`, received, close: () => client.destroy() };
}

async function nodeRedisCluster(cluster: Cluster): Promise<Subscriber> {
  const client = createCluster({ rootNodes: ids.map((id) => ({ socket: cluster.addressOf(id) })) });
  client.on("error", () => {});
  await client.connect();
  const received: number[] = [];
  await client.subscribe("news", (message) => void received.push(numberIn(message)));
  return { name: "createCluster", received, close: () => client.destroy() };
}

async function cli(cluster: Cluster, id: string): Promise<Subscriber> {
  const { host, port } = cluster.addressOf(id);
  const child = spawn(redisCli.path, ["-h", host, "-p", String(port), "SUBSCRIBE", "news"]);
  const received: number[] = [];
  let text = "";
  await new Promise<void>((resolve) => {
    child.stdout.on("data", (chunk: Buffer) => {
      const lines = (text + chunk).split("\n");
      text = lines.pop()!;
      for (const line of lines) {
        if (line === "1") resolve();
        if (/^#\d+$/.test(line)) received.push(Number(line.slice(1)));
      }
    });
  });
  return { name: "redis-cli", received, close: () => child.kill() };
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
  const subscribers = [...steady, ...choosing];
  let sent = 0;
  /** Publishes until these have received a new message. */
  const untilReceived = async (those: readonly Subscriber[]): Promise<void> => {
    const from = sent;
    await until(async () => {
      await speaker.publish("news", `#${sent++}`);
      return those.every(({ received }) => (received.at(-1) ?? -1) >= from);
    });
  };
  try {
    await untilReceived(subscribers);
    // The leader learns the counts of the other members a moment later.
    await until(
      async () =>
        String(await cluster.call(leader, "PUBSUB", "NUMSUB", "news")) === `news,${subscribers.length}`,
      0,
    );
    assert.deepEqual(await countsByNode(cluster), [subscribers.length, subscribers.length]);
    await cluster.kill(leader);
    const since = performance.now();
    await untilReceived(steady);
    t.diagnostic(`subscribers of the other nodes heard on after ${Math.round(performance.now() - since)} ms`);
    await cluster.leader(one, leader);
    await untilReceived(steady);
    cluster.start(leader);
    await cluster.serving(leader);
    await untilReceived(subscribers);
    for (const { name, received } of steady) {
      const first = received[0]!;
      assert.deepEqual(
        received,
        Array.from({ length: received.length }, (_, i) => first + i),
        name,
      );
    }
    for (const { name, received } of choosing)
      assert.deepEqual(
        received,
        [...new Set(received)].sort((a, b) => a - b),
        name,
      );
  } finally {
    speaker.disconnect();
    for (const subscriber of subscribers) subscriber.close();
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
