import assert from "node:assert/strict";
import net from "node:net";
import { type TestContext, test } from "node:test";
import tls from "node:tls";
import { certificate, loadCertificates } from "../../../test/support/certificate.ts";
import { until } from "../../../test/support/until.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { systemProcess } from "../process.ts";
import { acceptedMax } from "./accepted.ts";
import type { Idleness, ListenOptions } from "./net.ts";
import { ClosableNet } from "./net-system.ts";
import type { TlsPortOptions } from "./tls-port.ts";

/** Leaves eight connections for clients, and two more for members. */
const openFilesMax = 16;
const refuse = (): string => "full";
const http = { protocols: ["http/1.1"] };

function withTls(changes: Partial<TlsPortOptions> = {}): Pick<ListenOptions, "tls"> {
  const terms = { clients: "no", plain: "yes", handshakeMsMax: 600_000, openingPerHostMax: 0 } as const;
  return { tls: { certificates: loadCertificates(), ...terms, ...changes } };
}

/** Lowers the open file limit, and uses all but `free` of the connections for clients. */
async function start(t: TestContext, free: number = acceptedMax(openFilesMax)) {
  // The connections of earlier tests count toward the limit of the process.
  await until(() => !process.getActiveResourcesInfo().includes("TCPSocketWrap"), 1);
  t.mock.getter(systemProcess as { openFilesMax: number }, "openFilesMax", () => openFilesMax);
  const ports = new ClosableNet();
  t.after(() => ports.closeAll());
  /** Opens a port that greets each connection with "served", and reports it with the given idleness. */
  const listen = async (options: Partial<ListenOptions> = {}, idleness?: Idleness) => {
    const input: string[] = [];
    const listener = await ports.listen({
      ...{ host: "127.0.0.1", port: 0, keepAliveMs: 0, ...options },
      accept(stream) {
        stream.write(Buffer.from("served"));
        const received = (buffer: Buffer, length: number): boolean =>
          input.push(buffer.toString("latin1", 0, length)) > 0;
        return { received, drained() {}, ended: () => stream.end(), closed() {}, idleness };
      },
    });
    const [host, port] = ["127.0.0.1", listener.port];
    return {
      listener,
      input,
      plain: () => new Client(net.connect(port, host)),
      secure: () => new Client(tls.connect({ host, port, ca: certificate, servername: "localhost" })),
    };
  };
  const filler = await listen();
  for (let i = free; i < acceptedMax(openFilesMax); i++)
    assert.equal(await filler.plain().greeting, "served");
  return listen;
}

class Client {
  readonly socket: net.Socket;
  readonly closed: Promise<unknown>;
  /** The first text from the server, or "closed". */
  readonly greeting: Promise<string>;

  constructor(socket: net.Socket) {
    this.socket = socket.on("error", () => {});
    this.closed = new Promise((resolve) => socket.on("close", resolve));
    this.greeting = new Promise((resolve) => {
      socket.on("data", (bytes) => resolve(String(bytes))).on("close", () => resolve("closed"));
    });
  }
}

test("at the open file limit, clients get the error of their port, and members still connect", async (t) => {
  const listen = await start(t, 1);
  const [clients, silent, members] = [
    await listen({ refuse }),
    await listen(),
    await listen({ isForMembers: true }),
  ];
  const last = clients.plain();
  assert.equal(await last.greeting, "served");
  const refused = clients.plain();
  assert.equal(await refused.greeting, "full");
  await refused.closed;
  assert.equal(await silent.plain().greeting, "closed");
  last.socket.end();
  await last.closed;
  assert.equal(await clients.plain().greeting, "served");
  for (const expected of ["served", "served", "closed"])
    assert.equal(await members.plain().greeting, expected);
});

test("at the open file limit, only idle connections of HTTP ports are closed for new ones", async (t) => {
  const listen = await start(t, 3);
  const other = await listen({ refuse }, "unused");
  const busy = await listen({ ...http, refuse });
  const [reused, unused] = [
    (await listen(http, "keepAlive")).plain(),
    (await listen(http, "unused")).plain(),
  ];
  await Promise.all([reused.greeting, unused.greeting, other.plain().greeting]);
  for (const expected of ["served", "full"]) assert.equal(await busy.plain().greeting, expected);
  await unused.closed;
  for (const expected of ["served", "full"]) assert.equal(await other.plain().greeting, expected);
  await reused.closed;
});

