import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Conversation, late, local, type MakeReplica } from "../support/server/conversation.ts";
import { testSize } from "../support/test-size.ts";

/** How many event loop iterations one client's commands take. Other clients are served between iterations. */
type Words = readonly (string | Buffer)[];

async function turnsFor(
  commands: readonly Words[],
  replies: string,
  makeReplica: MakeReplica = local,
): Promise<number> {
  const conversation = new Conversation(makeReplica, "calm");
  await conversation.open(1);
  conversation.take({ client: 0, sends: encodeRequest(["SET", "big", Buffer.alloc(100_000, "v")]) });
  // The first calls of a command are all timed. These tests are about commands that are already frequent.
  conversation.server.stats.calls.fill(1_000_000);
  conversation.server.stats.users.of("default").calls = 1_000_000;
  conversation.clock.msPerLook = limits.turnMsMax / 2;
  const { turns } = conversation;
  const request = Buffer.concat(commands.map((words) => encodeRequest(words)));
  assert.ok(request.length < limits.receiveBytes, "one read takes them all");
  conversation.take({ client: 0, sends: request });
  assert.equal(conversation.clients[0]!.received.toString("latin1"), `+OK\r\n${replies}`);
  return conversation.turns - turns;
}

const count = 200;
const times = (words: Words): Words[] => Array.from({ length: count }, () => words);

test("fast commands from one read are executed in one event loop iteration", async () => {
  const few = await turnsFor([["GET", "k"]], "$-1\r\n");
  assert.equal(await turnsFor(times(["GET", "k"]), "$-1\r\n".repeat(count)), few);
});

const costly: Readonly<Record<string, readonly [words: Words, reply: string]>> = {
  "of the engine": [["DEL", "k"], ":0\r\n"],
  "of the connection": [["CLIENT", "SETNAME", "me"], "+OK\r\n"],
  "that are large": [["EXISTS", ...Array<string>(limits.quickArgumentsMax).fill("k")], ":0\r\n"],
};

for (const [what, [words, reply]] of Object.entries(costly)) {
  test(`slow commands ${what} run two per event loop iteration`, async () => {
    const most = Math.floor(limits.receiveBytes / encodeRequest(words).length);
    const said = times(words).slice(0, most - 1);
    const turns = await turnsFor(said, reply.repeat(said.length));
    assert.ok(turns >= said.length / 2, `${turns} turns for ${said.length} commands`);
    assert.ok(turns <= said.length / 2 + 10, `${turns} turns for ${said.length} commands`);
  });
}

test("slow transactions get one event loop iteration each", async () => {
  const transactions = times(["DEL", "k"]).flatMap((del) => [["MULTI"], del, ["EXEC"]]);
  const turns = await turnsFor(transactions, "+OK\r\n+QUEUED\r\n*1\r\n:0\r\n".repeat(count));
  assert.ok(turns >= count, `${turns} turns for ${count} transactions`);
});

test("short requests with long replies get one event loop iteration per chunk sent", async () => {
  const reply = `$100000\r\n${"v".repeat(100_000)}\r\n`;
  const turns = await turnsFor(times(["GET", "big"]), reply.repeat(count));
  const bytes = count * reply.length;
  assert.ok(turns >= bytes / (4 * limits.outputFlushBytes), `${turns} turns for ${bytes} bytes`);
});

test("however an event loop iteration ends, nothing is lost, duplicated or reordered", async () => {
  for (let seed = 0; seed < testSize(10, 20); seed++) {
    const conversation = new Conversation(seed % 2 === 0 ? local : late(seed), seed);
    await conversation.open(1);
    conversation.clock.msPerLook = seed % 5;
    const said = Array.from({ length: 300 }, (_, i): Words[] => {
      if (i % 3 === 0) return [["MULTI"], ["CLIENT", "SETNAME", `c${i}`], ["SELECT", "0"], ["EXEC"]];
      return i % 3 === 1
        ? [
            ["COPY", "a", "b"],
            ["ECHO", `${i}`],
          ]
        : [["INCR", "n"]];
    }).flat();
    conversation.take({ client: 0, sends: Buffer.concat(said.map((words) => encodeRequest(words))) });
    let n = 0;
    const expected = said.map(([name, word]) => {
      if (name === "EXEC") return "*2\r\n+OK\r\n+OK\r\n";
      if (name === "MULTI") return "+OK\r\n";
      if (name === "COPY") return ":0\r\n";
      if (name === "INCR") return `:${++n}\r\n`;
      return name === "ECHO" ? `$${word!.length}\r\n${word}\r\n` : "+QUEUED\r\n";
    });
    assert.equal(conversation.seen()[0]!.received, expected.join(""), `seed ${seed}`);
  }
});

test("a message for many subscribers is sent over several event loop iterations, and reaches all of them", async () => {
  const subscribers = 5 * limits.subscribersFlushedPerTurn;
  const conversation = new Conversation(local, "calm", { maxclients: subscribers + 1 });
  await conversation.open(subscribers + 1);
  for (let client = 1; client <= subscribers; client++)
    conversation.take({ client, sends: encodeRequest(["SUBSCRIBE", "news"]) });
  const { turns } = conversation;
  conversation.take({ client: 0, sends: encodeRequest(["PUBLISH", "news", "hello"]) });
  assert.ok(conversation.turns - turns >= 5, `${conversation.turns - turns} turns`);
  const message = "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$5\r\nhello\r\n";
  for (const client of conversation.clients.slice(1))
    assert.ok(client.received.toString("latin1").endsWith(message));
});
