import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { get, request } from "node:https";
import { join } from "node:path";
import { test } from "node:test";
import { connect, type TLSSocket } from "node:tls";
import { promisify } from "node:util";
import { makeAuthority, makeCertificate } from "../../src/certificates/certificate.ts";
import { KvClient } from "../../src/client/index.ts";
import { checkTlsSettings } from "../../src/node/tls.ts";
import { systemFiles } from "../../src/platform/disk/files.ts";
import { Certificates } from "../../src/platform/net/certificates.ts";
import { systemNet } from "../../src/platform/net/net-system.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { defaults } from "../../src/settings/table.ts";
import { Cluster } from "../support/cluster.ts";
import { runKvorum, startKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { requireProgram } from "../support/programs.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { repeatWhile } from "../support/until.ts";

async function makeCertificates(folder: string, ...options: readonly string[]): Promise<string> {
  const { code, stderr } = await runKvorum(["cert", folder, ...options]);
  assert.equal(code, 0, stderr);
  return folder;
}

/** The settings of a node with the certificates of a folder. */
function settings(folder: string, ...more: readonly string[]): string[] {
  const files = { cert: "node.crt", key: "node.key", "ca-cert": "ca.crt" };
  return [
    ...Object.entries(files).flatMap(([name, file]) => [`--tls-${name}-file`, join(folder, file)]),
    ...more,
  ];
}

function read(folder: string, file: string): string {
  return systemFiles.readText(join(folder, file), 100_000);
}

/** The serial number of the certificate that a port presents. */
async function serialAt(port: number, ca: string): Promise<string> {
  const socket = await new Promise<TLSSocket>((resolve, reject) => {
    const opened = connect({ port, host: "127.0.0.1", ca }, () => resolve(opened)).on("error", reject);
  });
  const { serialNumber } = socket.getPeerCertificate();
  socket.destroy();
  return serialNumber;
}

test("one port accepts TLS and plain clients, and a certificate logs its user in", async () => {
  using temporary = new TemporaryFolder();
  const folder = temporary.path;
  const made = await makeCertificates(join(folder, "made"), "--user", "joe");
  await using node = await SpawnedNode.start(...settings(made, "--tls-auth-clients", "optional"));
  const plain = await RawClient.connect(node.port);
  assert.equal(await plain.call("ACL", "SETUSER", "joe", "on", "+@all", "~*"), "OK");
  const ca = read(made, "ca.crt");
  const joe = { ca, cert: read(made, "client.crt"), key: read(made, "client.key") };
  for (const [tls, user] of [
    [{ ca }, "default"],
    [joe, "joe"],
  ] as const) {
    await using client = new KvClient({ addresses: `127.0.0.1:${node.port}`, tls });
    assert.equal(await client.call("ACL", "WHOAMI"), user);
    const long = "x".repeat(3_000_000);
    await client.set("long", long);
    assert.equal(await client.get("long"), long);
  }
  const asJoe = [
    "--tls-ca",
    join(made, "ca.crt"),
    "--tls-cert",
    join(made, "client.crt"),
    "--tls-key",
    join(made, "client.key"),
  ];
  const { stdout } = await runKvorum(["call", "ACL", "WHOAMI", "-c", `127.0.0.1:${node.port}`, ...asJoe]);
  assert.match(stdout, /joe/);
  plain.socket.destroy();
});

test("clients without TLS or without a certificate are refused if it is required", async () => {
  using temporary = new TemporaryFolder();
  const folder = temporary.path;
  const made = await makeCertificates(join(folder, "made"));
  await using node = await SpawnedNode.start(
    ...settings(made, "--tls-plain", "no", "--tls-auth-clients", "yes"),
  );
  const plain = await RawClient.connect(node.port);
  plain.send("PING\r\n");
  assert.match((await plain.rest()).text, /this port takes only connections with TLS/);
  const status = await runKvorum(["status", "-c", `127.0.0.1:${node.port}`]);
  assert.match(status.stderr, /requires TLS: pass --tls and --tls-ca FILE/);
  const rude = await RawClient.connect(node.port);
  rude.socket.once("data", () => rude.socket.resetAndDestroy()).write("PING\r\n");
  await rude.rest();
  const ca = read(made, "ca.crt");
  const client = new KvClient({ addresses: `127.0.0.1:${node.port}`, tls: { ca }, timeout: 1_000 });
  await assert.rejects(client.get("a"));
  await client.close();
  assert.equal(node.lastWords(), "");
});

/** Returns the reply to PING without TLS on a new connection. */
async function plainPing(port: number): Promise<string> {
  using client = await RawClient.connect(port);
  return String(await client.call("PING"));
}

test("if certificates are the only authentication, no port serves local clients without one", async () => {
  using temporary = new TemporaryFolder();
  const made = await makeCertificates(join(temporary.path, "made"));
  const ports: Record<string, number> = {};
  for (const name of ["etcd", "sentinel", "rest", "http", "metrics"]) ports[name] = await reservePort();
  const listens = Object.entries(ports).map(([name, port]) => `--${name}-listen=127.0.0.1:${port}`);
  const peer = await reservePort();
  const certified = settings(made, "--tls-auth-clients", "yes", `--peer-listen=127.0.0.1:${peer}`);
  await using node = await SpawnedNode.startIn(join(temporary.path, "data"), ...certified, ...listens);
  for (const [name, port] of Object.entries({ ...ports, client: node.port })) {
    const client = await RawClient.connect(port);
    client.send("PING\r\n");
    assert.match((await client.rest()).text, /only connections with TLS/, name);
  }
  assert.equal((await fetch(`http://127.0.0.1:${ports.http}/healthz`)).status, 200);
  const replica = startKvorum([
    "start",
    "--id",
    "n2",
    "--listen",
    "127.0.0.1:0",
    "--data",
    join(temporary.path, "replica"),
    "--replica-of",
    `127.0.0.1:${peer}`,
  ]);
  await replica.sees(/n1 requires authentication: give all members a cluster-secret/, "stderr");
  await replica.kill();
  await using explicit = await SpawnedNode.start(
    ...settings(made, "--tls-auth-clients", "yes", "--tls-plain", "local"),
  );
  assert.equal(await plainPing(explicit.port), "PONG");
});

test("local clients need no certificate only while every user needs a password", async () => {
  using temporary = new TemporaryFolder();
  const made = await makeCertificates(join(temporary.path, "made"));
  await using node = await SpawnedNode.start(...settings(made));
  const tls = { ca: read(made, "ca.crt"), cert: read(made, "client.crt"), key: read(made, "client.key") };
  await using admin = new KvClient({ addresses: `127.0.0.1:${node.port}`, tls });
  const [refused, admitted] = [/only connections with TLS/, /NOAUTH/];
  for (const [command, expected] of [
    ["CONFIG SET tls-auth-clients yes", refused],
    ["CONFIG SET requirepass secret", admitted],
    ["ACL SETUSER app on nopass", refused],
    ["ACL SETUSER app off", admitted],
  ] as const) {
    await admin.call(...(command.split(" ") as [string]));
    assert.match(await plainPing(node.port), expected, command);
  }
  const waiting = await RawClient.connect(node.port);
  assert.match(String(await waiting.call("PING")), admitted);
  await admin.call("CONFIG", "SET", "requirepass", "");
  assert.match(await plainPing(node.port), refused);
  waiting.send("PING\r\n");
  assert.equal((await waiting.rest()).text, "");
});

test("with certificate-only login, the holder of a user's certificate never becomes the default user", async () => {
  using temporary = new TemporaryFolder();
  const made = await makeCertificates(join(temporary.path, "made"));
  for (const user of ["shöp", "guest"]) await makeCertificates(made, "--user", user);
  const [etcd, http, sentinel] = [await reservePort(), await reservePort(), await reservePort()];
  await using node = await SpawnedNode.start(
    ...settings(made, "--tls-plain", "no", "--tls-auth-clients", "yes"),
    ...Object.entries({ etcd, http, sentinel }).flatMap(([name, port]) => [
      `--${name}-listen`,
      `127.0.0.1:${port}`,
    ]),
  );
  const shop = "client-sh%C3%B6p";
  const as = (name: string, port: number) => ({
    ...{ host: "127.0.0.1", port, ca: read(made, "ca.crt") },
    ...{ cert: read(made, `${name}.crt`), key: read(made, `${name}.key`) },
  });
  const call = async (socket: TLSSocket, line: string): Promise<string> => {
    socket.write(encodeRequest(line.split(" ")));
    return String((await once(socket, "data"))[0]);
  };
  const ask = async (
    name: string,
    port: number,
    path: string,
    body?: object,
    auth?: string,
  ): Promise<string> => {
    const headers = { "content-type": "application/json" };
    const asked = request({
      ...as(name, port),
      path,
      method: body ? "POST" : "GET",
      headers,
      auth,
      agent: false,
    });
    const [response] = await once(asked.end(JSON.stringify(body)), "response");
    return `${response.statusCode} ${(await response.toArray()).join("")}`;
  };
  const put = (name: string): Promise<string> => ask(name, etcd, "/v3/kv/put", { key: btoa("a") });
  const set = (auth?: string): Promise<string> =>
    ask(shop, http, "/api/commands", { commands: [["SET", "a", "1"]] }, auth);

  const [admin, early] = [connect(as("client", node.port)), connect(as(shop, node.port))];
  assert.match(await call(early, "ACL WHOAMI"), /default/);
  await call(admin, "ACL SETUSER shöp on +acl|whoami");
  await call(admin, "ACL SETUSER boss on nopass +@all ~*");
  for (const line of ["PING", "RESET", "AUTH default x", "HELLO 2 AUTH default x", "AUTH boss x"]) {
    await call(early, line);
    assert.match(await call(early, "ACL WHOAMI"), /shöp/, line);
  }
  assert.match(await put(shop), /^403/);
  assert.match(await put("client-guest"), /^200/);
  assert.match(await set(), /NOPERM/);
  assert.match(await set("default:x"), /^401/);
  assert.match(await ask(shop, http, "/metrics", undefined, "default:x"), /^401/);

  await call(admin, "ACL SETUSER shöp off");
  await call(early, "RESET");
  const [late, asking] = [connect(as(shop, node.port)), connect(as(shop, sentinel))];
  for (const socket of [early, late, asking]) {
    assert.match(await call(socket, "AUTH default x"), /^-WRONGPASS/);
    assert.match(await call(socket, "INFO"), /^-NOAUTH/);
    socket.destroy();
  }
  assert.match(await put(shop), /^400.*user name is empty/);
  assert.match(await set(), /^401/);
  for (const port of [etcd, http]) assert.match(await ask(shop, port, "/metrics"), /^401/);
  await node.running.sees(/a login has failed: the user \W+default\W+ from 127.0.0.1:/, "stderr");

  // Probes have neither TLS nor a certificate, and can reach only their own endpoints.
  const plain = async (path: string): Promise<number> =>
    (await fetch(`http://127.0.0.1:${http}${path}`)).status;
  assert.deepEqual(
    [await plain("/healthz"), await plain("/readyz"), await plain("/metrics")],
    [200, 200, 400],
  );
  await new Promise((closed) =>
    connect({ ...as(shop, node.port), cert: "", key: "" })
      .on("error", () => {})
      .on("close", closed)
      .resume(),
  );

  const anonymous = connect(as("client-guest", node.port));
  assert.match(await call(anonymous, "PING"), /PONG/);
  await call(admin, "ACL SETUSER default resetpass");
  assert.match(await call(anonymous, "PING"), /^-NOAUTH/);
  anonymous.destroy();
  assert.match(await put("client-guest"), /^400/);
  admin.destroy();
  let metrics = "";
  await repeatWhile(
    () => !metrics.includes('{reason="tls handshake"} 1'),
    async () => {
      metrics = await ask("client", http, "/metrics");
    },
  );
  const expiry = Date.parse(new X509Certificate(read(made, "node.crt")).validTo) / 1000;
  for (const line of [
    'kvorum_connections_ended_total{reason="tls-plain"} 1',
    'kvorum_logins_failed_total{reason="wrong"} 8',
    `kvorum_certificate_expiry_time_seconds{file="tls-cert-file"} ${expiry}`,
    'kvorum_etcd_calls_total{method="KV/Put"} 4',
    'kvorum_etcd_calls_failed_total{method="KV/Put"} 3',
    "kvorum_etcd_connections_total 5",
  ])
    assert.ok(metrics.includes(`\n${line}\n`), line);
});

test("a directory's certificate authority renews node certificates, and replaces none unasked", async () => {
  using temporary = new TemporaryFolder();
  const made = await makeCertificates(join(temporary.path, "made"), "--host", "db.example,10.0.0.7,::1");
  const certificate = (file: string): X509Certificate => new X509Certificate(read(made, file));
  const [authority, before] = [certificate("ca.crt"), certificate("node.crt")];
  assert.match((await runKvorum(["cert", made])).stderr, /has certificates: .*--user NAME.*--renew/);
  await makeCertificates(made, "--renew");
  const after = certificate("node.crt");
  assert.notEqual(after.serialNumber, before.serialNumber);
  assert.equal(after.subjectAltName, before.subjectAltName);
  assert.ok(after.checkIssued(authority) && after.verify(authority.publicKey));
});

test("a renewal that cannot write the key keeps the certificate", async () => {
  using folder = new TemporaryFolder();
  const before = read(await makeCertificates(folder.path), "node.crt");
  rmSync(join(folder.path, "node.key"));
  mkdirSync(join(folder.path, "node.key"));
  assert.match((await runKvorum(["cert", folder.path, "--renew"])).stderr, /cannot write .*node\.key/);
  assert.equal(read(folder.path, "node.crt"), before);
});

test("renewed certificates take effect without a restart", async () => {
  using temporary = new TemporaryFolder();
  const folder = temporary.path;
  const made = await makeCertificates(join(folder, "made"));
  const renewed = await makeCertificates(join(folder, "renewed"));
  await using node = await SpawnedNode.start(...settings(made));
  const before = await serialAt(node.port, read(made, "ca.crt"));
  for (const file of ["node.key", "node.crt", "ca.crt"]) copyFileSync(join(renewed, file), join(made, file));
  await node.running.sees(/certificates for TLS have changed and are in force/, "stderr");
  assert.notEqual(await serialAt(node.port, read(renewed, "ca.crt")), before);
});

test("members use TLS, and can enable it one at a time", async () => {
  using temporary = new TemporaryFolder();
  const folder = temporary.path;
  const made = await makeCertificates(join(folder, "made"));
  await using cluster = await Cluster.start("n1", "n2", "n3");
  let written = 0;
  for (const how of ["optional", "yes"])
    for (const id of ["n1", "n2", "n3"]) {
      await cluster.stop(id);
      cluster.start(id, ...settings(made, "--tls-cluster", how));
      await cluster.logs(id, /connected to/);
      const other = id === "n1" ? "n2" : "n1";
      assert.equal(await cluster.call(other, "INCR", "written"), ++written);
      assert.equal(await cluster.call(id, "GET", "written"), String(written));
    }
});

test("CONFIG SET enables and disables TLS between members", async () => {
  using temporary = new TemporaryFolder();
  const made = await makeCertificates(join(temporary.path, "made"));
  const ids = ["n1", "n2", "n3"];
  await using cluster = new Cluster(ids);
  for (const id of ids)
    cluster.start(id, "--cluster", cluster.list, "--write-timeout", "60000", ...settings(made));
  const [host, port] = cluster.peersOf("n1").split(":");
  const acceptsTls = () =>
    new Promise<boolean>((resolve) => {
      const identity = { cert: read(made, "node.crt"), key: read(made, "node.key") };
      const socket = connect({ host, port: Number(port), ...identity, rejectUnauthorized: false }, () => {
        resolve(true);
        socket.destroy();
      });
      socket.on("error", () => {}).on("close", () => resolve(false));
    });
  let written = 0;
  assert.equal(await cluster.call("n1", "INCR", "written"), ++written);
  assert.equal(await acceptsTls(), false);
  for (const mode of ["optional", "yes", "optional", "no"]) {
    for (const id of ids) {
      assert.equal(await cluster.call(id, "CONFIG", "SET", "tls-cluster", mode), "OK");
      assert.equal(await cluster.call(id, "INCR", "written"), ++written);
    }
    assert.equal(await acceptsTls(), mode !== "no", mode);
  }
  await cluster.logs("n1", /channel from n\d was closed: tls-cluster was set to optional/);
});

test("CONFIG SET rejects a tls-cluster that the node cannot use safely", async () => {
  using temporary = new TemporaryFolder();
  const made = await makeCertificates(temporary.path);
  const values = {
    ...defaults,
    tlsCertFile: join(made, "node.crt"),
    tlsKeyFile: join(made, "node.key"),
    tlsCaCertFile: join(made, "ca.crt"),
  };
  assert.equal(checkTlsSettings({ ...values, tlsCluster: "yes" }, true), undefined);
  assert.equal(checkTlsSettings({ ...values, tlsCluster: "optional" }, false), undefined);
  assert.match(checkTlsSettings({ ...values, tlsCluster: "optional" }, true)!, /no cluster secret/);
  assert.match(
    checkTlsSettings({ ...values, tlsCluster: "yes", tlsCaCertFile: "" }, false)!,
    /tls-ca-cert-file/,
  );
});

test("a certificate from the CA identifies a member only if it has a member's name", async () => {
  using temporary = new TemporaryFolder();
  const authority = makeAuthority("authority", 1);
  const named = (name: string, host: string, ...more: readonly string[]): string[] => {
    const folder = join(temporary.path, name);
    mkdirSync(folder, { recursive: true });
    const { certificate, key } = makeCertificate(authority, name, [host], 1);
    const files = { "ca.crt": authority.certificate, "node.crt": certificate, "node.key": key };
    for (const [file, text] of Object.entries(files)) writeFileSync(join(folder, file), text);
    return settings(folder, "--tls-cluster", "yes", ...more);
  };
  await using cluster = new Cluster(["n1"]);
  const joining = ["--join", cluster.peersOf("n1")];
  const members = ["--tls-member-names", "first, *.db.example"];
  cluster.start("n1", "--cluster", cluster.list, ...named("first", "localhost", ...members));
  await cluster.serving("n1");
  cluster.start("n2", ...joining, ...named("joe", "localhost", ...members));
  // Without a list, a node connects only to members with its own name.
  cluster.start("n3", ...joining, ...named("third", "n3.db.example"));
  cluster.start("n4", ...joining, ...named("fourth", "n4.db.example", ...members));
  await cluster.logs("n1", /the certificate named \W+joe\W+ is not a member's/);
  await cluster.logs("n3", /the certificate named \W+first\W+ is not a member's/);
  assert.equal(await cluster.call("n4", "SET", "a", "1"), "OK");
  assert.doesNotMatch(String(await cluster.call("n1", "KVORUM", "STATUS")), /\bn[23]\b/);
});

const etcdctl = requireProgram("etcdctl");

test(
  "browsers and gRPC each get their protocol, and a certificate logs in at etcd's port",
  etcdctl,
  async () => {
    using temporary = new TemporaryFolder();
    const made = await makeCertificates(join(temporary.path, "made"));
    const [etcd, http] = [`127.0.0.1:${await reservePort()}`, `127.0.0.1:${await reservePort()}`];
    await using _ = await SpawnedNode.start(
      ...settings(made, "--tls-auth-clients", "optional", "--requirepass", "secret"),
      ...["--etcd-listen", etcd, "--http-listen", http],
    );
    const browser = { ca: read(made, "ca.crt"), ALPNProtocols: ["h2", "http/1.1"], agent: false };
    for (const address of [etcd, http]) {
      const [response] = await once(get(`https://${address}/readyz`, browser), "response");
      assert.deepEqual([response.socket.alpnProtocol, response.statusCode], ["http/1.1", 200]);
      response.resume();
    }
    const list = async (...options: readonly string[]): Promise<string> =>
      (await promisify(execFile)(etcdctl.path, [...options, "member", "list"])).stdout;
    const secure = ["--endpoints", `https://${etcd}`, "--cacert", join(made, "ca.crt")];
    const showing = (name: string): string[] => [
      "--cert",
      join(made, `${name}.crt`),
      "--key",
      join(made, `${name}.key`),
    ];
    assert.ok((await list(...secure, ...showing("client"))).includes(`https://${etcd}`));
    await assert.rejects(list(...secure, ...showing("node")), /user name is empty/);
    assert.ok((await list("--endpoints", etcd, "--user", "root:secret")).includes(`http://${etcd}`));
    const headers = { authorization: `Basic ${btoa(":secret")}` };
    const metrics = await (await fetch(`http://${etcd}/metrics`, { headers })).text();
    assert.match(metrics, /^kvorum_etcd_call_duration_seconds_count\{method="Cluster\/MemberList"\} 2$/m);
  },
);

test("connections that never finish their handshake are counted and closed", async () => {
  using temporary = new TemporaryFolder();
  const made = await makeCertificates(join(temporary.path, "made"));
  await using node = await SpawnedNode.start(
    ...settings(made, "--requirepass", "secret", "--login-timeout", "1", "--clients-per-address", "2"),
  );
  using silent = await RawClient.connect(node.port);
  using halfway = await RawClient.connect(node.port);
  using third = await RawClient.connect(node.port);
  halfway.send("\x16");
  third.send("PING\r\n");
  await Promise.all([silent.rest(), halfway.rest(), third.rest()]);
  assert.equal(third.bytesReceived, 0);
});

test("a short reply by TLS leaves its buffer to the caller", async (t) => {
  using temporary = new TemporaryFolder();
  const path = await makeCertificates(join(temporary.path, "tls"));
  const certificates = new Certificates({
    cert: join(path, "node.crt"),
    key: join(path, "node.key"),
    ca: "",
  });
  let isFree = false;
  const listener = await systemNet.listen({
    ...{ host: "127.0.0.1", port: 0, keepAliveMs: 0 },
    tls: { certificates, clients: "no", plain: "no", handshakeMsMax: 60_000, openingPerHostMax: 0 },
    accept: (stream) => ({
      received() {
        const reply = Buffer.from("pong");
        isFree = stream.write(reply);
        reply.fill(0);
        return true;
      },
      drained: () => stream.end(),
      ended() {},
      closed() {},
    }),
  });
  t.after(() => listener.close());
  const socket = connect({ host: "127.0.0.1", port: listener.port, rejectUnauthorized: false });
  socket.write("ping");
  assert.deepEqual([(await socket.toArray()).join(""), isFree], ["pong", true]);
});
