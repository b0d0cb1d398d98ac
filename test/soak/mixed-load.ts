import { setTimeout as pause } from "node:timers/promises";
import { Etcd3 } from "etcd3";
import { Redis } from "ioredis";
import { Prng } from "../../sim/prng.ts";
import { KvClient } from "../../src/client/index.ts";

/** The number of keys of each type, which keeps the data size roughly constant. */
const names = 200;
const elementsMax = 200;
const tickMs = 20;
/** The interval between short-lived connections. */
const visitMs = 100;
/** The interval between service registrations. */
const serviceMs = 500;
const countRequests =
  "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end return n";

type Random = (below: number) => number;

/** Typical application workloads, each with its own data. */
const actions: readonly ((redis: Redis, random: Random) => Promise<unknown>)[] = [
  (redis, random) => redis.set(`text:${random(names)}`, "x".repeat(random(2_000))),
  (redis, random) =>
    redis.set(`session:${random(names)}`, "x".repeat(random(500)), "PX", 1_000 + random(30_000)),
  (redis, random) => redis.get(`text:${random(names)}`),
  (redis, random) => redis.del(`text:${random(names)}`),
  (redis, random) =>
    redis.hset(`hash:${random(names)}`, `field ${random(elementsMax)}`, "x".repeat(random(100))),
  (redis, random) => redis.hdel(`hash:${random(names)}`, `field ${random(elementsMax)}`),
  (redis, random) => redis.hgetall(`hash:${random(names)}`),
  (redis, random) => redis.sadd(`set:${random(names)}`, random(elementsMax)),
  (redis, random) => redis.srem(`set:${random(names)}`, random(elementsMax)),
  (redis, random) => redis.zadd(`scores:${random(names)}`, random(1_000), `member ${random(elementsMax)}`),
  (redis, random) => redis.zrange(`scores:${random(names)}`, "0", "20", "WITHSCORES"),
  (redis, random) =>
    redis.xadd(`stream:${random(10)}`, "MAXLEN", 1_000, "*", "value", "x".repeat(random(200))),
  (redis, random) => redis.eval(countRequests, 1, `requests:${random(names)}`, "1000"),
  (redis, random) => redis.publish("news", "x".repeat(random(200))),
  (redis, random) => redis.lpush("queue", "x".repeat(random(200))),
  async (redis, random) => {
    const key = `list:${random(names)}`;
    await redis
      .multi()
      .rpush(key, "x".repeat(random(100)))
      .ltrim(key, -elementsMax, -1)
      .exec();
  },
];

/** Clients of three nodes that run typical application workloads at a bounded rate and ignore restarts. */
export class MixedLoad implements AsyncDisposable {
  #done = 0;
  #refused = 0;
  #delivered = 0;
  #turns = 0;
  #registered = 0;
  readonly #clients: Redis[];
  readonly #kvorum: KvClient;
  readonly #ends = new AbortController();
  readonly #running: Promise<unknown>;

  constructor(ports: readonly number[], etcdPort: number, rate: number) {
    const connect = (port: number): Redis => {
      const redis = new Redis({
        port,
        host: "127.0.0.1",
        retryStrategy: () => 200,
        maxRetriesPerRequest: null,
      });
      redis.on("error", () => {});
      return redis;
    };
    this.#clients = ports.map(connect);
    const [worker, reader] = [connect(ports[0]!), connect(ports[1]!)];
    this.#clients.push(worker, reader);
    this.#kvorum = new KvClient(ports.map((port) => `127.0.0.1:${port}`));
    reader.on("message", () => this.#delivered++);
    this.#running = Promise.all([
      ...ports.map((_, i) => this.#act(this.#clients[i]!, rate / ports.length, new Prng(i + 1))),
      this.#take(worker),
      this.#visit(ports, connect),
      this.#lock(),
      this.#register(etcdPort),
      reader.subscribe("news"),
    ]);
  }

  get summary(): string {
    return `${this.#done} commands, ${this.#refused} refused, ${this.#delivered} messages, ${this.#turns} locks, ${this.#registered} leases`;
  }

  /** The expected events that did not occur. */
  get complaints(): string[] {
    const counts = {
      commands: this.#done,
      messages: this.#delivered,
      locks: this.#turns,
      leases: this.#registered,
    };
    return Object.entries(counts).flatMap(([name, count]) => (count > 0 ? [] : [`no ${name} got through`]));
  }

  get #isOver(): boolean {
    return this.#ends.signal.aborted;
  }

  /** Sends commands in every tick, whether or not those before were answered, up to a second's worth. */
  async #act(redis: Redis, rate: number, prng: Prng): Promise<void> {
    const random: Random = (below) => prng.below(below);
    let owed = 0;
    for (let due = 0; !this.#isOver; await pause(tickMs)) {
      for (due = Math.min(due + (rate * tickMs) / 1_000, rate); due >= 1 && owed < rate; due--) {
        owed++;
        const action = actions[random(actions.length)]!;
        action(redis, random)
          .then(
            () => this.#done++,
            () => this.#refused++,
          )
          .finally(() => owed--);
      }
    }
  }

  /** Consumes what the other clients push to the queue. */
  async #take(worker: Redis): Promise<void> {
    while (!this.#isOver) await worker.blpop("queue", 1).catch(() => pause(tickMs));
  }

  /** Repeatedly connects, sends a request and disconnects. */
  async #visit(ports: readonly number[], connect: (port: number) => Redis): Promise<void> {
    for (let i = 0; !this.#isOver; i++, await pause(visitMs)) {
      const visitor = connect(ports[i % ports.length]!);
      await Promise.race([visitor.get("text:1"), pause(1_000)]).catch(() => {});
      visitor.disconnect();
    }
  }

  async #lock(): Promise<void> {
    while (!this.#isOver) {
      try {
        await using _turn = await this.#kvorum.lock("nightly job", { ttl: 2_000 });
        this.#turns++;
      } catch {
        this.#refused++;
      }
      await pause(visitMs);
    }
  }

  /**
   * Repeatedly simulates a service that connects through etcd's API, watches the others, puts a key under a
   * lease, and dies.
   */
  async #register(port: number): Promise<void> {
    for (; !this.#isOver; await pause(serviceMs)) {
      const etcd = new Etcd3({ hosts: `127.0.0.1:${port}` });
      try {
        const watcher = await etcd.watch().prefix("services/").create();
        watcher.on("error", () => {});
        // An open watcher reconnects even after `close`, which would keep the process alive.
        await using _ = { [Symbol.asyncDispose]: () => watcher.cancel() };
        await etcd.lease(2, { autoKeepAlive: false }).put(`services/${this.#registered}`).value("address");
        this.#registered++;
      } catch {
        this.#refused++;
      }
      etcd.close();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#ends.abort();
    for (const client of this.#clients) client.disconnect();
    await this.#running.catch(() => {});
    await this.#kvorum.close();
  }
}
