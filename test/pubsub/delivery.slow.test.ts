import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { PARTIAL, ReplyDecoder } from "../../src/protocol/reply-decoder.ts";
import { encodeRequest, type RequestArgument } from "../../src/protocol/request-encoder.ts";
import { Chance } from "../support/chance.ts";
import { LateReplica } from "../support/late-replica.ts";
import { Conversation, late, local, type MakeReplica } from "../support/server/conversation.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

const speaker = 0;
const listener = 1;
const idler = 2;

/** A server with one publishing client, and others that have subscribed to the channel "news". */
async function withListeners(
  makeReplica: MakeReplica = local,
  netSeed: number | "calm" = "calm",
): Promise<Conversation> {
  const conversation = new Conversation(makeReplica, netSeed);
  await conversation.open(3);
  for (const client of [listener, idler]) say(conversation, client, ["SUBSCRIBE", "news"]);
  return conversation;
}

function say(
  conversation: Conversation,
  client: number,
  ...commands: readonly (readonly RequestArgument[])[]
): void {
  conversation.take({ client, sends: Buffer.concat(commands.map((words) => encodeRequest(words))) });
}

/** A replica that accepts every command immediately and replies later. */
function taking(seed: number): MakeReplica {
  const lateness = { fullPercent: 0, donePercent: 0 };
  return (replica, clock) => new LateReplica(replica, clock, new Chance(seed), lateness);
}

function receivedBy(conversation: Conversation, client: number): Reply[] {
  const decoder = new ReplyDecoder("text");
  decoder.push(conversation.clients[client]!.received);
  const replies: Reply[] = [];
  while (decoder.next() !== PARTIAL) replies.push(decoder.value);
  return replies;
}

test("in a pipeline, a message follows the writes before it, and delays none after it", async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const conversation = await withListeners(late(seed), seed);
    const count = 20;
    const commands = Array.from({ length: count }, (_, i) => [
      ["SET", "k", i],
      ["PUBLISH", "news", i],
      ["GET", "k"],
    ]);
    say(conversation, speaker, ...commands.flat());
    const replies = Array.from({ length: count }, (_, i) => ["OK", 2, String(i)]);
    assert.deepEqual(receivedBy(conversation, speaker), replies.flat());
    const messages = Array.from({ length: count }, (_, i) => ["message", "news", String(i)]);
    assert.deepEqual(receivedBy(conversation, listener), [["subscribe", "news", 1], ...messages]);
  }
});

test("what a client has published before it disconnected reaches the others", async () => {
  let waiting = 0;
  for (let seed = 1; seed <= 20; seed++) {
    const conversation = await withListeners(taking(seed));
    const [client] = conversation.server.clients.values();
    const publish = ["PUBLISH", "news", "last words"];
    const isTransaction = seed % 2 === 0;
    conversation.clock.nextTurn(() => {
      if (client!.isWaiting) waiting++;
      client!.close("now");
    });
    if (isTransaction) say(conversation, speaker, ["MULTI"], ["SET", "k", 1], publish, ["EXEC"]);
    else say(conversation, speaker, ["SET", "k", 1], publish);
    assert.deepEqual(receivedBy(conversation, speaker), []);
    assert.deepEqual(receivedBy(conversation, listener).at(-1), ["message", "news", "last words"]);
  }
  assert.ok(waiting > 10, String(waiting));
});

test("a subscriber that does not read is disconnected at a limit, and others are unaffected", async () => {
  const conversation = await withListeners();
  conversation.take({ client: idler, does: "stop reading" });
  const message = Buffer.alloc(1_000_000);
  const fitting = Math.floor(limits.messageOutputBytesMax / message.length);
  for (let i = 0; i < fitting; i++) say(conversation, speaker, ["PUBLISH", "news", message]);
  assert.equal(conversation.clients[idler]!.isClosed, false);
  say(conversation, speaker, ["PUBLISH", "news", message], ["PUBLISH", "news", message]);
  assert.equal(conversation.clients[idler]!.isClosed, true);
  say(conversation, speaker, ["PUBLISH", "news", "x"]);
  assert.deepEqual(receivedBy(conversation, speaker), [...new Array(fitting + 1).fill(2), 1, 1]);
  assert.equal(receivedBy(conversation, listener).length, fitting + 4);
});

test("a subscriber that lags for too long is disconnected, and one that catches up is not", async () => {
  const conversation = await withListeners();
  for (const client of [listener, idler]) conversation.take({ client, does: "stop reading" });
  say(conversation, speaker, ["PUBLISH", "news", Buffer.alloc(limits.messageOutputBytesSoft)]);
  say(conversation, speaker, ["PUBLISH", "news", Buffer.alloc(1_000)]);
  conversation.take({ passesMs: limits.messageOutputMsMax / 2 });
  conversation.take({ client: listener, does: "read again" });
  conversation.take({ passesMs: limits.messageOutputMsMax / 2 });
  assert.equal(conversation.clients[idler]!.isClosed, false);
  conversation.take({ passesMs: 1_000 });
  assert.deepEqual(
    conversation.clients.map(({ isClosed }) => isClosed),
    [false, false, true],
  );
});

test("client-output-buffer-limit sets the limit for subscribers", async () => {
  const conversation = await withListeners();
  conversation.take({ client: idler, does: "stop reading" });
  say(conversation, speaker, ["CONFIG", "SET", "client-output-buffer-limit", "pubsub 2kb 0 0"]);
  say(conversation, speaker, ["PUBLISH", "news", Buffer.alloc(1_900)]);
  assert.equal(conversation.clients[idler]!.isClosed, false);
  say(conversation, speaker, ["PUBLISH", "news", Buffer.alloc(1_900)]);
  assert.equal(conversation.clients[idler]!.isClosed, true);
});

test("a subscriber is never idle", async () => {
  const conversation = new Conversation(local, "calm", { idleMsMax: 1_000 });
  await conversation.open(2);
  say(conversation, listener, ["SUBSCRIBE", "news"]);
  conversation.take({ passesMs: 2_000 });
  // The jump looks like a pause, after which the server skips the timeouts once.
  conversation.take({ passesMs: 200 });
  assert.deepEqual(
    conversation.clients.map(({ isClosed }) => isClosed),
    [true, false],
  );
});

test("a message over the limit, and more subscriptions than there may be, are refused", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  const tooLong = Buffer.alloc(limits.elementBytesMax + 1);
  assert.match(
    String(await client.call("publish", "a", tooLong)),
    /^-TOO_LARGE argument exceeds the limit of 67108864/,
  );
  for (let i = 0; i < limits.subscriptionsMax; i++)
    node.server.messages.join("channel", "a", { push() {}, destroy() {} });
  assert.match(String(await client.call("subscribe", "b")), /^-TOO_LARGE subscriptions .* 1000000,/);
  assert.equal(await client.call("get", "x"), null);
});
