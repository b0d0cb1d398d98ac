import assert from "node:assert/strict";
import { once } from "node:events";
import { hostname } from "node:os";
import { test } from "node:test";
import {
  type Job,
  KvClient,
  type KvClientError,
  type KvClientOptions,
  type Namespace,
} from "../../src/client/index.ts";
import { parseConsumerName } from "../../src/client/jobs/consumer-name.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { runKvorum } from "../support/command-line.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import { startWorker } from "./workers.ts";

const denied = { code: "NOPERM", applied: "no" };
const plain = "+@read +@write ~app:*";

/** Starts a server with the user "app", and returns a client of that user and one with all permissions. */
async function start(rule: string, options: KvClientOptions = {}) {
  const node = await LiveServer.start();
  const admin = new KvClient(`127.0.0.1:${node.port}`);
  await admin.call("ACL", "SETUSER", "app", "on", "nopass", ...rule.split(" "));
  const client = new KvClient(`redis://app:any@127.0.0.1:${node.port}`, options);
  const close = async (): Promise<void> => {
    for (const one of [client, admin, node]) await one[Symbol.asyncDispose]();
  };
  return { node, admin, client, app: client.prefix("app:"), [Symbol.asyncDispose]: close };
}

type Use = (app: Namespace, client: KvClient) => Promise<unknown>;

/** Uses of the client, each with what it needs in addition to `plain` according to the client guide. */
const uses: Readonly<Record<string, readonly [needs: string, use: Use]>> = {
  keys: [
    "",
    async (app, client) => {
      await client.connect();
      await app.set("a", 1, { w: 1 });
      for (const consistency of ["linearizable", "lease", "quorum", "stale"] as const)
        assert.equal(await app.get("a", { consistency }), "1");
      await app.json.set("j", "$", {}, { ttl: 60_000 });
      await app.hash("h").set({ a: "b" }, { ttl: 60_000 });
      await app.scan().next();
      await app.range("", { history: true }).count();
    },
  ],
  locks: [
    "",
    async (app) => {
      const first = await app.lock("l");
      const second = app.withLock("l", () => "done");
      await until(async () => (await app.range("l/").count()) === 2);
      await first.verify();
      await first.release();
      assert.equal(await second, "done");
      await using _ = await app.election("e").campaign("me");
      for await (const leader of app.election("e").leaders()) return assert.equal(leader, "me");
    },
  ],
  services: [
    "",
    async (app) => {
      await using _ = await app.service("s").register({ address: "a" });
      for await (const list of app.service("s").instances()) return assert.equal(list.length, 1);
    },
  ],
  config: [
    "",
    async (app) => {
      await using config = await app.config("c");
      await app.set("c/a", 1);
      await until(() => config.current.a === 1);
    },
  ],
  "config.set": [
    "+@transaction",
    async (app) => {
      await using config = await app.config("c");
      await config.set("a", 1);
    },
  ],
  announce: [
    "+@transaction",
    async (app) => {
      await using term = await app.election("e").campaign("me");
      await term.announce("me too");
    },
  ],
  transaction: [
    "+@transaction",
    (app) =>
      app
        .transaction()
        .if("a", "present")
        .do((tx) => tx.set("b", 1))
        .commit(),
  ],
  eval: ["+@scripting", (app) => app.eval("return redis.call('SET', KEYS[1], 1)", ["a"])],
  worker: [
    "+@scripting +time +@transaction",
    async (app) => {
      const stop = new AbortController();
      const handler = (job: Job<unknown>): Promise<unknown> => job.done((tx) => tx.increment("q:done"));
      const worker = app.consume("q", "g", handler, { signal: stop.signal });
      await Promise.race([worker, until(() => app.has("q").catch(() => true))]);
      const jobs = app.jobs("q");
      assert.ok(await jobs.cancel(await jobs.add("later", { delay: 60_000 })));
      const id = await jobs.add("later", { delay: 60_000 });
      const cancel = (keys: Pick<Namespace, "jobs">): Promise<boolean> => keys.jobs("q").cancel(id);
      assert.deepEqual(await app.transaction().add(cancel).add(cancel).commit(), [true, false]);
      await jobs.add("now");
      await until(() => app.has("q:done"));
      assert.equal((await jobs.counts("g")).dead, 0);
      stop.abort();
      await worker;
    },
  ],
  subscribe: [
    "+@pubsub &app:*",
    async (app) => {
      await using news = app.subscribe("news");
      await news.ready;
      assert.equal(await app.publish("news", "hello"), 1);
    },
  ],
  ping: ["+ping", (app) => app.ping()],
};

