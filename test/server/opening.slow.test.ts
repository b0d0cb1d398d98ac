import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import type { ServerSettings } from "../../src/settings/settings.ts";
import { Conversation, local } from "../support/server/conversation.ts";

/** Protocol detection for a connection that begins with lines: Redis inline commands or the text protocol. */

/** What redis-cli --pipe sends after its input, and the reply that it waits for. */
const lastEcho = "\r\n*2\r\n$4\r\nECHO\r\n$20\r\n01234567890123456789\r\n";
const lastAnswer = "$20\r\n01234567890123456789\r\n";

/**
 * One client whose chunks arrive as listed. A number is a pause in ms, and "end" half-closes the connection.
 */
async function received(
  pieces: readonly (string | number)[],
  changes: Partial<ServerSettings> = {},
): Promise<string> {
  const conversation = new Conversation(local, "calm", changes);
  await conversation.open(1);
  for (const piece of pieces) {
    if (piece === "end") conversation.take({ client: 0, does: "end" });
    else if (typeof piece === "string") conversation.take({ client: 0, sends: Buffer.from(piece, "latin1") });
    // At each step, the conversation's clock runs the 25 ms periodic tasks once.
    else for (let ms = 0; ms < piece; ms += 25) conversation.take({ passesMs: 25 });
  }
  return conversation.seen()[0]!.received;
}

describe("lines are Redis inline commands when", () => {
  const lines = 'SET a hello\nSET b "two words"\nSET c abc\nGET b\n';
  const answers = "+OK\r\n+OK\r\n+OK\r\n$9\r\ntwo words\r\n";

  test("a RESP command follows, however the bytes are split", async () => {
    const bytes = `${lines}TTL c\n${lastEcho}`;
    const expected = `${answers}:-1\r\n${lastAnswer}`;
    for (let cut = 1; cut < bytes.length; cut++)
      assert.equal(await received([bytes.slice(0, cut), bytes.slice(cut)]), expected, `cut at ${cut}`);
    assert.equal(await received([...bytes]), expected);
    assert.equal(await received([lines, lastEcho]), `${answers}${lastAnswer}`);
  });

  test("a RESP command follows a single line", async () => {
    assert.equal(await received(["SET a b\n", 25, lastEcho]), `+OK\r\n${lastAnswer}`);
  });

  test("the program that sends them pauses between them", async () => {
    const pieces = ["SET a 1\nSET b 2\nSET c 3\n", 125, 'SET d "4 5"\n', 150, lastEcho];
    assert.equal(await received(pieces), `${"+OK\r\n".repeat(4)}${lastAnswer}`);
  });

  test("they include a command that the text protocol does not have", async () => {
    assert.equal(await received(['SET a "x y"\nSTRLEN a\n', 100, "GET a\n"]), "+OK\r\n:3\r\n$3\r\nx y\r\n");
    assert.equal(await received(["incr a\r\n", 100, "GET a\r\nQUIT\r\n"]), ":1\r\n$1\r\n1\r\n+OK\r\n");
  });

  test("some are invalid: redis-cli counts the Redis errors, and the other lines are executed", async () => {
    const answer = await received([`SET a hello world\nNO_SUCH a\nSET b c\n${lastEcho}`]);
    assert.match(answer, /^-ERR syntax error\r\n-ERR unknown command 'NO_SUCH'.*\r\n\+OK\r\n\$20/);
  });

  test("none ends within the inline length limit: the connection is closed, as in Redis", async () => {
    const answer = await received(["\0", "payload".repeat(limits.textLineBytesMax / 7 + 1), 100]);
    assert.equal(answer, "-ERR Protocol error: too big inline request\r\n");
  });

  test("more arrive without a pause than can be buffered", async () => {
    const line = 'SET key "two words"\n';
    const count = Math.ceil(limits.openingBytesMax / line.length) + 1;
    const answer = await received([line.repeat(count), "GET key\r\n"]);
    assert.equal(answer.length, count * 5 + "$9\r\ntwo words\r\n".length);
    assert.ok(answer.startsWith("+OK\r\n") && answer.endsWith("$9\r\ntwo words\r\n"));
  });
});

describe("an endless stream of lines that never waits for a reply is executed", () => {
  /** One line every 25 ms, for the given time. */
  const dripping = async (line: string, ms: number): Promise<string> =>
    received(Array.from({ length: ms / 25 }, () => [line, 25]).flat());

  test("after a second, in the protocol that their values look like", async () => {
    assert.match(await dripping("SET temperature 21.3\n", 1500), /^(?:\+OK\r\n){50,}$/);
    assert.match(await dripping("SET place at the window\n", 1500), /^(?:OK\n){50,}$/);
  });
});

