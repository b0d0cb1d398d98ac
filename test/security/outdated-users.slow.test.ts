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
  const { token } = JSON.parse(login);
  const put = http(attempt, ports.etcd, "/v3/kv/put", { key: btoa("b"), value: "" }, token);
  const disable = http(attempt, ports.etcd, "/v3/auth/disable", {}, token);
  const overRest = http(attempt, ports.rest, "/", ["SET", "b", "overwritten"], "Bearer revoked");
  const socket = open(attempt, ports.client);
  const replies = converse(socket, attempt, ["SET b overwritten", "GET b"]);
  await once(socket, "data");
  await machines.start(1);
  assert.match(await replies, /^\+OK\r\n-NOAUTH .*\r\n-NOAUTH /);
  for (const call of [put, disable]) assert.match(await call, /"code":14/);
  assert.match(await overRest, /^{"error":"(NOAUTH|WRONGPASS) /);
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

test("status warns, and a split is refused, if only CONFIG SET requires client certificates", async () => {
  await using machines = new Machines({ args: ["--requirepass", "current", "--shards", "1"] });
  await machines.useTls();
  await machines.start(
    1,
    "--tls-cert-file=tls/node.crt",
    "--tls-key-file=tls/node.key",
    "--tls-ca-cert-file=tls/ca.crt",
  );
  await machines.send(1, "current", "CONFIG SET tls-auth-clients yes");
  assert.match((await machines.runAt(1, "status")).stdout, /WARNING .* required only until a restart/);
  assert.match((await machines.runAt(1, "shard", "split")).stderr, /would not require client certificates/);
});

test("an inherited password outlasts a crash, and follows the configuration of the primary", async () => {
  await using machines = new Machines();
  const serves = (n: number, password?: string) =>
    homeProbes["redis, stale read"]!(machines.attempt(n, password));
  await machines.start(1, "--requirepass", "revoked");
  await machines.send(1, "revoked", `SET b ${secretValue}`);
  await machines.start(2, "--replica-of", machines.address(1));
  await until(() => serves(2, "revoked"));
  await machines.send(2, "revoked", "SAVE");
  await Promise.all([machines.stop(1), machines.stop(2)]);
  await machines.start(2);
  assert.deepEqual([await serves(2), await serves(2, "revoked")], [false, true]);
  await machines.start(1, "--requirepass", "current");
  await until(() => serves(2, "current"));
  assert.equal(await serves(2, "revoked"), false);
  await machines.stop(1);
  await machines.start(1);
  assert.equal(await serves(1), true);
  await until(() => serves(2));
});

test("a replica's password does not apply to its primary, but to a restored node until it is reset", async () => {
  await using machines = new Machines();
  const isOpen = (n: number) => homeProbes.redis!(machines.attempt(n));
  await machines.start(1);
  await machines.send(1, undefined, `SET b ${secretValue}`);
  await machines.start(2, "--replica-of", machines.address(1), "--requirepass", "current");
  await machines.untilServing(2);
  await machines.stop(1, "SIGTERM");
  await machines.start(1);
  assert.equal(await isOpen(1), true);
  assert.match(await machines.send(1, undefined, "ACL SETUSER default -flushall"), /^-ERR .* another member/);
  await machines.runAt(2, "backup", "all.kvorum");
  await machines.run("restore", "all.kvorum", "--data", "n3", "--id", "n3");
  for (const [expected, ...args] of [[false], [true, "--reset-default-user"], [true]] as const) {
    await machines.start(3, ...args);
    assert.equal(await isOpen(3), expected);
    await machines.stop(3);
  }
});

test("a member that has missed changes of users judges logins on every port by the current ones", async () => {
  await using machines = new Machines({ user: "shop", args: ["--requirepass", "admin"] });
  const asAdmin = (...lines: string[]) => machines.send(1, undefined, "AUTH admin", ...lines);
  await machines.start(1);
  await asAdmin(
    "ACL SETUSER shop on >revoked ~* &* +@all",
    `SET b ${secretValue}`,
    "SELECT 1",
    `SET b ${secretValue}`,
  );
  await machines.start(2, "--replica-of", machines.address(1));
  await machines.stop(2, "SIGTERM");
  await asAdmin("ACL SETUSER shop resetpass >current");
  let hasStarted = false;
  const replies = new Set<string>();
  const logIn = async (port: number, password: string): Promise<void> => {
    const attempt = machines.attempt(2, password);
    await until(async () => {
      const isLast = hasStarted;
      const reply = await converse(open(attempt, port), attempt, []);
      if (reply !== "") replies.add(`${password} ${reply.split(/\s/)[0]}`);
      return isLast;
    });
  };
  const logins = [ports.client, ports.sentinel].flatMap((port) => [
    logIn(port, "revoked"),
    logIn(port, "current"),
  ]);
  await machines.start(2);
  await machines.untilServing(2);
  hasStarted = true;
  await Promise.all(logins);
  assert.deepEqual(replies, new Set(["revoked -WRONGPASS", "current +OK"]));

  // Without a leader, the stored users can accept a password, but not reject one.
  await machines.stop(2, "SIGTERM");
  await machines.stop(1);
  await machines.start(2, "--write-timeout", "500");
  assert.equal(await homeProbes["redis, stale read"]!(machines.attempt(2, "current")), true);
  const unknown = machines.attempt(2, "newer");
  assert.match(await converse(open(unknown, ports.client), unknown, []), /^-CLUSTERDOWN/);
  assert.match(await http(unknown, ports.http, "/metrics"), /CLUSTERDOWN/);
  assert.match(await http(unknown, ports.etcd, "/metrics"), /no leader|timed out/);
  const login = { name: "shop", password: "newer" };
  assert.match(await http(unknown, ports.etcd, "/v3/auth/authenticate", login, ""), /"code":14/);
});
