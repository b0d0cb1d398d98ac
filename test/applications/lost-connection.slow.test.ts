import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import KeyvRedis from "@keyv/redis";
import { createAdapter } from "@socket.io/redis-adapter";
import { createAdapter as createStreamsAdapter } from "@socket.io/redis-streams-adapter";
import { Queue, Worker } from "bullmq";
import { createCache } from "cache-manager";
import { RedisStore } from "connect-redis";
import type { SessionData } from "express-session";
import { Cluster, Redis } from "ioredis";
import { Keyv } from "keyv";
import { RateLimiterRedis, RateLimiterRes } from "rate-limiter-flexible";
import { createCluster, createSentinel } from "redis";
import Redlock from "redlock";
import { Server } from "socket.io";
import { io } from "socket.io-client";
import type { Address } from "../../src/base/address.ts";
import { killAsLeader, patientCluster } from "../support/clients/leader.ts";
import { ids, sentinelOf, startSentinels } from "../support/clients/sentinels.ts";
import { poll, until, workloadTimeoutMs } from "../support/until.ts";
import { allowPendingSubscriptions } from "./pending-subscriptions.ts";

allowPendingSubscriptions();

/** How a program reaches the leader in one mode. */
interface Way {
  /** Creates an ioredis client. The test closes it for the program. */
  connect(): Redis | Cluster;
  /** Options for node-redis. */
  readonly nodeRedis: { name: string; sentinelRootNodes: Address[] } | Parameters<typeof createCluster>[0];
}

/** A program that connects to the leader. `name` keeps its keys apart from those of other programs. */
type Program = (way: Way, name: string, loseLeader: () => Promise<void>) => Promise<void>;

/** When the leader dies, one worker is in the middle of jobs, more jobs are queued, and another worker waits for its first one. */
const bullmq: Program = async ({ connect }, name, loseLeader) => {
  const options = { connection: connect(), prefix: `{${name}}` };
  const [busy, idle] = [new Queue("busy", options), new Queue("idle", options)];
  const done: string[] = [];
  const added: string[] = [];
  const add = async (queue: Queue, count: number): Promise<void> => {
    const names = Array.from({ length: count }, (_, i) => `job-${added.length + i}`);
    // An explicit id ensures that a job is added only once if the client resends it.
    await queue.addBulk(names.map((jobId) => ({ name: jobId, data: {}, opts: { jobId } })));
    added.push(...names);
  };
  let isLost = false;
  const work = async (job: { readonly name: string }): Promise<void> => {
    done.push(job.name);
    await until(() => isLost, 5, workloadTimeoutMs);
  };
  const concurrency = 5;
  const settings = { ...options, concurrency };
  const workers = [busy, idle].map((queue) => new Worker(queue.name, work, settings));
  for (const queue of [busy, idle]) queue.on("error", () => {});
  for (const worker of workers) worker.on("error", () => {});
  try {
    await Promise.all(workers.map((worker) => worker.waitUntilReady()));
    await add(busy, 15);
    await until(() => done.length === concurrency);
    await loseLeader();
    isLost = true;
    await add(busy, 5);
    await add(idle, 5);
    await until(
      async () => (await busy.getCompletedCount()) + (await idle.getCompletedCount()) === added.length,
    );
    assert.deepEqual(done.sort(), added.sort());
  } finally {
    isLost = true;
    await Promise.all([...workers, busy, idle].map((one) => one.close()));
  }
};

const redlock: Program = async ({ connect }, name, loseLeader) => {
  const locks = new Redlock([connect()], { retryCount: 0 });
  const held = await locks.lock(name, 600_000);
  await loseLeader();
  await assert.rejects(locks.lock(name, 600_000), { name: "LockError" });
  await (await held.extend(600_000)).unlock();
  await locks.lock(name, 600_000);
};

const rateLimiter: Program = async ({ connect }, name, loseLeader) => {
  const limiter = new RateLimiterRedis({
    storeClient: connect(),
    keyPrefix: name,
    points: 20,
    duration: 600,
  });
  await limiter.consume("visitor", 15);
  await loseLeader();
  assert.equal((await limiter.consume("visitor", 5)).consumedPoints, 20);
  await assert.rejects(limiter.consume("visitor"), RateLimiterRes);
};

/**
 * One server emits and a visitor of another receives. Events emitted while the adapter reconnects may be
 * lost.
 */
