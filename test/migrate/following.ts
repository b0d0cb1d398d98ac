import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "../../sim/prng.ts";
import { RedisNodes } from "../../src/migrate/redis/redis-nodes.ts";
import { type Reply, ReplyError } from "../../src/protocol/reply.ts";
import { type Ending, type Running, runKvorum, startKvorum } from "../support/command-line.ts";
import { until } from "../support/until.ts";

const runMsMax = 600_000;

/** A client of a server or cluster that follows redirects. */
export class Store {
  readonly address: string;
  readonly nodes: RedisNodes;

  constructor({ host = "127.0.0.1", port }: { readonly host?: string; readonly port: number }) {
    this.address = `${host}:${port}`;
    this.nodes = new RedisNodes(this.address, {});
  }

  /** Executes a command whose words are latin1 text, separated by spaces. Rejects on an error reply. */
  async call(line: string, db = 0): Promise<Reply> {
    const reply = await this.nodes.link(db).ask(line.split(" ").map((word) => Buffer.from(word, "latin1")));
    if (reply instanceof ReplyError) assert.fail(`${line.slice(0, 80)}: ${reply.message}`);
    return reply;
  }

  async run(...lines: readonly string[]): Promise<void> {
    for (const line of lines) await this.call(line);
  }

  [Symbol.dispose](): void {
    this.nodes.close("the test is over");
  }
}

/** A running `kvorum import --follow`. */
export class Following {
  readonly running: Running;
  readonly #args: readonly string[];

  constructor(from: Pick<Store, "address">, to: Pick<Store, "address">, ...options: readonly string[]) {
    this.#args = ["import", `redis://${from.address}`, "-c", to.address, ...options];
    this.running = startKvorum([...this.#args, "--follow", "--delete"], { runMsMax });
  }

  /** Waits until the import has printed `notice` and then caught up. Discards that output. */
  async caughtUp(notice = ""): Promise<void> {
    await this.running.sees(new RegExp(`${notice}[^]*caught up`), "stderr");
    this.running.stderr = "";
  }

  finish(): Promise<Ending> {
    this.running.process.kill("SIGUSR2");
    return this.running.ended;
  }

  /** Asserts that the finish succeeds without remarks and that --verify agrees. Returns the finish's duration in ms. */
  async finishAndVerify(): Promise<number> {
    const startMs = performance.now();
    const { code, stdout, stderr } = await this.finish();
    const elapsedMs = performance.now() - startMs;
    assert.equal(code, 0, stderr);
    assert.doesNotMatch(stdout, /not transferred/);
    const verified = await runKvorum([...this.#args, "--verify"], { runMsMax });
    assert.deepEqual([verified.code, verified.stderr], [0, ""]);
    return elapsedMs;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.running.kill();
  }
}

interface LoadOptions {
  readonly databases?: readonly number[];
  readonly hasFieldTtls?: boolean;
  /** The number of distinct names for strings, and the number of concurrent writers. */
  readonly keys?: number;
  readonly writers?: number;
}

/** Shared by all writers, so that each draws its own stream name. */
const prng = new Prng(1);

/** Writes all types, with binary names, short TTLs and a consumer group, until it is stopped. */
export class Load {
  commands = 0;
  /** The number of acknowledged increments of the key "counter". */
  rounds = 0;
  #isStopped = false;
  readonly #done: Promise<unknown>;

  constructor(store: Store, options: LoadOptions = {}) {
    this.#done = Promise.all(Array.from({ length: options.writers ?? 1 }, () => this.#write(store, options)));
    this.#done.catch(() => {});
  }

  /** Resolves after several more rounds of writes. */
  async progress(): Promise<void> {
    const goal = this.rounds + 10;
    await Promise.race([this.#done, until(() => this.rounds >= goal, 20)]);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
  }

  async #write(
    store: Store,
    { databases = [0], hasFieldTtls = false, keys = 50 }: LoadOptions,
  ): Promise<void> {
    const random = (count: number): number => prng.below(count);
    const stream = `stream:${random(1e9)}`;
    await store.call(`XGROUP CREATE ${stream} group 0 MKSTREAM`);
    while (!this.#isStopped) {
      const [n, db] = [random(keys), databases[random(databases.length)]];
      const lines = [
        `SET key:${n} ${this.rounds}`,
        `SET \x00\xff\r\n${n} \xfe${this.rounds}`,
        `SET session:${n} x PX ${1 + random(1_000)}`,
        `RPUSH list:${n} a b`,
        `SADD set:${n} ${this.rounds}`,
        `ZINCRBY zset:${n} 1.5 member`,
        `DEL key:${random(keys)}`,
        `HSET hash:${n} short 1 long 2`,
      ];
      await Promise.all(lines.map((line) => store.call(line, db)));
      if (hasFieldTtls) {
        await store.call(`HPEXPIRE hash:${n} ${1 + random(1_000)} FIELDS 1 short`, db);
        await store.call(`HEXPIRE hash:${n} 9000 FIELDS 1 long`, db);
      }
      const id = await store.call(`XADD ${stream} MAXLEN 100 * n ${n}`);
      await store.call(`XREADGROUP GROUP group consumer${n % 3} STREAMS ${stream} >`);
      await store.run(`XACK ${stream} group ${n % 10 === 0 ? "0-1" : id}`, "INCR counter");
      this.commands += lines.length + (hasFieldTtls ? 6 : 4);
      this.rounds++;
      await sleep(20);
    }
  }
}
