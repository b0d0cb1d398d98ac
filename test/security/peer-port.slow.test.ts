import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseAddress } from "../../src/base/address.ts";
import { type Hello, releaseFields } from "../../src/peers/hello.ts";
import { ask } from "../../src/peers/requests.ts";
import { ClusterSecrets } from "../../src/peers/secrets.ts";
import { openTunnel } from "../../src/peers/tunnel.ts";
import { systemClock } from "../../src/platform/clock.ts";
import { systemDialer } from "../../src/platform/net/net-connect.ts";
import { linkService } from "../../src/shards/routing/link-protocol.ts";
import { Cluster } from "../support/cluster.ts";
import { runKvorum, startKvorum } from "../support/command-line.ts";
import { oldRelease, previous, requirePreviousRelease } from "../support/old-release.ts";
import { reserveSubnet } from "../support/subnet.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";
import { ports } from "./ports.ts";

const password = ["--requirepass", "current"];
const newcomer: Hello = {
  ...{
    ...releaseFields,
    purpose: "ask",
    cluster: "",
    id: "n2",
    peer: "127.0.0.1:1",
    client: "127.0.0.1:2",
  },
  ...{ incarnation: "0".repeat(16), boot: 1, run: "0".repeat(16), nonce: "0".repeat(32) },
};
const partsOf = (own: Hello) => ({
  own,
  secrets: new ClusterSecrets(""),
  dialer: systemDialer,
  clock: systemClock,
});

async function send(cluster: Cluster, id: string, login: string, line: string): Promise<string> {
  await cluster.serving(id);
  using client = await cluster.client(id);
  if (login !== "") await client.call("AUTH", ...login.split(" "));
  return String(await client.call(...line.split(" ")));
}

/** Resolves with whether n1 serves a request and a tunnel to a node that presents the public identity of n2. */
async function servesWithoutKey(cluster: Cluster): Promise<boolean[]> {
  const { clusterId, incarnation } = JSON.parse(
    readFileSync(join(cluster.directoryOf("n2"), "identity.json"), "utf8"),
  );
  const own: Hello = { ...newcomer, cluster: clusterId, incarnation };
  const address = parseAddress(cluster.peersOf("n1"))!;
  const parts = partsOf(own);
  const tunnel = new Promise<boolean>((resolve) => {
    const cancel = openTunnel(
      address,
      {
        opened() {
          resolve(true);
          cancel();
          return { received: () => true, drained() {}, ended() {}, closed() {} };
        },
        failed: () => resolve(false),
      },
      { ...parts, own: { ...own, purpose: "tunnel", service: linkService } },
    );
  });
  return Promise.all([ask(address, { type: "who" }, parts).then(Boolean, () => false), tunnel]);
}

test("without a cluster secret, a replica needs the current password, and members stay connected when it changes", async () => {
  await using cluster = await Cluster.startWith(["--requirepass", "revoked"], "n1");
  const replica = ["--replica-of", cluster.clientsOf("n1")];
  cluster.start("n2", ...replica, "--requirepass", "revoked");
  await cluster.serving("n2");
  assert.equal(await send(cluster, "n1", "revoked", "ACL SETUSER default resetpass >current"), "OK");
  for (const wrong of [[], ["--requirepass", "revoked"]]) {
    cluster.start("n3", ...replica, ...wrong);
    await cluster.logs(
      "n3",
      /not a member yet: [\d.:]+ n1 requires authentication: set requirepass to the current password/,
    );
    await cluster.kill("n3");
  }
  assert.deepEqual(await servesWithoutKey(cluster), [false, false]);
  await cluster.stop("n2");
  cluster.start("n2", ...replica);
  cluster.start("n3", ...replica, ...password);
  await send(cluster, "n1", "current", "SET key value");
  for (const id of ["n2", "n3"]) assert.equal(await send(cluster, id, "current", "GET key"), "value");
});

