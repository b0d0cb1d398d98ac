import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { reservePort } from "../support/ports.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

class Monitored {
  readonly node: SpawnedNode;
  readonly port: number;

  private constructor(node: SpawnedNode, port: number) {
    this.node = node;
    this.port = port;
  }

  static async start(...options: readonly string[]): Promise<Monitored> {
    const port = await reservePort();
    const http = ["--http-listen", `127.0.0.1:${port}`];
    return new Monitored(await SpawnedNode.start(...http, ...options), port);
  }

  /** Status and text of a page. `login`: NAME:PASSWORD. */
  async page(path: string, login?: string, method = "GET"): Promise<[number, string]> {
    const headers = login === undefined ? {} : { authorization: `Basic ${btoa(login)}` };
    const response = await fetch(`http://127.0.0.1:${this.port}${path}`, { method, headers });
    return [response.status, await response.text()];
  }

  /** The values of /metrics by name and labels. */
  async metrics(login?: string): Promise<Map<string, number>> {
    const [status, text] = await this.page("/metrics", login);
    assert.equal(status, 200, text);
    const found = new Map<string, number>();
    let family = "";
    for (const line of text.trimEnd().split("\n")) {
      const [, comment, name = ""] = /^# (HELP|TYPE) (\S+) \S/.exec(line) ?? [];
      if (comment !== undefined) {
        family = name;
        continue;
      }
      const [, key = "", value] =
        /^([a-z_]+(?:\{(?:[a-z]+="(?:[^"\\\n]|\\.)*",?)+\})?) (\S+)$/.exec(line) ?? [];
      assert.ok(key.startsWith(family) && family !== "", `a value without its HELP and TYPE: ${line}`);
      assert.ok(Number.isFinite(Number(value)), `no number: ${line}`);
      assert.ok(!found.has(key), `twice: ${line}`);
      found.set(key, Number(value));
    }
    return found;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.node[Symbol.asyncDispose]();
  }
}

test("monitoring reads what a node does, in the text format of Prometheus", async () => {
  await using monitored = await Monitored.start();
  await using client = await RawClient.connect(monitored.node.port);
  for (let i = 0; i < 1_000; i++) await client.call("SET", `key${i}`, "value");
  await client.call("GET", "key1");
  await client.call("GET", "absent");
  await client.call("INCR", "key1").catch(() => {});
  const metrics = await monitored.metrics();
  const expected = {
    kvorum_ready: 1,
    kvorum_leads: 1,
    kvorum_clients: 1,
    'kvorum_commands_total{command="set"}': 1_000,
    'kvorum_commands_failed_total{command="incr"}': 1,
    'kvorum_errors_total{code="ERR"}': 1,
    'kvorum_keys{db="0"}': 1_000,
    'kvorum_key_reads_total{found="yes"}': 1,
    'kvorum_key_reads_total{found="no"}': 1,
  };
  for (const [name, value] of Object.entries(expected)) assert.equal(metrics.get(name), value, name);
  const times = (end: string): number => metrics.get(`kvorum_command_duration_seconds${end}`)!;
  const counted = times('_count{command="set"}');
  assert.ok(counted > 500 && counted < 1_300, `${counted} of 1000 commands are in the histogram`);
  assert.equal(times('_bucket{command="set",le="+Inf"}'), counted);
  assert.ok(times('_bucket{command="set",le="0.016384"}') <= counted);
});

test("a node with a data directory reports its disk latency", async () => {
  using folder = new TemporaryFolder();
  const port = await reservePort();
  await using node = await SpawnedNode.startIn(folder.path, "--http-listen", `127.0.0.1:${port}`);
  await using client = await RawClient.connect(node.port);
  for (let i = 0; i < 10; i++) await client.call("SET", "key", "value");
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  for (const name of ["kvorum_write_duration_seconds_count", "kvorum_log_write_duration_seconds_count"]) {
    const [, count] = new RegExp(`^${name} (\\d+)$`, "m").exec(text) ?? [];
    assert.ok(Number(count) >= 10, `${name}: ${count}`);
  }
  assert.match(text, /^kvorum_disk_ok 1$/m);
  assert.match(text, /^kvorum_disk_full 0$/m);
});

test("with a password, unauthenticated clients learn only whether the node is healthy", async () => {
  await using monitored = await Monitored.start("--requirepass", "secret");
  assert.deepEqual(await monitored.page("/healthz"), [200, "ok\n"]);
  assert.deepEqual(await monitored.page("/livez"), [200, "ok\n"]);
  assert.deepEqual(await monitored.page("/health"), [200, '{"health":"true","reason":""}']);
  assert.deepEqual(await monitored.page("/readyz"), [200, "ok\n"]);
  for (const login of [undefined, "default:wrong", ":", "nobody:secret"]) {
    const [status, text] = await monitored.page("/metrics", login);
    assert.equal(status, 401, text);
  }
  for (const login of ["default:secret", ":secret"]) await monitored.metrics(login);

  await using client = await RawClient.connect(monitored.node.port);
  await client.call("AUTH", "secret");
  assert.match(String(await client.call("ACL", "LOG", "1")), /reason,auth,.*object,http,username,nobody,/);
  await client.call("ACL", "SETUSER", "reader", "on", ">own:word", "+info");
  await client.call("ACL", "SETUSER", "writer", "on", ">own:word", "+set", "~*");
  await monitored.metrics("reader:own:word");
  const [status] = await monitored.page("/metrics", "writer:own:word");
  assert.equal(status, 403);
});

test("other paths, other methods and invalid bytes get a short response", async () => {
  await using monitored = await Monitored.start();
  assert.equal((await monitored.page("/metric"))[0], 404);
  assert.equal((await monitored.page("/metrics", undefined, "POST"))[0], 405);
  assert.deepEqual(await monitored.page("/metrics?name[]=x", undefined, "HEAD"), [200, ""]);
  const socket = connect(monitored.port, "127.0.0.1");
  socket.end("no HTTP at all\r\n\r\n");
  let answer = "";
  for await (const part of socket) answer += part;
  assert.match(answer, /^HTTP\/1\.1 400 /);
});
