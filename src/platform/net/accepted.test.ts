import assert from "node:assert/strict";
import { test } from "node:test";
import { AcceptedConnections, acceptedMax } from "./accepted.ts";

test("file descriptors are reserved, but never more than half of them", () => {
  assert.equal(acceptedMax(1024), 960);
  assert.equal(acceptedMax(101), 50);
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