function socketIo(adapterOf: (way: Way, name: string) => Parameters<Server["adapter"]>[0]): Program {
  return async (way, name, loseLeader) => {
    const listener = createServer().listen(0, "127.0.0.1");
    await once(listener, "listening");
    const servers = [listener, createServer()].map(
      (each) => new Server(each, { adapter: adapterOf(way, name) }),
    );
    const visitor = io(`http://127.0.0.1:${(listener.address() as AddressInfo).port}`, {
      transports: ["websocket"],
    });
    const received = new Set<string>();
    visitor.on("said", (text: string) => received.add(text));
    const say = (text: string): Promise<void> =>
      until(() => servers[1]!.emit("said", text) && received.has(text), 200);
    try {
      await say("before");
      await loseLeader();
      await say("after");
    } finally {
      visitor.disconnect();
      await Promise.all(servers.map((server) => server.close().catch(() => {})));
    }
  };
}

const connectRedis: Program = async ({ nodeRedis }, name, loseLeader) => {
  const client = "name" in nodeRedis ? createSentinel(nodeRedis) : createCluster(nodeRedis);
  client.on("error", () => {});
  await client.connect();
  const store = new RedisStore({ client, prefix: name });
  const session = { cookie: { originalMaxAge: null }, views: 1 } as SessionData;
  try {
    await store.set("ann", session);
    await loseLeader();
    assert.deepEqual(await retried(() => store.get("ann")), session);
    await retried(() => store.destroy("ann"));
    assert.equal(await retried(() => store.get("ann")), null);
  } finally {
    await client.destroy();
  }
};

/** The cache treats a failure as a miss, so the program sees no errors. */
const cacheManager: Program = async ({ nodeRedis }, namespace, loseLeader) => {
  const client = "name" in nodeRedis ? createSentinel(nodeRedis) : createCluster(nodeRedis);
  const store = new KeyvRedis(client as never);
  const cache = createCache({ stores: [new Keyv({ store, namespace })], ttl: 600_000 });
  try {
    await cache.set("page", "text");
    await loseLeader();
    await until(async () => (await cache.get("page")) === "text");
  } finally {
    await client.destroy();
  }
};

/** During an election, node-redis rejects calls. */
async function retried<T>(call: () => Promise<T>): Promise<T> {
  const { value } = await poll(
    () =>
      call().then(
        (value) => ({ value }),
        () => undefined,
      ),
    20,
  );
  return value;
}

const programs = {
  "bullmq does each job once": bullmq,
  "redlock keeps its lock": redlock,
  "rate-limiter-flexible keeps its count": rateLimiter,
  "socket.io with redis-adapter keeps working": socketIo(({ connect }, key) =>
    createAdapter(connect(), connect(), { key }),
  ),
  "socket.io with redis-streams-adapter keeps working": socketIo(({ connect }, name) =>
    createStreamsAdapter(connect(), { streamName: name, channelPrefix: name }),
  ),
  "connect-redis keeps its session": connectRedis,
  "cache-manager keeps its page": cacheManager,
};

test("applications recover when they lose their connections to the leader", {
  concurrency: true,
  timeout: 120_000,
}, async (t) => {
  // On a busy machine members take seconds to compile the scripts of BullMQ.
  await using cluster = await startSentinels("--write-timeout", "60000");
  const leader = await cluster.leader("n1");
  // BullMQ workers require this option.
  const redisOptions = { maxRetriesPerRequest: null };
  const sentinels = ids.map((id) => sentinelOf(cluster, id));
  const members = ids.map((id) => cluster.addressOf(id));
  const modes: Record<string, Way> = {
    sentinel: {
      connect: () => new Redis({ ...redisOptions, name: "mymaster", sentinels }),
      nodeRedis: { name: "mymaster", sentinelRootNodes: sentinels },
    },
    cluster: {
      connect: () => new Cluster([...members], { ...patientCluster, redisOptions, enableReadyCheck: false }),
      nodeRedis: {
        rootNodes: members.map((socket) => ({ socket })),
        topologyRefreshOnReconnectionAttemptStrategy: 50,
        commandOptions: { timeout: 5_000 },
      },
    },
  };
  const cases = Object.entries(programs).flatMap(([claim, program]) =>
    Object.entries(modes).map(([mode, way]) => ({ title: `${claim} in ${mode} mode`, program, way })),
  );
  // The leader dies once, when each program is ready for that or has failed.
  const ready = new Set<number>();
  const lost = until(() => ready.size === cases.length, 5, workloadTimeoutMs).then(() =>
    killAsLeader(cluster, leader),
  );
  const runs = cases.map(({ title, program, way }, i) =>
    t.test(title, async () => {
      const clients: (Redis | Cluster)[] = [];
      const connect = (): Redis | Cluster => {
        const client = way.connect();
        client.on("error", () => {});
        clients.push(client);
        return client;
      };
      try {
        await program({ ...way, connect }, `program-${i}`, () => {
          ready.add(i);
          return lost;
        });
      } finally {
        ready.add(i);
        // Adapters do not wait for the replies to their last commands.
        await Promise.all(clients.map((client) => client.quit().catch(() => client.disconnect())));
      }
    }),
  );
  await Promise.all([...runs, lost]);
});
