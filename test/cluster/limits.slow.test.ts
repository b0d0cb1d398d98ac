import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Redis } from "ioredis";
import { limits } from "../../src/base/limits.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Cluster } from "../support/cluster.ts";
import { runKvorum } from "../support/command-line.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { poll, until } from "../support/until.ts";

/** Exceeds each limit of a cluster's leader once. It must stay the leader and keep serving another client. */
const password = "sesame";
const ports = { redis: 6379, etcd: 22_379, sentinel: 26_379, http: 28_379 } as const;
const mib = 1_048_576;

let cluster: Cluster;
let leader: string;
let term: string;
let neighbour: RawClient;

function start(id: string, ...more: readonly string[]): void {
  const bounds = ["--maxclients", "60", "--clients-per-address", "50", "--login-timeout", "2"];
  const memory = ["--maxmemory-clients", `${64 * mib}`];
  const secrets = ["--requirepass", password, "--cluster-secret", "a secret of members"];
  // Everything is slow on a busy machine. The test still detects a client that blocks the leader's peer
  // traffic for this long.
  const patience = ["--election-timeout", "2000"];
  const others = (["etcd", "sentinel", "http"] as const).flatMap((name) => [
    `--${name}-listen`,
    `${cluster.hostOf(id)}:${ports[name]}`,
  ]);
  cluster.start(
    id,
    "--cluster",
    cluster.list,
    ...others,
    ...bounds,
    ...memory,
    ...secrets,
    ...patience,
    ...more,
  );
}

before(async () => {
  const ids = ["n1", "n2", "n3"];
  cluster = new Cluster(ids);
  for (const id of ids) start(id);
  for (const id of ids) await cluster.serving(id);
  using asking = await loggedIn("n1");
  leader = await poll(async () => {
    const address = await statusOf(asking, "leader");
    return ids.find((id) => [id, cluster.clientsOf(id)].includes(address));
  });
  neighbour = await loggedIn(leader);
  term = await statusOf(neighbour, "term");
});

after(async () => {
  neighbour?.[Symbol.dispose]();
  await cluster[Symbol.asyncDispose]();
});

async function loggedIn(id: string): Promise<RawClient> {
  const client = await cluster.client(id);
  assert.equal(await client.call("AUTH", password), "OK");
  return client;
}

/** A field of KVORUM STATUS. */
async function statusOf(client: RawClient, field: string): Promise<string> {
  const fields = (await client.call("KVORUM", "STATUS")) as Reply[];
  // Names and values alternate, and "leader" can be either.
  return String(fields[fields.findIndex((name, i) => i % 2 === 0 && name === field) + 1]);
}

/**
 * Defines a test during and after which the leader must stay the leader and the neighbour client must be
 * served.
 */
function excess(name: string, play: () => Promise<void>): void {
  test(name, async () => {
    // Clients of the previous test may still occupy connection slots.
    await until(
      async () => /^connected_clients:1\r/m.test(String(await neighbour.call("INFO", "clients"))),
      0,
    );
    let isPlaying = true;
    const playing = play().finally(() => {
      isPlaying = false;
    });
    playing.catch(() => {});
    for (let turn = 0; isPlaying || turn < 3; turn++) {
      assert.equal(await neighbour.call("SET", "neighbour", `${turn}`), "OK");
      assert.equal(await neighbour.call("GET", "neighbour"), `${turn}`);
    }
    await playing;
    assert.equal(await statusOf(neighbour, "term"), term, "nobody had a reason for an election");
  });
}

/** How many connections a member has refused or cut off for a reason. */
async function endedAt(id: string, reason: string): Promise<number> {
  const headers = { authorization: `Basic ${btoa(`:${password}`)}` };
  const text = await (await fetch(`http://${cluster.hostOf(id)}:${ports.http}/metrics`, { headers })).text();
  return Number(
    new RegExp(`^kvorum_connections_ended_total{reason="${reason}"} (\\d+)$`, "m").exec(text)?.[1],
  );
}

async function connected(count: number): Promise<RawClient[]> {
  return Promise.all(Array.from({ length: count }, () => cluster.client(leader)));
}

function leave(clients: readonly RawClient[]): void {
  for (const client of clients) client[Symbol.dispose]();
}

excess("more connections from one address than it may have", async () => {
  const clients = await connected(55);
  const refused = await Promise.all(clients.slice(49).map((client) => client.rest()));
  for (const { text, replies } of refused)
    assert.match(`${text}${replies}`, /ERR max number of clients from your address reached/);
  assert.deepEqual(
    [await endedAt(leader, "clients-per-address"), await endedAt(leader, "maxclients")],
    [6, 0],
  );
  leave(clients);
});

