import assert from "node:assert/strict";
import { test } from "node:test";
import type { CommandDefinition } from "../../../protocol/commands/definition.ts";
import { stringDefinitions } from "../../../protocol/commands/families/types/string.ts";
import { stringCommands } from "../../commands/string/strings.ts";
import type { Execution } from "../../executor/execution.ts";
import { Span } from "../../storage/trees/item.ts";
import { Hash } from "./hash.ts";
import { List } from "./list.ts";
import { MemberSet } from "./member-set.ts";
import { SortedSet } from "./sorted-set.ts";

/** PROBE key: runs the function that the test has set, instead of a handler. */
const row: CommandDefinition = {
  name: "probe",
  arity: 2,
  flags: ["write"],
  keys: [1, 1, 1],
  group: "string",
  since: "kvorum",
  summary: "Runs a function of a test",
  complexity: "O(1)",
  syntax: "key",
  route: "write",
};
let task: (x: Execution) => void = () => {};
(stringDefinitions as CommandDefinition[]).push(row);
const run = (x: Execution): void => {
  task(x);
  x.out.ok();
};
Object.assign(stringCommands, { probe: { run, since: 1, allocates: "request", event: ["string", "probe"] } });
const { EngineClient } = await import("../../../../test/support/engine/harness.ts");
const { startSnapshot } = await import("../../../../test/support/engine/snapshot-chunks.ts");

const hash = new Hash();
const list = new List();
const set = new MemberSet();
const zset = new SortedSet();
const found = new Span();
const span = (text: string): Span => new Span().set(Buffer.from(text, "latin1"), 0, text.length);
const textOf = (from: Span): string => from.bytes.toString("latin1", from.from, from.to);

type Model = { list: string[]; set: Set<string>; hash: Map<string, string>; zset: Map<string, number> };
type Random = (below: number) => number;

function chance(seed: number): Random {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1103515245) + 12345) & 0x7fffffff;
    return (state >>> 8) % below;
  };
}

/** Strings with shared prefixes, occasionally long. */
function text(random: Random, many: number): string {
  const long = random(60) === 0 ? "x".repeat(random(3000)) : "";
  return `${"k".repeat(random(3) * 4)}${random(many)}${long}`;
}
const scores = [0, -0, 1, 1, 2.5, -7, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, 1e300];

/** Applies one random operation to one of four collections and to its model. */
function step(x: Execution, random: Random, model: Model, growth: number): void {
  const grows = random(10) < growth;
  const word = text(random, 900);
  const kind = names.indexOf(x.args.text(1) as (typeof names)[number]);
  if (kind === 0) {
    assert.ok(list.open(x, 1));
    const at = [0, model.list.length, random(model.list.length + 1)][random(3)]!;
    if (grows) {
      list.insert(at, span(word));
      model.list.splice(at, 0, word);
    } else if (at < model.list.length && random(4) === 0) {
      list.set(at, span(word));
      model.list[at] = word;
    } else if (at < model.list.length) {
      const many = random(40) === 0 ? Math.min(random(300), model.list.length - at) : 1;
      list.remove(at, many);
      model.list.splice(at, many);
    }
  } else if (kind === 1) {
    assert.ok(set.open(x, 1));
    if (grows) {
      assert.equal(set.add(span(word)), !model.set.has(word));
      model.set.add(word);
    } else assert.equal(set.remove(span(word)), model.set.delete(word));
  } else if (kind === 2) {
    assert.ok(hash.open(x, 1));
    const value = "v".repeat(random(40) === 0 ? random(6000) : random(20));
    if (grows) {
      assert.equal(hash.set(span(word), span(value)), !model.hash.has(word));
      model.hash.set(word, value);
    } else assert.equal(hash.remove(span(word)), model.hash.delete(word));
  } else {
    assert.ok(zset.open(x, 1));
    const score = random(3) === 0 ? scores[random(scores.length)]! : random(50);
    if (grows) {
      assert.equal(zset.set(span(word), score), !model.zset.has(word));
      model.zset.set(word, score);
    } else assert.equal(zset.remove(span(word)), model.zset.delete(word));
  }
}

