import assert from "node:assert/strict";
import { test } from "node:test";
import { NodeRedisCache } from "../../sim/run/caching/node-redis-cache.ts";
import { limits } from "../../src/base/limits.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { type Reply, ReplyError } from "../../src/protocol/reply.ts";
import { PARTIAL, PUSH, ReplyDecoder } from "../../src/protocol/reply-decoder.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import type { Server } from "../../src/server/server.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import type { DurableRun } from "../support/replica/durable-run.ts";
import { makeServer } from "../support/server/make-server.ts";
import { type ClientTwin, NetTwin } from "../support/server/net-twin.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** A client of one member, with a cache like node-redis'. It does not tell the server its library. */
class Client {
  readonly cache = new NodeRedisCache(false);
  /** All replies and push messages in order, as text. An error is reduced to its code. */
  readonly received: string[] = [];
  readonly server: Server;
  readonly #twin: ClientTwin;
  readonly #decoder = new ReplyDecoder("text");
  readonly #waiting: ((reply: Reply) => void)[] = [];

  constructor({ durable, clock }: DurableRun) {
    const net = new NetTwin();
    this.server = makeServer({ replica: durable.member, clock, net }, {});
    void this.server.listen("server", 1);
    this.#twin = net.connect();
    clock.every(1, () => {
      net.turn();
      this.#decode(Buffer.concat(this.#twin.replies.splice(0)));
    });
  }

  send(command: string): Promise<Reply> {
    this.#twin.send(encodeRequest(command.split(" ")));
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  read(key: string): Promise<void> {
    return this.cache.read(key, () => this.send(`GET ${key}`));
  }

  async pipeline(...commands: string[]): Promise<void> {
    await Promise.all(commands.map((command) => this.send(command)));
  }

  #decode(packet: Buffer): void {
    const decoder = this.#decoder;
    decoder.push(packet, packet.length);
    for (let found = decoder.next(); found !== PARTIAL; found = decoder.next()) {
      const { value } = decoder;
      this.received.push(value instanceof ReplyError ? value.code : String(value));
      if (found === PUSH) this.cache.onPush(value);
      else this.#waiting.shift()!(value);
    }
  }
}

/** Starts three members, and connects a tracking client to a follower. The key `k` has the value "old". */
async function start(...setup: string[]) {
  const cluster = await ClusterRun.start(["n1", "n2", "n3"], { writeTimeoutMs: 3_000 });
  const leaderId = await cluster.leader();
  const [own, third] = [...cluster.nodes.keys()].filter((id) => id !== leaderId) as [string, string];
  const node = cluster.nodes.get(own)!;
  await until(() => node.engine.version === engineVersionMax);
  const client = new Client(node);
  await client.pipeline("HELLO 3", "SET k old", "CLIENT TRACKING ON", ...setup);
  client.received.length = 0;
  const writer = cluster.nodes.get(leaderId)!.client();
  return { cluster, node, third, client, writer, [Symbol.asyncDispose]: () => cluster.close() };
}

test("a cache is current after its member has lost the leader during a read", async () => {
  await using scene = await start();
  const { cluster, client } = scene;
  await client.read("idle");
  cluster.loses = () => true;
  const replies = Promise.all([client.read("k"), client.send("SET k new")]);
  await until(() => client.cache.get("idle") === undefined);
  cluster.loses = () => false;
  await replies;
  assert.deepEqual(client.received, ["null", "invalidate,idle", "old", "OK", "invalidate,k"]);
  assert.deepEqual(client.cache.keys, []);
});

for (const flush of ["FLUSHALL", "SWAPDB 0 1"])
  test(`a cache is current after ${flush} during a read`, async () => {
    await using scene = await start();
    const { client } = scene;
    await client.read("idle");
    await Promise.all([client.read("k"), client.send(flush), client.read("j"), client.send("SET j new")]);
    assert.deepEqual(client.cache.keys, []);
    await client.read("k");
    await client.pipeline(flush);
    assert.equal(client.received.at(-1), "invalidate,", "without an outstanding read, the payload is null");
  });

for (const commands of [["SET k new"], ["MULTI", "SET k new", "EXEC"]])
  test(`the invalidation for ${commands.at(-1)} outlasts the error that replaces its reply`, async () => {
    await using scene = await start("CONSISTENCY WRITE 3");
    const { cluster, client, third } = scene;
    await client.read("k");
    cluster.kill(third);
    await client.pipeline(...commands);
    assert.deepEqual(client.received.slice(-2), ["invalidate,k", "UNDER_REPLICATED"]);
  });

test("an invalidation follows the reply to a transaction that waits for a setting to be stored", async () => {
  await using scene = await start("GET k");
  await scene.client.pipeline(
    "MULTI",
    "SET k new",
    "CONFIG SET maxmemory-policy allkeys-lru",
    "EXEC",
    "PING",
  );
  assert.deepEqual(scene.client.received.slice(3), ["OK,OK", "invalidate,k", "PONG"]);
});

test("an invalidation that overtakes the reply to a read is repeated after it", async () => {
  await using scene = await start("CONSISTENCY WRITE 3");
  const { cluster, node, client, writer, third } = scene;
  cluster.kill(third);
  const { revision } = node.engine;
  const replies = client.pipeline("SET other 1", "GET k");
  await until(() => node.engine.revision > revision && client.server.tracking.keys === 1);
  await writer.call("SET", "k", "new");
  await replies;
  assert.deepEqual(client.received, ["invalidate,k", "UNDER_REPLICATED", "old", "invalidate,k"]);
});

test("invalidations continue after a snapshot has interrupted the client's long write", async () => {
  using _ = lowerLimits({ applyMsPerTurn: 0 });
  await using scene = await start(`RPUSH list${" 1".repeat(4 * limits.elementsAtOnce)}`);
  const { cluster, node, client } = scene;
  await client.read("k");
  const { observer } = [...client.server.clients.values()][0]!.out;
  const { wrapSlices } = observer;
  observer.wrapSlices = (...args) => {
    cluster.time.nextTurn(() => node.durable.member.install());
    return wrapSlices.apply(observer, args);
  };
  await client.send("SORT list STORE sorted");
  await until(() => client.cache.keys.length === 0);
  assert.deepEqual(client.received, ["old", "UNKNOWN_OUTCOME", "invalidate,k"]);
});

for (const [name, commands] of [
  ["transaction", ["MULTI", "GET k", "SET j 1", "SESSION ID $ 1 1 EXEC"]],
  ["script", ["SESSION ID $ 1 1 EVAL return(redis.call('GET',KEYS[1])) 1 k"]],
] as const)
  test(`the keys that a numbered ${name} has read are invalidated after its reply, also to a retry`, async () => {
    await using scene = await start();
    const { client, writer } = scene;
    const id = String(await client.send("SESSION OPEN 60000"));
    for (const value of ["new", "newer"]) {
      await client.pipeline(...commands.map((command) => command.replace("$", id)));
      assert.match(client.received.slice(-2).join(" "), /^old(,OK)? invalidate,k$/);
      await writer.call("SET", "k", value);
    }
  });
