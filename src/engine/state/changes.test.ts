import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../test/support/chance.ts";
import { execute, itemOf, type Words } from "../../../test/support/engine/costly-transactions.ts";
import { dump } from "../../../test/support/engine/dump.ts";
import { argumentsOf, commandOf, EngineClient } from "../../../test/support/engine/harness.ts";
import { anyWrite } from "../../../test/support/engine/random-writes.ts";
import { testSize } from "../../../test/support/test-size.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { engineVersionMax } from "../version.ts";
import type { Change } from "./changes.ts";

/** The keys that differ between two dumps, as "database key". */
function differing(before: readonly string[], after: readonly string[]): string[] {
  const [old, young] = [new Set(before), new Set(after)];
  const lines = [...before.filter((line) => !young.has(line)), ...after.filter((line) => !old.has(line))];
  const names = lines
    .filter((line) => !line.startsWith("revision"))
    .map((line) => line.split(" ", 2).join(" "));
  return [...new Set(names)].sort();
}

function member(): { client: EngineClient; received: Change[]; end: () => void } {
  const client = new EngineClient();
  client.engine.raiseVersion(engineVersionMax);
  const received: Change[] = [];
  const end = client.engine.changes.listen((changes) => received.push(...changes));
  return { client, received, end };
}

test("every key change is reported with its revision, and nothing else is", () => {
  const chance = new Chance(7);
  const { client, received } = member();
  const { engine } = client;
  let before = dump(engine);
  for (let i = 0; i < testSize(300, 600); i++) {
    const revision = engine.revision;
    const writes = Array.from({ length: chance.percent(30) ? 1 + chance.below(6) : 0 }, () =>
      anyWrite(chance),
    );
    if (chance.percent(5)) {
      client.now += chance.below(60);
      engine.advance(client.now, 100);
    } else if (writes.length > 0) execute(engine, itemOf(writes as Words[]));
    else client.run(...anyWrite(chance));
    const changes = received.splice(0);
    const whole = new Set(changes.filter(({ key }) => key === undefined).map(({ db }) => String(db)));
    const reported = new Set(changes.map(({ db, key }) => `${db} ${key}`));
    const after = dump(engine);
    for (const name of differing(before, after))
      assert.ok(
        reported.has(name) || whole.has(name.split(" ")[0]!),
        `${name} has changed, but no change was reported`,
      );
    if (changes.length > 0) assert.equal(engine.revision, revision + 1);
    for (const change of changes) assert.equal(change.revision, engine.revision);
    if (engine.revision === revision) assert.deepEqual(changes, []);
    before = after;
  }
});

test("a rolled-back transaction reports nothing, and neither does a write without listeners", () => {
  const { client, received, end } = member();
  client.run("KVORUM", "SCRIPTTIME", 20);
  client.run("SET", "long", "ab".repeat(1_000));
  received.length = 0;
  const lengthy: Words[] = Array.from({ length: 3 }, () => ["LCS", "long", "long"]);
  assert.match(execute(client.engine, itemOf([["SET", "a", "1"], ...lengthy])), /^-EXECABORT/);
  client.run("SET", "b", "1");
  assert.deepEqual(
    received.map(({ key, event }) => `${event} ${key}`),
    ["set b"],
  );
  end();
  client.run("SET", "c", "1");
  assert.equal(received.length, 1);
});

test("keys deleted with their lease are reported as expired, whatever command came before", () => {
  const { client, received } = member();
  const lease = client.run("LEASE", "GRANT", 1_000);
  client.run("LEASE", "SET", lease, "a", "1");
  client.run("LEASE", "SET", lease, "b", "1");
  client.run("SET", "c", "1");
  client.run("RENAME", "c", "d");
  received.length = 0;
  client.now += 1_000;
  client.engine.advance(client.now, 100);
  assert.deepEqual(
    received.map(({ key, event }) => `${event} ${key}`),
    ["expired a", "expired b"],
  );
});

test("a large transaction reports the same changes as small ones, in batches", () => {
  const body = "redis.call('SET', i, 1, 'EX', 99) redis.call('RENAME', i, '') redis.call('DEL', '')";
  const [large, small] = [3_000, 500].map((count) => {
    const { client, received } = member();
    let calls = 0;
    client.engine.changes.listen((changes, _by, first, total) => {
      assert.equal(first, (received.length - changes.length) % total);
      assert.notEqual(changes.at(-1)!.event, "rename_from");
      calls++;
    });
    for (let i = 0; i < 3_000; i += count)
      client.run("EVAL", `for i = ${i + 1}, ${i + count} do ${body} end`, 0);
    assert.ok(calls > 1);
    return received.map((change) => Object.values({ ...change, revision: 0 }).join());
  });
  assert.deepEqual(large, small);
});

test("a listener stays when another leaves, and gets no change from before it has joined", () => {
  const { client, received, end } = member();
  const { changes, executor } = client.engine;
  const events = () => received.splice(0).map(({ db, key, event }) => `${db} ${event} ${key}`);
  changes.listen(() => {})();
  client.run("SET", "a", 1);
  assert.deepEqual(events(), ["0 set a"]);
  executor.transaction(new ReplyWriter(), (step) => {
    step(commandOf(["DEL", "a"]), argumentsOf(["DEL", "a"]), 0);
    end();
  });
  changes.replaced(1);
  assert.deepEqual([changes.hasListeners, new EngineClient().engine.changes.hasListeners], [false, false]);
  changes.listen((batch) => received.push(...batch));
  client.run("SET", "b", 1);
  assert.deepEqual(events(), ["0 set b"]);
});

test("a write reports each of its events, in the order of Redis", () => {
  const { client, received } = member();
  client.run("SET", "text", 1);
  const payload = (client.reply("DUMP", "text") as Buffer).toString("latin1");
  for (const [line, events] of [
    ["SET k 1 EX 9", "set expire"],
    ["MSETEX 1 k 1 EX 9", "expire set"],
    ["RESTORE copy 0 PAYLOAD", "restore"],
    ["HSETEX h FIELDS 1 f v", "hset"],
    ["HSETEX h EX 9 FIELDS 1 g v", "hset hexpire"],
    ["HSETEX h PXAT 1 FIELDS 1 g v", "hset hdel"],
    ["XGROUP CREATE s g 0 MKSTREAM", "xgroup-create"],
    ["XADD s 1 f v", "xadd"],
    ["XREADGROUP GROUP g c STREAMS s >", "xreadgroup xgroup-createconsumer"],
    ["SWAPDB 0 1", "swapdb swapdb"],
    ["FLUSHALL", "flushdb"],
  ]) {
    received.length = 0;
    client.run(...line!.split(" ").map((word) => Buffer.from(word === "PAYLOAD" ? payload : word, "latin1")));
    assert.equal(received.map(({ event }) => event).join(" "), events, line);
  }
});
