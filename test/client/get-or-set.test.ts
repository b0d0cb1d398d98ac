import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { anyCommand } from "../../src/client/api/call.ts";
import { ClientCore } from "../../src/client/api/core.ts";
import { Namespace } from "../../src/client/api/namespace.ts";
import type { Loader } from "../../src/client/loading/load.ts";
import { type KvClientOptions, settingsOf } from "../../src/client/options/options.ts";
import { sleep } from "../../src/platform/clock.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { MemoryReplica } from "../../src/replica/memory.ts";
import type { Server } from "../../src/server/server.ts";
import { newestClient } from "../support/engine/harness.ts";
import { makeServer } from "../support/server/make-server.ts";
import { MemoryNet } from "../support/server/memory-net.ts";
import { VirtualTime } from "../support/virtual-time.ts";

/** A server and its clients on virtual time. */
class Run implements AsyncDisposable {
  readonly #time = new VirtualTime();
  readonly #net = new MemoryNet(this.#time);
  readonly #startMs = this.#time.monotonicMs();
  readonly #server: Server;
  readonly cores: ClientCore[] = [];
  /** The signal of each call of a loader. */
  readonly loads: AbortSignal[] = [];

  constructor() {
    const replica = new MemoryReplica(newestClient().engine, this.#time);
    this.#server = makeServer({ replica, clock: this.#time, net: this.#net }, {});
  }

  static async start(): Promise<Run> {
    const run = new Run();
    await run.#server.listen("127.0.0.1", 6379);
    run.client();
    return run;
  }

  get nowMs(): number {
    return this.#time.monotonicMs() - this.#startMs;
  }

  client(options: KvClientOptions = {}): Namespace {
    const core = new ClientCore(
      settingsOf(options, undefined),
      { dialer: this.#net, clock: this.#time },
      () => 0.5,
    );
    this.cores.push(core);
    return new Namespace(core, "");
  }

  clients(count: number, options?: KvClientOptions): Namespace[] {
    return Array.from({ length: count }, () => this.client(options));
  }

  call(line: string): Promise<Reply> {
    return this.cores[0]!.run(anyCommand(line.split(" "), "text"), undefined);
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.#time, ms);
  }

  /** Returns a loader that returns or throws `result` after `ms`, and ignores its signal. */
  loader(ms: number, result: string | Error): Loader {
    return async ({ signal }) => {
      this.loads.push(signal);
      await (ms === hangs ? new Promise(() => {}) : this.sleep(ms));
      if (typeof result !== "string") throw result;
      return result;
    };
  }

  assertTook(minMs: number, maxMs: number): void {
    assert.ok(this.nowMs >= minMs && this.nowMs <= maxMs, `${this.nowMs} ms`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const core of this.cores) core.destroy("the test has ended");
    // An idle client stops keeping the process alive at its next timer.
    await this.sleep(1_000);
    await this.#server.close();
    this.#time[Symbol.dispose]();
  }
}

const hangs = Number.POSITIVE_INFINITY;
const notCalled = (): never => assert.fail("the loader was called");

for (const options of [{}, { cache: true }, { consistency: "stale" }] as const)
  test(`150 misses of a restricted user share one load, with ${JSON.stringify(options)}`, async () => {
    await using run = await Run.start();
    await run.call("ACL SETUSER app on nopass +@read +@write +@connection ~app:*");
    const views = run.clients(10, { ...options, username: "app", password: "secret" });
    const calls = views.flatMap((view) =>
      Array.from({ length: 15 }, () => view.prefix("app:").getOrSet("k", run.loader(50, "v"), { ttl: 900 })),
    );
    assert.deepEqual(await Promise.all(calls), Array(150).fill("v"));
    assert.equal(run.loads.length, 1);
    run.assertTook(50, 70);
    assert.deepEqual(await run.call("KEYS *"), ["app:k"]);
    assert.deepEqual(await run.call("ACL LOG"), []);
    await run.sleep(1_000);
    assert.equal(await run.call("DBSIZE"), 0);
  });

test("a hit is one command, and an empty value is a hit", async () => {
  await using run = await Run.start();
  const client = run.client();
  assert.equal(await client.getOrSet("k", () => ""), "");
  const { operations } = run.cores[1]!.stats;
  assert.equal(await client.getOrSet("k", notCalled), "");
  assert.equal(run.cores[1]!.stats.operations, operations + 1);
  assert.equal(await client.ttl("k"), Number.POSITIVE_INFINITY);
});

test("bytes, numbers and unusual keys give the same result as a miss and as a hit", async () => {
  await using run = await Run.start();
  const client = run.client();
  const keys = [Buffer.of(0xff), Buffer.of(0xfe), "", "{a}b", "a{}b", "ü}"];
  for (const loads of [true, false]) {
    const get = (key: string | Buffer, i: number): Promise<Buffer> =>
      client.getOrSet(key, loads ? () => Uint8Array.of(0xff, i) : notCalled, { as: "bytes" });
    assert.deepEqual(
      await Promise.all(keys.map(get)),
      keys.map((_, i) => Buffer.of(0xff, i)),
    );
    assert.equal(await client.getOrSet("n", loads ? () => 1.5 : notCalled), "1.5");
  }
  const bytes = (): Promise<Buffer> => client.getOrSet("k", () => "ü", { as: "bytes" });
  const [first, second, text] = await Promise.all([bytes(), bytes(), client.getOrSet("k", notCalled)]);
  first.fill(0);
  assert.deepEqual([second.toString(), text], ["ü", "ü"]);
});

test("the calls of one client share an error, and another client takes over at once", async () => {
  await using run = await Run.start();
  const [client, error] = [run.client(), new Error("failed")];
  const failing = Promise.allSettled([1, 2].map(() => client.getOrSet("k", run.loader(50, error))));
  await run.sleep(10);
  const others = run.clients(5).map((other) => other.getOrSet("k", run.loader(50, "v")));
  assert.deepEqual(await failing, Array(2).fill({ status: "rejected", reason: error }));
  assert.deepEqual(await Promise.all(others), Array(5).fill("v"));
  assert.equal(run.loads.length, 2);
  run.assertTook(100, 140);
});

test("clients whose loaders all fail do not wait for each other in turn", async () => {
  await using run = await Run.start();
  const loader = run.loader(1_000, new Error("failed"));
  await Promise.all(run.clients(30).map((client) => assert.rejects(client.getOrSet("k", loader), /failed/)));
  run.assertTook(3_000, 3_600);
  assert.equal(await run.call("DBSIZE"), 0);
});

test("a loader that hangs is aborted after loadTimeout", async () => {
  await using run = await Run.start();
  const hung = run.client().getOrSet("k", run.loader(hangs, ""));
  const rejected = assert.rejects(hung, { code: "TIMEOUT", message: /10000 ms.*increase loadTimeout/ });
  await run.sleep(10);
  assert.equal(await run.client().getOrSet("k", () => "v"), "v");
  await rejected;
  assert.equal(run.loads[0]!.reason.code, "TIMEOUT");
  run.assertTook(10_000, 10_300);
});

test("one client takes over from a dead one", async () => {
  await using run = await Run.start();
  const rejected = assert.rejects(run.client().getOrSet("k", run.loader(hangs, "")), { code: "CLOSED" });
  await run.sleep(10);
  run.cores[1]!.destroy("killed");
  await rejected;
  const others = run.clients(5).map((other) => other.getOrSet("k", run.loader(50, "v")));
  assert.deepEqual(await Promise.all(others), Array(5).fill("v"));
  assert.deepEqual(
    run.loads.map(({ aborted }) => aborted),
    [true, false],
  );
  run.assertTook(3_000, 3_500);
});

test("a load of several minutes keeps its claim", async () => {
  await using run = await Run.start();
  const calls = run.clients(2).map((one) => one.getOrSet("k", run.loader(130_000, "v"), { loadTimeout: 0 }));
  assert.deepEqual([await Promise.all(calls), run.loads.length], [["v", "v"], 1]);
});

test("a value that is set during the load is kept and returned", async () => {
  await using run = await Run.start();
  const calls = run.clients(2).map((client) => client.getOrSet("k", run.loader(50, "old")));
  await run.sleep(10);
  assert.equal(await run.call("GET k"), null);
  await run.call("SET k new");
  assert.deepEqual(await Promise.all(calls), ["new", "new"]);
  assert.deepEqual([await run.call("GET k"), await run.call("DBSIZE")], ["new", 1]);
});

test("a loader whose claim was evicted stores its value", async () => {
  await using run = await Run.start();
  await run.call("CONFIG SET maxmemory-databases 0,1mb,volatile-ttl");
  const call = run.client().getOrSet("k", run.loader(500, "v"), { ttl: 3_600_000 });
  await run.sleep(10);
  for (let i = 0; i < 400; i++) await run.call(`SET other${i} ${"x".repeat(4_000)} EX 1800`);
  assert.deepEqual(await run.call("KEYS k*"), []);
  assert.deepEqual([await call, await run.call("GET k")], ["v", "v"]);
});

for (const [state, newerMs, lateResult] of [
  ["has finished", 50, "new"],
  ["is running", 900, "old"],
] as const)
  test(`a loader whose claim was evicted stores nothing if a newer load ${state}`, async () => {
    await using run = await Run.start();
    const late = run.client().getOrSet("k", run.loader(500, "old"));
    await run.sleep(10);
    assert.equal(await run.call("DEL k:kvorum-load{k}"), 1);
    const newer = run.client().getOrSet("k", run.loader(newerMs, "new"));
    assert.deepEqual([await late, await newer, await run.call("GET k")], [lateResult, "new", "new"]);
    assert.equal(await run.call("DBSIZE"), 1);
  });

test("a loader that was taken over still stores its value if it finishes first", async () => {
  await using run = await Run.start();
  const first = run.client().getOrSet("k", run.loader(500, "first"));
  await run.sleep(10);
  await run.call("PEXPIRE k:kvorum-load{k} 60000");
  const second = run.client().getOrSet("k", run.loader(900, "second"));
  assert.deepEqual([await first, await second, run.loads.length], ["first", "first", 2]);
  assert.deepEqual(await run.call("KEYS *"), ["k"]);
});

test("a load continues after a timeout, and until all of its calls are aborted", async () => {
  await using run = await Run.start();
  const client = run.client();
  await assert.rejects(client.getOrSet("a", run.loader(500, "v"), { timeout: 100 }), { code: "TIMEOUT" });
  run.assertTook(100, 110);
  assert.equal(await client.getOrSet("a", notCalled), "v");

  const controllers = [new AbortController(), new AbortController()];
  const calls = controllers.map(({ signal }) => client.getOrSet("b", run.loader(hangs, ""), { signal }));
  await run.sleep(10);
  for (const [i, controller] of controllers.entries()) {
    assert.equal(run.loads[1]!.aborted, false);
    controller.abort();
    await assert.rejects(calls[i]!, { code: "ABORTED" });
  }
  assert.equal(run.loads[1]!.aborted, true);
  assert.equal(await client.getOrSet("b", () => "v"), "v");
  run.assertTook(500, 600);
});

for (const when of ["before", "during"])
  test(`a store that is full ${when} the load returns the value, with a warning`, async () => {
    await using run = await Run.start();
    const client = run.client();
    const warning = once(process, "warning");
    if (when === "before") await run.call("CONFIG SET maxmemory 1");
    const calls = [1, 2].map(() => client.getOrSet("k", run.loader(50, "v")));
    await run.sleep(10);
    await run.call("CONFIG SET maxmemory 1");
    assert.deepEqual([await Promise.all(calls), run.loads.length], [["v", "v"], 1]);
    assert.match((await warning)[0].message, /getOrSet could not store a value.*OOM/);
    assert.equal(await run.call("DBSIZE"), 0);
  });

test("invalid arguments, results, types and permissions are rejected, and leave no claim", async () => {
  await using run = await Run.start();
  const client = run.client();
  for (const options of [{ ttl: 0 }, { ttl: 1.5 }, { loadTimeout: -1 }, { tll: 1 }, 60_000, null])
    await assert.rejects(client.getOrSet("k", notCalled, options as never), { code: "ERR" });
  await assert.rejects(client.getOrSet("k", "v" as never), /expected a function/);
  for (const result of [undefined, null, {}, true, Number.NaN])
    await assert.rejects(
      client.getOrSet("k", () => result as never),
      /JSON\.stringify/,
    );
  await run.call("ACL SETUSER reader on nopass +@read ~*");
  const reader = run.client({ username: "reader", password: "secret" });
  await assert.rejects(reader.getOrSet("k", notCalled), { code: "NOPERM" });
  assert.equal(await run.call("DBSIZE"), 0);
  await run.call("RPUSH k a");
  await assert.rejects(client.getOrSet("k", notCalled), { code: "WRONGTYPE" });
});