for (const [name, [needs, use]] of Object.entries(uses)) {
  test(`${name}: the rules of the manual suffice, and nothing is denied in the background`, async () => {
    for (const rule of ["+@all -@dangerous ~* &*", `${plain} ${needs}`.trim()]) {
      await using run = await start(rule);
      await use(run.app, run.client);
      await run.client.close();
      assert.deepEqual(await run.admin.call("ACL", "LOG"), [], rule);
    }
  });

  if (needs !== "")
    test(`${name}: without ${needs}, it rejects and leaves nothing behind`, async () => {
      await using run = await start(plain);
      await assert.rejects(use(run.app, run.client), denied);
      assert.equal(await run.admin.call("DBSIZE"), 0);
    });
}

test("heartbeats need no permission", async () => {
  await using run = await start(plain, { heartbeat: 100 });
  await run.client.connect();
  const hellos = async (): Promise<string> =>
    /cmdstat_hello:calls=\d+/.exec(String(await run.admin.call("INFO", "commandstats")))![0];
  const before = await hellos();
  await until(async () => (await hellos()) !== before);
  assert.deepEqual(await run.admin.call("ACL", "LOG"), []);
});

test("a worker that lacks a permission for later takes no job and creates no group", async () => {
  for (const lack of ["-time", "-xackdel", "-zadd", "-xgroup|delconsumer", "resetkeys ~app:q"]) {
    await using run = await start(`+@all ~app:* ${lack}`);
    await run.admin.jobs("app:q").add("job");
    await assert.rejects(
      run.app.consume("q", "g", () => assert.fail("the handler has run")),
      denied,
      lack,
    );
    assert.deepEqual(await run.admin.call("XINFO", "GROUPS", "app:q"), []);
  }
});

test("a retry without one of its permissions changes nothing", async () => {
  for (const lack of ["xinsert", "xgroup|setid", "xclaim", "xdel"]) {
    await using run = await start(`+@all ~app:* -${lack}`);
    const jobs = run.admin.jobs("app:q");
    await run.admin.call("XGROUP", "CREATE", "app:q", "newer", 0, "MKSTREAM");
    await run.admin.call("XGROUP", "CREATE", "app:q", "g", "5-0");
    const letter = await jobs.deadLetters.add({ job: "1-1", group: "g", payload: "1" } as never);
    const state = () => run.admin.call("XINFO", "STREAM", "app:q", "FULL");
    const before = await state();
    await assert.rejects(run.app.jobs("q").retry(letter), (error: KvClientError) => {
      assert.equal(error.code, "NOPERM");
      return error.message.includes(`'${lack}' command`);
    });
    assert.deepEqual([await state(), await jobs.deadLetters.size()], [before, 1], lack);
    await run.admin.call("ACL", "SETUSER", "app", `+${lack}`);
    assert.equal(await run.app.jobs("q").retry(letter), true);
  }
});

for (const [lack, backoff, delay] of [
  ["zadd", [60_000], undefined],
  ["zadd", [], 3_600_000],
  ["xackdel", [], undefined],
] as const)
  test(`a worker that loses ${lack} leaves no ${delay ? "delayed" : "failed"} job half moved`, async () => {
    await using run = await start("+@all ~app:*");
    const jobs = run.admin.jobs("app:q");
    await jobs.add("first");
    const handler = async (): Promise<void> => {
      await run.admin.call("ACL", "SETUSER", "app", `-${lack}`);
      if (delay === undefined) throw new Error("failed");
      await jobs.add("second", { delay });
    };
    await assert.rejects(run.app.consume("q", "g", handler, { backoff }), { code: "NOPERM" });
    assert.deepEqual(await run.admin.call("XPENDING", "app:q", "g", "-", "+", 9, "kvorum:delayed"), []);
    assert.equal(await jobs.deadLetters.size(), 0);
  });

