import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { until } from "../support/until.ts";
import { Machines } from "./machines.ts";
import { converse, homeProbes, http, open, ports, secretValue } from "./ports.ts";

/** Starts a primary with data, and a replica. */
async function startPair(machines: Machines): Promise<void> {
  await machines.start(1);
  await machines.send(1, "revoked", `SET b ${secretValue}`, "SELECT 1", `SET b ${secretValue}`);
  await machines.start(2, "--replica-of", machines.address(1));
  await until(() => homeProbes.redis!(machines.attempt(2, "revoked")));
}

test("a member that restarts without a leader requires the password that it had applied", async () => {
  await using machines = new Machines();
  await startPair(machines);
  await machines.send(2, undefined, "SAVE", "ACL SETUSER default >current", "SET later 1");
  await Promise.all([machines.stop(1), machines.stop(2)]);
  await machines.start(2);
  const probe = homeProbes["redis, stale read"]!;
  assert.deepEqual(
    [await probe(machines.attempt(2)), await probe(machines.attempt(2, "current"))],
    [false, true],
  );
});

test("a member that has missed a change of the password executes nothing with the revoked one", async () => {
  await using machines = new Machines({ args: ["--requirepass", "revoked", "--write-timeout", "60000"] });
  await startPair(machines);
  await machines.stop(2, "SIGTERM");
  await machines.send(1, "revoked", "ACL SETUSER default resetpass >current");
  await machines.stop(1);
  await machines.start(2);
  const attempt = machines.attempt(2, "revoked");
  const login = await http(
    attempt,
    ports.etcd,
    "/v3/auth/authenticate",
    { name: "root", password: "revoked" },
    "",
  );
  const put = http(attempt, ports.etcd, "/v3/kv/put", { key: btoa("b"), value: "" }, JSON.parse(login).token);
  const socket = open(attempt, ports.client);
  const replies = converse(socket, attempt, ["SET b overwritten", "GET b"]);
  await once(socket, "data");
  await machines.start(1);
  assert.match(await replies, /^\+OK\r\n-NOAUTH .*\r\n-NOAUTH /);
  assert.match(await put, /"code":14/);
  await machines.assertProtected("after catching up", 2);
});

test("CONFIG SET requirepass spares running members, and yields to a new configuration or a reset", async () => {
  await using machines = new Machines({ environment: { KVORUM_REQUIREPASS: "revoked" } });
  await startPair(machines);
  for (const n of [1, 2])
    assert.doesNotMatch(await machines.send(n, "revoked", "GET b", "CONFIG SET requirepass current"), /^-/m);
  await machines.stop(2, "SIGTERM");
  for (const [valid, ...args] of [
    ["newer", "--requirepass", "newer"],
    ["current"],
    ["revoked", "--reset-default-user"],
  ]) {
    await machines.stop(1);
    await machines.start(1, ...args);
    for (const password of ["revoked", "current", "newer"])
      assert.equal(
        await homeProbes.redis!(machines.attempt(1, password)),
        password === valid,
        `${password} with ${args}`,
      );
  }
});

test("a split is refused if only CONFIG SET requires client certificates", async () => {
  await using machines = new Machines({ args: ["--requirepass", "current", "--shards", "1"] });
  await machines.useTls();
  await machines.start(
    1,
    "--tls-cert-file=tls/node.crt",
    "--tls-key-file=tls/node.key",
    "--tls-ca-cert-file=tls/ca.crt",
  );
  await machines.send(1, "current", "CONFIG SET tls-auth-clients yes");
  assert.match((await machines.runAt(1, "shard", "split")).stderr, /would not require client certificates/);
});
