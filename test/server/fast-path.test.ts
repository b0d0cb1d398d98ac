import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { encodeArguments } from "../../src/engine/executor/transaction.ts";
import { commandOf, commands } from "../../src/protocol/commands/table.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Conversation, local } from "../support/server/conversation.ts";

/** Sends commands, whose words are separated by spaces, as one pipeline. */
async function send(conversation: Conversation, client: number, lines: readonly string[]): Promise<void> {
  conversation.take({ client, sends: Buffer.concat(lines.map((line) => encodeRequest(line.split(" ")))) });
  await conversation.settle(new Promise((resolve) => setImmediate(resolve)));
}

async function open(): Promise<Conversation> {
  const conversation = new Conversation(local, "calm");
  await conversation.open(2);
  await send(conversation, 0, ["ACL SETUSER app on nopass ~* &* +@all"]);
  await send(conversation, 1, ["AUTH app any"]);
  return conversation;
}

/** Changes that another client makes, each with the reply that shows its effect. */
const changes: readonly (readonly [command: string, effect: RegExp])[] = [
  ["PING", /\*4\r\n\+OK/],
  ["ACL SETUSER app -mset -ping -get", /NOPERM/],
  ["ACL SETUSER app resetkeys ~a resetchannels", /NOPERM/],
  ["CONFIG SET maxmemory 1", /OOM/],
  ["CLIENT PAUSE 1000 WRITE", /<paused>\+QUEUED/],
  ["CLIENT PAUSE 1000 ALL", /<paused>\+PONG/],
];

test("decideFast agrees with decide for every command", async () => {
  const requests = [
    ...commands
      .filter(({ children, isInternal }) => children.length === 0 && !isInternal)
      .map(({ fullName, arity }) => [...fullName.split("|"), ...Array<string>(Math.abs(arity)).fill("1")]),
    ["SESSION", "ID", "1", "1", "MSET", "b", "1"],
    ["SET", "k".repeat(limits.keyBytesMax + 1), "1"],
  ].map((words) => encodeArguments(words.map((word) => Buffer.from(word))));
  for (const [change] of changes.slice(0, 4))
    for (const [start, isStarting] of [
      ["PING", false],
      ["MULTI", false],
      ["PING", true],
    ] as const) {
      const conversation = await open();
      await send(conversation, 1, [start, "SET a 1"]);
      await send(conversation, 0, [change]);
      const { admission, clients, etcdDatabase, engineSettings } = conversation.server;
      if (isStarting) {
        // These rules of a starting member apply to only some commands, so they do not turn off the fast path.
        Object.defineProperty(etcdDatabase, "isPending", { value: true });
        engineSettings.decide = (_origin, _state, { name }) => (name === "select" ? "ERR not stored" : "");
      }
      const [, client] = clients.values();
      assert.ok(client !== undefined && admission.allowsFastPath(client.state, client));
      for (const args of requests) {
        const command = commandOf(args);
        const expected = admission.decide(client, command, args, client);
        assert.equal(admission.decideFast(client, command, args), expected, `${change}: ${command.fullName}`);
      }
    }
});

test("a change at any point of a transaction has the same effect without the fast path", async () => {
  const lines = ["WATCH a", "PING", "MULTI", "SET a 1", "MSET b 2", "GET b", "PUBLISH c m", "EXEC", "INCR a"];
  async function repliesTo(change: string, at: number, hasFastPath: boolean): Promise<string> {
    const conversation = await open();
    if (!hasFastPath) conversation.server.admission.allowsFastPath = () => false;
    await send(conversation, 1, lines.slice(0, at));
    await send(conversation, 0, [change]);
    await send(conversation, 1, lines.slice(at));
    const { length } = conversation.seen()[1]!.received;
    conversation.take({ passesMs: 1_000 });
    const { received } = conversation.seen()[1]!;
    return `${received.slice(0, length)}<paused>${received.slice(length)}`;
  }
  for (const [change, effect] of changes) {
    let all = "";
    for (let at = 1; at < lines.length; at++) {
      const expected = await repliesTo(change, at, false);
      assert.equal(await repliesTo(change, at, true), expected, `${change} before ${lines[at]}`);
      all += expected;
    }
    assert.match(all, effect);
  }
});

test("a change that a transaction makes applies to the rest of its pipeline", async () => {
  const conversation = await open();
  const lines = ["MULTI", "CLIENT PAUSE 1000 WRITE", "EXEC", "MSET a 1"];
  await send(conversation, 1, lines);
  assert.match(conversation.seen()[1]!.received, /\*1\r\n\+OK\r\n$/);
  conversation.take({ passesMs: 1_000 });
  assert.match(conversation.seen()[1]!.received, /\*1\r\n\+OK\r\n\+OK\r\n$/);
});
