import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, describe, test } from "node:test";
import { Redis } from "@upstash/redis";
import { Nginx, nginx } from "../support/nginx.ts";
import { reservePort } from "../support/ports.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { until } from "../support/until.ts";

const password = "the-password";

describe("the REST API behind deploy/nginx.conf", nginx, () => {
  let node: SpawnedNode;
  let proxy: Nginx;
  let redis: Redis;
  before(async () => {
    const address = `127.0.0.1:${await reservePort()}`;
    node = await SpawnedNode.start("--rest-listen", address, "--requirepass", password);
    // Stands for the default of 60 s. The last member is down.
    const defaults = "proxy_read_timeout 100ms;";
    proxy = await Nginx.start("http", [address, address, `127.0.0.1:${await reservePort()}`], defaults);
    redis = new Redis({ url: proxy.url, token: password, enableTelemetry: false, retry: { retries: 0 } });
  });
  after(async () => {
    await proxy?.[Symbol.asyncDispose]();
    await node?.[Symbol.asyncDispose]();
  });

  const get = async (path: string): Promise<string> =>
    (await fetch(`${proxy.url}${path}?_token=${password}`)).text();

  test("idle BLPOP requests outlast the default timeout, and do not affect other clients", async () => {
    const waiting = Array.from({ length: 3 }, () => get("/blpop/jobs/0"));
    assert.equal(await get("/blpop/other/1"), '{"result":null}');
    assert.equal(await redis.rpush("jobs", "job", "job", "job"), 3);
    assert.deepEqual(await Promise.all(waiting), Array(3).fill('{"result":["jobs","job"]}'));
  });

  test("passes a value of 2 MB and a URL of 12 KB", async () => {
    const value = "v".repeat(2_000_000);
    assert.equal(await redis.set("large", value), "OK");
    assert.ok((await redis.get("large")) === value);
    assert.equal(await get(`/append/long/${"v".repeat(12_000)}`), '{"result":12000}');
  });

  test("serves HEAD, PUT and a subscription with GET", async () => {
    const url = `${proxy.url}/append/methods`;
    const headers = { authorization: `Bearer ${password}` };
    assert.equal((await fetch(`${url}/a`, { method: "HEAD", headers })).status, 200);
    assert.equal(await (await fetch(url, { method: "PUT", headers, body: "b" })).text(), '{"result":2}');
    const events = (await fetch(`${proxy.url}/subscribe/sport`, { headers })).body!.getReader();
    assert.match(Buffer.from((await events.read()).value!).toString(), /subscribe,sport/);
    await events.cancel();
  });

  test("no log has the token of a request that is first tried at a member that is down", async () => {
    for (let count = 0; count < 6; count++) assert.equal(await get("/exists/key"), '{"result":0}');
    assert.doesNotMatch(proxy.recentOutput(), new RegExp(password));
  });

  test("a subscriber gets each message at once", async () => {
    const events: unknown[] = [];
    const subscriber = redis.subscribe("news");
    subscriber.on("subscribe", () => events.push("subscribed"));
    subscriber.on("message", ({ message }) => events.push(message));
    await until(() => events.length === 1);
    assert.equal(await redis.publish("news", "hello"), 1);
    await until(() => events.length === 2);
    await subscriber.unsubscribe();
    assert.deepEqual(events, ["subscribed", "hello"]);
  });
});

test("nginx never repeats a request that a member has received, whatever its method", nginx, async (t) => {
  const received: string[] = [];
  const dying = createServer((request) => {
    received.push(`${request.method} ${request.url}`);
    request.socket.destroy();
  }).listen(0, "127.0.0.1");
  t.after(() => dying.close());
  await once(dying, "listening");
  const address = `127.0.0.1:${(dying.address() as AddressInfo).port}`;
  await using proxy = await Nginx.start("http", [address, address, `127.0.0.1:${await reservePort()}`]);
  const methods = ["GET", "HEAD", "PUT", "POST", "OPTIONS"];
  for (const method of methods)
    assert.equal((await fetch(`${proxy.url}/incr/a%2Fb?_token=x`, { method })).status, 502);
  assert.deepEqual(
    received,
    methods.map((method) => `${method} /incr/a%2Fb?_token=x`),
  );
  await fetch(`${proxy.url}/ping`, { method: "POST", headers: { "x-original-method": "PUT" } });
  assert.equal(received.at(-1), "POST /ping", "a client cannot choose the method with the internal header");
});
