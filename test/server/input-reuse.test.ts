import assert from "node:assert/strict";
import { test } from "node:test";
import { noteAllocation } from "../../src/base/memory/allocations.ts";
import { Engine } from "../../src/engine/engine.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { MemoryReplica } from "../../src/replica/memory.ts";
import { newPagePool } from "../support/engine/page-pool.ts";
import { Conversation, local, openDurably } from "../support/server/conversation.ts";
import { makeServer, sharedProcess } from "../support/server/make-server.ts";
import { NetTwin } from "../support/server/net-twin.ts";
import { TurnClock } from "../support/server/turn-clock.ts";
import { lowerLimits } from "../support/with-limits.ts";

// Test servers overwrite an input buffer when it returns to the pool, so a remaining reference changes a reply.

/** Returns a value that needs two reads, and whose bytes differ from their neighbors. */
function value(word: string): string {
  return word.padEnd(70_000, "0123456789");
}

/** Returns a function that sends a command, and returns all that each client has received since its last call. */
function sender(conversation: Conversation): (client: number, ...words: string[]) => string[] {
  return (client, ...words) => {
    conversation.take({ client, sends: encodeRequest(words) });
    return conversation.clients.map(({ replies }) => Buffer.concat(replies.splice(0)).toString("latin1"));
  };
}

async function openInMemory(): Promise<Conversation> {
  const conversation = new Conversation(local, "calm", { slowlogMicros: 0 });
  await conversation.open(3);
  return conversation;
}

for (const [kind, open] of [
  ["in memory", openInMemory],
  ["with a log", async () => (await openDurably(3, 1, { slowlogMicros: 0 })).conversation],
] as const) {
  test(`${kind}, nothing references the input buffer of an accepted command`, async () => {
    const conversation = await open();
    const send = sender(conversation);
    const expect = (received: string | undefined, text: string): void =>
      assert.ok(received!.includes(text), `${text.slice(0, 20)} is missing in ${received!.slice(0, 80)}`);

    send(2, "MONITOR");
    conversation.clients[2]!.isReading = false;
    send(0, "SET", "k", value("stored"));
    expect(send(0, "GET", "k")[0], value("stored"));
    conversation.take({ client: 2, does: "read again" });
    expect(send(2, "RESET")[2], '"SET" "k" "stored0123');
    expect(send(0, "ECHO", value("echoed"))[0], value("echoed"));
    expect(send(0, "SLOWLOG", "GET")[0], "echoed0123");

    send(0, "MULTI");
    send(0, "SET", "k", value("queued"));
    send(0, "GET", "k");
    expect(send(0, "EXEC")[0], value("queued"));

    send(1, "BLPOP", ...Array<string>(70).fill("x".repeat(1_000)), "list", "0");
    expect(send(0, "RPUSH", "list", value("popped"))[1], `list\r\n$70000\r\n${value("popped")}`);

    send(1, "SUBSCRIBE", "channel");
    conversation.clients[1]!.isReading = false;
    send(0, "PUBLISH", "channel", value("published"));
    conversation.take({ client: 1, does: "read again" });
    expect(send(1, "RESET")[1], value("published"));

    using _ = lowerLimits({ wholeArgumentBytesMax: 4_096, partBytes: 10_000 });
    send(0, "SET", "k", value("split"));
    expect(send(0, "GET", "k")[0], value("split"));
  });
}

test("requests of all clients share the spare buffers, which are released within a second", async () => {
  const conversation = await openInMemory();
  const { inputPool } = conversation.server;
  for (const client of [0, 1, 2]) sender(conversation)(client, "SET", "k", value(""));
  assert.equal(inputPool.spareBytes, 131_072);
  conversation.take({ passesMs: 1_000 });
  assert.equal(inputPool.spareBytes, 0);
});

test("the spare buffers are released before a garbage collection near the container's limit", async () => {
  const memoryBytes = 2 ** 29;
  let usedBytes = 0;
  const sparesAtCollection: number[] = [];
  const heap = {
    allocatedBytes: () => usedBytes,
    collect: () => void sparesAtCollection.push(server.inputPool.spareBytes),
  };
  const process = {
    ...sharedProcess,
    memoryBytes,
    systemBytes: 2 ** 40,
    heap,
    residentBytes: () => usedBytes,
  };
  const clock = new TurnClock();
  const server = makeServer(
    {
      replica: new MemoryReplica(new Engine([1, 2], newPagePool()), clock),
      clock,
      net: new NetTwin(),
      process,
    },
    {},
  );
  server.inputPool.give(server.inputPool.take(1));
  noteAllocation(2 ** 22);
  assert.equal(server.inputPool.spareBytes, 2_048);
  usedBytes = memoryBytes;
  noteAllocation(2 ** 22);
  await server.close();
  assert.deepEqual(sparesAtCollection, [0]);
});

test("INFO counts the spare buffers", async () => {
  const conversation = await openInMemory();
  const { inputPool, outputPool } = conversation.server;
  const send = sender(conversation);
  const heldBytes = (): number => {
    const info = send(0, "INFO", "memory")[0]!;
    const [resident, active] = ["resident", "active"].map(
      (name) => info.match(`allocator_${name}:(\\d+)`)![1],
    );
    return Number(resident) - Number(active);
  };
  heldBytes();
  const before = heldBytes();
  inputPool.give(inputPool.take(131_072));
  outputPool.give(outputPool.take(262_144));
  assert.equal(heldBytes() - before, 393_216);
  send(0, "SETRANGE", "bits", "999999", "x");
  const beforeBitop = heldBytes();
  send(0, "BITOP", "NOT", "inverse", "bits");
  assert.ok(heldBytes() - beforeBitop > 700_000);
});
