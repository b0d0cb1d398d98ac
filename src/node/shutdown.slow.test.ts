import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryNet } from "../../test/support/server/memory-net.ts";
import { Machine } from "../../test/support/server/virtual-machine.ts";
import { connectTo } from "../../test/support/server/virtual-node.ts";
import { until } from "../../test/support/until.ts";
import { VirtualTime } from "../../test/support/virtual-time.ts";
import { sleep } from "../platform/clock.ts";
import type { RunningNode } from "./node.ts";

const [httpPort, metricsPort, etcdPort, restPort, clientPort] = [9001, 9002, 9003, 8003, 7003];

/** Three members on virtual time. The leader is n1, and n3 has all optional ports. */
class Cluster implements AsyncDisposable {
  readonly time = new VirtualTime();
  readonly net = new MemoryNet(this.time);
  readonly nodes: RunningNode[] = [];
  readonly #machines = [1, 2, 3].map((number) => new Machine(this.time, this.net, number));
  #writeTimeoutMs = 0;

  static async start(writeTimeoutMs: number): Promise<Cluster> {
    const cluster = new Cluster();
    cluster.#writeTimeoutMs = writeTimeoutMs;
    await Promise.all([0, 1, 2].map((at) => cluster.startNode(at)));
    await until(async () => {
      const leader = cluster.nodes.find(({ replica }) => replica.leads);
      await leader?.server.replica.administration?.transferLeadership("n1").catch(() => {});
      return cluster.leads;
    });
    await sleep(cluster.time, 3_000);
    return cluster;
  }

  get leads(): boolean {
    return this.nodes.every(({ replica }) => replica.status?.leaderId === "n1");
  }

  async startNode(at: number): Promise<void> {
    const ports = { "http-listen": httpPort, "metrics-listen": metricsPort, "etcd-listen": etcdPort };
    this.nodes[at] = await this.#machines[at]!.start({
      cluster: [1, 2, 3].map((number) => `n${number}=127.0.0.1:1700${number}`).join(),
      "write-timeout": String(this.#writeTimeoutMs),
      ...(at === 2 &&
        Object.fromEntries(Object.entries(ports).map(([name, port]) => [name, `127.0.0.1:${port}`]))),
    });
    await this.nodes[at].ready;
  }

  /** Sends requests to n3, and delays the disk operation that they cause by `ms`. */
  async withSlowDisk<T>(ms: number, send: () => T): Promise<{ readonly replies: T }> {
    this.#machines[2]!.diskMs = ms;
    const replies = send();
    await sleep(this.time, 50);
    this.#machines[2]!.diskMs = 0;
    return { replies };
  }

  /** Resolves with the status code of an HTTP request, or with NaN if it gets no response. */
  statusOf(port: number, path: string, body?: string): Promise<number> {
    return new Promise((resolve) => {
      const received = (bytes: Buffer): boolean => {
        resolve(Number(bytes.toString("latin1", 9, 12)));
        return true;
      };
      const handler = {
        connected() {},
        drained() {},
        ended() {},
        closed: () => resolve(Number.NaN),
        received,
      };
      const head = [
        `${body === undefined ? "GET" : "POST"} ${path} HTTP/1.1`,
        "Host: 127.0.0.1",
        "Connection: close",
        ...(body === undefined ? [] : ["Content-Type: application/json", `Content-Length: ${body.length}`]),
        ...(port === restPort ? ["Authorization: Bearer x"] : []),
      ];
      this.net.connect({ port, handler }).write(Buffer.from(`${head.join("\r\n")}\r\n\r\n${body ?? ""}`));
    });
  }

  /** The alarms of n3, as each of the other members reports them. */
  get alarms(): string[] {
    return this.nodes
      .slice(0, 2)
      .flatMap(({ server }) => server.parts.health!.alarmsOf("n3").map(({ summary }) => summary));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.abort()));
    this.time[Symbol.dispose]();
  }
}

test("a stopping member is alive but not ready, and the others report it until it has stopped", async () => {
  await using cluster = await Cluster.start(19_000);
  const probe = (): Promise<number[]> =>
    Promise.all(
      [httpPort, metricsPort].flatMap((port) =>
        ["/readyz", "/health", "/livez", "/healthz"].map((path) => cluster.statusOf(port, path)),
      ),
    );
  assert.deepEqual(await probe(), [200, 200, 200, 200, 200, 200, 200, 200]);
  await cluster.withSlowDisk(13_000, () => connectTo(cluster.net, clientPort)("INCR k"));
  const stopped = cluster.nodes[2]!.stop();
  assert.deepEqual(await probe(), [503, 503, 200, 200, 503, 503, 200, 200]);
  // An alarm that is not repeated expires after 10 s.
  for (const ms of [10, 12_000]) {
    await sleep(cluster.time, ms);
    assert.deepEqual(cluster.alarms, ["shutting down", "shutting down"]);
  }
  await stopped;
  await sleep(cluster.time, 300);
  await cluster.startNode(2);
  assert.ok(!cluster.alarms.includes("shutting down"));
});