describe("a load balancer's probes are answered as by Redis:", () => {
  test("PING at once, also where nothing else follows", async () => {
    assert.equal(await received(["PING\r\n"]), "+PONG\r\n");
    assert.equal(await received(["PING\n", 1000, "ping\n"]), "+PONG\r\n+PONG\r\n");
  });

  test("PING, info replication, QUIT", async () => {
    const answer = await received(["PING\r\n", 100, "info replication\r\n", 100, "QUIT\r\n"]);
    assert.match(answer, /^\+PONG\r\n\$\d+\r\n# Replication\r\nrole:master\r\n[\s\S]*\r\n\+OK\r\n$/);
  });

  test("PING, QUIT", async () => {
    assert.equal(await received(["PING\r\n", 100, "QUIT\r\n"]), "+PONG\r\n+OK\r\n");
  });

  test("with a password", async () => {
    const hello = ["HELLO 2 AUTH default secret\r\n", 100, "PING\r\n"];
    assert.match(await received(hello, { requirepass: "secret" }), /^\*14\r\n[\s\S]*\+PONG\r\n$/);
  });
});

describe("lines are the text protocol when", () => {
  test("the client waits for an answer", async () => {
    const pieces = ["SET a b\n", 50, 'SET a "b" EX 9\n', "GET a\n", "INCR a\n", "*1\r\n"];
    const unknown = ["INCR", "*1"].map((word) => `ERROR unknown command '${word}': try HELP\n`).join("");
    assert.equal(await received(pieces), `OK\nOK\nVALUE "b" EX 9\n${unknown}`);
    assert.equal(await received(["PING\n", 100, "GET a\n", 50]), "+PONG\r\nNOT_FOUND\n");
    assert.equal(await received(["SET a b\nGET a\nDEL a b", 100]), "OK\nVALUE b\n");
  });

  test("the client sends no more", async () => {
    assert.equal(await received(['SET a "b c"\nGET a\n', "end"]), 'OK\nVALUE "b c"\n');
  });

  test("the only line is unterminated, which is reported", async () => {
    const error = "ERROR the last line was not executed: it must end with a newline\n";
    assert.equal(await received(["SET a 5", "end"]), error);
    assert.equal(await received(["GET a\nSET a 5", "end"]), "NOT_FOUND\n");
  });

  test("one of them is a verb that Redis does not have", async () => {
    assert.equal(await received(["SET a b c\nGET a\nDELETE a\n"]), "OK\nVALUE b c\nOK\n");
    const script = "GET a\nGET b\nWHO_IS_LEADER\nQUIT\n";
    assert.equal(await received([script]), "NOT_FOUND\nNOT_FOUND\nLEADER server:1\n");
    assert.equal(await received(["SET a b\nQUIT\nGET a\n"]), "OK\n");
    assert.equal(await received(["PING\nQUIT\n"]), "+PONG\r\n");
  });

  test("more arrive than can be buffered, with values that Redis would refuse", async () => {
    const lines = "SET key some value\nGET key\n";
    const count = Math.ceil(limits.openingBytesMax / lines.length) + 1;
    assert.equal(await received([lines.repeat(count)]), "OK\nVALUE some value\n".repeat(count));
  });

  test("a password is required", async () => {
    const pieces = ["PING\n", 50, "AUTH secret\n", "GET a\n"];
    const answers = "ERROR NOAUTH Authentication required.\nOK\nNOT_FOUND\n";
    assert.equal(await received(pieces, { requirepass: "secret" }), answers);
  });
});

test("a line of the text protocol that does not end is answered with one error, and the connection closes", async () => {
  const conversation = new Conversation(local, "calm");
  await conversation.open(1);
  const send = (text: string): void => conversation.take({ client: 0, sends: Buffer.from(text) });
  send("HELP\nSET a ");
  const piece = "x".repeat(1_048_576);
  for (let bytes = 0; bytes <= limits.openingBytesMax; bytes += piece.length) send(piece);
  const [{ received: answer, isClosed } = { received: "", isClosed: false }] = conversation.seen();
  assert.match(answer, /closes the connection\nERROR TOO_LARGE no line end within 8388608 bytes: .*\n$/);
  assert.equal(isClosed, true);
});
