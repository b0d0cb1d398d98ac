import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { PushMessage } from "../../src/protocol/push-message.ts";
import { PARTIAL, ReplyDecoder } from "../../src/protocol/reply-decoder.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Conversation, local } from "../support/server/conversation.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** Which invalidations a connection gets, and where they and other push messages appear between its replies. */

/** A server with two RESP3 clients. `send` returns what client 0 has received since the last call. */
async function start(setup: string) {
  const conversation = new Conversation(local, "calm");
  await conversation.open(2);
  const decoder = new ReplyDecoder("text");
  const send = (pipeline: string, client: number = 0): string => {
    const requests = pipeline.split("; ").map((line) => encodeRequest(line.split(" ")));
    conversation.take({ client, sends: Buffer.concat(requests) });
    decoder.push(Buffer.concat(conversation.clients[0]!.replies.splice(0)));
    const received: string[] = [];
    while (decoder.next() !== PARTIAL) received.push(String(decoder.value));
    return received.join(" ");
  };
  send(`HELLO 3; ${setup}`);
  const [connection] = conversation.server.clients.values();
  return { conversation, connection: connection!, send };
}

const getAndSet =
  "EVAL redis.call('SET','k',1)redis.call('GET','k')redis.call('GET','j')redis.call('SET','j',1) 0";

test("an invalidation follows the reply of the command that causes it, and skips reads after the write", async () => {
  const { send } = await start("CLIENT TRACKING ON");
  assert.equal(send("GET a; SET a 1; PING"), "null OK invalidate,a PONG");
  assert.equal(send("GET a; MULTI; INCR a; GET a; EXEC; PING"), "1 OK QUEUED QUEUED 2,2 invalidate,a PONG");
  assert.equal(send(`${getAndSet}; PING`), "null invalidate,j PONG");
  assert.equal(send("MSET a 1 k 1 j 1", 1), "invalidate,a invalidate,k");
});

for (const [mode, choice, isTracked, isCacheable] of [
  ["OPTIN", "PING", false, false],
  ["OPTIN", "CLIENT CACHING YES", true, true],
  ["OPTOUT", "CLIENT CACHING NO", false, false],
  ["BCAST PREFIX other", "PING", false, true],
] as const)
  test(`with ${mode} and ${choice}, a read is ${isTracked ? "" : "not "}tracked`, async () => {
    const { send } = await start(`CLIENT TRACKING ON ${mode}`);
    send(`${choice}; GET k`);
    assert.equal(send("SET k 1", 1), isTracked ? "invalidate,k" : "");
    const session = `SESSION ID ${send("SESSION OPEN 60000")}`;
    assert.equal(
      send(`${choice}; ${session} 1 1 EVAL return(1) 1 k`).endsWith(" 1 invalidate,k"),
      isCacheable,
    );
    assert.match(send(`${choice}; ${session} 2 2 INCR n`), /^\w+ 1$/);
  });

test("a flush is reported with null unless the client has sent a command that waits", async () => {
  const { conversation, send } = await start("CLIENT TRACKING ON");
  for (const [pipeline, expected] of [
    ["BLPOP list 0", "invalidate,"],
    ["BLPOP list 0; GET j", "invalidate,k"],
  ] as const) {
    send("GET k");
    send(pipeline);
    assert.equal(send("FLUSHALL", 1), expected);
    send("RPUSH list 1", 1);
  }
  assert.equal(send("GET k; FLUSHALL"), "null OK invalidate,j,k");
  send("MULTI; GET k");
  conversation.take({ client: 0, sends: Buffer.from("*1\r\n") });
  assert.equal(send("FLUSHALL", 1), "invalidate,");
});

test("push messages wait for the end of a reply that is written in time slices", async () => {
  using _ = lowerLimits({ elementsAtOnce: 10 });
  const members = Array.from({ length: 300 }, (_, i) => i);
  const { conversation, connection, send } = await start(`SADD set ${members.join(" ")}`);
  const { clock } = conversation;
  const push = (): void =>
    connection.push(PushMessage.published("message", Buffer.from("news"), Buffer.from("x")));
  clock.msPerLook = limits.readMsPerTurn;
  const pushWhenWaiting = (): void => (connection.isWaiting ? push() : clock.nextTurn(pushWhenWaiting));
  pushWhenWaiting();
  assert.equal(send("SUNION set none; PING"), "[object Set] message,news,x PONG");
});
