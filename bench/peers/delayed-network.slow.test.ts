import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import net from "node:net";
import { test } from "node:test";
import { DelayedNetwork } from "./delayed-network.ts";

test("the network delays both directions, and delivers a large stream unchanged", async () => {
  await using network = await DelayedNetwork.start(100);
  // Only a lower bound, since a busy machine can add any delay.
  assert.ok((await network.roundTripMs()) > 60);

  const sent = randomBytes(8 * 2 ** 20);
  const socket = net.connect(network.echoAddress);
  socket.write(sent);
  const chunks: Buffer[] = [];
  for await (const chunk of socket) {
    chunks.push(chunk);
    if (socket.bytesRead === sent.length) socket.end();
  }
  assert.ok(Buffer.concat(chunks).equals(sent));
});