for (const [ending, title, expected] of [
  [
    "stop",
    "the other members know of a shutdown before the client port closes",
    ["shutting down", "shutting down"],
  ],
  ["abort", "a member that is aborted tells the others nothing", []],
] as const)
  test(title, async () => {
    await using cluster = await Cluster.start(5_000);
    const { clientPort } = cluster.nodes[2]!.server;
    const close = clientPort.close.bind(clientPort);
    let alarms: string[] = [];
    clientPort.close = () => {
      alarms = cluster.alarms;
      return close();
    };
    await cluster.nodes[2]![ending]();
    assert.deepEqual(alarms, expected);
  });

const writes: Readonly<Record<string, (cluster: Cluster) => Promise<boolean>>> = {
  Redis: async ({ net }) => (await connectTo(net, clientPort)("INCR k"))[0] === "1",
  REST: async (cluster) => (await cluster.statusOf(restPort, "/", '["INCR","k"]')) === 200,
  etcd: async (cluster) => (await cluster.statusOf(etcdPort, "/v3/kv/put", '{"key":"YQ=="}')) === 200,
};

for (const [name, write] of Object.entries(writes))
  test(`a stop waits until the write timeout for a write of the ${name} port`, async () => {
    await using cluster = await Cluster.start(19_000);
    let isAnswered = false;
    await cluster.withSlowDisk(17_000, async () => {
      isAnswered = await write(cluster);
    });
    assert.equal(isAnswered, false);
    await cluster.nodes[2]!.stop();
    await sleep(cluster.time, 1);
    assert.equal(isAnswered, true);
  });

const removals: Readonly<Record<string, (cluster: Cluster) => Promise<unknown>>> = {
  removal: ({ net }) => connectTo(net, 7001)("KVORUM REMOVE n3"),
  // The controller repeats a request that is slow.
  drain: ({ nodes, time }) =>
    Promise.all(
      [0, 250].map(async (ms) => {
        await sleep(time, ms);
        return nodes[0]!.shards!.ask(0, "move-member", { add: undefined, remove: "n3", undo: false });
      }),
    ),
};

for (const [name, remove] of Object.entries(removals)) {
  for (const [diskMs, writeTimeoutMs] of [
    [4_000, 5_000],
    [25_000, 30_000],
  ] as const)
    test(`a ${name} waits for a write that takes ${diskMs} of ${writeTimeoutMs} ms`, async () => {
      await using cluster = await Cluster.start(writeTimeoutMs);
      // The first write of a member reaches the leader only after its session has been opened.
      await connectTo(cluster.net, clientPort)("SET first 1");
      const { replies } = await cluster.withSlowDisk(diskMs, () =>
        connectTo(cluster.net, clientPort)("INCR k"),
      );
      await remove(cluster);
      assert.deepEqual(await replies, ["1"]);
      assert.equal((await cluster.nodes[2]!.stopped)?.removal, "confirmed");
    });

  test(`a ${name} does not wait for a disk that hangs beyond the write timeout`, async () => {
    await using cluster = await Cluster.start(5_000);
    await cluster.withSlowDisk(30_000, () => connectTo(cluster.net, clientPort)("INCR k"));
    const removed = remove(cluster);
    await sleep(cluster.time, 8_000);
    assert.equal(cluster.nodes[0]!.replica.status!.configuration.members.length, 2);
    await removed;
  });
}

test("a drain waits for the writes that a member has not forwarded yet", async () => {
  await using cluster = await Cluster.start(5_000);
  const replies: Promise<string[]>[] = [];
  await cluster.withSlowDisk(4_000, async () => {
    for (let count = 0; count < 40; count++) {
      replies.push(connectTo(cluster.net, clientPort)("INCR k"));
      await sleep(cluster.time, 1);
    }
  });
  await removals.drain!(cluster);
  assert.deepEqual(
    (await Promise.all(replies)).flat(),
    Array.from({ length: 40 }, (_, at) => String(at + 1)),
  );
});
