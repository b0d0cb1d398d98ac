import assert from "node:assert/strict";
import { test } from "node:test";
import type { CommandDefinition } from "../../../protocol/commands/definition.ts";
import { stringDefinitions } from "../../../protocol/commands/families/types/string.ts";
import { stringCommands } from "../../commands/string/strings.ts";
import type { Execution } from "../../executor/execution.ts";

/** TIRE: does so much work that the enclosing transaction is rolled back. */
const row: CommandDefinition = {
  name: "tire",
  arity: 1,
  flags: ["write"],
  group: "string",
  since: "kvorum",
  summary: "Takes much work",
  complexity: "O(1)",
  syntax: "",
  route: "write",
  sharding: { scope: "home" },
  reaches: "nothing",
};
const run = (x: Execution): void => {
  x.work = 1e9;
  x.out.ok();
};
(stringDefinitions as CommandDefinition[]).push(row);
Object.assign(stringCommands, { tire: { run, since: 1, allocates: "none", event: "none" } });
const { EngineClient } = await import("../../../../test/support/engine/harness.ts");
const { startSnapshot } = await import("../../../../test/support/engine/snapshot-chunks.ts");
type Client = InstanceType<typeof EngineClient>;
type Random = (below: number) => number;

function chance(seed: number): Random {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1103515245) + 12345) & 0x7fffffff;
    return (state >>> 8) % below;
  };
}

/** Entries by the sequence of their id, 1-SEQUENCE, as XRANGE shows them. */
type Model = Map<number, string>;

function shown(model: Model): string {
  return `[${[...model].map(([sequence, texts]) => `["1-${sequence}", ${texts}]`).join(", ")}]`;
}

/**
 * Applies a random command to a stream and its model. Returns the arguments, for a caller that executes them.
 */
function step(random: Random, model: Model, last: { id: number }, growth: number): (string | number)[] {
  const share = random(20);
  if (share < growth) {
    last.id += 1 + random(3);
    const value =
      random(50) === 0 ? "v".repeat(random(9000)) : String(random(2) === 0 ? random(1e6) : "text");
    const fields = random(4) === 0 ? ["other", value] : ["a", value, "b", `${random(300)}`];
    model.set(last.id, `[${fields.map((text) => `"${text}"`).join(", ")}]`);
    return ["XADD", "s", `1-${last.id}`, ...fields];
  }
  const ids = [...model.keys()];
  if (share < 18) {
    const gone = Array.from({ length: 1 + random(4) }, () => ids[random(ids.length)] ?? 1);
    for (const id of gone) model.delete(id);
    return ["XDEL", "s", ...gone.map((id) => `1-${id}`)];
  }
  const stay = Math.floor((model.size * (5 + random(6))) / 10);
  for (const id of ids.slice(0, model.size - stay)) model.delete(id);
  const first = ids[ids.length - stay];
  return random(2) === 0 || first === undefined
    ? ["XTRIM", "s", "MAXLEN", stay]
    : ["XTRIM", "s", "MINID", `1-${first}`];
}

function check(client: Client, model: Model): void {
  assert.equal(client.run("XRANGE", "s", "-", "+"), shown(model));
  assert.equal(client.run("XLEN", "s"), String(model.size));
  assert.equal(client.run("XREVRANGE", "s", "+", "-"), shown(new Map([...model].reverse())));
}

test("random changes, rolled-back transactions and images match a simple model", () => {
  for (let seed = 1; seed <= 4; seed++) {
    const random = chance(seed * 7919);
    const client = new EngineClient();
    const { engine } = client;
    engine.raiseVersion(3);
    let model: Model = new Map();
    const last = { id: 0 };
    let advance: ((records: number) => boolean) | undefined;
    client.run("XADD", "s", "0-1", "a", "b");
    client.run("XDEL", "s", "0-1");
    for (let i = 0; i < 600; i++) {
      const growth = i % 300 < 200 ? 17 : 10;
      const isUndone = random(8) === 0;
      const [before, lastBefore] = [new Map(model), last.id];
      const commands = Array.from({ length: 1 + random(12) }, () => step(random, model, last, growth));
      if (isUndone) {
        client.transaction(...commands, ["TIRE"]);
        model = before;
        last.id = lastBefore;
      } else if (random(4) === 0) client.transaction(...commands);
      else for (const words of commands) client.run(...words);
      if (advance !== undefined) {
        if (!advance(1 + random(5))) advance = undefined;
      } else if (random(20) === 0) {
        const entries = shown(model);
        advance = startSnapshot(engine, (copy) => assert.equal(copy.run("XRANGE", "s", "-", "+"), entries));
      }
      if (i % 60 === 0) check(client, model);
    }
    while (advance?.(50));
    check(client, model);
    client.run("DEL", "s");
    for (let i = 0; i < 100; i++) engine.maintain();
    assert.equal(engine.keyspaces[0]!.nodes.usedBytes, 0, "no tree node is leaked");
  }
});

test("a long stream is trimmed and deleted immediately, and its memory is released later", () => {
  const client = new EngineClient();
  const add = (count: number): void => {
    for (let i = 0; i < count; i++) client.run("XADD", "s", "*", "field", "some value", "n", i);
  };
  add(30_000);
  const { nodes } = client.engine.keyspaces[0]!;
  const { usedBytes } = nodes;
  assert.equal(client.run("XTRIM", "s", "MAXLEN", 50), "29950");
  assert.ok(nodes.usedBytes > usedBytes / 2, "nodes are freed with later writes");
  for (let i = 0; i < 100; i++) client.engine.maintain();
  assert.ok(nodes.usedBytes < 8_192);
  assert.equal(client.run("XRANGE", "s", "-", "+", "COUNT", 1).includes('"29950"'), true);
  add(20_000);
  client.run("DEL", "s");
  for (let i = 0; i < 100; i++) client.engine.maintain();
  assert.equal(nodes.usedBytes, 0);
});

test("MEMORY USAGE is not misled by deletions from the first blocks", () => {
  const client = new EngineClient();
  for (let i = 1; i <= 4_000; i++) client.run("XADD", "s", `${i}-1`, "f", "v".repeat(400));
  const before = Number(client.run("MEMORY", "USAGE", "s"));
  for (let i = 1; i <= 60; i++) if (i % 9 !== 0) client.run("XDEL", "s", `${i}-1`);
  assert.ok(Number(client.run("MEMORY", "USAGE", "s")) > 0.95 * before);
});

test("entries take no more memory than in Redis", () => {
  const client = new EngineClient();
  for (let i = 0; i < 10_000; i++) {
    const texts = ["temperature", 20 + (i % 10), "humidity", 40 + (i % 30), "name", `sensor-${i % 100}`];
    client.run("XADD", "s", `${i + 1}-0`, ...texts);
  }
  const { usedBytes } = client.engine.keyspaces[0]!.nodes;
  assert.ok(usedBytes < redisBytes, `${usedBytes} bytes`);
  const reported = Number(client.run("MEMORY", "USAGE", "s"));
  assert.ok(
    Math.abs(reported - usedBytes) < usedBytes / 10,
    `MEMORY USAGE tells ${reported} of ${usedBytes} bytes`,
  );
});

/** MEMORY USAGE in Redis 7.2 for the same entries. */
const redisBytes = 318_068;
