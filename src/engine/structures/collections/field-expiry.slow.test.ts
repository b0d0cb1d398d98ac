import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import { commandOf, EngineClient, type Word } from "../../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { encodeArguments } from "../../executor/transaction.ts";
import { stateHash } from "../../snapshot/state-hash.ts";

interface Field {
  readonly value: string;
  /** Unix time in ms, or Infinity for no deadline. */
  readonly end: number;
  /** Whether the deadline is absolute, and so follows the wall clock. */
  readonly isPoint: boolean;
}
type Model = Map<string, Map<string, Field>>;

const names = ["h0", "h1", "h2"];

/** A minimal reference implementation of the hash commands. */
class Reference {
  hashes: Model = new Map(names.map((name) => [name, new Map()]));
  wallAheadMs = 0;

  isLive({ end, isPoint }: Field, now: number): boolean {
    return end - (isPoint ? this.wallAheadMs : 0) > now;
  }

  /** Removes expired fields, as the engine does some time after a deadline. */
  purge(now: number): void {
    for (const hash of this.hashes.values())
      for (const [name, field] of hash) if (!this.isLive(field, now)) hash.delete(name);
  }

  shown(name: string, now: number): string[] {
    return [...this.hashes.get(name)!]
      .filter(([, field]) => this.isLive(field, now))
      .map(([field, { value, end, isPoint }]) => {
        const wall = end === Number.POSITIVE_INFINITY ? -1 : end + (isPoint ? 0 : this.wallAheadMs);
        return `${field} ${value} ${wall}`;
      })
      .sort();
  }

  /** Number of hashes with fields that expire. */
  get expiring(): number {
    return [...this.hashes.values()].filter((hash) => {
      return [...hash.values()].some(({ end }) => end !== Number.POSITIVE_INFINITY);
    }).length;
  }

  earliest(): number {
    const ends = [...this.hashes.values()].flatMap((hash) =>
      [...hash.values()].map(({ end, isPoint }) => end - (isPoint ? this.wallAheadMs : 0)),
    );
    return ends.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
  }
}

/** The fields of a hash with their values and deadlines. */
function shown(client: EngineClient, name: string): string[] {
  const all = (client.reply("HGETALL", name) as Buffer[]).map(String);
  const fields = all.filter((_, i) => i % 2 === 0);
  assert.equal(client.run("HLEN", name), String(fields.length));
  if (fields.length === 0) return [];
  const ends = client.reply("HPEXPIRETIME", name, "FIELDS", fields.length, ...fields) as number[];
  return fields.map((field, i) => `${field} ${all[i * 2 + 1]} ${ends[i]}`).sort();
}

/** Runs some commands on a hash and on the reference. */
function change(chance: Chance, reference: Reference, now: number): Word[][] {
  const name = chance.pick(names);
  const hash = reference.hashes.get(name)!;
  const other = chance.pick(names);
  const isLarge = name === "h0";
  const field = (): string => `f${chance.below(isLarge ? 600 : 12)}`;
  const some = [...new Set(Array.from({ length: 1 + chance.below(isLarge ? 90 : 4) }, field))];
  const isPoint = chance.percent(50);
  const spanMs = 1 + chance.below(400);
  const end = now + spanMs + (isPoint ? reference.wallAheadMs : 0);
  const time = isPoint ? end : spanMs;
  const share = chance.below(100);
  const live = some.filter((one) => hash.has(one) && reference.isLive(hash.get(one)!, now));
  if (share < 25) {
    for (const one of some) hash.set(one, { value: "v", end: Number.POSITIVE_INFINITY, isPoint: false });
    return [["HSET", name, ...some.flatMap((one) => [one, "v"])]];
  }
  if (share < 50) {
    for (const one of some) hash.set(one, { value: "w", end, isPoint });
    const pairs = some.flatMap((one) => [one, "w"]);
    return [["HSETEX", name, isPoint ? "PXAT" : "PX", time, "FIELDS", some.length, ...pairs]];
  }
  if (share < 70) {
    for (const one of live) hash.set(one, { ...hash.get(one)!, end, isPoint });
    return [[isPoint ? "HPEXPIREAT" : "HPEXPIRE", name, time, "FIELDS", some.length, ...some]];
  }
  if (share < 78) {
    for (const one of live)
      hash.set(one, { ...hash.get(one)!, end: Number.POSITIVE_INFINITY, isPoint: false });
    return [["HPERSIST", name, "FIELDS", some.length, ...some]];
  }
  if (share < 90) {
    for (const one of live) hash.delete(one);
    return [["HDEL", name, ...some]];
  }
  if (share < 92) {
    hash.clear();
    return [["DEL", name]];
  }
  if (name === other || hash.size === 0) return [];
  reference.hashes.set(other, new Map(hash));
  if (share < 96) return [["COPY", name, other, "REPLACE"]];
  hash.clear();
  return [["RENAME", name, other]];
}