const names = ["list", "set", "hash", "zset"] as const;

/** Everything in the four collections, read element by element. */
function contents(client: InstanceType<typeof EngineClient>): string[] {
  const all: string[] = [];
  for (const [i, { elements }] of [list, set, hash, zset].entries()) {
    task = (x) => {
      assert.ok(elements.open(x, 1));
      elements.seekRank(0);
      for (; elements.isAtElement; elements.forward()) {
        const { pack } = elements;
        pack.readKey(pack.at, found);
        let shown = `${names[i]} ${textOf(found)}`;
        if (i === 2) {
          hash.readValue(found);
          shown += ` ${textOf(found)}`;
        }
        if (i === 3) {
          zset.readScore();
          shown += ` ${zset.score}`;
        }
        all.push(shown);
      }
    };
    client.run("PROBE", names[i]!);
  }
  return all;
}

function expected(model: Model): string[] {
  const ordered = [...model.zset].sort(
    ([a, x], [b, y]) =>
      (x === y ? 0 : x - y) || Buffer.compare(Buffer.from(a, "latin1"), Buffer.from(b, "latin1")),
  );
  return [
    ...model.list.map((element) => `list ${element}`),
    ...[...model.set].map((member) => `set ${member}`).sort(),
    ...[...model.hash].map(([field, value]) => `hash ${field} ${value}`).sort(),
    ...ordered.map(([member, score]) => `zset ${member} ${score}`),
  ];
}

/** The order of sets and hashes is that of their keyed hashes, so they are compared without it. */
function sorted(all: string[]): string[] {
  const of = (name: string): string[] => all.filter((line) => line.startsWith(`${name} `));
  return [...of("list"), ...of("set").sort(), ...of("hash").sort(), ...of("zset")];
}

const empty = (): Model => ({ list: [], set: new Set(), hash: new Map(), zset: new Map() });

test("random changes, rolled-back transactions and images match a simple model", () => {
  for (let seed = 1; seed <= 4; seed++) {
    const random = chance(seed * 7919);
    const client = new EngineClient();
    const { engine } = client;
    engine.raiseVersion(3);
    let model = empty();
    let advance: ((records: number) => boolean) | undefined;
    for (let i = 0; i < 800; i++) {
      const growth = i % 300 < 200 ? 8 : 2;
      const isUndone = random(8) === 0;
      const change = (x: Execution): void => {
        for (let steps = random(12); steps >= 0; steps--) step(x, random, model, growth);
        if (isUndone) x.work = 1e9;
      };
      task = change;
      if (isUndone || random(8) === 0) {
        const before = structuredClone(model);
        client.transaction(...names.map((name) => ["PROBE", name]));
        if (isUndone) model = before;
      } else for (const name of names) client.run("PROBE", name);
      if (advance !== undefined) {
        if (!advance(1 + random(20))) advance = undefined;
      } else if (random(40) === 0) {
        const lines = expected(model);
        advance = startSnapshot(engine, (copy) => assert.deepEqual(sorted(contents(copy)), lines));
      }
      if (i % 90 === 0)
        assert.deepEqual(sorted(contents(client)), expected(model), `seed ${seed}, step ${i}`);
    }
    while (advance?.(50));
    assert.deepEqual(sorted(contents(client)), expected(model));
    client.run("DEL", ...names);
    for (let i = 0; i < 100; i++) engine.maintain();
    assert.equal(engine.keyspaces[0]!.nodes.usedBytes, 0, "no tree node is leaked");
  }
});

