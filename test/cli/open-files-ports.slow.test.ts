import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import tls from "node:tls";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { program, Running, runKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

/** The ports of a node share a low open file limit. */

const maxclients = 104;
const ping = encodeRequest(["PING"]);
const refusal = "-ERR max number of clients reached\r\n";
const get = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`;
/** The HTTP/2 preface and an empty SETTINGS frame. */
const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";

async function start(t: TestContext, hasTls: boolean) {
  const folder = new TemporaryFolder();
  const ports = { redis: 0, peer: 0, http: 0, rest: 0, etcd: 0 };
  const args = ["start", "--data", join(folder.path, "data")];
  for (const name of ["redis", "peer", "http", "rest", "etcd"] as const) {
    ports[name] = await reservePort();
    args.push(name === "redis" ? "--listen" : `--${name}-listen`, `127.0.0.1:${ports[name]}`);
  }
  if (hasTls) {
    await runKvorum(["cert", folder.path]);
    args.push(
      "--tls-cert-file",
      join(folder.path, "node.crt"),
      "--tls-key-file",
      join(folder.path, "node.key"),
    );
  }
  const node = new Running(
    "sh",
    ["-c", 'ulimit -n 200 && exec "$0" "$@"', process.execPath, program, ...args],
    {},
  );
  const sockets: net.Socket[] = [];
  t.after(async () => {
    for (const socket of sockets) socket.destroy();
    await node.kill();
    folder[Symbol.dispose]();
  });
  await node.sees(new RegExp(`127\\.0\\.0\\.1:${ports.redis}`));
  const admin = await RawClient.connect(ports.redis);
  sockets.push(admin.socket);
  await until(async () => (await admin.call("SET", "k", "v")) === "OK");

  /** Opens connections one by one. Returns the first response of each, or "" if it is closed or sends no request. */
  async function open(
    count: number,
    port: number,
    request: string | Buffer,
    usesTls = false,
  ): Promise<string[]> {
    const responses: string[] = [];
    while (responses.length < count) {
      const address = { host: "127.0.0.1", port };
      const socket = usesTls ? tls.connect({ ...address, rejectUnauthorized: false }) : net.connect(address);
      sockets.push(socket.on("error", () => {}));
      await once(socket, "connect");
      socket.write(request);
      const response = new Promise((resolve) =>
        socket.once("data", resolve).once("close", () => resolve("")),
      );
      responses.push(request.length === 0 ? "" : String(await response));
    }
    return responses;
  }
  return { ports, admin, open, sockets };
}

const served = (count: number): string[] => new Array(count).fill("+PONG\r\n");

if (process.platform !== "win32") {
  for (const hasTls of [false, true])
    test(`idle HTTP connections make room for maxclients Redis clients, ${hasTls ? "with" : "without"} TLS`, async (t) => {
      const { ports, admin, open } = await start(t, hasTls);
      await open(40, ports.rest, get("/ping"));
      await open(40, ports.http, get("/healthz"));
      await open(20, ports.etcd, get("/version"));
      for (const port of [ports.http, ports.rest, ports.etcd]) await open(40, port, "");
      assert.deepEqual(await open(maxclients, ports.redis, ping, hasTls), [
        ...served(maxclients - 1),
        refusal,
      ]);
      assert.equal(await admin.call("SAVE"), "OK");
    });

  test("unused connections to the HTTP port do not displace one that is in use", async (t) => {
    const { ports, open, sockets } = await start(t, false);
    await open(1, ports.http, get("/healthz"));
    const scraper = sockets.at(-1)!;
    await open(150, ports.http, "");
    assert.match((await open(1, ports.http, get("/healthz")))[0]!, /^HTTP\/1.1 200/);
    scraper.write(get("/healthz"));
    const before = scraper.bytesRead;
    await until(() => scraper.bytesRead > before || scraper.destroyed);
    assert.equal(scraper.destroyed, false);
  });

  test("without a free descriptor, clients get an error and members can still connect", async (t) => {
    const { ports, admin, open } = await start(t, true);
    await open(100, ports.etcd, preface);
    assert.deepEqual(await open(36, ports.redis, ping), [...served(35), refusal]);
    assert.deepEqual(await open(20, ports.redis, ping, true), new Array(20).fill(refusal));
    assert.match((await open(1, ports.rest, get("/ping")))[0]!, /^HTTP\/1.1 503 .*max number of clients/s);
    assert.match(String(await admin.call("INFO", "stats")), /^rejected_connections:22\r$/m);
    assert.match((await open(1, ports.peer, "KVORUM {}\n"))[0]!, /^REFUSED your greeting is not valid/);
  });
}
