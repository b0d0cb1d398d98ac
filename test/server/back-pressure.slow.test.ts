import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Conversation, late, local } from "../support/server/conversation.ts";
import { Neighbour } from "../support/server/neighbour.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";

/** The server stops reading from a client that does not read, and delivers everything once it does. */
const mib = 1024 * 1024;

test("a client that does not read has a bounded reply buffer, and gets all replies later", async () => {
  const count = 200;
  const reply = 100_000 + 11;
  for (let seed = 0; seed < 20; seed++) {
    const conversation = new Conversation(seed % 2 === 0 ? local : late(seed), seed);
    await conversation.open(2);
    const [slow, other] = conversation.clients;
    conversation.take({ client: 0, sends: encodeRequest(["SET", "k", Buffer.alloc(100_000)]) });
    conversation.take({ client: 0, does: "stop reading" });
    const padding = Buffer.alloc(2_000, "x");
    for (let i = 0; i < count; i++) {
      conversation.take({ client: 0, sends: encodeRequest(["GET", "k"]) });
      conversation.take({ client: 0, sends: encodeRequest(["ECHO", padding]) });
    }
    assert.ok(slow!.unread.length > 0, "it is not read from");
    const [connection] = conversation.server.clients.values();
    const { unsentBytes } = connection!.stream;
    // The last slice of work may exceed the limit by the output of one event loop iteration.
    assert.ok(unsentBytes < limits.outputHighWaterBytes + 7 * mib, `${unsentBytes} bytes unsent`);
    conversation.take({ client: 1, sends: encodeRequest(["DBSIZE"]) });
    assert.equal(other!.received.toString(), ":1\r\n");
    conversation.take({ client: 0, does: "read again" });
    assert.equal(slow!.received.length, 5 + count * (reply + 2_009), `seed ${seed}`);
  }
});

test("the node's memory stays bounded while a client asks for much and reads nothing", async () => {
  await using node = await SpawnedNode.start();
  const neighbour = await Neighbour.moveIn(node.port);
  using client = await RawClient.connect(node.port);
  const count = 400;
  await client.call("SET", "big", Buffer.alloc(mib));
  const before = node.residentBytes;
  client.socket.pause();
  client.send(Buffer.concat(Array.from({ length: count }, () => encodeRequest(["GET", "big"]))));
  await neighbour.answeredAgain(200);
  const growth = node.residentBytes - before;
  assert.ok(growth < 64 * mib, `${count} MiB were asked for, and the node grew by ${growth} bytes`);
  const seen = client.bytesReceived;
  client.socket.resume();
  for (let i = 0; i < count; i++) assert.equal(((await client.reply()) as string).length, mib);
  assert.ok(seen < count * mib * 0.5, "it had been stopped");
  await neighbour.moveOut();
});

test("a thousand subscribers that do not read delay no other client, and are disconnected at their limit", async () => {
  const subscribers = 1_000;
  const bytesMax = 100_000;
  const conversation = new Conversation(local, "calm", { maxclients: subscribers + 2 });
  await conversation.open(subscribers + 2);
  const [speaker, other] = [subscribers, subscribers + 1];
  const send = (client: number, ...words: string[]): string => {
    const { received } = conversation.clients[client]!;
    conversation.take({ client, sends: encodeRequest(words) });
    return conversation.clients[client]!.received.toString("latin1", received.length);
  };
  const turnsOfRead = (): number => {
    const { turns } = conversation;
    assert.equal(send(other, "GET", "k"), "$-1\r\n");
    return conversation.turns - turns;
  };
  const alone = turnsOfRead();
  send(speaker, "CONFIG", "SET", "client-output-buffer-limit", `pubsub ${bytesMax} 0 0`);
  for (let client = 0; client < subscribers; client++) {
    send(client, "SUBSCRIBE", "news");
    conversation.take({ client, does: "stop reading" });
  }
  const message = "x".repeat(10_000);
  let published = 0;
  while (send(speaker, "PUBLISH", "news", message) !== ":0\r\n") {
    assert.equal(turnsOfRead(), alone);
    for (const { stream } of conversation.server.clients.values())
      assert.ok(stream.unsentBytes <= bytesMax + 2 * message.length, `${stream.unsentBytes} bytes unsent`);
    assert.ok(++published <= 2 * (bytesMax / message.length), "subscribers are cut off");
  }
  assert.ok(published >= bytesMax / message.length, `${published} messages`);
  assert.equal(conversation.server.clients.size, 2);
});
