import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { type EmbeddedCluster, type Member, startCluster } from "../../src/node/index.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { call, Peer, post, request, untilRefused } from "../rest/calls.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** A stopping member completes the requests that it has accepted, on every port. */

const numbers = [1, 2, 3];
const portOf = (url: string): number => Number(new URL(url).port);
const redisPortOf = ({ address }: Member): number => portOf(`redis://${address}`);

interface Protocol {
  readonly portOf: (member: Member) => number;
  /**
   * Opens a connection, and sends the writes that set `key` to 1, 2 and 3. Resolves when they have arrived, with a
   * function that checks their replies.
   */
  readonly send: (port: number, key: string) => Promise<() => Promise<void>>;
}

/** Sends `requests` in one packet behind `first`, so that they have arrived once that is answered. */
async function sendHttp(
  port: number,
  first: string,
  requests: readonly string[],
): Promise<() => Promise<void>> {
  const peer = await Peer.open(port);
  peer.socket.write(first + requests.join(""));
  await until(() => peer.text !== "");
  return async () => {
    await peer.closed;
    assert.deepEqual(peer.text.match(/HTTP\/1.1 \d+/g), Array(1 + requests.length).fill("HTTP/1.1 200"));
    assert.doesNotMatch(peer.text, /error/);
  };
}

const version = "GET /version HTTP/1.1\r\nhost: localhost\r\n\r\n";

const protocols: Readonly<Record<string, Protocol>> = {
  RESP: {
    portOf: redisPortOf,
    async send(port, key) {
      const client = await RawClient.connect(port);
      const commands = [["PING"], ["INCR", key], ["MULTI"], ["INCR", key], ["EXEC"], ["INCR", key]];
      client.send(Buffer.concat(commands.map((words) => encodeRequest(words))));
      assert.equal(await client.reply(), "PONG");
      return async () => assert.deepEqual((await client.rest()).replies, [1, "OK", "QUEUED", [2], 3]);
    },
  },
  REST: {
    portOf: ({ rest }) => portOf(rest.url),
    send(port, key) {
      const increment = JSON.stringify([["INCR", key]]);
      const requests = ["/pipeline", "/multi-exec"].map((path) => request(path, increment));
      return sendHttp(port, request("/ping"), [...requests, request(`/incr/${key}`)]);
    },
  },
  "etcd JSON": {
    portOf: ({ etcdUrl }) => portOf(etcdUrl),
    send(port, key) {
      const bodyOf = (number: number): string => JSON.stringify({ key: btoa(key), value: btoa(`${number}`) });
      const puts = numbers.map((number) => request("/v3/kv/put", bodyOf(number)));
      return sendHttp(port, version, puts);
    },
  },
  "etcd gRPC": {
    portOf: ({ etcdUrl }) => portOf(etcdUrl),
    async send(port, key) {
      const client = await GrpcClient.connect(port);
      const put = (number: number) =>
        client.call(
          "KV/Put",
          ["PutRequest", { key: Buffer.from(key), value: Buffer.from(`${number}`) }],
          "PutResponse",
        );
      const results = Promise.allSettled(numbers.map(put));
      // The calls of a connection arrive in order, and this one needs no quorum.
      await assert.rejects(client.call("KV/Unknown", ["PutRequest", {}], "PutResponse"), { code: 12 });
      return async () =>
        assert.deepEqual(
          (await results).filter(({ status }) => status === "rejected"),
          [],
        );
    },
  },
};

describe("a stopping member", () => {
  let cluster: EmbeddedCluster;
  let longTimeouts: Disposable;
  before(async () => {
    const ms = 60_000;
    longTimeouts = lowerLimits({
      handOverMsMax: ms,
      shutdownMsMax: ms,
      drainMsMax: ms,
      drainRequestMsMax: ms,
      drainOpeningMs: ms,
      stopWorkMsMax: ms,
    });
    cluster = await startCluster({ restListen: 0, etcdListen: 0, httpListen: 0, writeTimeout: ms });
  });
  after(() => cluster.stop().finally(() => longTimeouts[Symbol.dispose]()));

  for (const [name, { portOf, send }] of Object.entries(protocols))
    test(`closes its port, and answers the ${name} writes that wait for a quorum`, async () => {
      const leader = await cluster.leader();
      const member = cluster.members.find((other) => other !== leader)!;
      const keys = numbers.map((number) => `${name.replace(" ", "")}:${number}`);
      cluster.partition(member);
      const checks = await Promise.all(keys.map((key) => send(portOf(member), key)));
      const stopped = cluster.shutdown(member);
      await untilRefused(portOf(member));
      await cluster.heal();
      for (const check of checks) await check();
      await stopped;
      assert.deepEqual(await call(leader.rest.url, "MGET", ...keys), ["3", "3", "3"]);
      await cluster.restart(member);
    });

  test("answers the reads of the text protocol that wait for a quorum, and closes idle connections", async () => {
    const leader = await cluster.leader();
    const member = cluster.members.find((other) => other !== leader)!;
    await call(leader.rest.url, "SET", "text", "kept");
    using client = await RawClient.connect(redisPortOf(member));
    using idle = await RawClient.connect(redisPortOf(member));
    assert.equal(await idle.call("PING"), "PONG");
    cluster.partition(member);
    client.send(`PING\n${"GET text\n".repeat(3)}`);
    await client.line();
    const stopped = cluster.shutdown(member);
    assert.deepEqual((await idle.rest()).replies, []);
    await cluster.heal();
    assert.match((await client.rest()).text, /^(.*kept\n){3}$/);
    await stopped;
    await cluster.restart(member);
  });

  test("ends CLIENT PAUSE, and executes the writes that it has delayed", async () => {
    const leader = await cluster.leader();
    using admin = await RawClient.connect(redisPortOf(leader));
    assert.equal(await admin.call("CLIENT", "PAUSE", 3_600_000, "WRITE"), "OK");
    const all = Object.values(protocols);
    const keys = all.map((_, i) => `paused:${i}`);
    const checks = await Promise.all(all.map(({ portOf, send }, i) => send(portOf(leader), keys[i]!)));
    const stopped = cluster.shutdown(leader);
    for (const check of checks) await check();
    await stopped;
    await cluster.restart(leader);
    assert.deepEqual(await call(leader.rest.url, "MGET", ...keys), Array(keys.length).fill("3"));
  });

  test("first transfers its leadership, then refuses dashboard commands, and answers health checks until it exits", async () => {
    const leader = await cluster.leader();
    // The stop waits for the first request of this connection.
    const unused = await Peer.open(portOf(leader.rest.url));
    const stopped = cluster.shutdown(leader);
    await untilRefused(portOf(leader.rest.url));
    await until(async () => (await cluster.leader()) !== leader);
    const refused = await post(
      `${leader.dashboardUrl}/api/commands`,
      { db: 0, commands: [["INCR", "last"]] },
      "",
    );
    assert.match(`${refused.status} ${await refused.text()}`, /^503 .*nothing was executed/);
    assert.equal((await fetch(`${leader.dashboardUrl}/healthz`)).status, 200);
    unused.socket.write(request("/incr/last"));
    await unused.closed;
    assert.match(unused.text, /^HTTP\/1.1 200 .*\{"result":1\}/s);
    await stopped;
  });
});