test("a cluster whose default user may not download the data is founded without a secret, and admits no other node", async () => {
  for (const rules of ["off", "on nopass ~* +@all -@dangerous"]) {
    using folder = new TemporaryFolder();
    const file = join(folder.path, "users.acl");
    writeFileSync(file, `user default ${rules}\nuser admin on >secret ~* &* +@all\n`);
    await using cluster = await Cluster.startWith(["--aclfile", file], "n1", "n2");
    assert.equal(await send(cluster, "n2", "admin secret", "SET key value"), "OK");
    assert.deepEqual(await servesWithoutKey(cluster), [false, false]);
    cluster.start("n3", "--join", cluster.clientsOf("n1"));
    await cluster.logs("n3", /n1 requires authentication: give all members a cluster-secret/);
  }
});

test("in-memory shards admit no other node, and keep a secret that is configured", async () => {
  for (const secret of ["", "configured"]) {
    const host = `${reserveSubnet()}.1`;
    const args = ["start", "--memory", "--shards", "2", "--listen", `${host}:${ports.client}`, ...password];
    const machine = startKvorum([...args, ...(secret ? ["--cluster-secret", secret] : [])]);
    await machine.sees(/serves on/);
    const problem = await ask(
      { host, port: ports.peer },
      { type: "who" },
      { ...partsOf(newcomer), secrets: new ClusterSecrets(secret) },
    ).then(String, String);
    await machine.stop();
    assert.equal(problem.includes("another cluster secret"), secret === "", problem);
  }
});

test("a founder needs the password", async () => {
  await using cluster = new Cluster(["n1", "n2"]);
  cluster.start("n1", "--cluster", cluster.list, ...password);
  cluster.start("n2");
  await cluster.logs("n2", /n1 requires authentication/);
  await cluster.stop("n2");
  cluster.start("n2", "--cluster", cluster.list, ...password);
  assert.equal(await send(cluster, "n2", "current", "SET key value"), "OK");
});

test("a machine splits without a secret after its configured password was replaced", async () => {
  await using cluster = await Cluster.startWith(["--requirepass", "revoked"], "n1");
  assert.equal(await send(cluster, "n1", "revoked", "ACL SETUSER default resetpass >current"), "OK");
  await cluster.stop("n1");
  await cluster.start("n1", "--requirepass", "revoked", "--shards", "1").sees(/serves on/);
  const { code, stderr } = await runKvorum(["shard", "split", "-c", cluster.clientsOf("n1")], {
    environment: { KVORUM_PASSWORD: "current" },
  });
  await cluster.stop("n1");
  assert.equal(code, 0, stderr);
});

test(
  "a cluster of release 0.6.0 is upgraded member by member, and is protected afterwards",
  requirePreviousRelease("the other tests of this file"),
  async () => {
    const ids = ["n1", "n2", "n3"];
    await using cluster = new Cluster(ids);
    cluster.program = oldRelease();
    for (const id of ids) cluster.start(id, "--cluster", cluster.list, ...password);
    const restart = async (id: string, program: string | undefined): Promise<void> => {
      await cluster.stop(id);
      cluster.program = program;
      // The hold lets a member go back.
      cluster.start(id, ...password, "--engine-version-max", String(previous.engineVersion));
      for (const each of ids)
        await until(async () => (await send(cluster, each, "current", "SET key value")) === "OK");
    };
    for (const id of ids) await cluster.serving(id);
    await restart("n1", undefined);
    assert.deepEqual(await servesWithoutKey(cluster), [true, true]);
    cluster.start("n4", "--replica-of", cluster.clientsOf("n1"));
    await cluster.logs("n4", /n1 requires authentication/);
    await cluster.kill("n4");
    for (const id of ["n2", "n3"]) await restart(id, undefined);
    await until(async () => !(await servesWithoutKey(cluster)).includes(true), 50);
    await restart("n3", oldRelease());
  },
);