test("fields expire as in a simple model: in hashes of all sizes, across renames, rollbacks and snapshots", () => {
  for (let seed = 1; seed <= 2; seed++) {
    const chance = new Chance(seed);
    const reference = new Reference();
    let client = new EngineClient();
    client.engine.raiseVersion(4);
    client.run("SETRANGE", "big", 8_000_000, "x");
    for (let i = 0; i < 500; i++) {
      if (chance.percent(30)) client.now += chance.below(60);
      // Whole keys are renamed and copied with what has expired in them: that must be gone on both sides.
      client.engine.advance(client.now, 100_000);
      reference.purge(client.now);
      const isUndone = chance.percent(2);
      const before = new Map([...reference.hashes].map(([name, hash]) => [name, new Map(hash)]));
      const commands = Array.from({ length: 1 + chance.below(3) }, () => {
        return change(chance, reference, client.now);
      }).flat();
      if (isUndone) {
        const heavy = ["a", "b", "c"].map((name) => ["COPY", "big", name]);
        client.transaction(...commands, ...heavy);
        reference.hashes = before;
      } else if (chance.percent(20)) client.transaction(...commands);
      else for (const words of commands) assert.doesNotMatch(client.run(...words), /^-/, words.join(" "));
      assert.equal(client.engine.earliestDeadline, reference.earliest(), `seed ${seed}, step ${i}`);
      assert.equal(client.engine.keyspaces[0]!.expiring.size, reference.expiring);
      if (chance.percent(5)) {
        const wallAheadMs = reference.wallAheadMs + chance.below(200) - 100;
        assert.ok(client.engine.setWallAhead(wallAheadMs));
        reference.wallAheadMs = wallAheadMs;
      }
      // Read before anything is removed.
      client.now += chance.below(30);
      for (const name of isUndone || i % 10 === 0 ? names : ["h1"])
        assert.deepEqual(shown(client, name), reference.shown(name, client.now), `seed ${seed}, step ${i}`);
      if (chance.percent(3)) {
        const now = client.now;
        client = new EngineClient(loadedCopy(client.engine));
        client.now = now;
      }
    }
  }
});

test("members remove the same expired fields with each entry, and leave nothing behind", () => {
  const client = new EngineClient();
  client.engine.raiseVersion(4);
  const chance = new Chance(1);
  for (let i = 0; i < 3_000; i++) {
    const name = i % 3 === 0 ? "large" : `small:${chance.below(40)}`;
    client.run("HSETEX", name, "PX", 1 + chance.below(1_000), "FIELDS", 1, `field:${i}`, "value");
  }
  const other = loadedCopy(client.engine);
  let removed = 0;
  for (let now = client.now; removed < 3_000; now += 7) {
    const count = client.engine.advance(now, 16);
    assert.equal(other.advance(now, 16), count);
    assert.ok(count <= 16);
    removed += count;
    if (removed % 10 === 0) assert.equal(stateHash(client.engine), stateHash(other));
  }
  assert.equal(client.run("DBSIZE"), "0");
  for (const engine of [client.engine, other]) {
    for (let i = 0; i < 100; i++) engine.maintain();
    assert.equal(engine.keyspaces[0]!.nodes.usedBytes, 0, "no tree node is leaked");
  }
});

test("wall time does not go back while a field past its absolute deadline awaits removal", () => {
  const client = new EngineClient();
  client.engine.raiseVersion(4);
  client.run("HSETEX", "h", "PXAT", client.now + 100, "FIELDS", 1, "a", 1);
  client.engine.advance(client.now + 100, 0);
  assert.equal(client.engine.setWallAhead(-50), false);
  client.engine.advance(client.now + 100, 1);
  assert.equal(client.engine.setWallAhead(-50), true);
});

test("a read at an estimated time is repeated if a field may have expired by then", () => {
  for (const size of [3, 1_000]) {
    const client = new EngineClient();
    const { engine, now } = client;
    engine.raiseVersion(4);
    const pairs = Array.from({ length: size }, (_, i) => [`f${i}`, i]).flat();
    client.run("HSET", "h", ...pairs);
    client.run("HPEXPIRE", "h", 100, "FIELDS", 1, "f0");
    const isSure = (estimate: number, ...words: Word[]): boolean => {
      const args = encodeArguments(words.map((word) => Buffer.from(String(word))));
      return engine.executor.read(commandOf(words), args, 0, new ReplyWriter(), estimate) === true;
    };
    for (const words of [
      ["HGET", "h", "f0"],
      ["HLEN", "h"],
      ["HGETALL", "h"],
    ]) {
      assert.ok(isSure(now + 99, ...words));
      assert.ok(!isSure(now + 100, ...words), words.join(" "));
    }
    assert.ok(isSure(now + 100, "HGET", "h", "f1"));
  }
});
