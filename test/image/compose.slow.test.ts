import assert from "node:assert/strict";
import { connect, createServer, type Server } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { test } from "node:test";
import { Cluster } from "ioredis";
import { Running, runKvorum, startKvorum } from "../support/command-line.ts";
import { requireProgram } from "../support/programs.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { reserveSubnet } from "../support/subnet.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

const compose = requireProgram("docker-compose");
const password = "password";

interface Service {
  readonly environment: Readonly<Record<string, string>>;
  readonly ports: readonly { readonly published: string; readonly target: number }[];
}

/** The services of deploy/compose.yaml as processes. Loopback addresses stand for the containers and the host. */
class Project implements AsyncDisposable {
  readonly #folder = new TemporaryFolder();
  readonly #subnet = reserveSubnet();
  readonly #services: readonly (readonly [string, Service])[];
  readonly #proxies: Server[] = [];
  readonly host = `${this.#subnet}.100`;
  members: Running[] = [];

  constructor(services: Record<string, Service>) {
    this.#services = Object.entries(services);
    for (const [name, { ports }] of this.#services)
      for (const { published, target } of ports) {
        const proxy = createServer((client) =>
          pipeline(client, connect(target, this.addressOf(name)), client, () => {}),
        );
        this.#proxies.push(proxy.listen(Number(published), this.host));
      }
  }

  addressOf(service: string): string {
    return `${this.#subnet}.${service.slice(1)}`;
  }

  /** Restarts all members on their volumes. */
  async up(overrides: Record<string, string> = {}): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop()));
    this.members = this.#services.map(([name, service]) => {
      const variables = Object.entries(service.environment).map(([variable, value]) => [
        variable,
        value.replace("127.0.0.1", this.host).replace(/\bn\d(?=:)/g, (other) => this.addressOf(other)),
      ]);
      const args = ["--listen", `${this.addressOf(name)}:6379`, "--data", join(this.#folder.path, name)];
      return startKvorum(["start", ...args], {
        environment: { ...Object.fromEntries(variables), ...overrides },
      });
    });
    for (const member of this.members) await member.sees(/(leads|follows \S+) in term/, "stderr");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    for (const proxy of this.#proxies) proxy.close();
    this.#folder[Symbol.dispose]();
  }
}

async function call(host: string, port: number, ...command: readonly string[]): Promise<unknown> {
  using client = await RawClient.connect(port, host);
  await client.call("AUTH", password);
  return await client.call(...command);
}

/** Returns the addresses in the slot map of a member, sorted and separated by commas. */
async function slotMapAt(host: string, port: number): Promise<string> {
  const nodes = String(await call(host, port, "CLUSTER", "NODES"));
  return String(nodes.match(/\S+(?=@)/g)?.sort());
}

test("an upgraded Compose project serves clients on the host and in its network", compose, async () => {
  const environment = { KVORUM_REQUIREPASS: password, KVORUM_CLUSTER_SECRET: "secret" };
  const args = ["--file", "deploy/compose.yaml", "config", "--format", "json"];
  const config = await new Running(compose.path, args, { environment }).ended;
  assert.deepEqual([config.code, config.stderr], [0, ""]);
  const { services, volumes } = JSON.parse(config.stdout);
  assert.deepEqual(
    [volumes.n1.name, volumes.n2.name, volumes.n3.name],
    ["kvorum_n1", "kvorum_n2", "kvorum_n3"],
  );
  await using project = new Project(services);
  const { host } = project;
  const inner = Object.keys(services).map((name) => project.addressOf(name));
  const ports = [6379, 6380, 6381];
  const published = ports.map((port) => `${host}:${port}`).join();

  // Release 0.5.0 announced only the addresses in the network.
  await project.up({ KVORUM_CLUSTER_CLIENT_ANNOUNCE: "" });
  assert.equal(await call(inner[0]!, 6379, "SET", "order:6", "paid"), "OK");
  await project.up();
  for (const port of ports) await until(async () => (await slotMapAt(host, port)) === published, 50);
  for (const address of inner)
    assert.equal(await slotMapAt(address, 6379), inner.map((one) => `${one}:6379`).join());
  // Plain clients are not redirected.
  for (const [i, port] of ports.entries()) assert.equal(await call(host, port, "INCR", "count"), i + 1);
  for (const port of ports) {
    const info = String(await call(host, port, "INFO", "replication"));
    assert.equal(/(?:master_host:|ip=)([\d.]+)/.exec(info)?.[1], host, info);
  }
  const status = await runKvorum(["status", "--json", "-c", `${host}:6380`, "--password", password]);
  assert.equal(String([...new Set(status.stdout.match(/127[\d.]+:63\d\d\b/g))].sort()), published);

  // The first example of the README.
  const redis = new Cluster(
    ports.map((port) => ({ host, port })),
    { redisOptions: { password } },
  );
  try {
    await redis.set("order:7", "paid");
    await project.members[ports.indexOf(redis.nodes("master")[0]!.options.port!)]!.kill();
    assert.deepEqual([await redis.get("order:6"), await redis.get("order:7")], ["paid", "paid"]);
    assert.equal(await redis.set("order:8", "paid"), "OK");
    for (const { options } of redis.nodes()) assert.equal(options.host, host);
  } finally {
    redis.disconnect();
  }
});
