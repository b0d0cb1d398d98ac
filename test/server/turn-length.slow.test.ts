import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { countedMs } from "../support/counted-time/index.ts";
import { TurnClock } from "../support/server/turn-clock.ts";

// These modules load later, so that their work is counted.
const { encodeRequest } = await import("../../src/protocol/request-encoder.ts");
const { Conversation, local } = await import("../support/server/conversation.ts");

const keys = 200_000;

/** A clock that follows `countedMs`, and records the longest event loop iteration. */
class CountedClock extends TurnClock {
  longestTurnMs = 0;

  override monotonicMs(): number {
    return countedMs();
  }

  override run(io: () => boolean): void {
    let startMs = countedMs();
    super.run(() => {
      this.longestTurnMs = Math.max(this.longestTurnMs, countedMs() - startMs);
      startMs = countedMs();
      return io();
    });
  }
}

type Words = readonly (string | number | Buffer)[];

/** What one client sends at once. */
interface Burden {
  readonly what: string;
  /** Data in addition to key:0, key:1 and so on. */
  readonly before?: readonly Words[];
  readonly commands: readonly Words[];
}

const huge = Buffer.alloc(limits.valueBytesMax, "v");
const times = (count: number, make: (i: number) => Words): Words[] =>
  Array.from({ length: count }, (_, i) => make(i));
const someKeys = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => `key:${(i * 7919) % keys}`);
const inTransaction = (commands: readonly Words[]): Words[] => [["MULTI"], ...commands, ["EXEC"]];

/** As many as are estimated to fit in the time limit. */
const burdens: readonly Burden[] = [
  {
    what: "LCS of values as long as may be",
    before: [["MSET", "a", "ab".repeat(1_000), "b", "ba".repeat(1_000)]],
    commands: times(20, () => ["LCS", "a", "b", "IDX"]),
  },
  {
    what: "SCAN with the largest COUNT",
    commands: times(100, () => ["SCAN", 0, "COUNT", 20_000]),
  },
  {
    what: "SCAN with a nasty pattern",
    before: [["SET", "a".repeat(60_000), "x"]],
    commands: times(5, () => ["SCAN", 0, "COUNT", 20_000, "MATCH", "*a*a*a*a*a*a*a*b"]),
  },
  { what: "KEYS with a nasty pattern", commands: times(3, () => ["KEYS", "*k*e*y*1*2*3*4*5*x"]) },
  {
    what: "MGET of 64 MiB",
    before: [["SET", "half", huge.subarray(limits.valueBytesMax / 2)]],
    commands: times(3, () => ["MGET", "half", "half"]),
  },
  { what: "SET of the largest value", commands: times(3, () => ["SET", "huge", huge]) },
  {
    what: "SETRANGE of the largest value",
    commands: times(10, (i) => ["SETRANGE", `r${i}`, huge.length - 1, "x"]),
  },
  {
    what: "COPY of the largest value",
    before: [["SET", "huge", huge]],
    commands: times(20, (i) => ["COPY", "huge", `c${i % 4}`, "REPLACE"]),
  },
  {
    what: "APPEND and EXPIRE to the largest value",
    before: [["SET", "huge", huge.subarray(1000)]],
    commands: times(20, (i) => (i % 2 === 0 ? ["APPEND", "huge", "x"] : ["EXPIRE", "huge", 1000])),
  },
  {
    what: "WATCH of 4,096 keys",
    commands: [["WATCH", ...someKeys(4_096)], ["UNWATCH"]],
  },
  { what: "DEL of 16,000 keys", commands: [["DEL", ...someKeys(16_000)]] },
  { what: "10^6 commands at once", commands: times(1_000_000, () => ["INCR", "n"]) },
  { what: "FLUSHALL", commands: [["FLUSHALL"]] },
  {
    what: "all members of a large set",
    before: times(keys / 5_000, (i) => ["SADD", "s", ...pairs(i * 5_000, 5_000)]),
    commands: times(3, () => ["SMEMBERS", "s"]),
  },
  {
    what: "a transaction of 10,000 SETs",
    commands: inTransaction(times(10_000, (i) => ["SET", `t${i}`, "v".repeat(32)])),
  },
  {
    what: "a transaction of LCS, as long as may be",
    before: [["MSET", "a", "ab".repeat(200), "b", "ba".repeat(200)]],
    commands: inTransaction(times(25, () => ["LCS", "a", "b"])),
  },
];

/**
 * The limit of an event loop iteration plus a command of 20 ms that overruns it, with a margin because `countedMs` and
 * the engine count differently. The `pause` benchmark measures how long iterations really take.
 */
const turnMsMax = 3 * (limits.turnMsMax + 20);

const filling = inOnePiece(times(keys / 5_000, (i) => ["MSET", ...pairs(i * 5_000, 5_000)]));

for (const { what, before = [], commands } of burdens) {
  test(`no event loop iteration exceeds its limit, and other clients are served in between: ${what}`, async () => {
    const clock = new CountedClock();
    const conversation = new Conversation(local, "calm", {}, clock);
    await conversation.open(1);
    conversation.take({ client: 0, sends: Buffer.concat([filling, inOnePiece(before)]) });
    const { replies } = conversation.clients[0]!;
    replies.length = 0;
    clock.longestTurnMs = 0;
    conversation.take({ client: 0, sends: inOnePiece(commands) });
    assert.equal(refusals(replies), 0);
    assert.ok(clock.longestTurnMs <= turnMsMax, `an iteration took ${clock.longestTurnMs} ms`);
  });
}

function pairs(from: number, count: number): string[] {
  return Array.from({ length: count }, (_, i) => [`key:${from + i}`, "x"]).flat();
}

function inOnePiece(commands: readonly Words[]): Buffer {
  return Buffer.concat(commands.map((words) => encodeRequest(words.map(argument))));
}

/** The errors among the replies, except those about a pattern that is too costly. */
function refusals(replies: readonly Buffer[]): number {
  return replies.filter((reply) => reply.includes("TOO_LARGE") && !reply.includes("pattern")).length;
}

function argument(word: string | number | Buffer): string | Buffer {
  return typeof word === "number" ? String(word) : word;
}
