import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { commandNamed } from "../../src/protocol/commands/table.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Conversation, late, local, type MakeReplica } from "../support/server/conversation.ts";

/** What SLOWLOG, LATENCY and INFO record about commands, and what that costs. */
type Words = readonly (string | Buffer)[];

/** In this test, each clock reading advances the time by this much, and nothing else does. */
const msPerLook = 5;

const earlierCalls = 1_000_000;

/** One client of a server whose slow log threshold is the interval between two clock readings. */
async function watched(makeReplica: MakeReplica = local): Promise<Conversation> {
  const conversation = new Conversation(makeReplica, "calm", {
    slowlogMicros: 4_000,
    slowlogEntries: 1_000,
  });
  await conversation.open(1);
  // A command's first calls are all timed. These tests are about commands that are already frequent.
  conversation.server.stats.calls.fill(earlierCalls);
  conversation.server.stats.users.of("default").calls = earlierCalls;
  return conversation;
}

function say(conversation: Conversation, ...commands: readonly Words[]): void {
  conversation.take({ client: 0, sends: Buffer.concat(commands.map((words) => encodeRequest(words))) });
}

/** The name and duration of each slow log entry, oldest first. */
function slowCommands({ server }: Conversation): string[] {
  const entries = server.commandLogs.slow.latest(1_000).reverse();
  return entries.map(({ words, value: micros }) => `${words[0]} ${micros / 1_000}`);
}

const value = (bytes: number): string => "v".repeat(bytes);
const keys = (count: number): string[] => Array.from({ length: count }, (_, i) => `k${i}`);

test("a fast command with few arguments and bytes is seldom timed", async () => {
  const conversation = await watched();
  const looksFor = (times: number): number => {
    const before = conversation.clock.looks;
    const commands: Words[] = [
      ["SET", "a", value(1_000)],
      ["GET", "a"],
      ["INCR", "n"],
      ["SET", "b", "1", "EX", "1000"],
      ["MGET", ...keys(limits.quickArgumentsMax - 1)],
      ["EXISTS", "a"],
      ["TTL", "a"],
      ["PING"],
    ];
    say(conversation, ...Array.from({ length: times }, () => commands).flat());
    return conversation.clock.looks - before;
  };
  // Each event loop iteration reads the clock once for the time of its commands, and 320 commands take a few
  // iterations at most.
  const looks = looksFor(40);
  assert.ok(looks < 8, `${looks} looks for 320 commands`);
});

const slow: readonly Words[] = [
  ["MGET", ...keys(limits.quickArgumentsMax)],
  ["EXISTS", ...keys(limits.quickArgumentsMax)],
  ["SET", "a", value(limits.quickBytesMax)],
  ["APPEND", "a", "x"],
  ["SETRANGE", "a", "1000000", "x"],
  ["EXPIRE", "a", "1000"],
  ["PERSIST", "a"],
  ["GETEX", "a", "EX", "1000"],
  ["COPY", "a", "b"],
  ["RENAME", "b", "c"],
  ["MOVE", "c", "1"],
  ["DEL", "a"],
  ["SCAN", "0"],
  ["ECHO", value(limits.quickBytesMax)],
  ["CLIENT", "LIST"],
];

for (const [name, makeReplica] of [
  ["", local],
  [" (late replica)", late(7)],
] as const) {
  test(`a command is timed if its kind, argument count or size may make it slow${name}`, async () => {
    const conversation = await watched(makeReplica);
    conversation.clock.msPerLook = msPerLook;
    say(conversation, ...slow);
    // ECHO reads nothing that writes change, so it does not wait for them.
    assert.deepEqual(
      slowCommands(conversation).sort(),
      slow.map(([word]) => `${String(word)} ${msPerLook}`).sort(),
    );
  });

  test(`the commands of a transaction are timed one by one, and EXEC is not in the slow log${name}`, async () => {
    const conversation = await watched(makeReplica);
    conversation.clock.msPerLook = msPerLook;
    say(
      conversation,
      ["MULTI"],
      ["SET", "a", "1"],
      ["COPY", "a", "b"],
      ["CLIENT", "LIST"],
      ["GET", "a"],
      ["EXEC"],
    );
    assert.deepEqual(slowCommands(conversation), [`COPY ${msPerLook}`, `CLIENT ${msPerLook}`]);
    const { calls, durations } = conversation.server.stats;
    const seen = ["set", "copy", "client|list", "get", "exec", "multi"].map((full) => {
      const { id } = commandNamed(full)!;
      return [full, calls[id]! - earlierCalls, (durations[id]?.sumMs ?? 0) / msPerLook];
    });
    // EXEC lasts from its own first clock reading to its last, with four readings in between.
    assert.deepEqual(seen, [
      ["set", 1, 0],
      ["copy", 1, 1],
      ["client|list", 1, 1],
      ["get", 1, 0],
      ["exec", 1, 5],
      ["multi", 1, 0],
    ]);
  });

  test(`the duration of a sliced command is the sum of its slices${name}`, async () => {
    const conversation = await watched(makeReplica);
    const slices = 5;
    const count = limits.keysPerSlice * (slices - 1) + 1;
    for (let from = 0; from < count; from += 1_000) {
      const pairs = Array.from({ length: Math.min(1_000, count - from) }, (_, i) => [`k${from + i}`, ""]);
      say(conversation, ["MSET", ...pairs.flat()]);
    }
    conversation.server.commandLogs.slow.reset();
    conversation.clock.msPerLook = msPerLook;
    say(conversation, ["KEYS", "nothing*"]);
    assert.deepEqual(slowCommands(conversation), [`KEYS ${slices * msPerLook}`]);
    const { id } = commandNamed("keys")!;
    assert.deepEqual(conversation.server.stats.calls[id], earlierCalls + 1);
    assert.equal(conversation.server.commandLogs.slow.latest(1)[0]!.words[1], "nothing*");
  });
}

test("LATENCY records slow commands of every kind", async () => {
  const conversation = new Conversation(local, "calm", { latencyThresholdMs: 1 });
  await conversation.open(1);
  conversation.clock.msPerLook = msPerLook;
  say(conversation, ["GET", "a"], ["DEL", "a"]);
  const { events } = conversation.server.latency;
  assert.deepEqual(
    [...events.values()].map(({ name, worstMs }) => [name, worstMs]),
    [
      ["fast-command", msPerLook],
      ["command", msPerLook],
    ],
  );
});
