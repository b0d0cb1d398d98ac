import assert from "node:assert/strict";
import { test } from "node:test";
import { BadServer } from "../../../test/support/clients/bad-server.ts";
import { RedisSource } from "./redis-source.ts";

/** Starts a server whose connections reply to INFO with these texts in turn. */
function balancer(...infos: string[]): Promise<BadServer> {
  const known = new Map<unknown, string>();
  return BadServer.start(([name], socket) => {
    if (!known.has(socket)) known.set(socket, infos[known.size % infos.length]!);
    if (name === "INFO") return known.get(socket)!.replace(/^[^-].*/, (text) => text.replaceAll(" ", "\r\n"));
    return name === "HELLO" ? undefined : "+OK";
  });
}

test("all connections to a source lead to one server, or for a single copy to its replicas", async () => {
  const [primary, replica] = ["run_id:a master_replid:x", "run_id:b master_replid:x"];
  const [balanced, changed] = [/distributes connections over several servers/, /now leads to another server/];
  const cases: [infos: string[], isFollowing: boolean, outcome: RegExp][] = [
    [[primary], true, /^accepted/],
    [[primary, replica], false, /^accepted/],
    [[primary, replica], true, balanced],
    [["run_id:a", "run_id:b"], false, balanced],
    [[primary, "run_id:b master_replid:y", replica], false, balanced],
    [[primary, ...Array(17).fill(replica)], true, changed],
    [["role:master master_replid:x", "role:slave master_replid:x"], true, balanced],
    [[primary, replica].map((info) => `kvorum_version:1 ${info}`), true, /^accepted/],
    [["x", "y"].map((id) => `kvorum_version:1 run_id:a master_replid:${id}`), false, balanced],
    [[primary, replica].map((info) => `cluster_enabled:1 ${info}`), true, /^accepted/],
    [["-NOPERM no"], true, /^accepted/],
    [["-ERR unknown command"], true, /^accepted/],
    [[primary, "-BUSY a script"], true, /refuses INFO: BUSY/],
  ];
  for (const [infos, isFollowing, outcome] of cases) {
    await using server = await balancer(...infos);
    const { nodes } = new RedisSource(`redis://${server.address}`, { isFollowing });
    let closed = 0;
    const connect = () => nodes.connect(server.address, { onClosed: () => closed++ });
    await connect();
    const result = await connect().then(() => "accepted", String);
    assert.match(result, outcome, infos.join());
    nodes.close("the test is over");
    assert.equal(closed, result === "accepted" ? 2 : 1, "only an accepted connection reports its end");
  }
});

test("an address in the slot map of a Redis Cluster must lead to one node", async (t) => {
  await using server = await balancer("cluster_enabled:1 run_id:a", "cluster_enabled:1 run_id:b");
  const { nodes } = new RedisSource(`redis://${server.address}`, {});
  t.after(() => nodes.close("the test is over"));
  const ownAll = (port: number) => nodes.owners.learn([[0, 16_383, [Buffer.from("127.0.0.1"), port]]], "");
  ownAll(server.port + 1);
  for (let i = 0; i < 3; i++) await nodes.connect(server.address, {});
  ownAll(server.port);
  await assert.rejects(nodes.connect(server.address, {}), /several servers/);
});

test("only an import that follows a kvorum cluster asks for linearizable reads", async () => {
  for (const [info, isFollowing, db, setup] of [
    ["kvorum_version:1", true, 2, "SELECT,2;CONSISTENCY,READ,linearizable;"],
    ["kvorum_version:1", true, 0, "CONSISTENCY,READ,linearizable;"],
    ["kvorum_version:1", false, 2, "SELECT,2;"],
    ["redis_version:8", true, 0, ""],
  ] as const) {
    await using server = await balancer(info);
    const source = Object.assign(new RedisSource(`redis://${server.address}`, { isFollowing }), { info });
    await source.open(db)(["GET", "k"]);
    source.nodes.close("the test is over");
    assert.equal(server.commands.join(";"), `${setup}INFO;GET,k`);
  }
});
