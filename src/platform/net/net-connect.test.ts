import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import net from "node:net";
import { test } from "node:test";
import tls from "node:tls";
import { certificate, privateKey } from "../../../test/support/certificate.ts";
import { requireProgram, requireRight } from "../../../test/support/programs.ts";
import { serveSockets } from "../../../test/support/socket-server.ts";
import type { Stream } from "./net.ts";
import { type ConnectHandler, mostInformativeError, systemDialer } from "./net-connect.ts";

test("a large write is echoed intact, and end() closes gracefully", async () => {
  await using peer = await serveSockets((socket) => socket.pipe(socket));
  const big = Buffer.alloc(3_000_000, "kvorum");
  const seen = new Recorder(big.length);
  const stream = connect(peer.port, seen);
  stream.write(big);
  await seen.whole;
  assert.ok(Buffer.concat(seen.chunks).equals(big));
  stream.end();
  assert.equal(await seen.close, undefined);
  assert.deepEqual(seen.events.slice(0, 1), ["connected"], "connected comes first");
});

test("data that the OS could not accept immediately is reported as drained later", async () => {
  await using peer = await serveSockets((socket) => socket.pause());
  const seen = new Recorder(1);
  const stream = connect(peer.port, seen);
  await seen.connect;
  const piece = Buffer.alloc(1_000_000);
  while (stream.write(piece));
  assert.ok(stream.unsentBytes > 0);
  assert.ok(!seen.events.includes("drained"));
  for (const socket of peer.sockets) socket.resume();
  await seen.drain;
  assert.equal(stream.unsentBytes, 0);
  stream.destroy();
  await seen.close;
});

test("a paused stream continues reading after resume", async () => {
  await using peer = await serveSockets((socket) => socket.end("hello"));
  const seen = new Recorder(5);
  seen.takesMore = false;
  const stream = connect(peer.port, seen);
  await seen.whole;
  assert.ok(!seen.events.includes("ended"), "nothing is read while it is paused");
  stream.resume();
  await seen.close;
  assert.deepEqual(seen.events, ["connected", "received", "ended", "closed"]);
});

test("a refused connection is reported by `closed` with its error", async () => {
  const peer = await serveSockets(() => {});
  const { port } = peer;
  await peer[Symbol.asyncDispose]();
  const seen = new Recorder(1);
  connect(port, seen);
  const error = (await seen.close) as NodeJS.ErrnoException;
  assert.equal(error.code, "ECONNREFUSED");
  assert.deepEqual(seen.events, ["closed"]);
});

// Run in a separate network namespace, in which this is the only ephemeral port.
const unshare = requireProgram("unshare");
const prepare = "ip link set lo up && echo 40001 40001 > /proc/sys/net/ipv4/ip_local_port_range";
const enter = ["-rn", "sh", "-c", `${prepare} && echo ready && exec "$@"`, "sh"];
const hasNetwork = spawnSync(unshare.path, [...enter, "true"], { encoding: "utf8" }).stdout === "ready\n";
const ip = requireProgram("ip");
const right = requireRight(hasNetwork, "to make a network", "a refused connection is shown above");
const network = ip.skip === false ? right : ip;

test("a TCP self-connection counts as refused", network, () => {
  const program = `import { systemDialer } from ${JSON.stringify(new URL("./net-connect.js", import.meta.url).href)};
    systemDialer.connect({ host: "127.0.0.1", port: 40001, keepAliveMs: 0, handler: {
      connected: () => console.log("connected"), closed: (error) => console.log(error?.code) } });`;
  const run = [...enter, process.execPath, "--input-type=module", "-e", program];
  const { stdout, stderr } = spawnSync("unshare", run, { encoding: "utf8", timeout: 60_000 });
  assert.equal(stdout, "ready\nECONNREFUSED\n", stderr);
});

test("if all addresses of a host fail, the most informative error is reported", () => {
  const failed = (...codes: readonly string[]): unknown => {
    const errors = codes.map((code) => Object.assign(new Error(`connect ${code}`), { code }));
    return mostInformativeError(new AggregateError(errors)).message;
  };
  assert.equal(failed("ECONNREFUSED", "ECONNREFUSED"), "connect ECONNREFUSED");
  assert.equal(failed("ENETUNREACH", "ECONNREFUSED"), "connect ECONNREFUSED");
  assert.equal(failed("ECONNREFUSED", "ETIMEDOUT"), "connect ETIMEDOUT", "somebody may be there");
  assert.equal(failed("ENETUNREACH", "EADDRNOTAVAIL"), "connect ENETUNREACH");
  assert.equal(mostInformativeError(new Error("one")).message, "one");
});

