import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { type TestContext, test } from "node:test";
import tls from "node:tls";
import { certificate, privateKey } from "../../../test/support/certificate.ts";
import { TemporaryFolder } from "../../../test/support/temporary-folder.ts";
import { until } from "../../../test/support/until.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { silentLogger } from "../logger.ts";
import { Certificates } from "./certificates.ts";
import { memberVerification } from "./member-dialer.ts";
import { MemberNames } from "./member-names.ts";
import { systemNet } from "./net-system.ts";
import type { TlsPortOptions } from "./tls-port.ts";

/** Opens a peer port with TLS. Returns its log, a connection to it, and a ClientHello. */
async function start(t: TestContext, changes: Partial<TlsPortOptions> = {}) {
  using folder = new TemporaryFolder();
  const [cert, key] = [join(folder.path, "cert"), join(folder.path, "key")];
  writeFileSync(cert, certificate);
  writeFileSync(key, privateKey);
  const certificates = new Certificates({ cert, key, ca: cert });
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

for (const [peerGreetingMsMax, cause] of [
  [600_000, /because it rejected this node's certificate/],
  [0, /because it timed out/],
] as const)
  test(`a member that closes ${peerGreetingMsMax > 0 ? "soon" : "long"} after the reply is logged with the likely cause`, async (t) => {
    using _ = lowerLimits({ peerGreetingMsMax });
    const { lines, hello, socket } = await start(t);
    socket.write(hello);
    await once(socket, "data");
    socket.end();
    await until(() => lines.length > 0);
    assert.match(lines[0]!, /with 127\.0\.0\.1:\d+ failed/);
    assert.match(lines[0]!, cause);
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
