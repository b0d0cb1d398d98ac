import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import net from "node:net";
import { test } from "node:test";
import tls from "node:tls";
import { certificate, privateKey } from "../../test/support/certificate.ts";
import { clientHello, LightTls } from "./light-tls.ts";

test("OpenSSL accepts the handshake and the data of the light client, which reads its reply in any parts", async (t) => {
  const server = tls.createServer({ cert: certificate, key: privateKey }, (socket) => socket.pipe(socket));
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const socket = net.connect((server.address() as AddressInfo).port, "127.0.0.1");
  const client = new LightTls();
  let echo = "";
  socket.write(clientHello);
  for await (const bytes of socket) {
    for (const byte of bytes as Buffer) {
      const { toSend, data } = client.receive(Buffer.from([byte]));
      if (toSend.length > 0) socket.write(Buffer.concat([toSend, client.encrypt(Buffer.from("hello"))]));
      echo += data;
    }
    if (echo === "hello") socket.end();
  }
  assert.equal(echo, "hello");
});