test("each worker has its own name, with its host and the name of its client", async () => {
  await using run = await start("+@all ~app:*", { name: "kvorum:mail/er" });
  const jobs = run.admin.jobs("app:q");
  const release = Promise.withResolvers<void>();
  await using _first = startWorker(run.app, "q", () => release.promise);
  await using _second = startWorker(run.app, "q", () => release.promise);
  using _release = { [Symbol.dispose]: release.resolve };
  for (const job of [1, 2]) await jobs.add(job);
  await until(async () => (await jobs.counts("g")).running === 2);
  const pending = (await run.admin.call("XPENDING", "app:q", "g", "-", "+", 9)) as string[][];
  const [first, second] = pending.map(([, name]) => parseConsumerName(name!));
  assert.deepEqual([first?.host, first?.client], [hostname(), "kvorum:mail/er"]);
  assert.notEqual(first?.id, second?.id);
});

for (const way of ["return", "close"] as const)
  test(`a loop without scripts that stops by ${way} returns its prefetched entries`, async () => {
    await using run = await start(plain);
    for (const number of [0, 1, 2]) await run.app.stream("s").add({ number });
    const tasks = run.app.consume("s", "g");
    await tasks.next();
    await (way === "return" ? tasks.return() : run.client.close());
    await using other = new KvClient(`redis://app:any@127.0.0.1:${run.node.port}`);
    let numbers = "";
    for await (const { fields } of other.consume("app:s", "g", { signal: AbortSignal.timeout(30_000) })) {
      numbers += fields.number;
      if (numbers.length === 2) break;
    }
    assert.equal(numbers, "12");
  });

test("withLock rejects before its callback if a rule denies CONSISTENCY", async () => {
  for (const rule of ["-consistency", "-@fast +@read +@write"]) {
    await using run = await start(`${plain} ${rule}`);
    await assert.rejects(
      run.app.withLock("l", () => assert.fail("the callback has run")),
      denied,
    );
    assert.equal(await run.admin.call("DBSIZE"), 0);
  }
});

test("a transaction needs no DISCARD, and is not executed in parts after MULTI is revoked", async () => {
  await using run = await start(`${plain} +multi +exec`);
  const increment = (): Promise<unknown> => run.app.transaction().increment("n").commit();
  await increment();
  await run.admin.call("ACL", "SETUSER", "app", "-multi");
  await assert.rejects(increment(), { code: "NOPERM" });
  assert.equal(await run.app.increment("n"), 2);
});

test("the cache warns if it cannot be used", async () => {
  await using run = await start(plain, { cache: true });
  const warned = once(process, "warning");
  assert.equal(await run.app.get("a"), null);
  assert.match(String(await warned), /reads are not cached.*NOPERM/);
});

test("the topology needs a login but no permission, and omits the rest of the status", async () => {
  await using run = await start("-@all");
  await run.admin.call("ACL", "SETUSER", "default", ">secret");
  using raw = await RawClient.connect(run.node.port);
  assert.match(String(await raw.call("HELLO", 3, "TOPOLOGY")), /NOAUTH/);
  const topology = (await run.client
    .acquire()
    .then((one) => one.call("HELLO", 3, "TOPOLOGY").finally(() => one.release()))) as Map<Reply, Reply>;
  assert.equal(
    [...topology.keys()].join(" "),
    "id client cluster role term leader maxmemory_policy paused_ms members",
  );
  await assert.rejects(run.client.call("KVORUM", "STATUS"), denied);
});

test("a user who has not selected its database gets a hint after the server's error", async () => {
  await using setup = await start("+@all ~* db=3");
  const message = /^NOPERM No permissions to access database: .* select it with the option database/;
  await assert.rejects(setup.client.get("a"), { ...denied, message });
  const url = `redis://app:any@127.0.0.1:${setup.node.port}`;
  await using other = new KvClient(`${url}/2`);
  await assert.rejects(other.get("a"), { ...denied, message });
  for (const flags of [[], ["--db", "2"]]) {
    const { stderr } = await runKvorum(["get", "a", "-c", url, ...flags]);
    assert.match(stderr, /NOPERM No permissions to access database: [^:]* select it with --db NUMBER\n$/);
  }
});
