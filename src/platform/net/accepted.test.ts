import assert from "node:assert/strict";
import { test } from "node:test";
import { AcceptedConnections, acceptedMax, acceptedSpare } from "./accepted.ts";

test("file descriptors are reserved, but never more than half of them", () => {
  assert.equal(acceptedMax(1024), 960);
  assert.equal(acceptedMax(101), 50);
  assert.deepEqual([1024, 101].map(acceptedSpare), [16, 12]);
  assert.equal(acceptedMax(Number.POSITIVE_INFINITY), Number.POSITIVE_INFINITY);
});

test("finished connections are dropped to admit new ones, oldest first", () => {
  const destroyed: string[] = [];
  const connections = new AcceptedConnections();
  const [a, b, c] = ["a", "b", "c"].map((name) => ({ destroy: () => void destroyed.push(name) }));
  for (const connection of [a!, b!, c!]) {
    assert.equal(connections.tryFreeSlot(3), true);
    connections.add(connection);
  }
  assert.equal(connections.tryFreeSlot(3), false);
  connections.end(c!);
  connections.end(a!);
  assert.equal(connections.tryFreeSlot(3), true);
  assert.deepEqual(destroyed, ["c"]);
  connections.remove(b!);
  assert.equal(connections.tryFreeSlot(2), true);
  assert.deepEqual(destroyed, ["c"]);
});

test("idle HTTP connections are dropped after finished ones, and reused ones only for another protocol", () => {
  const destroyed: string[] = [];
  const connections = new AcceptedConnections();
  for (const name of ["busy", "keepAlive 1", "unused 1", "other", "unused 2", "keepAlive 2", "finished"]) {
    const connection = { destroy: () => void destroyed.push(name) };
    const idleness = (["unused", "keepAlive"] as const).find((state) => name.startsWith(state));
    connections.add(connection, undefined, name === "other" ? undefined : () => idleness);
    if (name === "finished") connections.end(connection);
  }
  assert.equal(connections.tryFreeSlot(1, true), false);
  assert.deepEqual(destroyed.splice(0), ["finished", "unused 1", "unused 2"]);
  assert.equal(connections.tryFreeSlot(4), true);
  assert.deepEqual(destroyed.splice(0), ["keepAlive 1"]);
  assert.equal(connections.tryFreeSlot(2), false);
  assert.deepEqual([destroyed, connections.size], [["keepAlive 2"], 2]);
});
