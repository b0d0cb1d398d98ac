import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { Running } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { redis8 } from "../support/redis-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { poll } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];
const sentinelPort = 26379;

async function startCluster(): Promise<Cluster> {
  const cluster = new Cluster(ids);
  const options = ["--cluster", cluster.list, "--requirepass", "secret", "--sentinel-auth", "no"];
  for (const id of ids)
    cluster.start(id, ...options, "--sentinel-listen", `${cluster.hostOf(id)}:${sentinelPort}`);
  try {
    for (const id of ids) await cluster.logs(id, /(leads|follows \S+) in term/);
    for (const id of ids) await cluster.serving(id);
  } catch (error) {
    await cluster[Symbol.asyncDispose]();
    throw error;
  }
  return cluster;
}

test(
  "with sentinel-auth no, logins get the replies of a Redis Sentinel without a password",
  redis8,
  async (t) => {
    using folder = new TemporaryFolder();
    const [file, port] = [join(folder.path, "sentinel.conf"), await reservePort()];
    writeFileSync(file, `bind 127.0.0.1\nport ${port}\n`);
    const sentinel = new Running(redis8.path, [file, "--sentinel"], { directory: folder.path });
    t.after(() => sentinel.kill());
    await sentinel.sees(/Sentinel ID/);
    await using cluster = await startCluster();
    using theirs = await RawClient.connect(port);
    using ours = await RawClient.connect(sentinelPort, cluster.hostOf("n1"));
    const reply = async (client: RawClient, line: string): Promise<string> =>
      String(await client.call(...line.split(" "))).replace(/(?<=,(?:version|id),)[^,]+/g, "");
    for (const line of [
      "PING",
      "AUTH wrong",
      "AUTH default wrong",
      "AUTH default secret",
      "AUTH nobody wrong",
      "HELLO 2",
      "HELLO 2 AUTH nobody wrong SETNAME first",
      "CLIENT GETNAME",
      "HELLO 2 AUTH default wrong SETNAME second",
      "CLIENT GETNAME",
      "SUBSCRIBE +switch-master",
    ])
      assert.equal(await reply(ours, line), await reply(theirs, line), line);
  },
);

test("with sentinel-auth no, a client without a password learns of a new leader", async () => {
  await using cluster = await startCluster();
  using asker = await RawClient.connect(sentinelPort, cluster.hostOf("n1"));
  const master = await poll(() =>
    asker.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster").then((reply) => reply ?? undefined),
  );
  const leader = ids.find((id) => String(master).startsWith(`${cluster.hostOf(id)},`))!;
  using client = await RawClient.connect(sentinelPort, cluster.hostOf(ids.find((id) => id !== leader)!));
  await client.call("SUBSCRIBE", "+switch-master");
  await cluster.kill(leader);
  assert.match(String(await client.reply()), /^message,\+switch-master,mymaster /);
});
