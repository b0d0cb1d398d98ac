import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";
import { until } from "../support/until.ts";
import { Machines } from "./machines.ts";
import { converse, open, ports, secretValue } from "./ports.ts";

const args = [
  ...["--requirepass=current", "--shards=1", "--tls-plain=no", "--tls-ca-cert-file=tls/ca.crt"],
  ...["--tls-cert-file=tls/node.crt", "--tls-key-file=tls/node.key"],
];

/** Starts two founders with TLS. The file "both.crt" has their CA and another one. */
async function startPair(machines: Machines, ...more: string[]): Promise<void> {
  await Promise.all([machines.useTls(), machines.run("cert", "other")]);
  machines.concatenate("both.crt", "tls/ca.crt", "other/ca.crt");
  const cluster = [1, 2].map((n) => `n${n}=${machines.address(n, ports.peer)}`).join();
  await Promise.all([1, 2].map((n) => machines.start(n, "--cluster", cluster, ...more)));
  await until(async () => !/^-/m.test(await machines.send(1, "current", `SET b ${secretValue}`)), 50);
}

async function configure(machines: Machines, n: number, settings: string): Promise<void> {
  assert.equal(await machines.send(n, "current", `CONFIG SET ${settings}`), "+OK\r\n".repeat(3));
}

async function drainFirst(machines: Machines): Promise<void> {
  const { code, stderr } = await machines.runAt(2, "shard", "rebalance", "--drain", "n1", "--voters", "1");
  assert.equal(code, 0, stderr);
  await machines.logs(1, /n1 is retired/);
}

test("the port of a drained machine keeps the requirements of CONFIG SET", async () => {
  await using machines = new Machines({ args });
  await startPair(machines);
  const attempt = machines.attempt(1, "current");
  const withoutCertificate = (): Promise<string> =>
    converse(open({ ...attempt, tls: { ca: attempt.tls!.ca } }, ports.client), attempt, ["GET b"]);
  assert.ok((await withoutCertificate()).includes(secretValue));
  await configure(machines, 1, "tls-auth-clients yes tls-ca-cert-file both.crt requirepass next");
  await drainFirst(machines);
  assert.equal(await withoutCertificate(), "");
  for (const [name, value] of [
    ["tls-auth-clients", "yes"],
    ["tls-ca-cert-file", "both.crt"],
    ["requirepass", "next"],
  ]) {
    await machines.logs(1, new RegExp(`its ${name} differs`));
    assert.equal(await machines.send(1, "current", "GET b"), "");
    await configure(machines, 2, `${name} ${value}`);
  }
  await until(async () => (await machines.send(1, "next", "GET b")).includes(secretValue), 50);
  assert.equal(await withoutCertificate(), "");
});

test("a drained machine does not reopen an address that CONFIG SET has closed, and logs a port in use", async () => {
  await using machines = new Machines({ args });
  await startPair(machines);
  await configure(machines, 1, `bind ${machines.attempt(3).host}`);
  await drainFirst(machines);
  assert.equal(await machines.send(1, "current", "GET b"), "");
  await machines.untilServing(3);

  await machines.stop(1, "SIGTERM");
  {
    await using other = createServer();
    await once(other.listen(ports.client, machines.attempt(1).host), "listening");
    await machines.start(1);
    await machines.logs(1, /cannot open the client port/);
  }
  await machines.untilServing(1);
});

test("a split is refused if only CONFIG SET has replaced the CA for clients, at a leader or follower", async () => {
  await using machines = new Machines({ args });
  await startPair(machines, "--tls-auth-clients=yes", "--tls-ca-cert-file=both.crt");
  for (const n of [1, 2]) {
    await configure(machines, n, "tls-ca-cert-file tls/ca.crt");
    assert.match(
      (await machines.runAt(1, "shard", "split")).stderr,
      /tls-ca-cert-file was set only with CONFIG SET/,
    );
    await configure(machines, n, "tls-ca-cert-file both.crt");
  }
  assert.equal((await machines.runAt(1, "shard", "split")).code, 0);
});
