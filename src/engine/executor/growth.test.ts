import assert from "node:assert/strict";
import { test } from "node:test";
import { argumentsOf, commandOf, newestClient } from "../../../test/support/engine/harness.ts";
import { testSize } from "../../../test/support/test-size.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { signatureOf } from "../state/scripts/script-growth.ts";
import { Growth } from "./growth.ts";
import { requestGrowth } from "./write-memory.ts";

const times = (length: number, text: (i: number) => string): string[] =>
  Array.from({ length }, (_, i) => text(i));
const list = (length: number, text: (i: number) => string): string => times(length, text).join(" ");
const copies = (key: string): string[] => times(40, (i) => `COPY ${key} copy${i}`);
const scale = testSize(1, 10);
const large = "v".repeat(50_000 * scale);
const entries = (count: number): string[] => times(count, () => "XADD a * f 1");
const unevenStream = [...entries(200 * scale), `XADD a * f ${large}`, ...entries(50 * scale)];
const groups = (count: number): string[] => times(count, (i) => `XGROUP CREATE a g${i} 0`);
const deliveries = (count: number): string[] => times(count, (i) => `XREADGROUP GROUP g${i} c STREAMS a >`);

/** Commands that have been applied, and a pipeline that stores much more than the size of its requests. */
const loads: Readonly<Record<string, readonly [applied: string[], pipeline: string[]]>> = {
  "copies of an element that LMOVE moves": [[`RPUSH a ${large}`], ["LMOVE a b LEFT LEFT", ...copies("b")]],
  "copies of an element that moves twice": [
    [`RPUSH a ${large}`],
    ["RPOPLPUSH a b", "RENAME b c", ...copies("c")],
  ],
  "copies of a union of copies": [
    times(20, (i) => `SADD a${i} ${i}${large.slice(0, 2_500 * scale)}`),
    [...times(20, (i) => `COPY a${i} b${i}`), `SUNIONSTORE c ${list(20, (i) => `b${i}`)}`, ...copies("c")],
  ],
  "copies of a sorted set made from a set": [
    [`SADD a ${list(1_500 * scale, String)}`],
    ["ZUNIONSTORE b 1 a WEIGHTS 0.1", ...copies("b")],
  ],
  "copies of a stream with one large entry": [unevenStream, copies("a")],
  "copies of a renamed stream": [unevenStream, ["RENAME a b", ...copies("b")]],
  "copies of a new stream with pending entries": [
    [],
    [...entries(20 * scale), ...groups(30), ...deliveries(30), ...copies("a")],
  ],
  "deliveries of small entries": [[...entries(500 * scale), ...groups(50)], deliveries(50)],
  "deliveries to new groups": [entries(500 * scale), [...groups(50), ...deliveries(50)]],
  "deliveries after XGROUP SETID": [
    [...entries(500 * scale), ...times(50, (i) => `XGROUP CREATE a g${i} $`)],
    [...times(50, (i) => `XGROUP SETID a g${i} 0`), ...deliveries(50)],
  ],
  "a long consumer name in many streams": [
    times(200, (i) => (i < 100 ? `XADD s${i} * f 1` : `XGROUP CREATE s${i - 100} g 0`)),
    times(
      10,
      (i) =>
        `XREADGROUP GROUP g ${i}${large.slice(0, 1_000 * scale)} COUNT 1 STREAMS ${list(100, (s) => `s${s}`)} ${list(100, () => "0")}`,
    ),
  ],
  "HyperLogLogs that become dense": [
    [`PFADD a ${list(1_640, String)}`, ...times(150 * scale, (i) => `COPY a h${i}`)],
    times(150 * scale, (i) => `PFADD h${i} ${list(50, (n) => `x${n}`)}`),
  ],
};

/** Resident memory grows in steps, separately for each size class. */
const roundingBytes = 200_000 * scale;

for (const [name, [applied, pipeline]] of Object.entries(loads))
  test(`reservations cover ${name}`, () => {
    const client = newestClient();
    const { engine } = client;
    const growth = new Growth(engine, engine.executor.table);
    const apply = (lines: string[]): void => {
      for (const line of lines) assert.ok(!(client.reply(...line.split(" ")) instanceof ReplyError), line);
    };
    apply(applied);
    const initialBytes = engine.residentBytes;
    let pending: string[] = [];
    let reserved = 0;
    for (const [i, line] of pipeline.entries()) {
      const words = line.split(" ");
      const args = argumentsOf(words);
      const bytes = growth.add(commandOf(words), args, 0) + requestGrowth(args);
      if (Number.isFinite(bytes) && i < pipeline.length - 1) {
        pending.push(line);
        reserved += bytes;
        continue;
      }
      // Later writes wait for a command without an estimate, so only that command may exceed the limit.
      const before = engine.residentBytes;
      apply(pending);
      const added = engine.residentBytes - before;
      assert.ok(added <= reserved + roundingBytes, `added ${added} bytes, reserved ${reserved}`);
      apply([line]);
      growth.reset();
      pending = [];
      reserved = 0;
    }
    const grownBytes = engine.residentBytes - initialBytes;
    assert.ok(grownBytes > 3 * roundingBytes, `${grownBytes} bytes are too few to need a reservation`);
  });