test("a large collection keeps its elements when its key is renamed, copied or moved", () => {
  const client = new EngineClient();
  const members = Array.from({ length: 3000 }, (_, i) => `member:${i}`);
  task = (x) => {
    assert.ok(zset.open(x, 1));
    for (const [i, member] of members.entries()) zset.set(span(member), i);
  };
  client.run("PROBE", "zset");
  assert.equal(client.run("TYPE", "zset"), "zset");
  assert.equal(client.run("OBJECT", "ENCODING", "zset"), '"skiplist"');
  const before = contents(client);
  client.run("RENAME", "zset", "other");
  client.run("COPY", "other", "zset");
  assert.deepEqual(contents(client), before);
  client.run("DEL", "zset");
  client.run("MOVE", "other", 1);
  client.db = 1;
  client.run("RENAME", "other", "zset");
  assert.deepEqual(contents(client), before);
  assert.equal(client.run("SCAN", 0, "TYPE", "zset"), '["0", ["zset"]]');
  assert.equal(client.run("SCAN", 0, "TYPE", "string"), '["0", []]');
  client.run("SET", "zset", "v");
  for (let i = 0; i < 100; i++) client.engine.maintain();
  for (const { nodes } of client.engine.keyspaces) assert.equal(nodes.usedBytes, 0, "no tree node is leaked");
});

test("a new collection replaces the key's previous value in one change", () => {
  const client = new EngineClient();
  const events: string[] = [];
  client.engine.changes.listen((changes) => events.push(...changes.map(({ event }) => event)));
  const store = (count: number): void => {
    task = (x) => {
      set.elements.openNew(x, 1);
      for (let i = 0; i < count; i++) set.add(span(`member:${i}`));
    };
    client.run("PROBE", "key");
  };
  client.run("SET", "key", "v", "EX", 100);
  for (const count of [3000, 2, 0, 1000, 1]) {
    store(count);
    task = (x) => assert.ok(set.open(x, 1) && set.count === (count || 2));
    client.run("PROBE", "key");
  }
  assert.equal(client.run("TTL", "key"), "-1");
  assert.deepEqual(events, ["set", "expire", "probe", "probe", "probe", "probe"]);
  for (let i = 0; i < 100; i++) client.engine.maintain();
  assert.equal(client.engine.keyspaces[0]!.nodes.usedBytes, 0, "no tree node is leaked");
});

test("a score that changes a little or much keeps a sorted set in order", () => {
  const client = new EngineClient();
  const model = new Map<string, number>();
  const random = chance(5);
  const add = (member: string, score: number): void => {
    zset.set(span(member), score);
    model.set(member, score);
  };
  task = (x) => {
    assert.ok(zset.open(x, 1));
    for (let i = 0; i < 2000; i++) add(`m${i}`, i * 10);
    for (let i = 0; i < 20_000; i++) {
      const member = `m${random(2000)}`;
      const by = [1, 9, 11, -1, -11, 500, -500][random(7)]!;
      add(member, model.get(member)! + by);
    }
    for (const [member] of model) if (random(300) > 0) zset.remove(span(member)) && model.delete(member);
    for (const [member] of model) add(member, 7);
  };
  client.run("PROBE", "zset");
  const empty = { list: [], set: new Set<string>(), hash: new Map<string, string>() };
  assert.ok(model.size > 0);
  assert.deepEqual(contents(client), expected({ ...empty, zset: model }));
});

test("the elements of a small collection can be read sequentially by position", () => {
  const client = new EngineClient();
  task = (x) => {
    assert.ok(list.open(x, 1));
    for (let i = 0; i < 300; i++) list.insert(i, span(`${i}`));
    for (let i = 0; i < 300; i++) {
      list.elements.seekRank(i);
      list.elements.pack.readKey(list.elements.pack.at, found);
      assert.equal(textOf(found), `${i}`);
    }
  };
  client.run("PROBE", "list");
});

test("a transaction that fills a large collection takes hardly more memory than a command does", () => {
  const [alone, together] = [new EngineClient(), new EngineClient()];
  task = (x) => {
    assert.ok(set.open(x, 1));
    for (let i = 0; i < 20_000; i++) set.add(span(`member:${i}`));
  };
  alone.run("PROBE", "set");
  together.transaction(["PROBE", "set"]);
  const [bytes, most] = [together, alone].map(({ engine }) => engine.keyspaces[0]!.nodes.residentBytes);
  assert.ok(bytes! < most! * 1.5, `${bytes} bytes, alone ${most}`);
});
