import assert from "node:assert/strict";
import { once } from "node:events";
import tls from "node:tls";
import { limits } from "../../../src/base/limits.ts";
import { certificate } from "../../support/certificate.ts";
import { RawClient } from "../../support/server/raw-client.ts";
import { until } from "../../support/until.ts";
import { type Clients, mib, succeed, times, untilFull } from "../clients.ts";
import type { Case } from "../endure.ts";
import { HttpClient, request } from "../http-client.ts";
import { ports } from "../site.ts";

const value = "v".repeat(10_000);
const result = /\{"result":.*?\}/;
const rest = async (clients: Clients) => new HttpClient(await clients.socket(ports.rest));
const http = async (clients: Clients) => new HttpClient(await clients.socket(ports.http));

async function stayOnRest(clients: Clients) {
  const [subscriber, publisher] = [await rest(clients), await rest(clients)];
  await subscriber.exchange(request("/subscribe/news"), /data: subscribe/);
  return async () => {
    await publisher.exchange(request("/incr/own"), result);
    await publisher.exchange(request("/publish/news/text"), result);
    await subscriber.exchange("", /data: message,news,text/);
  };
}

const restConnections: Case = {
  name: "REST connections and subscriptions",
  args: ["--maxclients", "600"],
  stay: stayOnRest,
  async fill(clients) {
    const amount = await untilFull(async (i) => {
      const text = request(i % 2 === 0 ? "/get/none" : `/subscribe/all:${i}`);
      const reply = await (await rest(clients)).exchange(text, /"result"|data: |max number of clients/);
      return !reply.startsWith("max");
    });
    return { amount };
  },
  async visit(clients) {
    const client = await rest(clients);
    await client.exchange(request("/multi-exec", [["INCR", "count"]]), result);
    await client.exchange(request(`/psubscribe/room:${clients.id}:*`), /data: /);
    await (await rest(clients)).exchange("not HTTP\r\n\r\n", /HTTP\/1.1 400/);
    await clients.socket(ports.rest);
    return 3;
  },
};

const blockedRequest = request("/blpop/none/0");
const paddedRequest = request("/ping", undefined, `cookie: ${value}\r\n`);

const restRequests: Case = {
  name: "pipelined and incomplete REST requests",
  args: ["--maxmemory-clients", "12mb"],
  reaches: ["restPipelinedMax"],
  stay: stayOnRest,
  async fill(clients) {
    const { site } = clients;
    const [greedy, patient] = [await rest(clients), await rest(clients)];
    greedy.socket.write(blockedRequest + paddedRequest.repeat(limits.restPipelinedMax));
    await until(() => greedy.socket.destroyed);
    patient.socket.write(blockedRequest + paddedRequest.repeat(200));
    const part = request("/", ["SET", "key", value.repeat(8)]).slice(0, -10);
    const evicted = await site.info("evicted_clients");
    await until(async () => {
      (await rest(clients)).socket.write(part);
      return (await site.info("evicted_clients")) > evicted;
    }, 0);
    return { amount: 12 * mib };
  },
  async visit(clients) {
    const [client, blocked] = [await rest(clients), await rest(clients)];
    blocked.socket.write(blockedRequest + paddedRequest.repeat(2));
    await client.exchange(request("/", ["SET", "key", value.repeat(2)]), result);
    client.socket.write(request("/", ["SET", "key", value.repeat(2)]).slice(0, -10));
    return 6 * value.length;
  },
};

async function follow(clients: Clients, prefix: string): Promise<HttpClient> {
  const client = await http(clients);
  await client.exchange(request("/api/follow", { commands: [["WATCHKEYS", "PREFIX", prefix]] }), /"reply"/);
  return client;
}

