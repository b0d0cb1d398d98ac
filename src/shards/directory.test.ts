import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClock } from "../platform/clock.ts";
import { Directory } from "./directory.ts";
import type { OwnShard } from "./own-shard.ts";
import type { ShardRequests } from "./requests.ts";

const locationAt = (...peers: string[]) => ({
  ...{ shard: 1, first: 8_192, ticket: 1 },
  members: peers.map((peer) => ({ id: peer, isVoter: true, client: "", peer })),
});

test("a new shard asks its parent at the addresses of the freeze, not at those of an older snapshot", async () => {
  // A restore stores no members, and a rebalance leaves former ones in older snapshots.
  for (const outdated of [[], ["moved:1"]]) {
    const state = { isSharded: true, listen() {}, locations: [locationAt(...outdated)], ownership: {} };
    const own = { state, number: 1, info: locationAt(...outdated) };
    const requests = { onAction() {}, ask: async (peers: string[]) => ({ peers }) };
    const directory = new Directory(
      own as unknown as OwnShard,
      requests as unknown as ShardRequests,
      systemClock,
      [],
    );
    assert.equal(directory.map.length, 1);

    Object.assign(state, { locations: [locationAt("current:1")], ownership: { parent: 1 } });
    Object.assign(own, { number: 2, info: { shard: 2, first: 12_288, ticket: 2, members: [] } });
    directory.tick();
    assert.deepEqual(await directory.ask(1, "release", { ticket: 1 }), { peers: ["current:1", ...outdated] });
  }
});

test("an outdated report does not bring back a merged shard", () => {
  const state = { isSharded: true, listen() {}, locations: [], ownership: {} };
  const own = { state, number: 0, info: { shard: 0, first: 0, ticket: 0, members: [] } };
  const actions = new Map<string, (report: object) => void>();
  const requests = { onAction: actions.set.bind(actions) };
  const directory = new Directory(
    own as unknown as OwnShard,
    requests as unknown as ShardRequests,
    systemClock,
    [],
  );
  const outdated = { from: 1, shards: [locationAt("source:1")] };
  const counts = [outdated, { merged: { 2: 1, 1: 0 } }, outdated].map((report) => {
    actions.get("exchange")!(report);
    return directory.map.length;
  });
  assert.deepEqual(counts, [2, 1, 1]);
  assert.equal(directory.successorOf(2), 0);
});
