import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { KvClient } from "../../src/client/api/client.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Conversation, local } from "../support/server/conversation.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** WATCHKEYS: changes that are pushed to a client between its replies. */
let node: LiveServer;
let writer: RawClient;

before(async () => {
  node = await LiveServer.start();
  writer = await RawClient.connect(node.port);
});

after(async () => {
  writer[Symbol.dispose]();
  await node[Symbol.asyncDispose]();
});

async function connect(): Promise<RawClient> {
  const client = await RawClient.connect(node.port);
  await client.call("HELLO", "3");
  return client;
}

/** Starts a watch, and returns its id and the revision after which it reports changes. */
async function watch(client: RawClient, ...words: readonly string[]): Promise<[number, number]> {
  const answer = (await client.call("WATCHKEYS", ...words)) as unknown as Map<string, number>;
  return [answer.get("watch")!, answer.get("revision")!];
}

type Change = readonly [revision: number, key: string, state: Reply[] | null, previous: Reply[] | null];
type Push = readonly [kind: string, watch: number, revision: number, changes: readonly Change[]];

/** Reads pushes until they have reported the given number of changes. */
async function changes(client: RawClient, count: number): Promise<string[]> {
  const received: string[] = [];
  while (received.length < count) {
    const [kind, id, revision, batch] = (await client.reply()) as unknown as Push;
    assert.equal(kind, "changes");
    assert.equal(revision, batch.at(-1)?.[0]);
    for (const [, key, state, previous] of batch)
      received.push(`${id} ${key} ${previous?.[1] ?? "-"} ${state?.[1] ?? "-"}`);
  }
  return received;
}

test("changes come in order between replies, for each watch of a client", async () => {
  using client = await connect();
  const [first, begin] = await watch(client, "PREFIX", "flags/");
  const [second] = await watch(client, "FROM", "flags/b", "TO", "flags/c");
  await writer.call("SET", "flags/a", "on");
  await writer.call("SET", "other", "x");
  await writer.call("DEL", "flags/a");
  assert.deepEqual(await changes(client, 2), [`${first} flags/a - on`, `${first} flags/a on -`]);
  await writer.call("SET", "flags/b", "on");
  assert.deepEqual((await changes(client, 2)).sort(), [`${first} flags/b - on`, `${second} flags/b - on`]);
  assert.equal(await client.call("PING"), "PONG");
  assert.equal(await client.call("UNWATCHKEYS", String(second)), 1);
  assert.equal(await client.call("UNWATCHKEYS", String(second)), 0);
  // Another client resumes from where this one began.
  using late = await connect();
  const [third] = await watch(late, "PREFIX", "flags/", "SINCE", String(begin));
  assert.equal((await changes(late, 3))[2], `${third} flags/b - on`);
});

test("a client that does not read causes no load, and gets everything when it reads again", async () => {
  using client = await connect();
  const [id] = await watch(client, "PREFIX", "long/");
  client.socket.pause();
  const value = "x".repeat(100_000);
  const count = 500;
  for (let i = 0; i < count; i++) await writer.call("SET", `long/${i}`, value);
  const [, waiting] = /^id=\d+ .* cmd=watchkeys .*$/m
    .exec(String(await writer.call("CLIENT", "LIST")))![0]!
    .match(/ omem=(\d+)/)!;
  assert.ok(Number(waiting) < 3 * limits.outputHighWaterBytes, waiting);
  client.socket.resume();
  const received = await changes(client, count);
  assert.deepEqual(
    received.map((line) => line.slice(0, 12).trim().split(" ").slice(0, 2).join(" ")),
    Array.from({ length: count }, (_, i) => `${id} long/${i}`),
  );
});

test("an invalid watch is answered immediately", async () => {
  assert.match(String(await writer.call("WATCHKEYS", "PREFIX", "a")), /^-ERR WATCHKEYS needs RESP3/);
  using client = await connect();
  assert.equal(await client.call("WATCHKEYS", "PREFIX", "a", "SINCE"), "-ERR syntax error");
  assert.equal(
    await client.call("WATCHKEYS", "PREFIX", "a", "SINCE", "x"),
    "-ERR value is not an integer or out of range",
  );
  assert.match(
    String(await client.call("WATCHKEYS", "PREFIX", "a", "SINCE", "99999")),
    /^-COMPACTED revision 99999 has not come/,
  );
  // The history of a database begins with the first watch.
  await client.call("SELECT", "1");
  assert.match(String(await client.call("WATCHKEYS", "PREFIX", "a", "SINCE", "1")), /^-COMPACTED /);
});