const dashboards: Case = {
  name: "HTTP connections and unread streams",
  args: ["--history-size", "2mb"],
  reaches: ["httpConnectionsMax", "httpUnreadBytesMax"],
  async stay(clients) {
    const [watcher, writer] = [await follow(clients, "own"), await clients.redis()];
    return async () => {
      await writer.call("SET", "own", "text");
      await watcher.exchange("", /"text"/);
    };
  },
  async fill(clients) {
    const writer = await clients.redis();
    let connected = await clients.site.info("connected_clients");
    // A stream starts with every MiB, so the others are nearly full when the first one is closed.
    await until(async () => {
      (await follow(clients, "all")).socket.pause();
      for (let i = 0; i < 20; i++)
        await succeed(
          writer,
          times(25, () => ["SET", "all", value.slice(0, 2_000)]),
        );
      return (await clients.site.info("connected_clients")) < ++connected;
    }, 0);
    const idle = await Promise.all(times(limits.httpConnectionsMax, () => http(clients)));
    await until(() => idle.some(({ socket }) => socket.destroyed));
    return { amount: limits.httpUnreadBytesMax, bytes: 2 * limits.httpUnreadBytesMax };
  },
  async visit(clients) {
    const [client, key] = [await http(clients), `key:${clients.id}`];
    await follow(clients, key);
    await client.exchange(request(clients.id % 10 === 0 ? "/metrics" : "/readyz"), /HTTP\/1.1 200/);
    const commands = [...times(2, () => ["SET", key, value]), ["DEL", key]];
    await client.exchange(request("/api/commands", { commands }), /"replies"/);
    await client.exchange(request("/api/console", {}), /HTTP\/1.1 200/);
    return 2 * value.length;
  },
};

const askForMaster = ["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"];
const sentinel = async (clients: Clients) => new RawClient(await clients.socket(ports.sentinel));

/** Returns whether a new connection was accepted. */
async function isServed(client: RawClient, command: readonly string[]): Promise<boolean> {
  const reply = String(await client.call(...command));
  if (reply.startsWith("-")) assert.equal(reply, "-ERR max number of clients reached");
  return !reply.startsWith("-");
}

const sentinels: Case = {
  name: "Sentinel connections",
  args: ["--maxclients", "600"],
  // Every visitor has its own address.
  limits: { sentinelAskersMax: 100 },
  async stay(clients) {
    const client = await sentinel(clients);
    return () => succeed(client, [askForMaster]);
  },
  async fill(clients) {
    const amount = await untilFull(async () => isServed(await sentinel(clients), askForMaster));
    return { amount };
  },
  async visit(clients) {
    await succeed(await sentinel(clients), [askForMaster, ["SENTINEL", "REPLICAS", "mymaster"]]);
    await succeed(await sentinel(clients), [["SUBSCRIBE", "+switch-master"]]);
    await clients.socket(ports.sentinel);
    return 3;
  },
};

const secureContext = tls.createSecureContext({ ca: certificate });
/** The start of a ClientHello. */
const partialHello = Buffer.from("16030102000100", "hex");

async function secure(clients: Clients, port: number): Promise<tls.TLSSocket> {
  const socket = tls.connect({ socket: await clients.socket(port), secureContext, servername: "localhost" });
  await once(
    socket.on("error", () => {}),
    "secureConnect",
  );
  return socket;
}

const tlsConnections: Case = {
  name: "TLS connections",
  tls: true,
  args: ["--maxclients", "400"],
  async stay(clients) {
    const client = new RawClient(await secure(clients, ports.redis));
    return () => succeed(client, [["INCR", "own"]]);
  },
  async fill(clients) {
    const amount = await untilFull(async () =>
      isServed(new RawClient(await secure(clients, ports.redis)), ["PING"]),
    );
    for (const socket of await Promise.all(times(100, () => clients.socket(ports.etcd))))
      socket.write(partialHello);
    return { amount };
  },
  async visit(clients) {
    (await clients.socket(Object.values(ports)[clients.id % 5]!)).write(partialHello);
    if (clients.id % 3 === 0)
      await new HttpClient(await secure(clients, ports.rest)).exchange(request("/ping"), result);
    else await succeed(new RawClient(await secure(clients, ports.redis)), [["GET", "own"]]);
    return 2;
  },
};

export const restCases: Case[] = [restConnections, restRequests];
export const httpCases: Case[] = [dashboards, sentinels, tlsConnections];