test("a TLS connection counts once, and gets a handshake beyond the limit only to receive an error", async (t) => {
  const listen = await start(t, 2);
  const [clients, silent] = [await listen({ ...withTls(), refuse }), await listen(withTls())];
  for (const expected of ["served", "served", "full"])
    assert.equal(await clients.secure().greeting, expected);
  assert.equal(await silent.plain().greeting, "closed");
  const waiting = clients.plain();
  assert.equal(await clients.plain().greeting, "closed");
  waiting.socket.write("plaintext");
  assert.equal(await waiting.greeting, "full");
});

for (const isHttp of [true, false])
  test(`a silent connection to a TLS port ${isHttp ? "for HTTP yields" : "keeps"} its place at the limit`, async (t) => {
    const listen = await start(t, 1);
    let isAccepted = false;
    const port = await listen({ ...withTls({ hasRoom: () => (isAccepted = true) }), ...(isHttp && http) });
    const other = await listen({ refuse });
    const silent = port.plain();
    await until(() => isAccepted, 1);
    assert.equal(await other.plain().greeting, isHttp ? "served" : "full");
    if (isHttp) return void (await silent.closed);
    silent.socket.end();
    await until(async () => (await other.plain().greeting) === "served", 1);
  });

test("a connection to an HTTP port keeps its place at the limit once its handshake has begun", async (t) => {
  const listen = await start(t, 1);
  const stages: string[] = [];
  const port = await listen({ ...withTls({ hasRoom: (stage) => stages.push(stage) > 0 }), ...http });
  port.plain().socket.write(Buffer.of(0x16));
  await until(() => stages.includes("handshake"), 1);
  assert.equal(await (await listen({ refuse })).plain().greeting, "full");
});

test("a TLS port counts a connection as opening until it is served, and a drain waits for that", async (t) => {
  using _ = lowerLimits({ drainQuietMs: 0, drainOpeningMs: 60_000 });
  const listen = await start(t);
  const counts: string[] = [];
  const hasRoom = (stage: string, count: number): boolean => counts.push(`${stage} ${count}`) > 0;
  const port = await listen(withTls({ hasRoom, openingPerHostMax: 1 }));
  for (const open of [port.secure, port.plain, port.secure]) {
    const client = open();
    if (open === port.plain) client.socket.write("plaintext");
    assert.equal(await client.greeting, "served");
  }
  const late = port.plain();
  await until(() => counts.length === 6, 1);
  assert.deepEqual(new Set(counts), new Set(["accepted 0", "handshake 0"]));
  const { mock } = t.mock.method(net.Server.prototype, "close");
  let isDrained = false;
  void port.listener.drain!().then(() => (isDrained = true));
  await until(() => mock.callCount() === 1, 1);
  assert.equal(isDrained, false);
  late.socket.write("plaintext");
  assert.equal(await late.greeting, "served");
  await until(() => isDrained, 1);
  assert.deepEqual(port.input, ["plaintext", "plaintext"]);
});

for (const [plain, expected] of [
  ["yes", "served"],
  ["no", "closed"],
] as const)
  test(`a client that sends nothing to a TLS port is ${expected} after the timeout, with plain ${plain}`, async (t) => {
    const port = await (await start(t))(withTls({ plain, handshakeMsMax: 1 }));
    assert.deepEqual([await port.plain().greeting, port.input], [expected, []]);
  });

test("a port whose TLS is disabled serves at once, and tells the servers that connections are arriving", async (t) => {
  const { arrivals } = new ClosableNet();
  const { mock } = t.mock.method(arrivals, "accepted");
  const port = await (await start(t))(withTls({ plain: "no", isDisabled: true }));
  assert.deepEqual([await port.plain().greeting, mock.callCount()], ["served", 1]);
});
