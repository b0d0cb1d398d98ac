import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { PassThrough } from "node:stream";
import { type TestContext, test } from "node:test";
import tls from "node:tls";
import { loadCertificates } from "../../../test/support/certificate.ts";
import { until } from "../../../test/support/until.ts";
import { limits } from "../../base/limits.ts";
import { systemClock } from "../clock.ts";
import { silentLogger } from "../logger.ts";
import { memberVerification } from "./member-dialer.ts";
import { MemberNames } from "./member-names.ts";
import { systemNet } from "./net-system.ts";
import type { TlsPortOptions } from "./tls-port.ts";

/** Opens a peer port with TLS. Returns its log, a connection to it, and a ClientHello. */
async function start(t: TestContext, changes: Partial<TlsPortOptions> = {}) {
  const certificates = loadCertificates();
  const lines: string[] = [];
  const logger = { ...silentLogger, info: (line: string) => void lines.push(line) };
  const members = memberVerification(new MemberNames(certificates, []), logger);
  const listener = await systemNet.listen({
    ...{ host: "127.0.0.1", port: 0, keepAliveMs: 0 },
    tls: {
      certificates,
      members,
      clients: "yes",
      plain: "no",
      handshakeMsMax: 600_000,
      openingPerHostMax: 0,
      ...changes,
    },
    accept: () => assert.fail("no handshake is completed"),
  });
  t.after(() => listener.close());
  const hello = await new Promise<Buffer>((resolve) => {
    const socket = new PassThrough({ transform: resolve });
    tls.connect({ socket }).on("error", () => {});
  });
  return { lines, hello, socket: net.connect(listener.port, "127.0.0.1") };
}

test("a member that gave up before this node could reply gets no handshake", async (t) => {
  const { lines, hello, socket } = await start(t);
  socket.end(hello).resume();
  await once(socket, "close");
  assert.deepEqual([socket.bytesRead, lines], [0, []]);
});

for (const [elapsedMs, cause] of [
  [limits.peerGreetingMsMax / 2 - 1, /because it rejected this node's certificate/],
  [limits.peerGreetingMsMax / 2, /because it timed out/],
] as const)
  test(`a member that closes ${elapsedMs} ms after the reply is logged with the likely cause`, async (t) => {
    let nowMs = 1e6;
    t.mock.method(systemClock, "monotonicMs", () => nowMs);
    const { lines, hello, socket } = await start(t);
    socket.write(hello);
    await once(socket, "data");
    nowMs += elapsedMs;
    socket.end();
    await once(socket, "close");
    await until(() => lines.length > 0);
    assert.match(lines[0]!, /with 127\.0\.0\.1:\d+ failed/);
    assert.match(lines[0]!, cause);
  });

test("a member whose handshake is malformed is logged with the error", async (t) => {
  const { lines, hello, socket } = await start(t);
  socket.on("error", () => {}).write(hello.fill(0xff, 5));
  await until(() => lines.length > 0);
  assert.match(lines[0]!, /failed: ERR_SSL_\w+$/);
  socket.destroy();
});

for (const full of ["accepted", "handshake"] as const)
  test(`without room in the stage "${full}", a new connection is closed until an earlier one has gone`, async (t) => {
    const { lines, hello, socket } = await start(t, {
      hasRoom: (stage, count) => stage !== full || count < 1,
    });
    socket.write(hello);
    await once(socket, "data");
    const port = socket.remotePort!;
    const isAnswered = (): Promise<boolean> =>
      new Promise((resolve) => {
        const other = net.connect(port, "127.0.0.1").on("error", () => {});
        other.on("data", () => other.destroy()).on("close", () => resolve(other.bytesRead > 0));
        other.write(hello);
      });
    assert.equal(await isAnswered(), false);
    assert.deepEqual(lines, []);
    socket.destroy();
    await until(isAnswered);
  });
