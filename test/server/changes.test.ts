import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Reply } from "../../src/protocol/reply.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

/** CHANGES, as a program polls it. */
let node: LiveServer;
let writer: RawClient;
let reader: RawClient;

before(async () => {
  node = await LiveServer.start();
  writer = await RawClient.connect(node.port);
  reader = await RawClient.connect(node.port);
});

after(async () => {
  writer[Symbol.dispose]();
  reader[Symbol.dispose]();
  await node[Symbol.asyncDispose]();
});

type Change = readonly [revision: number, key: string, state: Reply[] | null, previous: Reply[] | null];

async function changesSince(revision: number, ...options: string[]): Promise<[number, Change[]]> {
  return (await reader.call(
    ...["CHANGES", "PREFIX", "flags/", "SINCE", String(revision)],
    ...options,
  )) as unknown as [number, Change[]];
}

test("changes come in order, including those between two polls", async () => {
  const [begin, none] = (await reader.call("CHANGES", "PREFIX", "flags/", "TIMEOUT", "300")) as [number, []];
  assert.deepEqual(none, []);
  await writer.call("SET", "flags/a", "on");
  await writer.call("SET", "other", "x");
  await writer.call("SET", "flags/a", "off");
  await writer.call("DEL", "flags/a");
  const seen: string[] = [];
  let revision = begin;
  while (seen.length < 3) {
    const [next, changes] = await changesSince(revision);
    assert.ok(next > revision);
    revision = next;
    for (const [, key, state, previous] of changes)
      seen.push(`${key} ${previous?.[1] ?? "-"} ${state?.[1] ?? "-"}`);
  }
  assert.deepEqual(seen, ["flags/a - on", "flags/a on off", "flags/a off -"]);
  const waiting = changesSince(revision);
  await writer.call("SET", "flags/b", "on");
  const [, changes] = await waiting;
  assert.equal(changes[0]![1], "flags/b");
});

test("an invalid request is answered immediately", async () => {
  assert.equal(await reader.call("CHANGES", "PREFIX", "a", "BEHIND", "1"), "-ERR syntax error");
  assert.equal(
    await reader.call("CHANGES", "PREFIX", "a", "SINCE", "x"),
    "-ERR value is not an integer or out of range",
  );
  // The history of a database begins with the first request for its changes.
  await reader.call("SELECT", "1");
  assert.match(String(await reader.call("CHANGES", "PREFIX", "", "SINCE", "1")), /^-COMPACTED /);
});

test("revision 0 of a new store is an ordinary revision, and no change after it is skipped", async () => {
  await using empty = await LiveServer.start();
  using client = await RawClient.connect(empty.port);
  assert.equal(((await client.call("RANGE", "PREFIX", "", "FULL")) as Reply[])[0], 0);
  await client.call("HELLO", "3");
  await client.call("WATCHKEYS", "PREFIX", "other");
  await client.call("SET", "first", "1");
  const reply = await client.call("CHANGES", "PREFIX", "", "SINCE", "0", "TIMEOUT", "5000");
  assert.equal((reply as unknown as [number, Change[]])[1][0]?.[1], "first");
});

test("changes from before the history are reported as compacted, even after revision 0", async () => {
  await reader.call("SELECT", "2");
  await reader.call("SET", "early", "1");
  const reply = await reader.call("CHANGES", "PREFIX", "", "SINCE", "0", "TIMEOUT", "5000");
  assert.match(String(reply), /^-COMPACTED /);
});

test("a revision that the store does not have is refused without a wait", async () => {
  const reply = await reader.call("CHANGES", "PREFIX", "", "SINCE", "99999");
  assert.match(String(reply), /^-COMPACTED revision 99999 has not come/);
});
