import assert from "node:assert/strict";
import { join } from "node:path";
import { KvClient } from "../../src/client/index.ts";
import { type Running, runKvorum, startKvorum } from "../support/command-line.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import { isolatedTest, type Machine } from "./isolated.ts";
import { NameServer } from "./name-server.ts";

const file = import.meta.filename;

/** Starts the member nN, whose name then resolves to `address`. */
function startMember(
  machine: Machine,
  number: number,
  count: number,
  address: string,
  ...flags: string[]
): Running {
  const id = `n${number}`;
  machine.names.answers.set(`${id}.store`, [address]);
  const cluster = Array.from({ length: count }, (_, i) => `n${i + 1}=n${i + 1}:16379`).join();
  const place = ["--id", id, "--listen", `${address}:6379`, "--announce", `${id}:6379`, "--cluster", cluster];
  const member = startKvorum(["start", ...place, "--data", join(machine.folder, id), ...flags], {
    environment: {
      KVORUM_CLUSTER_SECRET: "secret",
      AWS_ACCESS_KEY_ID: "id",
      AWS_SECRET_ACCESS_KEY: "key",
      AWS_ENDPOINT_URL: "http://s3:9000",
    },
  });
  machine.processes.push(member);
  return member;
}

/** Waits until the server at `host` replies to a command with a match of `pattern`. */
function untilReply(host: string, command: string, pattern: RegExp): Promise<void> {
  const attempt = async (): Promise<boolean> => {
    await using client = await RawClient.connect(6379, host);
    return pattern.test(String(await client.call(...command.split(" "))));
  };
  return until(() => attempt().catch(() => false), 100);
}

function searchInStore({ configure }: Machine): void {
  configure("resolv.conf", "nameserver 127.0.0.1\nsearch store\noptions timeout:30 attempts:5\n");
}

isolatedTest(
  file,
  "three members of five serve, move and stop while the other names are silent",
  async (machine) => {
    const { names } = machine;
    searchInStore(machine);
    const silent = ["n4.store", "n5.store", "s3.store", "collector.store"];
    for (const name of silent) names.answers.set(name, "silence");
    const exports = ["--otlp-endpoint", "http://collector:4318", "--backup-dir", "s3://bucket/folder"];
    const members = [1, 2, 3, 4, 5].map((number) =>
      startMember(machine, number, 5, `127.0.0.${number}`, ...exports),
    );
    for (const number of [4, 5]) await untilReply(`127.0.0.${number}`, "SET key 1", /OK/);
    for (const name of silent) names.answers.set(name, "silence");
    for (const member of members.splice(2)) await member.kill();

    members.push(startMember(machine, 3, 5, "127.0.0.33", ...exports));
    await untilReply("127.0.0.33", "SET key 2", /OK/);
    await until(() => silent.every((name) => names.asked.includes(name)));

    await members[0]!.sees(/n4:16379\): its name did not resolve/, "stderr");

    const { code, stdout, stderr } = await runKvorum(["get", "key", "-c", "n4:6379,n5:6379,n3:6379"]);
    assert.deepEqual([code, stdout], [0, "2\n"], stderr);

    assert.deepEqual(await Promise.all(members.map((member) => member.stop())), [0, 0, 0]);
  },
);

isolatedTest(
  file,
  "the shards of two machines serve and stop while the third name is silent",
  async (machine) => {
    searchInStore(machine);
    const start = (number: number) => startMember(machine, number, 3, `127.0.0.${number}`, "--shards", "2");
    const [first, second, third] = [1, 2, 3].map(start) as [Running, Running, Running];
    await untilReply("127.0.0.1", "CLUSTER INFO", /cluster_size:2/);
    await untilReply("127.0.0.1", "SHARD STATUS", /^(?!.*running)/s);
    machine.names.answers.set("n3.store", "silence");
    assert.deepEqual([await third.stop(), await second.stop()], [0, 0]);

    const restarted = start(2);
    for (const key of ["a", "b"]) await untilReply("127.0.0.2", `SET ${key} 1`, /OK/);
    assert.deepEqual(await Promise.all([first.stop(), restarted.stop()]), [0, 0]);
  },
);

isolatedTest(
  file,
  "a client passes over a silent name, and closes while its lookup runs",
  async (machine) => {
    searchInStore(machine);
    startMember(machine, 1, 1, "127.0.0.1");
    await untilReply("127.0.0.1", "SET key 1", /OK/);
    machine.names.answers.set("n2.store", "silence");
    const client = new KvClient(["n2:6379", "n1:6379"]);
    assert.equal(await client.get("key"), "1");
    await client.close();
    const lost = new KvClient("n2:6379");
    await assert.rejects(lost.get("key"), /n2:6379 did not answer .*: its name has not resolved/);
    await lost.close();
    // This process cannot exit before the lookup has ended.
    machine.names.answers.set("n2.store", ["127.0.0.2"]);
    machine.names.answerIgnored();
    await until(() => !process.getActiveResourcesInfo().includes("GetAddrInfoReqWrap"));
  },
);

isolatedTest(file, "a command connects although the first name server is silent", async (machine) => {
  using second = await NameServer.start("127.0.0.53");
  machine.configure("resolv.conf", "nameserver 127.0.0.1\nnameserver 127.0.0.53\n");
  machine.names.answers.set("store", "silence");
  second.answers.set("store", ["127.0.0.1"]);
  machine.processes.push(startKvorum(["start", "--memory"]));
  await untilReply("127.0.0.1", "SET key 1", /OK/);
  const { code, stdout, stderr } = await runKvorum(["get", "key", "-c", "store:6379"]);
  assert.deepEqual([code, stdout], [0, "1\n"], stderr);
});