/** Connections to one port of the leader, from addresses of this machine. */
class Crowd implements AsyncDisposable {
  readonly #port: number;
  readonly #sockets: Socket[] = [];

  constructor(port: number) {
    this.#port = port;
  }

  /** Sends a request on a new connection. Resolves with the beginning of the answer; "" if the node closes without one. */
  ask(localAddress: string, request: string): Promise<string> {
    const socket = connect({ host: cluster.hostOf(leader), port: this.#port, localAddress });
    this.#sockets.push(socket);
    socket.on("error", () => {}).write(request);
    return new Promise((resolve) =>
      socket.on("data", (bytes) => resolve(String(bytes))).on("close", () => resolve("")),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(
      this.#sockets.filter(({ destroyed }) => !destroyed).map((socket) => once(socket.end(), "close")),
    );
  }
}

const auth = String(encodeRequest(["AUTH", password]));
const metrics = `GET /metrics HTTP/1.1\r\nHost: node\r\nAuthorization: Basic ${btoa(`:${password}`)}\r\n\r\n`;

for (const name of ["sentinel", "etcd", "redis"] as const)
  excess(`more connections than maxclients at the port for ${name}`, async () => {
    await using crowd = new Crowd(ports[name]);
    const takenFrom = async (host: string): Promise<number> => {
      let taken = 0;
      while (taken < 70 && /OK/.test(await crowd.ask(host, name === "etcd" ? metrics : auth))) taken++;
      return taken;
    };
    assert.equal(await takenFrom("127.0.0.2"), 50);
    // The neighbour client occupies one connection slot on the Redis port.
    assert.equal(await takenFrom("127.0.0.3"), name === "redis" ? 9 : 10);
  });

excess("one host that takes all HTTP connections, and a long unauthenticated request", async () => {
  await using crowd = new Crowd(ports.http);
  const probe = "GET /healthz HTTP/1.1\r\nHost: node\r\n\r\n";
  for (let i = 0; i < limits.httpConnectionsMax; i++) await crowd.ask("127.0.0.2", probe);
  for (const host of ["127.0.0.3", "127.0.0.2"]) assert.match(await crowd.ask(host, probe), /^HTTP\/1.1 200/);
  const long = `POST /api/commands HTTP/1.1\r\nHost: node\r\nContent-Type: application/json\r\nContent-Length: ${mib}\r\n\r\n`;
  assert.match(await crowd.ask("127.0.0.3", long), /^HTTP\/1.1 401/);
});

excess("an unauthenticated client on the Sentinel port", async () => {
  const sentinel = { host: cluster.hostOf(leader), port: ports.sentinel };
  using unauthenticated = await RawClient.connect(sentinel.port, sentinel.host);
  const refused = [
    "SENTINEL MASTERS",
    "INFO",
    "HELLO 3",
    "PSUBSCRIBE *",
    "AUTH wrong",
    "HELLO 3 AUTH default wrong",
  ];
  unauthenticated.send(
    `${refused.map((line) => encodeRequest(line.split(" "))).join("")}*2\r\n$4\r\nAUTH\r\n$${mib}\r\n`,
  );
  assert.match(
    (await unauthenticated.rest()).replies.join("\n"),
    /^(-NOAUTH.*\n){4}(-WRONGPASS.*\n){2}.*unauthenticated bulk length$/,
  );
  const client = new Redis({ sentinels: [sentinel], name: "mymaster", password, sentinelPassword: password });
  try {
    assert.match(String(await client.acl("LOG")), /count,2,reason,auth,.*object,sentinel/);
  } finally {
    client.disconnect();
  }
});

excess("an unauthenticated client on the etcd port, with long requests and many calls", async () => {
  const host = cluster.hostOf(leader);
  await using unauthenticated = await GrpcClient.connect(ports.etcd, host);
  const long = { name: "root", password: "x".repeat(2 * limits.unauthenticatedRequestBytesMax) };
  const logIn = (login: typeof long) =>
    unauthenticated.call("Auth/Authenticate", ["AuthenticateRequest", login], "AuthenticateResponse");
  await assert.rejects(logIn(long), { code: 8 });
  for (let i = 0; i < limits.unauthenticatedCallsMax; i++)
    unauthenticated.open("Auth/Authenticate", "Nothing", "Nothing");
  await assert.rejects(logIn({ name: "root", password }), /REFUSED_STREAM/);
  const request = { method: "POST", body: JSON.stringify(long) };
  assert.equal((await fetch(`http://${host}:${ports.etcd}/v3/auth/authenticate`, request)).status, 413);
});

excess("a storm of connections that come and go", async () => {
  for (let wave = 0; wave < 20; wave++) leave(await connected(100));
});

excess("clients that never authenticate, and one that occasionally sends a byte", async () => {
  const before = await endedAt(leader, "login-timeout");
  const clients = await connected(10);
  for (const port of [ports.etcd, ports.sentinel])
    clients.push(await RawClient.connect(port, cluster.hostOf(leader)));
  const slow = clients[0]!;
  const bytes = encodeRequest(["AUTH", password]);
  let at = 0;
  const sending = setInterval(() => slow.send(bytes.subarray(at, ++at)), 500);
  await Promise.all(clients.map((client) => client.rest()));
  clearInterval(sending);
  assert.ok(at < bytes.length);
  assert.equal(await endedAt(leader, "login-timeout"), before + clients.length);
});

excess("a request that is too large, and one that never ends", async () => {
  using large = await loggedIn(leader);
  const value = Buffer.alloc(limits.valueBytesMax + 1);
  assert.match(String(await large.call("SET", "large", value)), /^-TOO_LARGE/);
  using endless = await loggedIn(leader);
  endless.send(`*1\r\n$${4 * 2 ** 30}\r\n`);
  assert.match(String((await endless.rest()).replies), /Protocol error: invalid bulk length/);
});

excess("a giant pipeline", async () => {
  using client = await loggedIn(leader);
  const set = encodeRequest(["INCR", "counter"]);
  client.send(Buffer.concat(new Array(100_000).fill(set)));
  assert.equal((await client.replies(100_000)).at(-1), 100_000);
});

excess("readers that do not read, and requests under way beyond the memory of clients", async () => {
  using watcher = await loggedIn(leader);
  await watcher.call("SET", "big", Buffer.alloc(8 * mib));
  const clients = await Promise.all(Array.from({ length: 20 }, () => loggedIn(leader)));
  for (const client of clients) {
    client.socket.pause();
    // The reply to the first request, and the start of a second that is never completed.
    client.send(encodeRequest(["GET", "big"]));
    client.send(Buffer.concat([Buffer.from(`*2\r\n$4\r\nECHO\r\n$${8 * mib}\r\n`), Buffer.alloc(6 * mib)]));
  }
  const evicted = /^evicted_clients:[1-9]/m;
  await until(async () => evicted.test(String(await watcher.call("INFO", "stats"))), 0);
  leave(clients);
});

excess("more wrong passwords of one host than may wait for their slow hash", async () => {
  using admin = await loggedIn(leader);
  await admin.call("ACL", "SETUSER", "shop", "on", ">own");
  await using crowd = new Crowd(ports.redis);
  const logIn = (host: string, ...login: string[]) =>
    crowd.ask(host, String(encodeRequest(["AUTH", ...login])));
  const wrong = Array.from({ length: 50 }, (_, i) => logIn("127.0.0.2", `user${i}`, "wrong"));
  await Promise.any(wrong.map(async (answer) => assert.match(await answer, /^-BUSY/)));
  assert.equal(await logIn("127.0.0.3", "shop", "own"), "+OK\r\n");
  await Promise.all(wrong);
});

excess("more handshakes of TLS than a host may begin at a follower", async () => {
  using folder = new TemporaryFolder();
  await runKvorum(["cert", folder.path]);
  const id = leader === "n1" ? "n2" : "n1";
  await cluster.stop(id);
  start(
    id,
    "--tls-cert-file",
    join(folder.path, "node.crt"),
    "--tls-key-file",
    join(folder.path, "node.key"),
    "--login-timeout",
    "60",
  );
  await cluster.serving(id);
  const clients = await Promise.all(Array.from({ length: 55 }, () => cluster.client(id)));
  for (const client of clients) client.send("\x16");
  await until(async () => (await endedAt(id, "clients-per-address")) >= 5, 0);
  // A client that left now might still wait in the queue, and would not count as a failed handshake.
  for (const client of clients) client.send("no TLS record");
  await until(async () => (await endedAt(id, "tls handshake")) >= 50, 0);
  leave(clients);
  assert.equal(await endedAt(id, "clients-per-address"), 5);
});