test("commands that build on each other's small results reserve little", () => {
  const client = newestClient();
  const growth = new Growth(client.engine, client.engine.executor.table);
  for (const line of ["ZADD a 1 m", "XGROUP CREATE s g 0 MKSTREAM"]) client.run(...line.split(" "));
  for (let i = 0; i < 100; i++)
    for (const line of [
      "ZUNIONSTORE next 2 total a",
      "RENAME next total",
      "LMOVE jobs active LEFT LEFT",
      "XREADGROUP GROUP g c STREAMS s >",
    ]) {
      const words = line.split(" ");
      assert.ok(growth.add(commandOf(words), argumentsOf(words), 0) < 200_000, line);
    }
});

test("a consumer that keeps up with a long stream reserves little", () => {
  const client = newestClient();
  const growth = new Growth(client.engine, client.engine.executor.table);
  for (const line of [...entries(500 * scale), ...groups(1), ...deliveries(1), ...entries(10)])
    client.run(...line.split(" "));
  const words = deliveries(1)[0]!.split(" ");
  assert.ok(growth.add(commandOf(words), argumentsOf(words), 0) < 2_000);
});

const unknown = Number.POSITIVE_INFINITY;
const unit = 100_000;
const script = "EVAL s 1 key argument";
const readGroup = (key: string): string => `XREADGROUP GROUP g c STREAMS ${key} >`;

/** Pipelines, and the estimate of their last command in units. The strings a and b and the document d take one unit each. */
const estimates: readonly (readonly [pipeline: string, units: number])[] = [
  ["COPY a x", 1],
  ["COPY missing x", 0],
  ["COPY a x; COPY a y", 2],
  ["COPY a x; COPY missing y", 1],
  ["SET x UNIT; COPY x y", 2],
  // A value that comes from other keys may have been converted to a larger type.
  ["COPY a x; COPY x y", 4],
  ["COPY a x; BITOP OR y x missing", 8],
  ["BITOP OR x a b; COPY x y", 8],
  ["COPY a x; COPY b y; BITOP OR z x y", 12],
  ["COPY b y; COPY a x; BITOP NOT x missing; COPY x z", 8],
  ["RENAME a x; COPY x y", 1],
  ["RENAME a x; COPY b y", 2],
  ["COPY a x; RENAME x y; COPY y z", 4],
  ["RENAME stream x; COPY x y", unknown],
  ["RENAME stream x; COPY a y", 1],
  ["MOVE stream 1; SELECT 1; COPY stream y", unknown],
  ["LMOVE list x LEFT LEFT; COPY x y", unknown],
  ["LMOVE list x LEFT LEFT; COPY list y", 0],
  // A script may write to any key, but only a second use of a key waits for it.
  [`${script}; COPY key x`, unknown],
  [`${script}; BITOP OR x s 1 argument`, 0],
  [`${script}; COPY a x`, 1],
  [`${script}; COPY a x; COPY a y`, unknown],
  [`${script}; COPY a x; COPY x y`, unknown],
  [`${script}; RENAME a x; COPY b y`, unknown],
  [readGroup("stream"), 0],
  [`RENAME stream x; ${readGroup("x")}`, unknown],
  [`COPY a x; ${readGroup("x")}`, unknown],
  [`COPY a x; ${readGroup("stream")}`, 4],
  // Each byte of the document may be a value that grows by 40 bytes.
  ["JSON.SET d $.* 1", 40],
  ["COPY a x; JSON.SET d $.* 1", 80],
  ["SET x UNIT; JSON.SET d $.* 1", 120],
  ["COPY a d REPLACE; JSON.SET d $.* 1", 120],
  ["COPY a d REPLACE; JSON.SET d $.* 1; COPY d y", 488],
];

test("an estimate includes what pending writes bring to the keys that it reads, until they are applied", () => {
  const client = newestClient();
  const { engine } = client;
  const value = "v".repeat(unit);
  client.run("MSET", "a", value, "b", value);
  client.run("JSON.SET", "d", "$", `["${value}"]`);
  client.run("XGROUP", "CREATE", "stream", "g", 0, "MKSTREAM");
  const call = script.split(" ");
  engine.scriptGrowth.record(signatureOf(engine.keyspaces[0], commandOf(call), argumentsOf(call), 0), 0);
  const growth = new Growth(engine, engine.executor.table);
  for (const [pipeline, units] of [...estimates, ...estimates]) {
    let [db, bytes] = [0, 0];
    for (const words of pipeline.split("; ").map((line) => line.replace("UNIT", value).split(" ")))
      if (words[0] === "SELECT") db = Number(words[1]);
      else bytes = growth.add(commandOf(words), argumentsOf(words), db);
    assert.equal(Math.round(bytes / unit), units, pipeline);
    growth.reset();
  }
});