test("destroy before the connection is established is a clean close", async () => {
  await using peer = await serveSockets(() => {});
  const seen = new Recorder(1);
  connect(peer.port, seen).destroy();
  assert.equal(await seen.close, undefined);
  assert.deepEqual(seen.events, ["closed"]);
});

test("small writes are sent immediately and keep-alive is on, with and without TLS", async (t) => {
  await using plain = await serveSockets(() => {});
  await using secure = await serveSockets(() => {}, tls.createServer({ key: privateKey, cert: certificate }));
  // Observe the calls to the socket handle, because Node.js cannot read back socket options.
  const probe = net.connect(plain.port, "127.0.0.1") as unknown as { _handle: object; destroy(): void };
  const handles = Object.getPrototypeOf(probe._handle);
  probe.destroy();
  const noDelay = t.mock.method(handles, "setNoDelay");
  const keepAlive = t.mock.method(handles, "setKeepAlive");
  for (const [port, options] of [
    [plain.port, {}],
    [secure.port, { tls: { ca: certificate } }],
  ] as const) {
    const seen = new Recorder(1);
    const stream = systemDialer.connect({
      host: "localhost",
      port,
      keepAliveMs: 7_000,
      handler: seen,
      ...options,
    });
    await seen.connect;
    stream.destroy();
    await seen.close;
    assert.deepEqual(noDelay.mock.calls.at(-1)?.arguments, [true]);
    assert.deepEqual(keepAlive.mock.calls.at(-1)?.arguments.slice(0, 2), [true, 7]);
    noDelay.mock.resetCalls();
    keepAlive.mock.resetCalls();
  }
});

test("each address of a host name gets one second to respond, or the time that the program has set", async (t) => {
  await using peer = await serveSockets(() => {});
  const usualMs = net.getDefaultAutoSelectFamilyAttemptTimeout();
  const connects = t.mock.method(net, "connect");
  try {
    for (const [givenMs, expectedMs] of [
      [usualMs, 1_000],
      [4_000, 4_000],
    ] as const) {
      net.setDefaultAutoSelectFamilyAttemptTimeout(givenMs);
      const seen = new Recorder(1);
      connect(peer.port, seen).destroy();
      await seen.close;
      const [options] = connects.mock.calls.at(-1)!.arguments as unknown as [net.TcpSocketConnectOpts];
      assert.equal(options.autoSelectFamilyAttemptTimeout, expectedMs);
    }
  } finally {
    net.setDefaultAutoSelectFamilyAttemptTimeout(usualMs);
  }
});

function connect(port: number, handler: ConnectHandler): Stream {
  return systemDialer.connect({ host: "127.0.0.1", port, keepAliveMs: 0, handler });
}

/** Records a stream's events, and resolves when they occur. */
class Recorder implements ConnectHandler {
  readonly events: string[] = [];
  readonly chunks: Buffer[] = [];
  takesMore = true;
  readonly connect: Promise<void>;
  readonly drain: Promise<void>;
  readonly whole: Promise<void>;
  readonly close: Promise<Error | undefined>;
  readonly #wanted: number;
  #connected!: () => void;
  #drained!: () => void;
  #arrived!: () => void;
  #closed!: (error: Error | undefined) => void;

  constructor(wantedBytes: number) {
    this.#wanted = wantedBytes;
    this.connect = new Promise((resolve) => {
      this.#connected = resolve;
    });
    this.drain = new Promise((resolve) => {
      this.#drained = resolve;
    });
    this.whole = new Promise((resolve) => {
      this.#arrived = resolve;
    });
    this.close = new Promise((resolve) => {
      this.#closed = resolve;
    });
  }

  connected(): void {
    this.events.push("connected");
    this.#connected();
  }

  received(buffer: Buffer, length: number): boolean {
    this.events.push("received");
    this.chunks.push(Buffer.from(buffer.subarray(0, length)));
    if (this.chunks.reduce((sum, chunk) => sum + chunk.length, 0) >= this.#wanted) this.#arrived();
    return this.takesMore;
  }

  drained(): void {
    this.events.push("drained");
    this.#drained();
  }

  ended(): void {
    this.events.push("ended");
  }

  closed(error: Error | undefined): void {
    this.events.push("closed");
    this.#closed(error);
  }
}
