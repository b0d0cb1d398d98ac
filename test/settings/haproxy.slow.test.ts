import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { Running } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { requireProgram } from "../support/programs.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

const haproxy = requireProgram("haproxy");
const manual = join(import.meta.dirname, "../../../docs/guides/existing-configuration.md");

test("the manual's HAProxy configuration uses the members that can serve clients", haproxy, async (t) => {
  using folder = new TemporaryFolder();
  await using cluster = new Cluster(["n1", "n2", "n3"]);
  const start = (id: string, ...more: string[]): Running =>
    cluster.start(id, "--cluster", cluster.list, "--requirepass", "secret", ...more);
  const nodes = [
    start("n1", "--inline-protocol", "redis"),
    start("n2", "--inline-protocol", "redis"),
    start("n3"),
  ];
  for (const node of nodes) await node.sees(/(?:leads|follows \S+) in term/, "stderr");
  const [path, port] = [join(folder.path, "haproxy.cfg"), await reservePort()];
  const text = /```haproxy\n(.*?)```/s
    .exec(readFileSync(manual, "utf8"))![1]!
    .replace(/(?<=bind )\S+/, `127.0.0.1:${port}`)
    .replace(/ server (n\d) \S+/g, (_, id) => ` server ${id} ${cluster.clientsOf(id)}`);
  writeFileSync(path, `${text}  option log-health-checks\nglobal\n  maxconn 100\n`);
  const proxy = new Running(haproxy.path, ["-db", "-f", path], {
    environment: { KVORUM_PASSWORD: "secret" },
  });
  t.after(() => proxy.kill());

  await proxy.sees(/(?=.*n1 succeeded)(?=.*n2 succeeded).*n3 is DOWN/s, "stderr");
  await cluster.logs("n3", /AUTH replies OK.*--inline-protocol redis/);
  const served = new Set<string | undefined>();
  for (let i = 1; i <= 4; i++) {
    await using client = await RawClient.connect(port);
    assert.equal(await client.call("AUTH", "secret"), "OK");
    assert.equal(await client.call("INCR", "visits"), i);
    served.add(/node_id:(\w+)/.exec(String(await client.call("INFO", "server")))?.[1]);
  }
  assert.deepEqual([...served].sort(), ["n1", "n2"]);

  await cluster.kill("n2");
  await cluster.kill("n3");
  await proxy.sees(/has no server available/, "stderr");
});
