import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { PushMessage } from "../../src/protocol/push-message.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { PARTIAL, PUSH, REPLY, ReplyDecoder } from "../../src/protocol/reply-decoder.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Conversation, late, local, type MakeReplica } from "../support/server/conversation.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** Push messages that the server sends while a client has commands in flight. */
const fill: readonly Buffer[] = Array.from({ length: (limits.elementsAtOnce * 10) / 1_000 }, (_, i) =>
  encodeRequest(["SADD", "members", ...Array.from({ length: 1_000 }, (_, j) => `m${i * 1_000 + j}`)]),
);
const commands: Buffer = Buffer.concat(
  [
    ["INCR", "n"],
    ["PING"],
    ["SUNION", "members", "none"],
    ["PING", "behind a long read"],
    ["MULTI"],
    ["INCR", "n"],
    ["PING", "within"],
    ["EXEC"],
    ["GET", "long"],
    ["CLIENT", "REPLY", "SKIP"],
    ["INCR", "n"],
    ["CLIENT", "GETNAME"],
    ["WATCH", "n"],
    ["INCR", "n"],
  ].map((words) => encodeRequest(words)),
);

interface Received {
  readonly replies: readonly Reply[];
  readonly messages: readonly Reply[];
}

/**
 * What a client receives while the server pushes a message in each event loop iteration. With `everyTurns` 0
 * there are no messages.
 */
async function listen(
  protocol: 2 | 3,
  makeReplica: MakeReplica,
  seed: number,
  bytes: number,
): Promise<Received> {
  const conversation = new Conversation(makeReplica, seed);
  await conversation.open(1);
  // This gives each slice of the long read its own event loop iteration.
  conversation.clock.msPerLook = limits.readMsPerTurn;
  const hello = [encodeRequest(["HELLO", protocol]), encodeRequest(["SET", "long", "x".repeat(100_000)])];
  conversation.take({ client: 0, sends: Buffer.concat([...hello, ...fill]) });
  const [client] = conversation.server.clients.values();
  const before = conversation.clients[0]!.received.length;
  let sent = 0;
  const say = (): void => {
    client!.push(news(Buffer.from(`${sent++} ${"y".repeat(bytes)}`)));
    if (sent < 100) conversation.clock.nextTurn(say);
  };
  if (bytes > 0) conversation.clock.nextTurn(say);
  conversation.take({ client: 0, sends: commands });
  const decoder = new ReplyDecoder("text");
  decoder.push(conversation.clients[0]!.received.subarray(before));
  const replies: Reply[] = [];
  const messages: Reply[] = [];
  for (let found = decoder.next(); found !== PARTIAL; found = decoder.next()) {
    assert.ok(found === REPLY || found === PUSH, decoder.error);
    const { value } = decoder;
    const isMessage = protocol === 3 ? found === PUSH : Array.isArray(value) && value[0] === "message";
    (isMessage ? messages : replies).push(value);
  }
  return { replies, messages };
}

for (const protocol of [2, 3] as const)
  test(`messages arrive in order between complete replies, and change none (RESP${protocol})`, async () => {
    const { replies } = await listen(protocol, local, 1, 0);
    assert.equal(replies.length, 12);
    for (let seed = 1; seed <= 4; seed++)
      for (const makeReplica of [local, late(seed)]) {
        const received = await listen(protocol, makeReplica, seed, seed % 2 === 0 ? 20_000 : 5);
        assert.deepEqual(received.replies, replies);
        assert.deepEqual(
          received.messages.map((message) => Number.parseInt((message as string[])[2]!, 10)),
          Array.from({ length: 100 }, (_, i) => i),
        );
      }
  });

test("messages reach a client that has turned its replies off", async () => {
  const conversation = new Conversation(local, "calm");
  await conversation.open(1);
  conversation.take({ client: 0, sends: encodeRequest(["CLIENT", "REPLY", "OFF"]) });
  const [client] = conversation.server.clients.values();
  client!.push(news(Buffer.from("hello")));
  conversation.rest();
  assert.equal(
    conversation.clients[0]!.received.toString(),
    "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$5\r\nhello\r\n",
  );
});

test("a client that reads no messages is disconnected at a limit, even while a long reply delays them", async () => {
  using _limits = lowerLimits({ outputBytesMax: 268_435_456 });
  const conversation = new Conversation(local, "calm");
  await conversation.open(2);
  conversation.clock.msPerLook = limits.readMsPerTurn;
  conversation.take({ client: 0, sends: Buffer.concat(fill) });
  conversation.take({ client: 1, does: "stop reading" });
  conversation.clients[0]!.send(encodeRequest(["SUNION", "members", "none"]));
  const message = news(Buffer.alloc(limits.outputBytesMax / 4));
  const clients = [...conversation.server.clients.values()];
  for (let sent = 0; sent < 4; sent++)
    conversation.clock.nextTurn(() => {
      for (const client of clients) {
        assert.equal(client.isGone, false);
        client.push(message);
      }
    });
  conversation.rest();
  assert.deepEqual(
    clients.map(({ isGone }) => isGone),
    [true, true],
  );
});

function news(message: Buffer): PushMessage {
  return PushMessage.published("message", Buffer.from("news"), message);
}