test("KvClient repeats a watch whose start a stopping member interrupts", async (t) => {
  await using client = new KvClient(`127.0.0.1:${node.port}`);
  const { watches, clients } = node.server;
  const start = watches.watch.bind(watches);
  t.mock.method(watches, "watch").mock.mockImplementationOnce((range, from, listener) => {
    for (const each of clients.values())
      if (each.late.isBlocked) setImmediate(() => each.close("whenAnswered"));
    return start(range, from, { ...listener, begun() {} });
  });
  await using changes = client.watch("interrupted");
  await changes.ready;
  await writer.call("SET", "interrupted", "1");
  assert.equal((await changes.next()).value?.value, "1");
});

test("watches end with RESP3 and with RESET", async () => {
  for (const end of [["HELLO", "2"], ["RESET"]]) {
    using client = await connect();
    await watch(client, "PREFIX", "flags/");
    await client.call(...end);
    await writer.call("INCR", "flags/n");
    for (let i = 0; i < 3; i++) assert.equal(await client.call("PING"), "PONG");
  }
});

test("an idle watch reports its progress, and the last push says why it ends", async () => {
  const conversation = new Conversation(local, "calm");
  await conversation.open(2);
  for (const words of [
    ["HELLO", "3"],
    ["WATCHKEYS", "PREFIX", "flags/"],
  ])
    conversation.take({ client: 0, sends: encodeRequest(words) });
  conversation.take({ client: 1, sends: encodeRequest(["SET", "other", "x"]) });
  const { revision } = conversation.server.replica.store;
  const [client] = conversation.clients;
  const before = client!.received.length;
  for (let i = 0; i < 2; i++) conversation.take({ passesMs: limits.watchNoteMs });
  conversation.server.watches.close();
  conversation.rest();
  const end = `CLUSTERDOWN this member has no leader: ask another one for changes since ${revision}`;
  assert.equal(
    client!.received.toString("latin1", before),
    `>4\r\n$7\r\nchanges\r\n:1\r\n:${revision}\r\n*0\r\n` +
      `>3\r\n$11\r\nunwatchkeys\r\n:1\r\n$${end.length}\r\n${end}\r\n`,
  );
});

test("a watch reports no progress after a change, or while its client is behind", async () => {
  using _ = lowerLimits({ outputHighWaterBytes: 1_000 });
  const conversation = new Conversation(local, "calm");
  await conversation.open(2);
  const send = (client: number, ...words: string[]): void =>
    conversation.take({ client, sends: encodeRequest(words) });
  const notesAfter = (intervals: number): number => {
    for (let i = 0; i < intervals; i++) conversation.take({ passesMs: limits.watchNoteMs });
    conversation.take({ client: 0, does: "read again" });
    return String(Buffer.concat(conversation.clients[0]!.replies.splice(0))).split("*0\r\n").length - 1;
  };
  send(0, "HELLO", "3");
  send(0, "WATCHKEYS", "PREFIX", "k");
  notesAfter(0);
  assert.equal(notesAfter(3), 2);
  send(1, "SET", "k", "1");
  assert.equal(notesAfter(1), 0);
  conversation.take({ client: 0, does: "stop reading" });
  for (const _ of [1, 2]) send(1, "SET", "k", "x".repeat(2_000));
  assert.equal(notesAfter(3), 0);
});

test("a refused watch starts the history, so the next one is accepted while writes continue", async () => {
  using client = await connect();
  await client.call("SELECT", "3");
  const readThenWrite = async (): Promise<string> => {
    const [revision] = (await client.call("RANGE", "PREFIX", "a", "FULL")) as Reply[];
    await client.call("SET", "a", "1");
    return String(revision);
  };
  const refused = await client.call("WATCHKEYS", "PREFIX", "a", "SINCE", await readThenWrite());
  assert.match(String(refused), /^-COMPACTED /);
  const since = await readThenWrite();
  const [id, revision] = await watch(client, "PREFIX", "a", "SINCE", since);
  assert.equal(
    revision,
    Number(since),
    "the reply names no revision whose changes are still to be delivered",
  );
  assert.deepEqual(await changes(client, 1), [`${id} a 1 1`]);
});

test("a watch delivers the whole text of a JSON document after each change by path", async () => {
  using client = await connect();
  const [id] = await watch(client, "PREFIX", "json/");
  await writer.call("JSON.SET", "json/a", "$", '{ "n": 1 }');
  await writer.call("JSON.NUMINCRBY", "json/a", "$.n", "1");
  await writer.call("JSON.DEL", "json/a");
  assert.deepEqual(await changes(client, 3), [
    `${id} json/a - {"n":1}`,
    `${id} json/a {"n":1} {"n":2}`,
    `${id} json/a {"n":2} -`,
  ]);
});
