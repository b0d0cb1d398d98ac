import assert from "node:assert/strict";
import { test } from "node:test";
import { type EngineClient, newestClient } from "../../../../test/support/engine/harness.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { readKeyOf } from "../memory/record-key.ts";
import { Span } from "../trees/item.ts";
import { checkOverdueFields, forEachDue, mayHaveHiddenKeys } from "./expired-keys.ts";

const never = Number.POSITIVE_INFINITY;
const wallAheadMs = 50_000;

/** A key with the TTLs in seconds of itself, its lease and its fields. A negative one is set as a wall time. */
interface Key {
  readonly own?: number;
  readonly lease?: number;
  readonly fields?: readonly number[];
  readonly isLarge?: boolean;
}

const hashes = [[2], [-2], [1, 3], [3, -1, -2], [-3, 2, 1], [1, never], [never, -1]];
const keys: readonly Key[] = [
  {},
  { own: 2 },
  { lease: 1 },
  { lease: 3 },
  { fields: [never] },
  { own: 2, fields: [1, 3] },
  ...[false, true].flatMap((isLarge) => hashes.map((fields) => ({ fields, isLarge }))),
];

function create(client: EngineClient, name: number, { own, lease, fields, isLarge }: Key): void {
  if (lease !== undefined) client.run("LEASE", "SET", client.run("LEASE", "GRANT", lease * 1_000), name, "v");
  else if (fields === undefined) client.run("SET", name, "v");
  for (const [field, ttl] of fields?.entries() ?? []) {
    const option = ttl < 0 ? ["PXAT", client.now + wallAheadMs - ttl * 1_000] : ["EX", ttl];
    const value = "v".repeat(isLarge ? 20_000 : 1);
    client.run("HSETEX", name, ...(ttl === never ? [] : option), "FIELDS", 1, field, value);
  }
  if (own !== undefined) client.run("EXPIRE", name, own);
}

/** Stores `all` in database 0, and calls `check` for all pairs of a log entry's time and a read's estimate. */
function atAllTimes(all: readonly Key[], check: (store: Store, now: number, estimate: number) => void): void {
  const store = storeWith(all);
  const times = [0.999, 1, 1.999, 2, 3];
  for (const now of times)
    for (const estimate of times.filter((time) => time >= now)) {
      store.setTime(now, estimate);
      check(store, now, estimate);
    }
}

type Store = ReturnType<typeof storeWith>;

function storeWith(all: readonly Key[]) {
  const client = newestClient();
  client.engine.setWallAhead(wallAheadMs);
  for (const [name, key] of all.entries()) create(client, name, key);
  const keyspace = client.engine.keyspaces[0]!;
  return {
    keyspace,
    handleOf: (name: number): number => keyspace.locate(Buffer.from(String(name)), 0, String(name).length),
    setTime(now: number, estimate: number): void {
      keyspace.context.now = client.now + now * 1_000;
      keyspace.context.estimate = client.now + estimate * 1_000;
    },
    due(): [names: number[], examined: number] {
      const names: number[] = [];
      const examined = forEachDue(keyspace, (handle) =>
        names.push(Number(readKeyOf(keyspace.arena, handle, new Span()).copy())),
      );
      return [names.sort((a, b) => a - b), examined];
    },
  };
}

const fieldEnds = ({ fields = [] }: Key): number[] => fields.map(Math.abs);
const endOf = (key: Key): number =>
  Math.min(key.own ?? never, key.lease ?? never, key.fields ? Math.max(...fieldEnds(key)) : never);
const firstEndOf = (key: Key): number => Math.min(endOf(key), ...fieldEnds(key));

test("a key expires with its TTL, its lease or its last field; a read that is ahead of the log only notes that", () => {
  // The earliest deadline of a store decides whether it is checked at all, so each key is also tested alone.
  for (const all of [keys, ...keys.map((key) => [key])])
    atAllTimes(all, ({ keyspace, handleOf }, now, estimate) => {
      const { context } = keyspace;
      const isOverdue = (end: number): boolean => end > now && end <= estimate;
      assert.equal(
        mayHaveHiddenKeys(keyspace),
        all.some((key) => firstEndOf(key) <= now),
      );
      for (const [name, key] of all.entries()) {
        const message = `${JSON.stringify(key)} at ${now} and ${estimate}`;
        context.metOverdue = false;
        assert.equal(keyspace.isLive(handleOf(name)), endOf(key) > now, message);
        if (endOf(key) > now) assert.equal(context.metOverdue, isOverdue(endOf(key)), message);
        context.metOverdue = false;
        checkOverdueFields(keyspace, handleOf(name));
        assert.equal(context.metOverdue, fieldEnds(key).some(isOverdue), message);
      }
    });
});

test("each key that may have expired by the estimate is visited once", () => {
  atAllTimes(keys, ({ due }, _, estimate) => {
    const expected = [...keys.keys()].filter((name) => firstEndOf(keys[name]!) <= estimate);
    assert.deepEqual(due()[0], expected);
  });
});

test("keys with a TTL, hashes and leases share one limit on the examined entries", () => {
  const { due, setTime } = storeWith([{ own: 1 }, { fields: [1] }, { fields: [-2] }, { lease: 1 }]);
  setTime(2, 2);
  for (const [limit, names, examined] of [
    [2, [0, 2], 2],
    [3, [0, 1, 2], 3],
    [4, [0, 1, 2], 4],
    [6, [0, 1, 2, 3], 5],
  ] as const) {
    using _limits = lowerLimits({ expiredPerTick: limit });
    assert.deepEqual(due(), [names, examined]);
  }
});
